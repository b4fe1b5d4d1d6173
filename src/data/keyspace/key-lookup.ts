// each-key.ts: the pairs of many keys that are known by name, a portion at a time: few enough bytes
// to stay in memory however large the values are, and few calls however many keys there are.
//
// Keys that stand side by side are read as one range, as those of a level that was deleted. Where
// others stand between them they are asked for by name, many in a transaction:
//
//     wanted    a b c d e f …                 one range from a to f
//     wanted    a · · · · · · · b · · · c     three ranges of one key

import type { CallOptions } from '../../connection/calls.js'
import { openEnd } from '../../connection/key-range.js'
import type { DeepPartial, RangeRequest } from '../../protocol/etcd/gen/rpc.js'
import type { KeyValueView } from '../../protocol/etcd/key-value-view.js'
import { summarizeRange } from '../../protocol/etcd/range-summary.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { decodeKeyValues } from './key-values.js'
import type { LookupOptions, LookupResults, Source } from './source.js'

/** Values of a portion, unless it is one key. */
const batchBytes = 4 * 1024 * 1024

/** Of any source. Clusters and files have ways of their own. */
export function lookUpKeys(
  source: Pick<Source, 'get' | 'each'>,
  keys: readonly Buffer[],
  options?: LookupOptions,
): AsyncIterable<LookupResults> {
  return source.each?.(keys, options) ?? lookUpOneByOne(source, keys)
}

async function* lookUpOneByOne(
  source: Pick<Source, 'get'>,
  keys: readonly Buffer[],
): AsyncGenerator<LookupResults, void, undefined> {
  let results: (KeyValueView | undefined)[] = []
  let bytes = 0
  for (const key of keys) {
    const [kv] = await source.get([key])
    results.push(kv)
    bytes += kv?.value.length ?? 0
    if (bytes < batchBytes && results.length < firstBatchKeys) continue
    yield results
    results = []
    bytes = 0
  }
  if (results.length > 0) yield results
}

/**
 * Of a file, in which a key costs far more by itself than in a row. It reads on from the first
 * key until there are more others than wanted ones, and finds the rest one by one.
 */
export async function* lookUpByScan(
  source: Pick<Source, 'get' | 'pairs'>,
  keys: readonly Buffer[],
  { keysOnly = false }: LookupOptions = {},
): AsyncGenerator<LookupResults, void, undefined> {
  const [first] = keys
  let [doneCount, readCount] = [0, 0]
  if (first !== undefined && keys.length >= rangeKeysMin && areAscending(keys)) {
    // Without an end, so that one reading of a file serves later questions, too.
    const range = { key: first, range_end: openEnd }
    for await (const kvs of source.pairs(range, { detail: keysOnly ? 'keys' : 'values' })) {
      const results = matchKeys(keys.slice(doneCount), kvs)
      doneCount += results.length
      readCount += kvs.length
      if (results.length > 0) yield results
      if (doneCount === keys.length || readCount > 2 * doneCount) break
    }
  }
  yield* lookUpOneByOne(source, keys.slice(doneCount))
}

/** All at the revision of a source. */
export interface RangeReader {
  range(request: DeepPartial<RangeRequest>, options?: CallOptions): Promise<Buffer>
  /** Many for the price of one call. */
  ranges(requests: readonly DeepPartial<RangeRequest>[], options?: CallOptions): Promise<Buffer[]>
}

/** Operations that etcd takes in a transaction. */
export const operationsMax = 128

/** Keys of a portion: of the first, when nobody knows how large values are, and of any. */
const [firstBatchKeys, batchKeysMax] = [operationsMax, 4096]

/** Of a portion that is asked for by name: some transactions at once. */
const individualKeysMax = 8 * operationsMax

/** Fewer keys are not worth the chance that others stand between them. */
const rangeKeysMin = 16

/** Portions that are asked for by name after one with other keys in between. */
const individualBatchCount = 16

/** Of an answer, when it could be a smaller one. */
const receiveMaxBytes = 4 * batchBytes

/** Remembers from one question to the next how large values are, and how keys lie. */
export class ClusterKeyLookup {
  readonly #reader: RangeReader
  #keysMax = firstBatchKeys
  #individualBatchesLeft = 0

  constructor(reader: RangeReader) {
    this.#reader = reader
  }

  async *each(
    keys: readonly Buffer[],
    { keysOnly = false }: LookupOptions = {},
  ): AsyncGenerator<LookupResults, void, undefined> {
    for (let at = 0; at < keys.length; ) {
      const batch = keys.slice(at, at + (keysOnly ? batchKeysMax : this.#keysMax))
      const readIndividually = () =>
        this.#readIndividually(batch.slice(0, individualKeysMax), keysOnly)
      const results = (await this.#readAsRange(batch, keysOnly)) ?? (await readIndividually())
      if (results === undefined) {
        this.#keysMax = Math.ceil(Math.min(batch.length, individualKeysMax) / 8)
        continue
      }
      at += results.length
      if (!keysOnly) this.#keysMax = nextBatchSize(results)
      yield results
    }
  }

  /** Undefined: there are others in between, or too many bytes. */
  async #readAsRange(
    keys: readonly Buffer[],
    keys_only: boolean,
  ): Promise<LookupResults | undefined> {
    const [first, last] = [keys[0], keys.at(-1)]
    if (first === undefined || last === undefined || keys.length < rangeKeysMin) return undefined
    if (this.#individualBatchesLeft-- > 0 || !areAscending(keys)) return undefined
    const request = { key: first, range_end: Buffer.concat([last, Buffer.of(0)]), keys_only }
    const limit = String(2 * keys.length)
    try {
      const message = await this.#reader.range({ ...request, limit }, { receiveMaxBytes })
      if (!summarizeRange(message).metadata.more) {
        const results = matchKeys(keys, [...decodeKeyValues(message)].flat())
        return keys.map((_, at) => results[at])
      }
    } catch (error) {
      // A user may be allowed to read these keys and nothing between them.
      const isDenied = error instanceof EtcdError && error.code === 'permissionDenied'
      if (!isDenied && !isTooLarge(error)) throw error
    }
    this.#individualBatchesLeft = individualBatchCount
    return undefined
  }

  /** Undefined: too many bytes. */
  async #readIndividually(
    keys: readonly Buffer[],
    keys_only: boolean,
  ): Promise<LookupResults | undefined> {
    const options = keys.length > 1 ? { receiveMaxBytes } : {}
    const requests = keys.map((key) => ({ key, keys_only }))
    try {
      const messages = await this.#reader.ranges(requests, options)
      return messages.map((message) => decodeKeyValues(message).next().value?.[0])
    } catch (error) {
      if (keys.length > 1 && isTooLarge(error)) return undefined
      throw error
    }
  }
}

/** By the status that says so: an answer was refused at its first bytes. */
const isTooLarge = (error: unknown): boolean =>
  error instanceof Error && (error as { code?: unknown }).code === 8

const areAscending = (keys: readonly Buffer[]): boolean =>
  keys.every((key, at) => at === 0 || key.compare(keys[at - 1] ?? key) > 0)

/** What pairs in a row have of these keys, as far as they reach. Both are in order. */
function matchKeys(keys: readonly Buffer[], kvs: readonly KeyValueView[]): LookupResults {
  const results: (KeyValueView | undefined)[] = []
  for (const kv of kvs) {
    for (let key = keys[results.length]; key !== undefined; key = keys[results.length]) {
      const order = key.compare(kv.bytes, kv.keyFrom, kv.keyTo)
      if (order <= 0) results.push(order === 0 ? kv : undefined)
      if (order >= 0) break
    }
  }
  return results
}

/** Keys of the next portion, by the bytes of this one. */
function nextBatchSize(results: LookupResults): number {
  const bytes = results.reduce((sum, kv) => sum + (kv?.valueSize ?? 0), 1)
  const fittingCount = Math.floor((batchBytes * results.length) / bytes)
  return Math.max(1, Math.min(batchKeysMax, 4 * results.length, fittingCount))
}

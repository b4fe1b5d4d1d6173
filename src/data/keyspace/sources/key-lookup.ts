// This module looks up a long list of keys in batches. The batches are small enough to fit in
// memory however large the values are, and large enough to need few calls.
//
// Adjacent keys, such as those of a deleted directory, are read as one range. If many other keys
// lie between them, they are requested individually, many in one transaction:
//
//     stored keys (· was not requested)    request
//     a b c d e f                          one range from a to f
//     a · · · · · · · b · · · c            three single-key ranges

import type { CallOptions } from '../../../connection/contracts/calls.js'
import type { PagePacer } from '../../../connection/range/page-pacer.js'
import type { DeepPartial, RangeRequest } from '../../../protocol/etcd/gen/rpc.js'
import { keyAfter, openEnd } from '../../../protocol/etcd/key-order.js'
import type { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { summarizeRange } from '../../../protocol/etcd/range-summary.js'
import { isEtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { decodeKeyValues } from '../key-values.js'
import type { LookupOptions, LookupResults, Source } from './source.js'

/** The target size of the values in a batch. A single value may be larger. */
const targetBatchBytes = 4 * 1024 * 1024

/**
 * Looks up `keys` in any source. It uses the source's faster `getInBatches` method if there is one.
 */
export function lookUpKeys(
  source: Pick<Source, 'get' | 'getInBatches'>,
  keys: readonly Buffer[],
  options?: LookupOptions,
): AsyncIterable<LookupResults> {
  return source.getInBatches?.(keys, options) ?? lookUpOneByOne(source, keys)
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
    if (bytes < targetBatchBytes && results.length < firstBatchKeys) continue
    yield results
    results = []
    bytes = 0
  }
  if (results.length > 0) yield results
}

/**
 * Looks up `keys` in a file source, where a single lookup costs far more than a sequential read. It
 * scans from the first key until it has read more unrequested keys than requested ones, then looks
 * up the rest one by one.
 */
export async function* lookUpByScan(
  source: Pick<Source, 'get' | 'keyValues'>,
  keys: readonly Buffer[],
  { keysOnly = false }: LookupOptions = {},
): AsyncGenerator<LookupResults, void, undefined> {
  const [first] = keys
  let [doneCount, readCount] = [0, 0]
  if (first !== undefined && keys.length >= rangeKeysMin && areAscending(keys)) {
    // The range is open-ended so that one pass over the file also serves later lookups.
    const range = { key: first, range_end: openEnd }
    for await (const kvs of source.keyValues(range, { detail: keysOnly ? 'keys' : 'values' })) {
      const results = matchKeys(keys.slice(doneCount), kvs)
      doneCount += results.length
      readCount += kvs.length
      if (results.length > 0) yield results
      if (doneCount === keys.length || readCount > 2 * doneCount) break
    }
  }
  yield* lookUpOneByOne(source, keys.slice(doneCount))
}

/** Sends range requests, all at the revision of one source. */
export interface RangeReader {
  range(request: DeepPartial<RangeRequest>, options?: CallOptions): Promise<Buffer>
  /** Sends many range requests in one call. */
  ranges(requests: readonly DeepPartial<RangeRequest>[], options?: CallOptions): Promise<Buffer[]>
}

/** etcd's default limit on the number of operations in a transaction. */
export const operationsMax = 128

/**
 * The number of keys in the first batch, when the value sizes are still unknown (`firstBatchKeys`),
 * and the maximum number of keys in any batch (`batchKeysMax`).
 */
const [firstBatchKeys, batchKeysMax] = [operationsMax, 4096]

/**
 * The maximum number of keys in a batch that is requested key by key: a few concurrent
 * transactions.
 */
const individualKeysMax = 8 * operationsMax

/**
 * The minimum number of keys that are read as one range. For fewer keys, a range read is not worth
 * the risk that other keys lie between them.
 */
const rangeKeysMin = 16

/** After a range read has met too many other keys, this many batches are requested key by key. */
const individualBatchCount = 16

/**
 * The size limit for a response. It applies to every request for more than one key, because such a
 * request can be retried with fewer keys.
 */
const receiveMaxBytes = 4 * targetBatchBytes

/**
 * Looks up keys in a cluster. It remembers between lookups how large the values are and whether the
 * keys tend to be adjacent.
 */
export class ClusterKeyLookup {
  readonly #reader: RangeReader
  readonly #pacer: PagePacer
  #keysMax = firstBatchKeys
  #individualBatchesLeft = 0

  constructor(reader: RangeReader, pacer: PagePacer) {
    this.#pacer = pacer
    this.#reader = reader
  }

  async *lookUp(
    keys: readonly Buffer[],
    { keysOnly = false }: LookupOptions = {},
  ): AsyncGenerator<LookupResults, void, undefined> {
    for (let at = 0; at < keys.length; ) {
      const keysMax = Math.min(keysOnly ? batchKeysMax : this.#keysMax, this.#pacer.maxKeys)
      const batch = keys.slice(at, at + keysMax)
      const results = await this.#pacer.read(batch.length, {
        send: async (call) =>
          (await this.#readAsRange(batch, keysOnly, call)) ??
          (await this.#readIndividually(batch.slice(0, individualKeysMax), keysOnly, call)) ??
          'tooLarge',
        sendSmall: (call) =>
          this.#reader.range({ key: batch[0] ?? openEnd, count_only: true }, call),
      })
      if (results === undefined) continue
      if (results === 'tooLarge') {
        this.#keysMax = Math.ceil(Math.min(batch.length, individualKeysMax) / 8)
        continue
      }
      at += results.length
      if (!keysOnly) this.#keysMax = nextBatchSize(results)
      yield results
    }
  }

  /**
   * Reads `keys` as one range. Returns undefined if they must be requested individually: they are
   * few or unsorted, too many other keys lie between them, or the range is denied or too large.
   */
  async #readAsRange(
    keys: readonly Buffer[],
    keys_only: boolean,
    call: CallOptions,
  ): Promise<LookupResults | undefined> {
    const [first, last] = [keys[0], keys.at(-1)]
    if (first === undefined || last === undefined || keys.length < rangeKeysMin) return undefined
    if (this.#individualBatchesLeft-- > 0 || !areAscending(keys)) return undefined
    const request = { key: first, range_end: keyAfter(last), keys_only }
    const limit = String(2 * keys.length)
    try {
      const message = await this.#reader.range({ ...request, limit }, { ...call, receiveMaxBytes })
      if (!summarizeRange(message).metadata.more) {
        const results = matchKeys(keys, [...decodeKeyValues(message)].flat())
        return keys.map((_, at) => results[at])
      }
    } catch (error) {
      // If the range is denied, fall back to single keys: the user may be allowed to read these
      // keys but not those between them.
      const isDenied = isEtcdError(error, 'permissionDenied')
      if (!isDenied && !isTooLarge(error)) throw error
    }
    this.#individualBatchesLeft = individualBatchCount
    return undefined
  }

  /** Requests each key individually. Returns undefined if the response is too large. */
  async #readIndividually(
    keys: readonly Buffer[],
    keys_only: boolean,
    call: CallOptions,
  ): Promise<LookupResults | undefined> {
    const options = keys.length > 1 ? { ...call, receiveMaxBytes } : call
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

/**
 * Returns whether `error` has gRPC status RESOURCE_EXHAUSTED, with which an oversized response is
 * rejected as soon as its length is known.
 */
const isTooLarge = (error: unknown): boolean =>
  error instanceof Error && (error as { code?: unknown }).code === 8

const areAscending = (keys: readonly Buffer[]): boolean =>
  keys.every((key, at) => at === 0 || key.compare(keys[at - 1] ?? key) > 0)

/**
 * Returns the entry of `kvs` for each of `keys` (undefined if it is missing), up to the last key
 * that `kvs` reaches. Both lists must be sorted.
 */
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

/** Returns the number of keys for the next batch, based on the value sizes in this one. */
function nextBatchSize(results: LookupResults): number {
  const bytes = results.reduce((sum, kv) => sum + (kv?.valueSize ?? 0), 1)
  const fittingCount = Math.floor((targetBatchBytes * results.length) / bytes)
  return Math.max(1, Math.min(batchKeysMax, 4 * results.length, fittingCount))
}

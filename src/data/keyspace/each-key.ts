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
import type { Pair } from '../../protocol/etcd/pair.js'
import { withoutPairs } from '../../protocol/etcd/range-rest.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { pairsOf } from './pairs.js'
import type { EachOptions, Found, Source } from './source.js'

/** Values of a portion, unless it is one key. */
const portionBytes = 4 * 1024 * 1024

/** Of any source. Clusters and files have ways of their own. */
export function eachOf(
  source: Pick<Source, 'get' | 'each'>,
  keys: readonly Buffer[],
  options?: EachOptions,
): AsyncIterable<Found> {
  return source.each?.(keys, options) ?? oneByOne(source, keys)
}

async function* oneByOne(
  source: Pick<Source, 'get'>,
  keys: readonly Buffer[],
): AsyncGenerator<Found, void, undefined> {
  let found: (Pair | undefined)[] = []
  let bytes = 0
  for (const key of keys) {
    const [pair] = await source.get([key])
    found.push(pair)
    bytes += pair?.value.length ?? 0
    if (bytes < portionBytes && found.length < keysMaxFirst) continue
    yield found
    found = []
    bytes = 0
  }
  if (found.length > 0) yield found
}

/**
 * Of a file, in which a key costs far more by itself than in a row. It reads on from the first
 * key until there are more others than wanted ones, and finds the rest one by one.
 */
export async function* eachInRow(
  source: Pick<Source, 'get' | 'pairs'>,
  keys: readonly Buffer[],
  { keysOnly = false }: EachOptions = {},
): AsyncGenerator<Found, void, undefined> {
  const [first] = keys
  let [doneCount, readCount] = [0, 0]
  if (first !== undefined && keys.length >= rangedMin && areAscending(keys)) {
    // Without an end, so that one reading of a file serves later questions, too.
    const range = { key: first, range_end: openEnd }
    for await (const pairs of source.pairs(range, { detail: keysOnly ? 'keys' : 'values' })) {
      const found = among(keys.slice(doneCount), pairs)
      doneCount += found.length
      readCount += pairs.length
      if (found.length > 0) yield found
      if (doneCount === keys.length || readCount > 2 * doneCount) break
    }
  }
  yield* oneByOne(source, keys.slice(doneCount))
}

/** All at the revision of a source. */
export interface Ranges {
  range(request: DeepPartial<RangeRequest>, options?: CallOptions): Promise<Buffer>
  /** Many for the price of one call. */
  ranges(requests: readonly DeepPartial<RangeRequest>[], options?: CallOptions): Promise<Buffer[]>
}

/** Operations that etcd takes in a transaction. */
export const operationsMax = 128

/** Keys of a portion: of the first, when nobody knows how large values are, and of any. */
const [keysMaxFirst, keysMaxLast] = [operationsMax, 4096]

/** Of a portion that is asked for by name: some transactions at once. */
const namedMax = 8 * operationsMax

/** Fewer keys are not worth the chance that others stand between them. */
const rangedMin = 16

/** Portions that are asked for by name after one with other keys in between. */
const namedPortions = 16

/** Of an answer, when it could be a smaller one. */
const receiveMaxBytes = 4 * portionBytes

/** Remembers from one question to the next how large values are, and how keys lie. */
export class KeyPicker {
  readonly #ranges: Ranges
  #keysMax = keysMaxFirst
  #namedLeft = 0

  constructor(ranges: Ranges) {
    this.#ranges = ranges
  }

  async *each(
    keys: readonly Buffer[],
    { keysOnly = false }: EachOptions = {},
  ): AsyncGenerator<Found, void, undefined> {
    for (let at = 0; at < keys.length; ) {
      const some = keys.slice(at, at + (keysOnly ? keysMaxLast : this.#keysMax))
      const named = () => this.#named(some.slice(0, namedMax), keysOnly)
      const found = (await this.#ranged(some, keysOnly)) ?? (await named())
      if (found === undefined) {
        this.#keysMax = Math.ceil(Math.min(some.length, namedMax) / 8)
        continue
      }
      at += found.length
      if (!keysOnly) this.#keysMax = nextMax(found)
      yield found
    }
  }

  /** Undefined: there are others in between, or too many bytes. */
  async #ranged(keys: readonly Buffer[], keys_only: boolean): Promise<Found | undefined> {
    const [first, last] = [keys[0], keys.at(-1)]
    if (first === undefined || last === undefined || keys.length < rangedMin) return undefined
    if (this.#namedLeft-- > 0 || !areAscending(keys)) return undefined
    const request = { key: first, range_end: Buffer.concat([last, Buffer.of(0)]), keys_only }
    const limit = String(2 * keys.length)
    try {
      const message = await this.#ranges.range({ ...request, limit }, { receiveMaxBytes })
      if (!withoutPairs(message).rest.more) {
        const found = among(keys, [...pairsOf(message)].flat())
        return keys.map((_, at) => found[at])
      }
    } catch (error) {
      // A user may be allowed to read these keys and nothing between them.
      const isDenied = error instanceof EtcdError && error.code === 'permissionDenied'
      if (!isDenied && !isTooLarge(error)) throw error
    }
    this.#namedLeft = namedPortions
    return undefined
  }

  /** Undefined: too many bytes. */
  async #named(keys: readonly Buffer[], keys_only: boolean): Promise<Found | undefined> {
    const limited = keys.length > 1 ? { receiveMaxBytes } : {}
    const requests = keys.map((key) => ({ key, keys_only }))
    try {
      const messages = await this.#ranges.ranges(requests, limited)
      return messages.map((message) => pairsOf(message).next().value?.[0])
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
function among(keys: readonly Buffer[], pairs: readonly Pair[]): Found {
  const found: (Pair | undefined)[] = []
  for (const pair of pairs) {
    for (let key = keys[found.length]; key !== undefined; key = keys[found.length]) {
      const order = key.compare(pair.bytes, pair.keyFrom, pair.keyTo)
      if (order <= 0) found.push(order === 0 ? pair : undefined)
      if (order >= 0) break
    }
  }
  return found
}

/** Keys of the next portion, by the bytes of this one. */
function nextMax(found: Found): number {
  const bytes = found.reduce((sum, pair) => sum + (pair?.valueSize ?? 0), 1)
  const fitting = Math.floor((portionBytes * found.length) / bytes)
  return Math.max(1, Math.min(keysMaxLast, 4 * found.length, fitting))
}

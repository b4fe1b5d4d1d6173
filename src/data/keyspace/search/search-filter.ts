// This module turns the conditions of a search into a predicate on key-values. A key-value matches
// if it meets all the conditions that are set.

import { nameOffsetOf } from '../../../protocol/etcd/key-name.js'
import type { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { type ReadDetail, SourceError } from '../sources/source.js'
import type { Pattern } from './pattern.js'

export interface Search {
  /** A pattern for the last path segment of the key. */
  namePattern?: Pattern | undefined
  separator: Buffer
  /** Patterns for the whole key. */
  keyRegexes: readonly Pattern[]
  /** Bytes that must occur in the value. */
  valueSubstring?: Buffer | undefined
  valueRegex?: Pattern | undefined
  /** Bytes that must occur in the key or in the value. */
  keyOrValueSubstring?: Buffer | undefined
  /**
   * Decodes a value. If it is set, conditions on the value apply to its result instead of the raw
   * bytes.
   */
  decodeValue?: ((value: Uint8Array, key: Uint8Array) => string) | undefined
  /** Matches only keys that were modified after this revision. */
  newerThan?: number | undefined
  /** Matches only keys whose value has more than this many bytes. */
  largerThan?: number | undefined
  /** The lease that the key must have; 0n matches keys without a lease. */
  lease?: bigint | undefined
}

type Condition = (kv: KeyValueView) => boolean

/** Returns how much of each key-value a source must read to evaluate the search. */
export function requiredDetail(
  { valueSubstring, valueRegex, keyOrValueSubstring, largerThan, lease }: Search,
  needsSizes = false,
): ReadDetail {
  if (
    [valueSubstring, valueRegex, keyOrValueSubstring].some((condition) => condition !== undefined)
  )
    return 'values'
  return needsSizes || largerThan !== undefined || lease !== undefined ? 'sizes' : 'keys'
}

/**
 * Returns the predicate for `search`. It is fastest when called with key-values in the order in
 * which a source yields them.
 */
export function createMatcher(search: Search): Condition {
  const { keyRegexes, valueSubstring, valueRegex, newerThan, largerThan, lease, decodeValue } =
    search
  const conditions: Condition[] = []
  // The cheap conditions come first.
  if (newerThan !== undefined) conditions.push(({ modRevision }) => modRevision > newerThan)
  if (largerThan !== undefined) conditions.push(({ valueSize }) => valueSize > largerThan)
  if (lease !== undefined) conditions.push((kv) => kv.lease === lease)
  const decoder = new WindowedDecoder()
  if (search.namePattern !== undefined) {
    conditions.push(nameCondition(search.namePattern, search.separator, decoder))
  }
  for (const regex of keyRegexes) {
    conditions.push(({ bytes, keyFrom, keyTo }) =>
      regex.test(decoder.decode(bytes, keyFrom, keyTo)),
    )
  }
  if (valueSubstring !== undefined) conditions.push(valueCondition(valueSubstring, decodeValue))
  if (search.keyOrValueSubstring !== undefined) {
    const isInKey = createFinder(search.keyOrValueSubstring)
    const isInValue = valueCondition(search.keyOrValueSubstring, decodeValue)
    conditions.push((kv) => isInKey(kv.bytes, kv.keyFrom, kv.keyTo) || isInValue(kv))
  }
  if (valueRegex !== undefined) {
    conditions.push((kv) => {
      const { bytes, valueFrom, valueTo } = kv
      const text = decodeValue?.(kv.value, kv.key) ?? decoder.decode(bytes, valueFrom, valueTo)
      try {
        return valueRegex.test(text)
      } catch (cause) {
        if (!(cause instanceof SourceError)) throw cause
        const key = JSON.stringify(kv.key.toString())
        throw new SourceError(`cannot search the value of ${key}: ${cause.message}`, { cause })
      }
    })
  }
  const [first = () => true, ...others] = conditions
  if (others.length === 0) return first
  return (kv) => first(kv) && others.every((condition) => condition(kv))
}

function nameCondition(name: Pattern, separator: Buffer, decoder: WindowedDecoder): Condition {
  return (kv) => name.test(decoder.decode(kv.bytes, nameOffsetOf(kv, separator), kv.keyTo))
}

function valueCondition(needle: Buffer, read: Search['decodeValue']): Condition {
  if (read !== undefined) return ({ key, value }) => Buffer.from(read(value, key)).includes(needle)
  const find = createFinder(needle)
  return ({ bytes, valueFrom, valueTo }) => find(bytes, valueFrom, valueTo)
}

/**
 * Returns a function that tests whether a part of a buffer contains `needle`. Keys and values lie
 * one after another in the buffer of a response, so the function remembers where the next match in
 * the whole buffer is. Parts that end before that match need no search of their own.
 */
function createFinder(
  needle: Buffer,
): (bytes: Buffer, partFrom: number, partTo: number) => boolean {
  let searchedBytes: Buffer | undefined
  /** No match starts in `searchedBytes` at or after `from` and before `matchOffset`. */
  let [from, matchOffset] = [0, 0]
  return (bytes, partFrom, partTo) => {
    if (bytes !== searchedBytes || partFrom < from || partFrom > matchOffset) {
      searchedBytes = bytes
      from = partFrom
      const next = bytes.indexOf(needle, partFrom)
      matchOffset = next < 0 ? bytes.length + 1 : next
    }
    return matchOffset + needle.length <= partTo
  }
}

const windowBytes = 64 * 1024

/**
 * Decodes keys and values to strings for regular expressions. Decoding each of a million keys
 * separately takes longer than searching them, so a whole window of the response is decoded as
 * latin1 and each key is sliced out of it. That is correct for ASCII; anything else is decoded
 * separately as UTF-8.
 */
class WindowedDecoder {
  #bytes: Buffer | undefined
  #from = 0
  #to = 0
  #window = ''

  /** Decodes the bytes from `from` to `to`. It is fast when called with ascending offsets. */
  decode(bytes: Buffer, from: number, to: number): string {
    for (let at = from; at < to; at++) {
      if ((bytes[at] ?? 0) >= 0x80) return bytes.toString('utf8', from, to)
    }
    if (bytes !== this.#bytes || from < this.#from || to > this.#to) {
      this.#bytes = bytes
      this.#from = from
      this.#to = Math.max(to, Math.min(from + windowBytes, bytes.length))
      this.#window = bytes.toString('latin1', from, this.#to)
    }
    return this.#window.slice(from - this.#from, to - this.#from)
  }
}

// matches.ts: which pairs a search is about. All conditions that are given must hold.
import type { KeyValueView } from '../../protocol/etcd/key-value-view.js'
import type { Pattern } from './pattern.js'
import type { ReadDetail } from './source.js'

export interface Search {
  /** Of the last name of a key. */
  name?: Pattern | undefined
  separator: Buffer
  /** Of the whole key. */
  regexes: readonly Pattern[]
  /** Anywhere in the value. */
  value?: Buffer | undefined
  valueRegex?: Pattern | undefined
  /** Anywhere in the key or in the value. */
  text?: Buffer | undefined
  /** What the conditions on a value look at, instead of its bytes. */
  read?: ((value: Uint8Array, key: Uint8Array) => string) | undefined
  /** Only what was changed after this revision. */
  newerThan?: number | undefined
  largerThan?: number | undefined
  /** 0n: keys without one. */
  lease?: bigint | undefined
}

type Condition = (kv: KeyValueView) => boolean

/** What a source has to read for it. */
export function requiredDetail(
  { value, valueRegex, text, largerThan, lease }: Search,
  needsSizes = false,
): ReadDetail {
  if ([value, valueRegex, text].some((condition) => condition !== undefined)) return 'values'
  return needsSizes || largerThan !== undefined || lease !== undefined ? 'sizes' : 'keys'
}

/** Quickest for pairs in the order in which a source gives them. */
export function createMatcher(search: Search): Condition {
  const { regexes, value, valueRegex, newerThan, largerThan, lease, read } = search
  const conditions: Condition[] = []
  // The cheap ones first.
  if (newerThan !== undefined) conditions.push(({ modRevision }) => modRevision > newerThan)
  if (largerThan !== undefined) conditions.push(({ valueSize }) => valueSize > largerThan)
  if (lease !== undefined) conditions.push((kv) => kv.lease === lease)
  const decoder = new WindowedDecoder()
  if (search.name !== undefined) {
    conditions.push(nameCondition(search.name, search.separator, decoder))
  }
  for (const regex of regexes) {
    conditions.push(({ bytes, keyFrom, keyTo }) =>
      regex.test(decoder.decode(bytes, keyFrom, keyTo)),
    )
  }
  if (value !== undefined) conditions.push(valueCondition(value, read))
  if (search.text !== undefined) {
    const isInKey = createFinder(search.text)
    const isInValue = valueCondition(search.text, read)
    conditions.push((kv) => isInKey(kv.bytes, kv.keyFrom, kv.keyTo) || isInValue(kv))
  }
  if (valueRegex !== undefined) {
    conditions.push((kv) => {
      const { bytes, valueFrom, valueTo } = kv
      return valueRegex.test(
        read ? read(kv.value, kv.key) : decoder.decode(bytes, valueFrom, valueTo),
      )
    })
  }
  const [first = () => true, ...others] = conditions
  if (others.length === 0) return first
  return (kv) => first(kv) && others.every((condition) => condition(kv))
}

function nameCondition(name: Pattern, separator: Buffer, decoder: WindowedDecoder): Condition {
  return ({ bytes, keyFrom, keyTo }) => {
    let at = keyTo
    while (at > keyFrom && !endsWith(bytes, keyFrom, at, separator)) at--
    return name.test(decoder.decode(bytes, at, keyTo))
  }
}

function endsWith(bytes: Buffer, from: number, to: number, suffix: Buffer): boolean {
  const start = to - suffix.length
  if (start < from) return false
  for (let at = 0; at < suffix.length; at++) if (bytes[start + at] !== suffix[at]) return false
  return true
}

function valueCondition(needle: Buffer, read: Search['read']): Condition {
  if (read !== undefined) return ({ key, value }) => Buffer.from(read(value, key)).includes(needle)
  const find = createFinder(needle)
  return ({ bytes, valueFrom, valueTo }) => find(bytes, valueFrom, valueTo)
}

/**
 * Whether a part of the bytes has something in it. The parts stand behind each other in the bytes
 * of an answer. So these are searched as a whole, from one find to the next, and most parts are not
 * looked at by themselves.
 */
function createFinder(
  needle: Buffer,
): (bytes: Buffer, partFrom: number, partTo: number) => boolean {
  let searchedBytes: Buffer | undefined
  /** No find begins in the searched bytes from `from` on and before `found`. */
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
 * Keys and values as text, for regular expressions. To make a string of each one of a million takes
 * longer than to search it. So a whole stretch of the answer that they stand in becomes one string,
 * a character for each byte, and a key is cut out of it. That is right for ASCII; what has other
 * bytes is decoded by itself.
 */
class WindowedDecoder {
  #bytes: Buffer | undefined
  #from = 0
  #to = 0
  #window = ''

  /** Quick when places are asked for in the order in which they stand. */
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

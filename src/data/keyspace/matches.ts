// matches.ts: which pairs a search is about. All conditions that are given must hold.
import type { Pair } from '../../protocol/etcd/pair.js'
import type { Pattern } from './pattern.js'
import type { Detail } from './source.js'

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

type Condition = (pair: Pair) => boolean

/** What a source has to read for it. */
export function detailFor(
  { value, valueRegex, text, largerThan, lease }: Search,
  needsSizes = false,
): Detail {
  if ([value, valueRegex, text].some((one) => one !== undefined)) return 'values'
  return needsSizes || largerThan !== undefined || lease !== undefined ? 'sizes' : 'keys'
}

/** Quickest for pairs in the order in which a source gives them. */
export function matcher(search: Search): Condition {
  const { regexes, value, valueRegex, newerThan, largerThan, lease, read } = search
  const conditions: Condition[] = []
  // The cheap ones first.
  if (newerThan !== undefined) conditions.push(({ modRevision }) => modRevision > newerThan)
  if (largerThan !== undefined) conditions.push(({ valueSize }) => valueSize > largerThan)
  if (lease !== undefined) conditions.push((pair) => pair.lease === lease)
  const text = new NearbyText()
  if (search.name !== undefined) {
    conditions.push(nameCondition(search.name, search.separator, text))
  }
  for (const regex of regexes) {
    conditions.push(({ bytes, keyFrom, keyTo }) => regex.test(text.at(bytes, keyFrom, keyTo)))
  }
  if (value !== undefined) conditions.push(valueCondition(value, read))
  if (search.text !== undefined) {
    const isInKey = finderOf(search.text)
    const isInValue = valueCondition(search.text, read)
    conditions.push((pair) => isInKey(pair.bytes, pair.keyFrom, pair.keyTo) || isInValue(pair))
  }
  if (valueRegex !== undefined) {
    conditions.push((pair) => {
      const { bytes, valueFrom, valueTo } = pair
      return valueRegex.test(read ? read(pair.value, pair.key) : text.at(bytes, valueFrom, valueTo))
    })
  }
  const [first = () => true, ...others] = conditions
  if (others.length === 0) return first
  return (pair) => first(pair) && others.every((holds) => holds(pair))
}

function nameCondition(name: Pattern, separator: Buffer, text: NearbyText): Condition {
  return ({ bytes, keyFrom, keyTo }) => {
    let at = keyTo
    while (at > keyFrom && !endsWith(bytes, keyFrom, at, separator)) at--
    return name.test(text.at(bytes, at, keyTo))
  }
}

function endsWith(bytes: Buffer, from: number, to: number, end: Buffer): boolean {
  const start = to - end.length
  if (start < from) return false
  for (let at = 0; at < end.length; at++) if (bytes[start + at] !== end[at]) return false
  return true
}

function valueCondition(wanted: Buffer, read: Search['read']): Condition {
  if (read !== undefined) return ({ key, value }) => Buffer.from(read(value, key)).includes(wanted)
  const find = finderOf(wanted)
  return ({ bytes, valueFrom, valueTo }) => find(bytes, valueFrom, valueTo)
}

/**
 * Whether a part of the bytes has something in it. The parts stand behind each other in the bytes
 * of an answer. So these are searched as a whole, from one find to the next, and most parts are not
 * looked at by themselves.
 */
function finderOf(wanted: Buffer): (bytes: Buffer, partFrom: number, partTo: number) => boolean {
  let searched: Buffer | undefined
  /** No find begins in the searched bytes from `from` on and before `found`. */
  let [from, found] = [0, 0]
  return (bytes, partFrom, partTo) => {
    if (bytes !== searched || partFrom < from || partFrom > found) {
      searched = bytes
      from = partFrom
      const next = bytes.indexOf(wanted, partFrom)
      found = next < 0 ? bytes.length + 1 : next
    }
    return found + wanted.length <= partTo
  }
}

const stretchBytes = 64 * 1024

/**
 * Keys and values as text, for regular expressions. To make a string of each one of a million takes
 * longer than to search it. So a whole stretch of the answer that they stand in becomes one string,
 * a character for each byte, and a key is cut out of it. That is right for ASCII; what has other
 * bytes is decoded by itself.
 */
class NearbyText {
  #bytes: Buffer | undefined
  #from = 0
  #to = 0
  #stretch = ''

  /** Quick when places are asked for in the order in which they stand. */
  at(bytes: Buffer, from: number, to: number): string {
    for (let at = from; at < to; at++) {
      if ((bytes[at] ?? 0) >= 0x80) return bytes.toString('utf8', from, to)
    }
    if (bytes !== this.#bytes || from < this.#from || to > this.#to) {
      this.#bytes = bytes
      this.#from = from
      this.#to = Math.max(to, Math.min(from + stretchBytes, bytes.length))
      this.#stretch = bytes.toString('latin1', from, this.#to)
    }
    return this.#stretch.slice(from - this.#from, to - this.#from)
  }
}

// `ListingPlanner` chooses the key ranges to query so that a directory whose subdirectories hold
// many keys can be listed with few requests. It only plans; the caller sends the queries.
//
// A gap is a key range that has not been read yet. For example, once the subdirectory `name00/` has
// been found, everything after it is a gap. The gap is split into ranges at the points where
// subdirectories are likely to end (`guessSplitKeys`). One query fetches the first keys of every
// range:
//
//     range ends after      name01/    name02/    …    name99/    (the rest)
//     first key is in       name01/    name02/         (no key)   (no key)
//
// If the first key of a range belongs to the subdirectory at the end of that range, the range holds
// no other entry. The unread parts of the other ranges are split again. The number of queried
// ranges is therefore proportional to the number of entries.
//
// Narrow ranges also save work on the server. etcd counts all keys of a range for each response, so
// with one wide range per entry it would count the same keys over and over. A wide gap is therefore
// split even if that gives more gaps than one query can take. The later ones wait for their turn.

import { keyAfter, openEnd, prefixEnd } from '../../../protocol/etcd/key-order.js'
import type { KeyRange } from '../../../protocol/etcd/key-range.js'
import { startsWith } from '../key-directory.js'
import type { FirstKeys } from '../sources/source.js'

/** A key range about which nothing is known yet. */
interface Gap {
  readonly range: KeyRange
  /**
   * Whether the subdirectories in this gap have few keys each, so that reading all keys is faster
   * than querying the first key of each.
   */
  readonly isDense: boolean
}

export type ListingQuery =
  /**
   * Read this range until a subdirectory with many keys is reached (see `isMostlyOneSubdirectory`).
   */
  | { readonly read: KeyRange }
  /** Fetch the first `keysMax` keys of each range. */
  | { readonly ranges: readonly KeyRange[]; readonly keysMax: number }

/**
 * Returns the subdirectory at the maximum listing depth that contains `key`, or undefined if there
 * is none.
 */
export type FindSubdirectory = (key: Buffer) => Subdirectory | undefined

/** A query has at most as many ranges as etcd allows in a transaction by default. */
const rangesMax = 128

/** This limit on the gaps bounds the memory of their keys. */
const gapsMax = 4096

/** A gap gets one split for this many keys, because a range costs as much as counting them. */
const keysPerSplit = 300

/**
 * The size limit of a query. It covers the start keys of the ranges, and the keys that were already
 * found between those ranges but have not been returned to the caller yet.
 */
const bytesMax = 1024 * 1024

/**
 * The maximum length of a subdirectory's path for which the gap after the subdirectory is split.
 * Splitting creates up to 127 keys that are as long as that path.
 */
const splitPathBytesMax = 1024

/**
 * The initial and the maximum number of keys to fetch per range. The number doubles with each
 * query. If the first queries do not find everything, there may be very many small subdirectories,
 * and it takes more keys to detect that.
 */
const [keysPerRangeInitial, keysPerRangeMax] = [4, 32]

/** Keys that were found, followed by a gap. Only the last section has no gap. */
interface Section {
  foundKeys: readonly Buffer[]
  readonly gap?: Gap
}

export class ListingPlanner {
  readonly #findSubdirectory: FindSubdirectory
  readonly #canSplit: boolean
  #keysMax = keysPerRangeInitial
  /** The sections in key order. */
  #sections: readonly Section[]

  /** If `canSplit` is false, gaps are never split and all of them are read sequentially. */
  constructor(
    range: KeyRange,
    { findSubdirectory, canSplit }: { findSubdirectory: FindSubdirectory; canSplit: boolean },
  ) {
    this.#findSubdirectory = findSubdirectory
    this.#canSplit = canSplit
    this.#sections = [{ foundKeys: [], gap: { range, isDense: true } }, { foundKeys: [] }]
  }

  /** Returns the next query, or undefined if the listing is complete. */
  nextQuery(): ListingQuery | undefined {
    const ranges: KeyRange[] = []
    let bytes = 0
    for (const { foundKeys, gap } of this.#sections) {
      if (gap === undefined || ranges.length === rangesMax) break
      const { range, isDense } = gap
      if (isDense && ranges.length === 0) return { read: range }
      bytes += foundKeys.reduce((sum, key) => sum + key.length, range.key.length)
      if (ranges.length > 0 && (isDense || bytes > bytesMax)) break
      ranges.push(range)
    }
    if (ranges.length === 0) return undefined
    const keysMax = this.#keysMax
    this.#keysMax = Math.min(keysPerRangeMax, 2 * keysMax)
    return { ranges, keysMax }
  }

  /**
   * Takes the results of the last query: the first keys of each range, or the last batch of keys of
   * a sequential read. Returns the keys that are no longer preceded by a gap.
   */
  addResults(results: readonly FirstKeys[]): readonly Buffer[] {
    const others = this.#sections.slice(results.length)
    const gapCapacity = gapsMax - others.length + 1
    const unfinishedCount = results.filter(({ hasMore }) => hasMore).length
    const splitsMax = Math.min(rangesMax, Math.floor(gapCapacity / unfinishedCount)) - 1
    const sections: Section[] = []
    let foundKeys: readonly Buffer[] = []
    for (const [at, { keys, hasMore, count = Infinity }] of results.entries()) {
      const section = this.#sections[at]
      foundKeys = foundKeys.concat(section?.foundKeys ?? [], keys)
      if (section?.gap === undefined || !hasMore) continue
      const splitCount = Math.max(0, Math.min(splitsMax, Math.floor(count / keysPerSplit)))
      for (const gap of this.#remainingGaps(section.gap, keys, splitCount)) {
        sections.push({ foundKeys, gap })
        foundKeys = []
      }
    }
    const [next, ...last] = others
    if (next !== undefined)
      sections.push({ ...next, foundKeys: foundKeys.concat(next.foundKeys) }, ...last)
    this.#sections = sections
    const [first] = sections
    const readyKeys = first?.foundKeys ?? []
    if (first !== undefined) first.foundKeys = []
    return readyKeys
  }

  /** Returns the gaps that remain of a gap after its first `keys` were found. */
  #remainingGaps({ range }: Gap, keys: readonly Buffer[], splitsMax: number): Gap[] {
    const last = keys.at(-1)
    if (last === undefined) return []
    const { range_end: end } = range
    const subdirectory = this.#findSubdirectory(last)
    let from = subdirectory === undefined ? keyAfter(last) : prefixEnd(subdirectory.path)
    const isInside = (key: Buffer): boolean => end.equals(openEnd) || key.compare(end) < 0
    if (from === openEnd || !isInside(from)) return []
    const isDense = !this.#canSplit || !isMostlyOneSubdirectory(keys, this.#findSubdirectory)
    const gaps: Gap[] = []
    if (!isDense && subdirectory !== undefined && subdirectory.path.length <= splitPathBytesMax) {
      for (const splitKey of guessSplitKeys(subdirectory, { isInside, max: splitsMax })) {
        if (splitKey.compare(from) <= 0) continue
        gaps.push({ range: { key: from, range_end: splitKey }, isDense })
        from = splitKey
      }
    }
    return [...gaps, { range: { key: from, range_end: end }, isDense }]
  }
}

/** Returns whether at least half of `keys` are in the same subdirectory as the last one. */
export function isMostlyOneSubdirectory(
  keys: readonly Buffer[],
  findSubdirectory: FindSubdirectory,
): boolean {
  const [middle, last] = [keys[(keys.length >> 1) - 1], keys.at(-1)]
  const subdirectory = last && findSubdirectory(last)
  return subdirectory !== undefined && middle !== undefined && startsWith(middle, subdirectory.path)
}

const [zero, nine] = [0x30, 0x39]

const characterClasses: readonly (readonly [first: number, last: number])[] = [
  [zero, nine],
  [0x41, 0x5a],
  [0x61, 0x7a],
]

// The rest of this file guesses where the subdirectories after a known one may end, so that a
// source can be queried for many of them at once:
//
//     known      guessed by number                   guessed by letter
//     name07/    name08/ name09/ name10/ … name99/   o… p… q… … z…
//     pods/                                          q… r… s… … z…
//
// A number at the end of the name is incremented. The rest of the name gets a later letter at the
// first position where that stays inside the gap. In a large gap, a range also ends after each
// prefix of the name (`pods`, `pod`, `po`), because many names may share one of them. A wrong guess
// costs an empty result but never loses an entry, because it only decides where one range ends and
// the next starts.

interface Subdirectory {
  /** The path of the subdirectory, including its trailing separator. */
  readonly path: Buffer
  /** The offset of the trailing separator in `path`. */
  readonly nameEnd: number
}

interface SplitOptions {
  /** Returns whether `key` lies before the end of the range that is being split. */
  isInside(key: Buffer): boolean
  max: number
}

/** Returns ascending split keys that all sort after the keys of `subdirectory`. */
function guessSplitKeys(subdirectory: Subdirectory, { isInside, max }: SplitOptions): Buffer[] {
  const { path, nameEnd } = subdirectory
  let digitsFrom = nameEnd
  while (isDigit(path[digitsFrom - 1])) digitsFrom--
  const numbers = numericSplitKeys(subdirectory, digitsFrom, max).filter(isInside)
  for (let at = 0; at < digitsFrom; at++) {
    const letters = letterSplitKeys(path, at).filter(isInside)
    if (letters.length === 0) continue
    const ends = max >= rangesMax / 2 ? prefixSplitKeys(path, at, digitsFrom).filter(isInside) : []
    const letterCount = Math.max(0, max - numbers.length - ends.length)
    // If not all letters fit, every second or third one still divides the gap evenly.
    const step = Math.ceil(letters.length / letterCount)
    const spread = letters.filter((_, index) => index % step === 0)
    return [...numbers, ...ends, ...spread].slice(0, max)
  }
  return numbers
}

/** Returns the ends of the prefixes of `path` whose last byte lies between two offsets. */
const prefixSplitKeys = (path: Buffer, after: number, before: number): Buffer[] =>
  Array.from({ length: before - after - 1 }, (_, step) =>
    prefixEnd(path.subarray(0, before - step)),
  )

const isDigit = (byte: number | undefined): boolean =>
  byte !== undefined && byte >= zero && byte <= nine

/**
 * Returns split keys made by incrementing the number at the end of the name. Each split key sorts
 * after all keys of the subdirectory with that number. If at most `max` higher numbers with as many
 * digits exist, all of them are used. Otherwise, a few of each magnitude are used:
 *
 *     known       split after
 *     00017/      00018/ 00019/   00020/ 00030/ … 00090/   00100/ … 00900/   01000/ … 90000/
 */
function numericSplitKeys({ path, nameEnd }: Subdirectory, from: number, max: number): Buffer[] {
  const splitKeys: Buffer[] = []
  const digits = path.toString('latin1', from, nameEnd)
  const usesAllNumbers = 10 ** digits.length - Number(digits) <= max
  const splitKey = prefixEnd(path)
  for (let at = nameEnd - 1; at >= from && splitKeys.length < max; ) {
    const digit = splitKey[at] ?? zero
    splitKey[at] = digit === nine ? zero : digit + 1
    if (digit === nine) at--
    else {
      splitKeys.push(Buffer.from(splitKey))
      if (usesAllNumbers) at = nameEnd - 1
    }
  }
  return splitKeys
}

/**
 * Returns split keys made by incrementing the letter or digit at offset `at`. For `pods/` and
 * offset 0 they are `q`, `r`, `s`, …, `z`.
 */
function letterSplitKeys(path: Buffer, at: number): Buffer[] {
  const byte = path[at] ?? 0
  const [, last] = characterClasses.find(([first, last]) => byte >= first && byte <= last) ?? [
    byte,
    byte,
  ]
  return Array.from({ length: last - byte }, (_, step) => {
    const splitKey = Buffer.from(path.subarray(0, at + 1))
    splitKey[at] = byte + step + 1
    return splitKey
  })
}

// name-search.ts: which ranges to ask for so that few questions find the names of a level that have
// many keys below them. It plans, and leaves the asking to others:
//
//     known       name00/          all that is behind it is a gap
//     to ask      ─────── name01/│─────── name02/│── … ──│─────── name99/│───────
//     answered    name01/         name02/                 nothing         nothing
//
// The gap is cut where names are likely to end (cutsBehind). A part whose first key belongs to
// the name at its end has told all; what is left of the others is cut again. So the questions are
// in proportion to the names, and a server that counts all keys of a range for each answer, as etcd
// does, counts each key a few times and not once for each name.
import { type KeyRange, openEnd, prefixEnd } from '../../connection/key-range.js'
import { startsWith } from './key-directory.js'
import type { FirstKeys } from './source.js'

/** Keys of which nothing is known. */
interface Gap {
  readonly range: KeyRange
  /** Names have few keys there: it takes less time to read on than to ask for their first ones. */
  readonly isDense: boolean
}

export type ListingQuery =
  /** To be read until a name has many keys: see isAboutOne(). */
  | { readonly read: KeyRange }
  /** What does each of them begin with? */
  | { readonly ranges: readonly KeyRange[]; readonly keysMax: number }

/** The name that a key lies below at the greatest depth; undefined: none. */
export type FindSubdirectory = (key: Buffer) => Subdirectory | undefined

/** Ranges in a question, and gaps in all: the operations that etcd takes in a transaction. */
const gapsMax = 128

/** Of the ranges in a question, and of the keys that were found between them and wait. */
const bytesMax = 1024 * 1024

/** Longer names are not worth 127 copies. */
const splitPathBytesMax = 1024

/**
 * Keys asked for of each range. Where the first questions do not find all, there may be a great
 * many names of few keys; then it takes some more to see that.
 */
const [keysPerRangeInitial, keysPerRangeMax] = [4, 32]

/** Found keys, and the gap behind them. Only the last one has none. */
interface Section {
  foundKeys: readonly Buffer[]
  readonly gap?: Gap
}

export class ListingPlanner {
  readonly #findSubdirectory: FindSubdirectory
  readonly #canSplit: boolean
  #keysMax = keysPerRangeInitial
  /** In key order. */
  #sections: readonly Section[]

  /** Where gaps are not cut, all of them are to be read. */
  constructor(
    range: KeyRange,
    { findSubdirectory, canSplit }: { findSubdirectory: FindSubdirectory; canSplit: boolean },
  ) {
    this.#findSubdirectory = findSubdirectory
    this.#canSplit = canSplit
    this.#sections = [{ foundKeys: [], gap: { range, isDense: true } }, { foundKeys: [] }]
  }

  /** Undefined: all is found. */
  next(): ListingQuery | undefined {
    const ranges: KeyRange[] = []
    let bytes = 0
    for (const { foundKeys, gap } of this.#sections) {
      if (gap === undefined) break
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
   * Takes what each range of the question begins with; of one that was read, the last keys. Gives
   * the keys that have no gap in front of them any more.
   */
  addResults(results: readonly FirstKeys[]): readonly Buffer[] {
    const others = this.#sections.slice(results.length)
    const gapCapacity = gapsMax - others.length + 1
    const unfinishedCount = results.filter(({ hasMore }) => hasMore).length
    const splitsMax = Math.max(0, Math.floor(gapCapacity / unfinishedCount) - 1)
    const sections: Section[] = []
    let foundKeys: readonly Buffer[] = []
    for (const [at, { keys, hasMore }] of results.entries()) {
      const section = this.#sections[at]
      foundKeys = foundKeys.concat(section?.foundKeys ?? [], keys)
      if (section?.gap === undefined || !hasMore) continue
      for (const gap of this.#remainingGaps(section.gap, keys, splitsMax)) {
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

  /** What is left of a gap behind its first keys. */
  #remainingGaps({ range }: Gap, keys: readonly Buffer[], splitsMax: number): Gap[] {
    const last = keys.at(-1)
    if (last === undefined) return []
    const { range_end: end } = range
    const subdirectory = this.#findSubdirectory(last)
    let from =
      subdirectory === undefined ? Buffer.concat([last, openEnd]) : prefixEnd(subdirectory.path)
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

/** Whether half of the keys or more lie below the name of the last one. */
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

// Where names may end that lie behind a known one, so that a source can be asked for many of them
// at once:
//
//     name07/    name08/ name09/ name10/ … name99/    o… p… q… … z…
//     pods/                                           q… r… s… … z…
//
// Names that end with a number are counted on. Others go on with another letter at the first place
// where they can differ. A wrong guess costs an empty answer, and never a name: it only says where
// one range ends and the next one begins.

interface Subdirectory {
  /** With its separator. */
  readonly path: Buffer
  /** Where its separator begins. */
  readonly nameEnd: number
}

interface SplitOptions {
  /** Whether a key lies before the end of what is asked about. */
  isInside(key: Buffer): boolean
  max: number
}

/** Keys behind all those of the name, in order. */
function guessSplitKeys(subdirectory: Subdirectory, { isInside, max }: SplitOptions): Buffer[] {
  const { path, nameEnd } = subdirectory
  let digitsFrom = nameEnd
  while (isDigit(path[digitsFrom - 1])) digitsFrom--
  const numbers = numericSplitKeys(subdirectory, digitsFrom, max).filter(isInside)
  for (let at = 0; at < digitsFrom; at++) {
    const letters = letterSplitKeys(path, at).filter(isInside)
    if (letters.length > 0) return [...numbers, ...letters].slice(0, max)
  }
  return numbers
}

const isDigit = (byte: number | undefined): boolean =>
  byte !== undefined && byte >= zero && byte <= nine

/**
 * Each cut lies behind all keys of the number. So a first key that has the number says that there
 * is nothing else before the cut. All numbers of that length, if they are few; else some of each
 * size:
 *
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

/** Behind `pods/` at 0: `q`, `r`, `s`, …, `z`. */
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

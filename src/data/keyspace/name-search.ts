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
import { startsWith } from './level.js'
import type { FirstKeys } from './source.js'

/** Keys of which nothing is known. */
interface Gap {
  readonly range: KeyRange
  /** Names have few keys there: it takes less time to read on than to ask for their first ones. */
  readonly isDense: boolean
}

export type Question =
  /** To be read until a name has many keys: see isAboutOne(). */
  | { readonly read: KeyRange }
  /** What does each of them begin with? */
  | { readonly ranges: readonly KeyRange[]; readonly keysMax: number }

/** The name that a key lies below at the greatest depth; undefined: none. */
export type NameOf = (key: Buffer) => KnownName | undefined

/** Ranges in a question, and gaps in all: the operations that etcd takes in a transaction. */
const gapsMax = 128

/** Of the ranges in a question, and of the keys that were found between them and wait. */
const bytesMax = 1024 * 1024

/** Longer names are not worth 127 copies. */
const cutNameBytesMax = 1024

/**
 * Keys asked for of each range. Where the first questions do not find all, there may be a great
 * many names of few keys; then it takes some more to see that.
 */
const [keysMaxFirst, keysMaxLast] = [4, 32]

/** Found keys, and the gap behind them. Only the last one has none. */
interface Piece {
  found: readonly Buffer[]
  readonly gap?: Gap
}

export class NameSearch {
  readonly #nameOf: NameOf
  readonly #isCut: boolean
  #keysMax = keysMaxFirst
  /** In key order. */
  #pieces: readonly Piece[]

  /** Where gaps are not cut, all of them are to be read. */
  constructor(range: KeyRange, { nameOf, isCut }: { nameOf: NameOf; isCut: boolean }) {
    this.#nameOf = nameOf
    this.#isCut = isCut
    this.#pieces = [{ found: [], gap: { range, isDense: true } }, { found: [] }]
  }

  /** Undefined: all is found. */
  next(): Question | undefined {
    const ranges: KeyRange[] = []
    let bytes = 0
    for (const { found, gap } of this.#pieces) {
      if (gap === undefined) break
      const { range, isDense } = gap
      if (isDense && ranges.length === 0) return { read: range }
      bytes += found.reduce((sum, key) => sum + key.length, range.key.length)
      if (ranges.length > 0 && (isDense || bytes > bytesMax)) break
      ranges.push(range)
    }
    if (ranges.length === 0) return undefined
    const keysMax = this.#keysMax
    this.#keysMax = Math.min(keysMaxLast, 2 * keysMax)
    return { ranges, keysMax }
  }

  /**
   * Takes what each range of the question begins with; of one that was read, the last keys. Gives
   * the keys that have no gap in front of them any more.
   */
  answer(answers: readonly FirstKeys[]): readonly Buffer[] {
    const others = this.#pieces.slice(answers.length)
    const room = gapsMax - others.length + 1
    const openCount = answers.filter(({ hasMore }) => hasMore).length
    const cutsMax = Math.max(0, Math.floor(room / openCount) - 1)
    const pieces: Piece[] = []
    let found: readonly Buffer[] = []
    for (const [at, { keys, hasMore }] of answers.entries()) {
      const piece = this.#pieces[at]
      found = found.concat(piece?.found ?? [], keys)
      if (piece?.gap === undefined || !hasMore) continue
      for (const gap of this.#restOf(piece.gap, keys, cutsMax)) {
        pieces.push({ found, gap })
        found = []
      }
    }
    const [next, ...last] = others
    if (next !== undefined) pieces.push({ ...next, found: found.concat(next.found) }, ...last)
    this.#pieces = pieces
    const [first] = pieces
    const ready = first?.found ?? []
    if (first !== undefined) first.found = []
    return ready
  }

  /** What is left of a gap behind its first keys. */
  #restOf({ range }: Gap, keys: readonly Buffer[], cutsMax: number): Gap[] {
    const last = keys.at(-1)
    if (last === undefined) return []
    const { range_end: end } = range
    const name = this.#nameOf(last)
    let from = name === undefined ? Buffer.concat([last, openEnd]) : prefixEnd(name.path)
    const isInside = (key: Buffer): boolean => end.equals(openEnd) || key.compare(end) < 0
    if (from === openEnd || !isInside(from)) return []
    const isDense = !this.#isCut || !isAboutOne(keys, this.#nameOf)
    const gaps: Gap[] = []
    if (!isDense && name !== undefined && name.path.length <= cutNameBytesMax) {
      for (const cut of cutsBehind(name, { isInside, max: cutsMax })) {
        if (cut.compare(from) <= 0) continue
        gaps.push({ range: { key: from, range_end: cut }, isDense })
        from = cut
      }
    }
    return [...gaps, { range: { key: from, range_end: end }, isDense }]
  }
}

/** Whether half of the keys or more lie below the name of the last one. */
export function isAboutOne(keys: readonly Buffer[], nameOf: NameOf): boolean {
  const [middle, last] = [keys[(keys.length >> 1) - 1], keys.at(-1)]
  const name = last && nameOf(last)
  return name !== undefined && middle !== undefined && startsWith(middle, name.path)
}

const [zero, nine] = [0x30, 0x39]

const classes: readonly (readonly [first: number, last: number])[] = [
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

interface KnownName {
  /** With its separator. */
  readonly path: Buffer
  /** Where its separator begins. */
  readonly nameTo: number
}

interface CutOptions {
  /** Whether a key lies before the end of what is asked about. */
  isInside(key: Buffer): boolean
  max: number
}

/** Keys behind all those of the name, in order. */
function cutsBehind(name: KnownName, { isInside, max }: CutOptions): Buffer[] {
  const { path, nameTo } = name
  let digitsFrom = nameTo
  while (isDigit(path[digitsFrom - 1])) digitsFrom--
  const numbers = numbersBehind(name, digitsFrom, max).filter(isInside)
  for (let at = 0; at < digitsFrom; at++) {
    const letters = bytesBehind(path, at).filter(isInside)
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
function numbersBehind({ path, nameTo }: KnownName, from: number, max: number): Buffer[] {
  const cuts: Buffer[] = []
  const digits = path.toString('latin1', from, nameTo)
  const isAll = 10 ** digits.length - Number(digits) <= max
  const cut = prefixEnd(path)
  for (let at = nameTo - 1; at >= from && cuts.length < max; ) {
    const digit = cut[at] ?? zero
    cut[at] = digit === nine ? zero : digit + 1
    if (digit === nine) at--
    else {
      cuts.push(Buffer.from(cut))
      if (isAll) at = nameTo - 1
    }
  }
  return cuts
}

/** Behind `pods/` at 0: `q`, `r`, `s`, …, `z`. */
function bytesBehind(path: Buffer, at: number): Buffer[] {
  const byte = path[at] ?? 0
  const [, last] = classes.find(([first, last]) => byte >= first && byte <= last) ?? [byte, byte]
  return Array.from({ length: last - byte }, (_, step) => {
    const cut = Buffer.from(path.subarray(0, at + 1))
    cut[at] = byte + step + 1
    return cut
  })
}

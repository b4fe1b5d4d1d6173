// This module shortens two different lines to the surroundings of their differences.
//
//     postgres://app@db1.internal…&sslmode=require
//     postgres://app@db2.internal…&sslmode=disable
import { isUtf8 } from 'node:buffer'
import { bufferView } from '../../../protocol/etcd/quote.js'
import { characterStart } from '../text/value-text.js'
import { compareLists } from './compare-lists.js'
import { type Display, displayUnquoted, showDistinctly } from './lookalikes.js'
import { mapPair, type Pair } from './pair.js'

export interface DifferenceOptions {
  /** Values up to this size are shown whole. A part of a longer one is about as wide. */
  readonly maxBytes: number
  /** The number of parts that are shown. Further differences are counted. */
  readonly maxParts: number
  /** Displays a value that is shown whole. By default, it is escaped but not quoted. */
  readonly displayWhole?: Display
  readonly displayPart?: Display
}

/** The most columns that are shown before a difference. */
const contextWidthMax = 40

/** The longest UTF-8 character, which is always shown after the context. */
const characterBytesMax = 4

/** Returns both values, or the parts around their differences with `…` for what is omitted. */
export function showDifferences(
  values: Pair<Uint8Array>,
  { maxBytes, maxParts, displayWhole, displayPart }: DifferenceOptions,
): Pair<string> {
  if (values.every(({ length }) => length <= maxBytes)) {
    return showDistinctly((display) => mapPair(values, display), displayWhole)
  }
  const contextWidth = Math.min(contextWidthMax, Math.floor(maxBytes / 3))
  const shownBytes = Math.max(characterBytesMax, maxBytes - contextWidth)
  const differences = findDifferences(values, shownBytes)
  let texts: Pair<string> = ['', '']
  let previousEnds: Pair<number> = [0, 0]
  for (const offsets of differences.slice(0, maxParts)) {
    const ranges = mapPair(values, (value, side) => {
      const offset = offsets[side]
      const start = Math.max(previousEnds[side], contextStart(value, offset, contextWidth))
      const end = Math.min(value.length, characterStart(value, offset + shownBytes))
      return { gap: start > previousEnds[side] ? '…' : '', bytes: value.subarray(start, end), end }
    })
    const startsWithSpace = ranges.some(
      ({ gap, bytes }) => !gap && /^\s/.test(`${bufferView(bytes)}`),
    )
    const parts = showDistinctly(
      (display) => mapPair(ranges, ({ gap, bytes }) => gap + display(bytes)),
      // A table would trim a space at the start of the cell, so `displayWhole` may quote it.
      startsWithSpace && previousEnds[0] === 0 ? displayWhole : displayPart,
    )
    texts = mapPair(texts, (text, side) => text + parts[side])
    previousEnds = mapPair(ranges, ({ end }) => end)
  }
  const [before, after] = mapPair(texts, (text, side) =>
    previousEnds[side] < values[side].length ? `${text}…` : text,
  )
  const omittedCount = differences.length - maxParts
  return [before, omittedCount > 0 ? `${after} (+${omittedCount} more)` : after]
}

/** Returns the offset of the first character that differs. */
export function firstDifference([before, after]: Pair<Uint8Array>): number {
  let offset = 0
  while (offset < before.length && before[offset] === after[offset]) offset++
  return Math.min(characterStart(before, offset), characterStart(after, offset))
}

/** Between differences that are further apart, comparing the words would take seconds. */
const comparedBytesMax = 64 * 1024

/**
 * Matches a word or another character. The range has the alphabets from Latin to Sinhala, whose
 * words have spaces between them.
 */
const wordPattern = /[\w\u0100-\u0dff]+|./gsu

/** Returns where the values begin to differ, at offsets that are at least `distance` apart. */
function findDifferences(values: Pair<Uint8Array>, distance: number): Pair<number>[] {
  const [before, after] = values
  const first = firstDifference(values)
  const differences: Pair<number>[] = [[first, first]]
  let tail = 0
  const tailMax = Math.min(before.length, after.length) - first
  while (tail < tailMax && before.at(-1 - tail) === after.at(-1 - tail)) tail++
  const middles = mapPair(values, (value) =>
    bufferView(value.subarray(first, characterStart(value, value.length - tail))),
  )
  if (middles.some(({ length }) => length < distance)) return differences
  if (middles.some(({ length }) => length > comparedBytesMax)) {
    const ends = mapPair(values, (value) => characterStart(value, value.length - tail - 1))
    return [...differences, ends]
  }
  const encoding = middles.every((middle) => isUtf8(middle)) ? 'utf8' : 'latin1'
  const words = mapPair(middles, (middle) => middle.toString(encoding).match(wordPattern) ?? [])
  const wordOffsets = mapPair(words, (list) => {
    const offsets = [first]
    for (const word of list) offsets.push((offsets.at(-1) ?? 0) + Buffer.byteLength(word, encoding))
    return offsets
  })
  let last: Pair<number> = [first, first]
  for (const { from } of compareLists(words)) {
    const starts = mapPair(from, (index, side) => wordOffsets[side][index] ?? 0)
    const common = firstDifference(mapPair(values, (value, side) => value.subarray(starts[side])))
    const offsets = mapPair(starts, (start) => start + common)
    if (offsets[0] < last[0] + distance || offsets[1] < last[1] + distance) continue
    differences.push(offsets)
    last = offsets
  }
  return differences
}

/** Returns where the context before `offset` starts, if it may take `maxWidth` columns. */
function contextStart(value: Uint8Array, offset: number, maxWidth: number): number {
  let start = offset
  for (let earlier = offset; earlier > 0; ) {
    earlier = characterStart(value, earlier - 1)
    if (roughWidth(displayUnquoted(value.subarray(earlier, offset))) > maxWidth) break
    if (earlier === 0 || !continuesCharacter(bufferView(value), earlier)) start = earlier
  }
  return start
}

/** This is enough for more flags in a row than there are countries. */
const precedingBytesMax = 2048

/** Returns whether an accent, a joiner or a later part of an emoji begins at `offset`. */
function continuesCharacter(value: Buffer, offset: number): boolean {
  if ((value[offset] ?? 0) < 0x80) return false
  const text = value.toString('utf8', offset, offset + characterBytesMax)
  if (/^(?:\p{M}|\u200c|\u200d|\p{Emoji_Modifier})/u.test(text)) return true
  if (!/^\p{Emoji}/u.test(text)) return false
  const before = value.toString('utf8', Math.max(0, offset - precedingBytesMax), offset)
  // A flag is a pair of regional indicators, each of which is two code units long.
  const indicators = /(?<!\p{RI})\p{RI}*$/u.exec(before)?.[0] ?? ''
  return before.endsWith('\u200d') || (/^\p{RI}/u.test(text) && indicators.length % 4 === 2)
}

/** Counts each character that may be wide as two columns, without loading a table of widths. */
export const roughWidth = (text: string): number =>
  text.length + (text.match(/[\u2e80-\ud7ff\uf900-\uffff]/g)?.length ?? 0)

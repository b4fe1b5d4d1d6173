// This module escapes different texts that would look equal, and no more than that takes.
//
//     10\u00a0EUR        cafe\u0301        "on "
//     10 EUR             café              "on"
import { isUtf8 } from 'node:buffer'
import { bufferView, quoteGoString } from '../../../protocol/etcd/quote.js'
import { maxCellLength } from '../text/display-text.js'
import { escapeLine } from '../text/value-text.js'
import { mapPair, type Pair } from './pair.js'

/**
 * Returns what a reader sees of a text. That excludes trailing white space, the kind of a space,
 * characters without width, and whether an accent is composed.
 */
export function appearanceOf(text: string): string {
  if (/^[ -~]*$/.test(text)) return text.trimEnd()
  const visible = text.replace(/\p{Default_Ignorable_Code_Point}/gu, '')
  return visible
    .normalize()
    .replace(/[^\S ]/g, ' ')
    .trimEnd()
}

export const looksEqual = ([before, after]: Pair<string>): boolean =>
  appearanceOf(before) === appearanceOf(after)

export type Display = (bytes: Uint8Array) => string

/** Escapes text for one line. Only bytes that are not UTF-8 are quoted. */
export const displayUnquoted: Display = (bytes) =>
  isUtf8(bytes) ? escapeLine(bufferView(bytes).toString()) : quoteGoString(bytes)

function escapeCharacter(character: string): string {
  const hex = (character.codePointAt(0) ?? 0).toString(16)
  return hex.length <= 4 ? `\\u${hex.padStart(4, '0')}` : `\\U${hex.padStart(8, '0')}`
}

/** Each of these escapes more than the one before it. */
const revealingDisplays: readonly Display[] = [
  (bytes) =>
    displayUnquoted(bytes).replace(/\p{Default_Ignorable_Code_Point}|[^\S ]/gu, escapeCharacter),
  (bytes) => displayUnquoted(bytes).replace(/\p{M}/gu, escapeCharacter),
  quoteGoString,
]

export const quoteAsAscii = (text: string | Uint8Array): string =>
  quoteGoString(text).replace(/[^ -~]/gu, escapeCharacter)

/** Calls `show` with `display`, and then with stricter ones until its two texts look different. */
export function showDistinctly(
  show: (display: Display) => Pair<string>,
  display = displayUnquoted,
): Pair<string> {
  for (const candidate of [display, ...revealingDisplays]) {
    const texts = show(candidate)
    if (!looksEqual(texts)) return texts
  }
  return show(quoteAsAscii)
}

/**
 * Returns the escaped form of each removed or added line that looks like a different line of the
 * other side. `display` is how the caller shows other lines. Lines that are too long to be shown
 * whole are left to `showDifferences()`.
 */
export function escapeLookalikes(
  sides: Pair<readonly string[]>,
  display: (line: string) => string,
): ReadonlyMap<string, string> {
  const [removed, added] = mapPair(sides, (all) =>
    all.filter((line) => line.length < maxCellLength),
  )
  const escaped = new Map<string, string>()
  const byAppearance = new Map(removed.map((line) => [appearanceOf(display(line)), line]))
  for (const after of added) {
    const before = byAppearance.get(appearanceOf(display(after)))
    if (before === undefined || before === after) continue
    const lines = mapPair([before, after], (line) => Buffer.from(line))
    const texts = showDistinctly((candidate) => mapPair(lines, candidate))
    escaped.set(before, texts[0]).set(after, texts[1])
  }
  return escaped
}

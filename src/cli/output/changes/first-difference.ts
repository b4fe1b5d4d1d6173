// This module shortens two different values to the surroundings of their first difference, and
// escapes as much as it takes to make them look different.
//
//     …"orders","poolSize":1717}        "10\u00a0EUR"
//     …"orders","poolSize":4242}        "10 EUR"
import { isUtf8 } from 'node:buffer'
import { bufferView, quoteGoString } from '../../../protocol/etcd/quote.js'
import { characterStart, escapeLine } from '../value-text.js'

export type Pair<T> = readonly [before: T, after: T]

export const mapPair = <T, U>([before, after]: Pair<T>, convert: (item: T) => U): Pair<U> => [
  convert(before),
  convert(after),
]

type Display = (bytes: Uint8Array) => string

interface DifferenceOptions {
  /** Values up to this size are shown whole. The part of a longer one has about as many columns. */
  readonly maxBytes: number
  /** Displays a value whose start is shown. The default escapes text, but does not quote it. */
  readonly display?: Display
}

/** The most columns that are shown before the first difference. */
const contextWidthMax = 40

/** The longest UTF-8 character, which is always shown after the context. */
const characterBytesMax = 4

/** Returns both values, or the parts around their first difference between ellipses. */
export function showDifference(
  values: Pair<Uint8Array>,
  { maxBytes, display = displayUnquoted }: DifferenceOptions,
): Pair<string> {
  const offset = firstDifference(values)
  const isShort = values.every(({ length }) => length <= maxBytes)
  const contextWidth = Math.min(contextWidthMax, Math.floor(maxBytes / 3))
  const start = isShort ? 0 : contextStart(values[0], offset, contextWidth)
  const shownEnd = offset + Math.max(characterBytesMax, maxBytes - contextWidth)
  const show = (displayPart: Display): Pair<string> =>
    mapPair(values, (value) => {
      let end = characterStart(value, Math.max(start + maxBytes, shownEnd))
      // A part that ends with a space would be quoted.
      while (end < value.length && end > offset + 1 && value[end - 1] === 0x20) end--
      const part = displayPart(value.subarray(start, end))
      return `${start > 0 ? '…' : ''}${part}${end < value.length ? '…' : ''}`
    })
  for (const displayPart of [start === 0 ? display : displayUnquoted, quoteGoString]) {
    const texts = show(displayPart)
    if (!looksEqual(texts)) return texts
  }
  return show(quoteAsAscii)
}

/** Returns the offset of the first character that differs. */
export function firstDifference([before, after]: Pair<Uint8Array>): number {
  let offset = 0
  while (offset < before.length && before[offset] === after[offset]) offset++
  return Math.min(characterStart(before, offset), characterStart(after, offset))
}

/** Returns where the context before `offset` starts, if it may take `maxWidth` columns. */
function contextStart(value: Uint8Array, offset: number, maxWidth: number): number {
  let start = offset
  for (let earlier = offset; earlier > 0; ) {
    earlier = characterStart(value, earlier - 1)
    const bytes = value.subarray(earlier, offset)
    if (estimateWidth(displayUnquoted(bytes)) > maxWidth) break
    if (earlier === 0 || !continuesCharacter(bufferView(bytes).toString())) start = earlier
  }
  return start
}

/** Returns whether text begins with an accent or a joiner, which needs the letter before it. */
const continuesCharacter = (text: string): boolean =>
  text > '\x7f' && /^(?:\p{M}|\u200c|\u200d)/u.test(text)

/** Counts each character that may be wide as two columns, without loading a table of widths. */
export const estimateWidth = (text: string): number =>
  text.length + (text.match(/[\u2e80-\ud7ff\uf900-\uffff]/g)?.length ?? 0)

/**
 * Returns whether two texts differ at most in trailing white space, in their kinds of spaces, in
 * characters without width, or in whether their accents are composed.
 */
export function looksEqual(texts: Pair<string>): boolean {
  const [before, after] = mapPair(texts, (text) =>
    /^[ -~]*$/.test(text)
      ? text.trimEnd()
      : text
          .replace(/\p{Default_Ignorable_Code_Point}/gu, '')
          .normalize()
          .replace(/\s/g, ' ')
          .trimEnd(),
  )
  return before === after
}

const displayUnquoted: Display = (bytes) =>
  isUtf8(bytes) ? escapeLine(bufferView(bytes).toString()) : quoteGoString(bytes)

const quoteAsAscii: Display = (bytes) =>
  quoteGoString(bytes).replace(/[^ -~]/gu, (character) => {
    const hex = (character.codePointAt(0) ?? 0).toString(16)
    return hex.length <= 4 ? `\\u${hex.padStart(4, '0')}` : `\\U${hex.padStart(8, '0')}`
  })

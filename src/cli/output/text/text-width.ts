// This module measures, wraps and truncates text by the terminal columns that it occupies.
//
// string-width decides the width. It and the segmenter take tens of milliseconds to start, so the
// most common characters are measured without them, and the bundle evaluates the library at its
// first call; see `lazyWidth` in `cli-bundle.mjs`.
import { eastAsianWidth } from 'get-east-asian-width'
import stringWidth from 'string-width'

export const isAscii = (text: string): boolean => !/[^\x20-\x7e]/.test(text)

/** Each of these characters is a grapheme cluster by itself, and has its East Asian width. */
const simpleRanges: readonly string[] = [
  // Latin, Greek and Cyrillic letters, punctuation and symbols.
  String.raw` -~\xa0-\xac\xae-\u02ff\u0370-\u0482\u048a-\u052f\u1e00-\u1fff`,
  String.raw`\u2010-\u2027\u2030-\u205f\u20a0-\u20bf\u2100-\u2bff`,
  // Hebrew and Arabic letters, digits and punctuation, without the vowel marks.
  String.raw`\u05d0-\u05ea\u0606-\u060f\u061d-\u064a\u0660-\u066f\u0671-\u06d5\u06ee-\u06ff`,
  // Chinese, Japanese and Korean.
  String.raw`\u3000-\u3029\u3041-\u3096\u309b-\u312f\u3200-\u9fff\uac00-\ud7a3\uff01-\uff9d`,
  // Emoji, without the skin tones and the halves of flags.
  String.raw`\u{1f300}-\u{1f3fa}\u{1f400}-\u{1faff}`,
]

const simple = simpleRanges.join('')
const complexPattern = new RegExp(`[^${simple}]`, 'u')

/** Returns whether the text can be measured and divided without the library and the segmenter. */
export const isSimpleText = (text: string): boolean => !complexPattern.test(text)

/**
 * The segmenter takes time quadratic in the length of its input, so text is segmented in chunks of
 * this length.
 */
const chunkLength = 512

const firstWideCode = 0x1100

/** Matches all but the simple characters below `firstWideCode`. */
const notNarrowPattern = /[^ -~\xa0-\xac\xae-\u02ff\u0370-\u0482\u048a-\u052f]/

/**
 * Matches a run of complex characters with the simple ones next to them. A cluster never spans two
 * simple characters in a row, so it lies within such a run. A space ends a run, so that it has only
 * one word.
 */
const complexRunPattern = new RegExp(`[${simple}]?(?:[^${simple}](?:(?! )[${simple}])?)+`, 'gu')

/** A color sequence takes no columns, although most of its characters are simple. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: this must match the escape character.
const colorPattern = /\x1b\[[\d;]*m/g

/** Returns the number of terminal columns that the text occupies. */
export function textWidth(text: string): number {
  if (!notNarrowPattern.test(text)) return text.length
  if (isSimpleText(text)) return simpleWidth(text)
  let width = 0
  const rest = text.replace(colorPattern, '').replace(complexRunPattern, (run) => {
    width += complexWidth(run)
    return ''
  })
  return width + simpleWidth(rest)
}

function simpleWidth(text: string): number {
  if (!notNarrowPattern.test(text)) return text.length
  let width = 0
  for (let index = 0; index < text.length; index++) {
    const code = text.codePointAt(index) ?? 0
    width += code < firstWideCode ? 1 : eastAsianWidth(code)
    if (code > 0xffff) index++
  }
  return width
}

/** Words and clusters recur, and the segmenter and string-width take microseconds for each. */
const cachedWidths = new Map<string, number>()
const maxCachedCount = 10_000
const maxCachedLength = 32

/** Returns the width of whole clusters. */
function complexWidth(text: string): number {
  let width = cachedWidths.get(text)
  if (width !== undefined) return width
  width = 0
  for (const cluster of graphemes(text))
    width += cluster === text ? clusterWidth(cluster) : complexWidth(cluster)
  if (cachedWidths.size === maxCachedCount) cachedWidths.clear()
  if (text.length <= maxCachedLength) cachedWidths.set(text, width)
  return width
}

/**
 * A terminal gives each letter of a cluster a column, and string-width only the first. That matters
 * for the conjunct consonants of Indian scripts, and for the vowel AM of Thai and Lao. Only the
 * letters of Hangul combine into one syllable.
 */
const clusterWidth = (cluster: string): number =>
  cluster
    .split(/(?=[^\P{Lo}\p{Script=Hangul}])/u)
    .reduce((width, part) => width + stringWidth(part), 0)

let segmenter: Intl.Segmenter | undefined

/** Yields the grapheme clusters: an emoji sequence, or a letter with its accents, stays whole. */
export function* graphemes(text: string): Generator<string> {
  if (isSimpleText(text)) return yield* text
  segmenter ??= new Intl.Segmenter()
  for (let start = 0; start < text.length; ) {
    const chunk = text.slice(start, start + chunkLength)
    const clusters = Array.from(segmenter.segment(chunk), (cluster) => cluster.segment)
    // The end of a chunk may split a surrogate pair, and with it the cluster before that pair. The
    // last two clusters are therefore left for the next chunk.
    if (start + chunkLength < text.length && clusters.length > 2) clusters.length -= 2
    for (const cluster of clusters) {
      start += cluster.length
      yield cluster
    }
  }
}

function* wrappedLines(text: string, maxWidth: number): Generator<string> {
  let [line, width] = ['', 0]
  for (const grapheme of graphemes(text)) {
    const graphemeWidth = textWidth(grapheme)
    if (width + graphemeWidth > maxWidth && line !== '') {
      yield line
      line = ''
      width = 0
    }
    line += grapheme
    width += graphemeWidth
  }
  yield line
}

/** Wraps text into lines of at most `maxWidth` columns, without dropping any characters. */
export const wrapText = (text: string, maxWidth: number): string[] => [
  ...wrappedLines(text, maxWidth),
]

/** Wraps text between words, and inside a word only if it is wider than a line. */
export function wrapAtSpaces(text: string, maxWidth: number): string[] {
  const lines: string[] = []
  for (const word of text.split(' ')) {
    const joined = `${lines.at(-1)} ${word}`
    if (lines.length > 0 && textWidth(joined) <= maxWidth) lines[lines.length - 1] = joined
    else lines.push(...wrapText(word, maxWidth))
  }
  return lines
}

/** Truncates text that is wider than `maxWidth` columns, ending it with an ellipsis. */
export function truncateText(text: string, maxWidth: number): string {
  if (maxWidth > 1 && isAscii(text))
    return text.length <= maxWidth ? text : `${text.slice(0, maxWidth - 1)}…`
  const [firstLine] = wrappedLines(text, maxWidth)
  if (firstLine === text && textWidth(text) <= maxWidth) return text
  const [start] = wrappedLines(text, Math.max(1, maxWidth - 1))
  return `${start}…`
}

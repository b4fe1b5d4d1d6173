// This module measures text without dividing it into grapheme clusters: the alphabets and
// syllabaries, Chinese, Japanese, Korean, symbols and emoji. It exists because string-width takes
// about 50 ms to start on Node, which is most of the time of a small table. Its results are those
// of the library.

/** How a UTF-16 code unit affects the width. */
const kind = {
  narrow: 1,
  wide: 2,
  /** A consonant has no column of its own if a virama joins it to the cluster before it. */
  consonant: 3,
  virama: 4,
  nonspacingMark: 5,
  /** Such a mark has a column, but does not keep a virama from joining two consonants. */
  extendingMark: 6,
  joiner: 7,
  /** The non-joiner and the Thai and Lao vowel AM have no column, and end a joined cluster. */
  nonJoiner: 8,
  /** A zero-width space or a mark of direction. */
  separator: 9,
  other: 10,
} as const

const characterClass = (...ranges: readonly string[]): RegExp => new RegExp(`[${ranges.join('')}]`)

/** Latin, Greek, Cyrillic, and the usual punctuation and symbols. */
const narrowPattern = characterClass(
  String.raw` -~\xa0-\xac\xae-\u02ff\u1e00-\u1fff\u0370-\u0482\u048a-\u052f`,
  String.raw`\u2010-\u2027\u2030-\u205f\u20a0-\u20bf\u2100-\u22ff\u2500-\u25fc`,
)

const widePattern = characterClass(
  String.raw`\u3000-\u3029\u3041-\u3096\u309b-\u30ff\u3105-\u312f\u3131-\u3163\u3200-\u321e`,
  String.raw`\u3220-\u3247\u3250-\u3296\u329a-\u9fff\uac00-\ud7a3\uf900-\ufaff\uff01-\uff60`,
  String.raw`\uffe0-\uffe6`,
)

/**
 * The other scripts and symbols, whose kinds follow from their categories. This leaves out the
 * Hangul jamo, the wide symbols, and the characters that join the next one in rare scripts.
 */
const scriptPattern = characterClass(
  String.raw`\u0300-\u0d4d\u0d4f-\u10ff\u1200-\u1a5f\u1a61-\u1b43\u1b45-\u1baa\u1bac-\u1cf4`,
  String.raw`\u1cf7-\u1dff\u2070-\u209f\u2300-\u2328\u232b-\u262f\u2638-\u2689\u2690-\u2e7f`,
  String.raw`\u3099\u309a\ua4d0-\ua95f\ua980-\ua9bf\ua9c1-\uaaf5\uaaf7-\uabff\ufb00-\ufdff`,
  String.raw`\ufe0e\ufe70-\ufefc\uff61-\uff9f`,
)

const consonantPattern = characterClass(
  String.raw`\u0915-\u0939\u0958-\u095f\u0978-\u097f\u0995-\u09b9\u09dc-\u09df\u09f0\u09f1`,
  String.raw`\u0a95-\u0ab9\u0af9\u0b15-\u0b39\u0b5c-\u0b5f\u0b71\u0c15-\u0c39\u0c58-\u0c5a`,
  String.raw`\u0d15-\u0d3a\u1000-\u102a\u103f\u1050-\u1055\u105a-\u105d\u1061\u1065\u1066`,
  String.raw`\u106e-\u1070\u1075-\u1081\u108e\u1780-\u17b3`,
)

/** The web page loads this module too, and a browser has no `process`. */
const runtime = globalThis as { process?: { versions: { unicode?: string | undefined } } }

/** The library follows the runtime's version of Unicode, in which the rule for viramas differs. */
const unicodeVersion = Number.parseInt(runtime.process?.versions.unicode ?? '', 10)
const joinsBurmeseAndKhmer = unicodeVersion >= 17
const joinsAfterAnyLetter = unicodeVersion >= 18

function classify(character: string): number {
  if (narrowPattern.test(character)) return kind.narrow
  if (widePattern.test(character)) return kind.wide
  if (character === '\u200d') return kind.joiner
  if ('\u200c\u0e33\u0eb3'.includes(character)) return kind.nonJoiner
  if ('\u200b\u200e\u200f'.includes(character)) return kind.separator
  if ('\u094d\u09cd\u0acd\u0b4d\u0c4d\u0d4d'.includes(character)) return kind.virama
  if ('\u1039\u17d2'.includes(character)) return joinsBurmeseAndKhmer ? kind.virama : kind.other
  if (!scriptPattern.test(character)) return kind.other
  if (/\p{Mn}/u.test(character)) return kind.nonspacingMark
  if (/[\p{C}\p{Me}\p{Z}\p{Emoji_Presentation}]/u.test(character)) return kind.other
  if (/\p{Grapheme_Extend}/u.test(character)) return kind.extendingMark
  return consonantPattern.test(character) ? kind.consonant : kind.narrow
}

/** The kind of each code unit that has occurred, or 0. */
let kinds: Uint8Array | undefined

/** Returns undefined if the text needs other rules than those of `kind`. */
function sumWidths(text: string): number | undefined {
  kinds ??= new Uint8Array(0x10000)
  let width = 0
  let hasLetter = false
  let followsConsonant = false
  let followsVirama = false
  for (let index = 0; index < text.length; index++) {
    const code = text.charCodeAt(index)
    kinds[code] ||= classify(text.charAt(index))
    const current = kinds[code]
    if (current === kind.nonspacingMark) continue
    if (current === kind.virama) followsVirama = joinsAfterAnyLetter ? hasLetter : followsConsonant
    else if (current === kind.joiner) {
      if (mayBeEmoji(text.charCodeAt(index + 1))) return undefined
    } else if (current === kind.other) return undefined
    else if (!hasLetter && (current === kind.extendingMark || current === kind.nonJoiner))
      return undefined
    else if (current === kind.extendingMark) width++
    else {
      if (current === kind.wide) width += 2
      else if (current === kind.narrow || (current === kind.consonant && !followsVirama)) width++
      hasLetter = current !== kind.separator
      followsConsonant = current === kind.consonant
      followsVirama = false
    }
  }
  return width
}

const mayBeEmoji = (code: number): boolean => code >= 0x203c || code === 0xa9 || code === 0xae

/** Compiling this takes three milliseconds, which only text with such a cluster pays. */
let wideClusterPattern: RegExp | undefined

/** Matches an emoji, a rare ideograph, or a Korean syllable as macOS decomposes it. */
function compileWideClusterPattern(): RegExp {
  const picture = String.raw`\p{Extended_Pictographic}`
  const withSkinTone = String.raw`\p{Emoji_Modifier_Base}\p{Emoji_Modifier}`
  const part = String.raw`(?:${withSkinTone}|${picture}\ufe0f?)`
  const forms = [
    String.raw`${part}(?:\u200d${part}){1,4}`,
    withSkinTone,
    String.raw`[${picture}&&\p{Emoji}]\ufe0f`,
    String.raw`[${picture}&&\p{Emoji_Presentation}]`,
    String.raw`\p{RGI_Emoji_Flag_Sequence}`,
    String.raw`[#*0-9]\ufe0f?\u20e3`,
    String.raw`[\u{20000}-\u{2fffd}\u{30000}-\u{3fffd}]`,
    String.raw`[\u1100-\u1112][\u1161-\u1175][\u11a8-\u11c2]?`,
  ]
  const continuation = String.raw`[\p{M}\u200c\u200d\u0e33\u0eb3\uff9e\uff9f]`
  return new RegExp(`(?:${forms.join('|')})(?!${continuation})`, 'gv')
}

/** Returns the number of terminal columns of the text, or undefined if it has another character. */
export function commonTextWidth(text: string): number | undefined {
  const width = sumWidths(text)
  if (width !== undefined) return width
  wideClusterPattern ??= compileWideClusterPattern()
  // An ideograph has the same width.
  return sumWidths(text.replace(wideClusterPattern, '\u4e00'))
}

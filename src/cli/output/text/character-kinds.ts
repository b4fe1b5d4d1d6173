// This module classifies characters by how they affect the width of text.
import { eastAsianWidth } from 'get-east-asian-width'

/** How a character affects the width. */
export const kind = {
  narrow: 1,
  wide: 2,
  /** A consonant has no column of its own if a virama joins it to the cluster before it. */
  consonant: 3,
  virama: 4,
  nonspacingMark: 5,
  /** Such a mark has a column, but does not keep a virama from joining two consonants. */
  extendingMark: 6,
  joiner: 7,
  /** Like the zero-width non-joiner, it has no column and ends a joined cluster. */
  nonJoiner: 8,
  /** A control character, a zero-width space or a mark of direction. */
  separator: 9,
  /** A letter of a rare script, which a virama may or may not join. */
  rareLetter: 10,
  /** The width of these depends on their neighbors. Each kind names the width in isolation. */
  irregularInvisible: 11,
  irregularNarrow: 12,
  irregularWide: 13,
} as const

const characterClass = (...ranges: readonly string[]): RegExp =>
  new RegExp(`[${ranges.join('')}]`, 'u')

/** The most common letters and symbols, which need none of the slower tests for a category. */
const plainPattern = characterClass(
  String.raw` -~\xa0-\xac\xae-\u02ff\u1e00-\u1fff\u0370-\u0482\u048a-\u052f`,
  String.raw`\u2010-\u2027\u2030-\u205f\u20a0-\u20bf\u2100-\u22ff\u2500-\u25fc`,
  String.raw`\u3000-\u3029\u3041-\u3096\u309b-\u312f\uff01-\uff60`,
  String.raw`\u2600-\u27bf\ue000-\uf8ff\u{1f300}-\u{1f3fa}\u{1f400}-\u{1faff}`,
)

/** The characters whose effect does not follow from their category. */
const irregularPattern = characterClass(
  // These begin an escape sequence, or make an emoji with the character before them.
  String.raw`\x1b\x9b\u20e3\ufe0f\u{1f1e6}-\u{1f1ff}\u{1f3fb}-\u{1f3ff}\u{e0020}-\u{e007f}`,
  // Hangul jamo and the vowels of Kirat Rai form syllables.
  String.raw`\u1100-\u11ff\ua960-\ua97f\ud7b0-\ud7ff\u{16d63}\u{16d67}-\u{16d6a}`,
  // These join any character after them.
  String.raw`\u0600-\u0605\u06dd\u070f\u0890\u0891\u08e2\u0d4e\u{110bd}\u{110cd}\u{111c2}\u{111c3}`,
  String.raw`\u{113d1}\u{1193f}\u{11941}\u{11a3a}\u{11a84}-\u{11a89}\u{11d46}\u{11f02}`,
  // These Tibetan vowels have the combining class 0, but decompose into marks of other classes.
  String.raw`\u0f73\u0f75\u0f81`,
  // These are the viramas of the rare scripts.
  String.raw`\u1a60\u1b44\u1bab\u1cf5\u1cf6\ua9c0\uaaf6\u{10a3f}\u{11133}\u{113d0}\u{1193e}`,
  String.raw`\u{11a47}\u{11a99}\u{11f42}`,
)

const indianConsonantPattern = characterClass(
  String.raw`\u0915-\u0939\u0958-\u095f\u0978-\u097f\u0995-\u09b9\u09dc-\u09df\u09f0\u09f1`,
  String.raw`\u0a95-\u0ab9\u0af9\u0b15-\u0b39\u0b5c-\u0b5f\u0b71\u0c15-\u0c39\u0c58-\u0c5a`,
  String.raw`\u0d15-\u0d3a`,
)

const burmeseOrKhmerConsonantPattern = characterClass(
  String.raw`\u1000-\u102a\u103f\u1050-\u1055\u105a-\u105d\u1061\u1065\u1066`,
  String.raw`\u106e-\u1070\u1075-\u1081\u108e\u1780-\u17b3`,
)

/** The other scripts whose consonants a virama can join, such as Balinese and Javanese. */
const rareScriptPattern = characterClass(
  String.raw`\u1a20-\u1bbf\ua980-\ua9ff\uaa60-\uaaff\uabc0-\uabff\u{10a00}-\u{11f5f}`,
)

/** The web page loads this module too. A browser has no `process`, and counts as Unicode 17. */
const runtime = globalThis as { process?: { versions: { unicode?: string | undefined } } }

/** The library follows the runtime's version of Unicode, in which the rule for viramas differs. */
const unicodeVersion = Number.parseInt(runtime.process?.versions.unicode ?? '17', 10)
const joinsAcrossAnyMark = unicodeVersion >= 17
const joinsBurmeseAndKhmer = unicodeVersion >= 17
export const joinsAfterAnyLetter = unicodeVersion >= 18

/**
 * Returns whether a mark has the combining class 0, for which JavaScript has no property.
 * Normalization sorts adjacent marks by their class, but never across that class. U+0345 has the
 * highest class and U+0334 the lowest, so U+0345 stays first only if `mark` separates them.
 */
const isStarter = (mark: string): boolean =>
  `\u0345${mark}\u0334`.normalize('NFD').startsWith('\u0345')

/** Before Unicode 17, a virama joins no consonants across such a mark. */
const endsConjunct = (mark: string): boolean => !joinsAcrossAnyMark && isStarter(mark)

function classifyIrregular(character: string, isWide: boolean): number {
  if (/[\p{Mn}\p{Me}\p{Cc}\p{DI}]/u.test(character)) return kind.irregularInvisible
  return isWide ? kind.irregularWide : kind.irregularNarrow
}

function classify(codePoint: number): number {
  const character = String.fromCodePoint(codePoint)
  const isWide = eastAsianWidth(codePoint) === 2
  if (plainPattern.test(character)) return isWide ? kind.wide : kind.narrow
  if (character === '\u200d') return kind.joiner
  if (character === '\u200c') return kind.nonJoiner
  if ('\u094d\u09cd\u0acd\u0b4d\u0c4d\u0d4d'.includes(character)) return kind.virama
  if (joinsBurmeseAndKhmer && '\u1039\u17d2'.includes(character)) return kind.virama
  if (irregularPattern.test(character)) return classifyIrregular(character, isWide)
  if (/[\p{Mn}\p{Me}]/u.test(character))
    return endsConjunct(character) ? kind.nonJoiner : kind.nonspacingMark
  if (/[\p{Cc}\p{Cf}]/u.test(character)) return kind.separator
  if (/[\p{Cs}\p{Zl}\p{Zp}\p{DI}]/u.test(character)) return classifyIrregular(character, isWide)
  if (/\p{Grapheme_Extend}/u.test(character)) {
    if (isWide) return kind.irregularWide
    return endsConjunct(character) ? kind.narrow : kind.extendingMark
  }
  if (isWide) return kind.wide
  // The segmenter may know a newer version of Unicode than the patterns do.
  if (/\p{Cn}/u.test(character)) return kind.irregularNarrow
  if (rareScriptPattern.test(character)) return kind.rareLetter
  if (burmeseOrKhmerConsonantPattern.test(character))
    return joinsBurmeseAndKhmer ? kind.consonant : kind.narrow
  return indianConsonantPattern.test(character) ? kind.consonant : kind.narrow
}

/** The kind of each code point that has occurred, or 0. */
let kinds: Uint8Array | undefined

/** There are too many ideographs and Hangul syllables to classify each, and they are all alike. */
const createKinds = (): Uint8Array =>
  new Uint8Array(0x110000)
    .fill(kind.wide, 0x3400, 0xa000)
    .fill(kind.wide, 0xac00, 0xd7a4)
    .fill(kind.wide, 0x20000, 0x2fffe)

/** Returns one of the values of `kind`. */
export function kindOf(codePoint: number): number {
  kinds ??= createKinds()
  kinds[codePoint] ||= classify(codePoint)
  return kinds[codePoint]
}

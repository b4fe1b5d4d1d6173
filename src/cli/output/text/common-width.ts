// This module measures text without dividing it into grapheme clusters: the alphabets and
// syllabaries, Chinese, Japanese, Korean, symbols and emoji. It exists because string-width takes
// about 50 ms to start on Node, which is most of the time of a small table. Its results are those
// of the library.
//
// Each character is replaced by as many narrow ones as it has columns.

/** Latin, Greek, Cyrillic, and the usual punctuation and symbols. */
const narrowRanges = [
  String.raw` -~\xa0-\xac\xae-\u02ff\u1e00-\u1fff\u0370-\u0482\u048a-\u052f`,
  String.raw`\u2010-\u2027\u2030-\u205f\u20a0-\u20bf\u2100-\u22ff\u2500-\u25fc`,
].join('')
const narrowTextPattern = new RegExp(`^[${narrowRanges}]*$`)

const widePattern =
  /[\u3000-\u3029\u3041-\u3096\u30a0-\u30ff\u3400-\u9fff\uac00-\ud7a3\uff01-\uff60]/g

/** These are the other scripts and symbols, without the Hangul jamo and the wide symbols. */
const otherRanges = [
  String.raw`\u0300-\u10ff\u1200-\u1dff\u2070-\u209f\u2300-\u2328\u232b-\u262f\u2638-\u2689`,
  String.raw`\u2690-\u2e7f\ua4d0-\ua95f\ua980-\uabff\ufb00-\ufdff\ufe70-\ufefc\uff61-\uff9d`,
].join('')

/** A consonant, a virama and another consonant are one cluster, with one column for both. */
const consonants = [
  String.raw`\u0915-\u0939\u0958-\u095f\u0978-\u097f\u0995-\u09b9\u09dc-\u09df\u09f0\u09f1`,
  String.raw`\u0a95-\u0ab9\u0af9\u0b15-\u0b39\u0b5c-\u0b5f\u0b71\u0c15-\u0c39\u0c58-\u0c5a`,
  String.raw`\u0d15-\u0d3a`,
].join('')
const viramas = String.raw`\u094d\u09cd\u0acd\u0b4d\u0c4d\u0d4d`

/** The same is true of Burmese and Khmer since Unicode 17, and of some rarer scripts. */
const newerConsonants = String.raw`\u1000-\u102a\u1780-\u17b3`
const newerViramas = String.raw`\u1039\u17d2`
const rareViramas = String.raw`\u1a60\u1b44\u1bab\ua9c0\uaaf6`

interface ScriptPatterns {
  readonly zeroWidth: RegExp
  readonly narrowText: RegExp
}

/** Compiling each of these takes about three milliseconds, which only text that needs it pays. */
let emojiPattern: RegExp | undefined
let scriptPatterns: ScriptPatterns | undefined

/** Every emoji has one of these code units. */
const emojiPartPattern = /[\u231a-\u2b55\ud83c-\ud83e]|\u200d|\ufe0f/

function compileEmojiPattern(): RegExp {
  const picture = String.raw`\p{Extended_Pictographic}`
  const withSkinTone = String.raw`\p{Emoji_Modifier_Base}\p{Emoji_Modifier}`
  const part = String.raw`(?:${withSkinTone}|${picture}\ufe0f?)`
  const forms = [
    String.raw`${part}(?:\u200d${part}){1,4}`,
    withSkinTone,
    String.raw`[${picture}&&\p{Emoji}]\ufe0f`,
    String.raw`[${picture}&&\p{Emoji_Presentation}]`,
    String.raw`\p{RGI_Emoji_Flag_Sequence}`,
  ]
  return new RegExp(String.raw`(?:${forms.join('|')})(?![\p{M}\u200c\u200d])`, 'gv')
}

function compileScriptPatterns(): ScriptPatterns {
  const isNewer = Number.parseInt(process.versions.unicode ?? '', 10) >= 17
  const consonant = String.raw`[[${consonants}${isNewer ? newerConsonants : ''}]&&\p{L}]`
  const virama = `[${viramas}${isNewer ? newerViramas : ''}]`
  const anyVirama = `[${viramas}${newerViramas}${rareViramas}]`
  const mark = String.raw`[[${otherRanges}\u3099\u309a]&&\p{Mn}]`
  const zeroWidthForms = [
    String.raw`(?<=${consonant}${mark}{0,2})${virama}\u200d?${consonant}`,
    // Any other virama before a letter stays, so that the library decides.
    String.raw`${anyVirama}(?<=\p{Mn})(?![\p{M}\u200d]*[\p{L}&&[\u0900-\u2e7f\ua980-\uabff]])`,
    `[${mark}--${anyVirama}]`,
    // The Thai and Lao vowel AM is a letter, but joins the letter before it.
    String.raw`(?<=[\u0e01-\u0e2e\u0e81-\u0eae][\u0e48-\u0e4b\u0ec8-\u0ecb]?)[\u0e33\u0eb3]`,
    String.raw`[\u200b\u200c\u200e\u200f]|(?<=[\u0600-\u0dff])\u200d`,
  ]
  const visible = String.raw`[\p{L}\p{N}\p{P}\p{S}\p{Mc}]`
  const special = String.raw`[\p{Emoji_Presentation}\u0d4e\u0e33\u0eb3${anyVirama}]`
  return {
    zeroWidth: new RegExp(zeroWidthForms.join('|'), 'gv'),
    narrowText: new RegExp(`^[${narrowRanges}[[[${otherRanges}]&&${visible}]--${special}]]*$`, 'v'),
  }
}

/** Returns the number of terminal columns of the text, or undefined if it has another character. */
export function commonTextWidth(text: string): number | undefined {
  let spelled = text.replace(widePattern, 'ww')
  if (narrowTextPattern.test(spelled)) return spelled.length
  if (emojiPartPattern.test(spelled)) {
    emojiPattern ??= compileEmojiPattern()
    spelled = spelled.replace(emojiPattern, 'ww')
    if (narrowTextPattern.test(spelled)) return spelled.length
  }
  scriptPatterns ??= compileScriptPatterns()
  spelled = spelled.replace(scriptPatterns.zeroWidth, '')
  return scriptPatterns.narrowText.test(spelled) ? spelled.length : undefined
}

// This module measures the text that needs no rules for grapheme clusters: the common alphabets,
// Chinese, Japanese, Korean, Thai and emoji. It exists because string-width takes about 50 ms to
// start on Node, which is most of the time of a small table. Its results are those of the library.

/** Latin, Greek, Cyrillic, Hebrew, Arabic, Armenian, Georgian, Ethiopic, Thai, and symbols. */
const narrowRanges = [
  String.raw` -~\xa0-\xac\xae-\u02ff\u1e00-\u1eff\u0370-\u0482\u05d0-\u05ea\u0620-\u064a`,
  String.raw`\u048a-\u052f\u0531-\u0587\u060c\u061f\u0660-\u066f\u0671-\u06d3\u06f0-\u06f9`,
  String.raw`\u10a0-\u10ff\u1200-\u135a`,
  String.raw`\u0e01-\u0e30\u0e32\u0e3f-\u0e46\u0e4f-\u0e5b`,
  String.raw`\u2010-\u2027\u20a0-\u20bf\u2100-\u22ff\u2500-\u25fc\u2605\u2606\u2713\u2717`,
]
const narrowTextPattern = new RegExp(`^[${narrowRanges.join('')}]*$`)

const widePattern =
  /[\u3000-\u3029\u3041-\u3096\u30a0-\u30ff\u4e00-\u9fff\uac00-\ud7a3\uff01-\uff60]/g

/** The nonspacing marks of those scripts. The Thai vowel AM also joins the letter before it. */
const markSource = String.raw`[\u0300-\u036f\u064b-\u065f\u0e31\u0e34-\u0e39\u0e47-\u0e4e]`
const zeroWidthPattern = new RegExp(
  `${markSource}|(?<=[\\u0e01-\\u0e2e\\u0e48-\\u0e4b])\\u0e33`,
  'g',
)

/** Compiling this takes a millisecond, which only text with emoji pays. */
let emojiPattern: RegExp | undefined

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
  return new RegExp(`(?:${forms.join('|')})(?!${markSource})`, 'gv')
}

/** Returns the number of terminal columns of the text, or undefined if it has another character. */
export function commonTextWidth(text: string): number | undefined {
  // Each character is replaced by as many letters as it has columns.
  const spell = (it: string): string => it.replace(zeroWidthPattern, '').replace(widePattern, 'ww')
  const withoutEmoji = spell(text)
  if (narrowTextPattern.test(withoutEmoji)) return withoutEmoji.length
  emojiPattern ??= compileEmojiPattern()
  const spelled = spell(text.replace(emojiPattern, 'ww'))
  return narrowTextPattern.test(spelled) ? spelled.length : undefined
}

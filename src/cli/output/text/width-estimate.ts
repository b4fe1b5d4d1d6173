// This module measures text without dividing it into grapheme clusters. It exists because
// string-width and its segmenter are slow to start on Node, which makes a small table a fifth
// slower. For ordinary text, its result is that of `textWidth`. In a malformed sequence or in a
// conjunct of a rare script, it counts each character by itself, as `wcwidth()` does.
import { joinsAfterAnyLetter, kind, kindOf } from './character-kinds.js'

export const isAscii = (text: string): boolean => /^[\x20-\x7e]*$/.test(text)

export interface WidthEstimate {
  /** The number of terminal columns. */
  readonly width: number
  /** It is false if dividing the text into grapheme clusters might give another width. */
  readonly isExact: boolean
}

function sumWidths(text: string): WidthEstimate {
  let width = 0
  let isExact = true
  /** The kind of the last character that was no mark. */
  let base: number = kind.separator
  let followsVirama = false
  for (let index = 0; index < text.length; index++) {
    const code = text.codePointAt(index) ?? 0
    if (code > 0xffff) index++
    const current = kindOf(code)
    // A mark or a joiner continues the loop, so that `base` stays the character before it.
    switch (current) {
      case kind.narrow:
        width += 1
        break
      case kind.wide:
        width += 2
        break
      case kind.nonspacingMark:
        continue
      case kind.consonant:
        if (!followsVirama) width += 1
        break
      case kind.virama:
        if (base === kind.rareLetter) isExact = false
        followsVirama = joinsAfterAnyLetter ? base !== kind.separator : base === kind.consonant
        continue
      case kind.extendingMark:
        if (base === kind.separator) isExact = false
        width += 1
        continue
      case kind.joiner:
        if (mayBeEmoji(text.charCodeAt(index + 1))) isExact = false
        continue
      case kind.nonJoiner:
        if (base === kind.separator) isExact = false
        break
      case kind.rareLetter:
        if (followsVirama) isExact = false
        width += 1
        break
      case kind.separator:
        break
      default:
        isExact = false
        if (current !== kind.irregularInvisible) width += current === kind.irregularWide ? 2 : 1
    }
    base = current
    followsVirama = false
  }
  return { width, isExact }
}

const mayBeEmoji = (code: number): boolean => code >= 0x203c || code === 0xa9 || code === 0xae

/** Every cluster that `wideClusterPattern` matches has such a part. */
const wideClusterPartPattern = new RegExp(
  String.raw`[\u1161-\u1175\u20e3\ufe0f\u{1f1e6}-\u{1f1ff}\u{1f3fb}-\u{1f3ff}\u{e007f}]` +
    String.raw`|\u200d[\xa9\xae\u203c-\u{1ffff}]`,
  'u',
)

/** Compiling this takes five milliseconds, which only text with such a cluster pays. */
let wideClusterPattern: RegExp | undefined

/** Matches an emoji of several code points, or a Korean syllable as macOS decomposes it. */
function compileWideClusterPattern(): RegExp {
  // A code point that is reserved for pictures may be another symbol in the segmenter's Unicode.
  const picture = String.raw`[\p{Extended_Pictographic}--\p{Cn}]`
  const withSkinTone = String.raw`\p{Emoji_Modifier_Base}\p{Emoji_Modifier}`
  const part = String.raw`(?:${withSkinTone}|${picture}\ufe0f?)`
  const forms = [
    String.raw`${part}(?:\u200d${part}){1,4}`,
    withSkinTone,
    String.raw`\p{RGI_Emoji_Tag_Sequence}`,
    String.raw`[${picture}&&\p{Emoji}]\ufe0f`,
    String.raw`\p{RGI_Emoji_Flag_Sequence}`,
    String.raw`[#*0-9]\ufe0f?\u20e3`,
    String.raw`[\u1100-\u1112][\u1161-\u1175][\u11a8-\u11c2]?`,
  ]
  return new RegExp(forms.join('|'), 'gv')
}

/** A wide cluster is replaced with this ideograph, which has the same width. */
const placeholder = '\u4e00'

/** Matches a cluster that is longer than what `placeholder` has replaced. */
const continuedClusterPattern = /\u4e00[\p{M}\uff9e\uff9f\u200c\u200d]/u

export function estimateWidth(text: string): WidthEstimate {
  if (isAscii(text)) return { width: text.length, isExact: true }
  if (!wideClusterPartPattern.test(text)) return sumWidths(text)
  wideClusterPattern ??= compileWideClusterPattern()
  const simplified = text.replace(wideClusterPattern, placeholder)
  const { width, isExact } = sumWidths(simplified)
  return { width, isExact: isExact && !continuedClusterPattern.test(simplified) }
}

/** Returns the width of a line in a table that has no width to fit. */
export const pipeWidth = (line: string): number => estimateWidth(line).width

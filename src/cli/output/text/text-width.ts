// This module wraps and truncates text by the number of terminal columns that it occupies.
import { segment, textWidth } from './text-measure.js'
import { isAscii } from './width-estimate.js'

export { textWidth }

/**
 * The segmenter takes time quadratic in the length of its input, so text is segmented in chunks of
 * this length.
 */
const chunkLength = 512

/** Yields the grapheme clusters: an emoji sequence, or a letter with its accents, stays whole. */
export function* graphemes(text: string): Generator<string> {
  if (isAscii(text)) return yield* text
  for (let start = 0; start < text.length; ) {
    const chunk = text.slice(start, start + chunkLength)
    const clusters = Array.from(segment(chunk), (cluster) => cluster.segment)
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
  const [firstLine] = wrappedLines(text, maxWidth)
  if (firstLine === text && textWidth(text) <= maxWidth) return text
  const [start] = wrappedLines(text, Math.max(1, maxWidth - 1))
  return `${start}…`
}

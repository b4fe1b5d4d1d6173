// text-width.ts: measures, folds and cuts text by the terminal columns that it takes.
//
// string-width takes tens of milliseconds to load. Commands import this module lazily, and only
// when they fit their output to a terminal.
import stringWidth from 'string-width'

export const textWidth = (text: string): number => stringWidth(text)

const segmenter = new Intl.Segmenter()

/** The segmenter's time grows with the square of the text's length, so it gets chunks. */
const chunkLength = 512

/** Yields the grapheme clusters: an emoji sequence, or a letter with its accents, stays whole. */
function* graphemes(text: string): Generator<string> {
  if (/^[\x20-\x7e]*$/.test(text)) return yield* text
  for (let start = 0; start < text.length; ) {
    const chunk = text.slice(start, start + chunkLength)
    const clusters = Array.from(segmenter.segment(chunk), ({ segment }) => segment)
    // The end of a chunk may split a surrogate pair, and with it the cluster before that pair.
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
    const graphemeWidth = stringWidth(grapheme)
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

/** The text in lines that are no wider; nothing is lost. */
export const wrapText = (text: string, maxWidth: number): string[] => [
  ...wrappedLines(text, maxWidth),
]

/** The text, cut off where it is too wide. */
export function truncateText(text: string, maxWidth: number): string {
  const [firstLine] = wrappedLines(text, maxWidth)
  if (firstLine === text && textWidth(text) <= maxWidth) return text
  const [start] = wrappedLines(text, Math.max(1, maxWidth - 1))
  return `${start}…`
}

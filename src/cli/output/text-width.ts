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

function* foldedLines(text: string, widthMax: number): Generator<string> {
  let [line, width] = ['', 0]
  for (const grapheme of graphemes(text)) {
    const more = stringWidth(grapheme)
    if (width + more > widthMax && line !== '') {
      yield line
      line = ''
      width = 0
    }
    line += grapheme
    width += more
  }
  yield line
}

/** The text in lines that are no wider; nothing is lost. */
export const folded = (text: string, widthMax: number): string[] => [...foldedLines(text, widthMax)]

/** The text, cut off where it is too wide. */
export function cutTo(text: string, widthMax: number): string {
  const [whole] = foldedLines(text, widthMax)
  if (whole === text && textWidth(text) <= widthMax) return text
  const [start] = foldedLines(text, Math.max(1, widthMax - 1))
  return `${start}…`
}

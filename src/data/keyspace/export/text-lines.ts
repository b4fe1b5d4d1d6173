// This module reads a text line by line, from any position and any number of times, without holding
// it in memory.
import { isUtf8 } from 'node:buffer'
import { firstInvalidLine } from '../../documents/file-text.js'
import { SourceError } from '../sources/source.js'

/** Text with random access: an open file, or bytes in memory. */
export interface TextInput {
  readonly name: string
  /**
   * Fills `buffer` from `position` and returns the number of bytes read, which is 0 only at the
   * end.
   */
  read(buffer: Uint8Array, position: number): Promise<number>
}

export interface LinePosition {
  /** The offset in bytes. */
  readonly offset: number
  /** The line number, starting at 1. */
  readonly line: number
}

export const startOfText: LinePosition = { offset: 0, line: 1 }

/** Consecutive lines, and the position of the first one. */
interface LineBatch extends LinePosition {
  /**
   * The lines without their line feeds. Those of a Windows file still end with a carriage return.
   */
  readonly lines: readonly string[]
}

const chunkBytes = 256 * 1024

/** The maximum length of a line. It keeps a file that is not text from exhausting memory. */
const lineBytesMax = 64 * 1024 * 1024

/**
 * Yields the lines of `text` in batches, starting at `from`. Throws SourceError if the text is not
 * UTF-8.
 */
export async function* readLines(
  text: TextInput,
  from: LinePosition = startOfText,
): AsyncGenerator<LineBatch, void, undefined> {
  const chunk = Buffer.allocUnsafe(chunkBytes)
  let { offset, line } = from
  let rest = Buffer.alloc(0)
  while (true) {
    const size = await text.read(chunk, offset + rest.length)
    const bytes = Buffer.concat([rest, chunk.subarray(0, size)])
    const end = size === 0 ? bytes.length : bytes.lastIndexOf(lineFeed) + 1
    const start = offset === 0 && bytes.indexOf(byteOrderMark) === 0 ? byteOrderMark.length : 0
    if (end > start) {
      const completeLines = bytes.subarray(start, end)
      if (!isUtf8(completeLines)) {
        const badLine = line - 1 + firstInvalidLine(completeLines)
        throw new SourceError(`${text.name}, line ${badLine}: the line is not UTF-8 text`)
      }
      const lines = completeLines.toString().split('\n')
      if (bytes[end - 1] === lineFeed) lines.pop()
      yield { offset: offset + start, line, lines }
      line += lines.length
    }
    offset += end
    if (size === 0) return
    rest = bytes.subarray(end)
    if (rest.length > lineBytesMax) throw new SourceError(`${text.name} has a line of over 64 MB`)
  }
}

const lineFeed = 0x0a

/** The byte order mark that Windows editors write at the start of a file. */
const byteOrderMark = Buffer.from('\ufeff')

/** Wraps a buffer as a `TextInput`. */
export const textFromBuffer = (name: string, content: Buffer): TextInput => ({
  name,
  read: async (buffer, position) => content.copy(buffer, 0, position),
})

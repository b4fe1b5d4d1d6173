// This module reads a text line by line, from any position and any number of times, without holding
// it in memory.
import { isUtf8 } from 'node:buffer'
import { lineBytesMax, readWholeLines } from '../../../platform/streams/whole-lines.js'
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

/**
 * Yields the lines of `text` in batches, starting at `from`. Throws SourceError if the text is not
 * UTF-8.
 */
export async function* readLines(
  text: TextInput,
  from: LinePosition = startOfText,
): AsyncGenerator<LineBatch, void, undefined> {
  let { offset, line } = from
  function checkLength(lineBytes: number): void {
    if (lineBytes > lineBytesMax)
      throw new SourceError(`${text.name}, line ${line}: the line is longer than 64 MB`)
  }
  for await (const bytes of readWholeLines(readChunks(text, offset), checkLength)) {
    const start = offset === 0 && bytes.indexOf(byteOrderMark) === 0 ? byteOrderMark.length : 0
    if (!isUtf8(bytes)) {
      const badLine = line - 1 + firstInvalidLine(bytes)
      throw new SourceError(`${text.name}, line ${badLine}: the line is not UTF-8 text`)
    }
    const lines = bytes.toString('utf8', start).split('\n')
    if (lines.at(-1) === '') lines.pop()
    yield { offset: offset + start, line, lines }
    offset += bytes.length
    line += lines.length
  }
}

/** Yields the bytes from `position` on. Each chunk is valid only until the next one is read. */
async function* readChunks(text: TextInput, position: number): AsyncGenerator<Buffer> {
  const chunk = Buffer.allocUnsafe(chunkBytes)
  for (let offset = position; ; ) {
    const size = await text.read(chunk, offset)
    if (size === 0) return
    yield chunk.subarray(0, size)
    offset += size
  }
}

/** The byte order mark that Windows editors write at the start of a file. */
const byteOrderMark = Buffer.from('\ufeff')

/** Wraps a buffer as a `TextInput`. */
export const textFromBuffer = (name: string, content: Buffer): TextInput => ({
  name,
  read: async (buffer, position) => content.copy(buffer, 0, position),
})

// text-lines.ts: a text line by line, from any place in it, as often as it is asked for, without
// holding it in memory.
import { isUtf8 } from 'node:buffer'
import { SourceError } from './source.js'

/** An open file, or bytes in memory. */
export interface Text {
  readonly name: string
  /** Fills `buffer` from `position`; returns the bytes read, none only at the end. */
  read(buffer: Uint8Array, position: number): Promise<number>
}

export interface LineStart {
  /** In bytes. */
  readonly offset: number
  /** Counted from one. */
  readonly line: number
}

export const beginning: LineStart = { offset: 0, line: 1 }

/** Lines that follow each other, and where the first one begins. */
interface Portion extends LineStart {
  /** Those of a file from Windows end with a carriage return. */
  readonly lines: readonly string[]
}

const pieceBytes = 256 * 1024

/** A longer line is no line of a text file: nothing may fill the memory. */
const lineBytesMax = 64 * 1024 * 1024

/** @throws SourceError for what is not UTF-8 */
export async function* linesFrom(
  text: Text,
  from: LineStart = beginning,
): AsyncGenerator<Portion, void, undefined> {
  const piece = Buffer.allocUnsafe(pieceBytes)
  let { offset, line } = from
  let rest = Buffer.alloc(0)
  while (true) {
    const size = await text.read(piece, offset + rest.length)
    const bytes = Buffer.concat([rest, piece.subarray(0, size)])
    const end = size === 0 ? bytes.length : bytes.lastIndexOf(lineFeed) + 1
    const start = offset === 0 && bytes.indexOf(mark) === 0 ? mark.length : 0
    if (end > start) {
      const whole = bytes.subarray(start, end)
      if (!isUtf8(whole)) throw notText(text.name, whole, line)
      const lines = whole.toString().split('\n')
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

/** The byte-order mark that editors of Windows write in front. */
const mark = Buffer.from('\ufeff')

function notText(name: string, bytes: Buffer, line: number): SourceError {
  let at = line
  for (let from = 0; from < bytes.length; at++) {
    const end = bytes.indexOf(lineFeed, from) + 1 || bytes.length
    if (!isUtf8(bytes.subarray(from, end))) break
    from = end
  }
  return new SourceError(`${name}, line ${at}: it is not UTF-8 text`)
}

/** The same for what is in memory already. */
export const textOf = (name: string, content: Buffer): Text => ({
  name,
  read: async (buffer, position) => content.copy(buffer, 0, position),
})

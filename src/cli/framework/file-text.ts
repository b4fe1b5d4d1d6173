// file-text.ts: the text of a file that people write, which editors and shells of Windows save in
// other encodings than UTF-8. UTF-16 is read when it says so in its first two bytes, as by etcd. An
// older code page cannot be told from another, so such a file is refused rather than misread.
import { UsageError } from './command.js'

const byteOrderMarks = [
  { encoding: 'utf-16le', bytes: [0xff, 0xfe] },
  { encoding: 'utf-16be', bytes: [0xfe, 0xff] },
] as const

/** @throws UsageError naming the file and its encoding */
export function decodeTextFile(content: Buffer, file: string): string {
  const encoding = byteOrderMarks.find(({ bytes }) =>
    bytes.every((byte, index) => content[index] === byte),
  )
  if (encoding === undefined && content.includes(0)) {
    const reason = 'it seems to be UTF-16 without a byte-order mark'
    throw new UsageError(`${file} is not UTF-8 text: ${reason}; save it as UTF-8`, 1)
  }
  try {
    // A mark in front is left out.
    return new TextDecoder(encoding?.encoding ?? 'utf-8', { fatal: true }).decode(content)
  } catch {
    const line = firstInvalidLine(content)
    const reason = `it seems to be in an older code page (see line ${line})`
    throw new UsageError(`${file} is not UTF-8 text: ${reason}; save it as UTF-8`, 1)
  }
}

/** The first that is not UTF-8, counted from one. */
function firstInvalidLine(content: Buffer): number {
  const lines = content.toString('latin1').split('\n')
  const isInvalid = (line: string): boolean => {
    const bytes = Buffer.from(line, 'latin1')
    return !Buffer.from(bytes.toString()).equals(bytes)
  }
  return lines.findIndex(isInvalid) + 1
}

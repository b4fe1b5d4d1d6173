// This module decodes hand-written text files, which Windows editors and shells often save in
// encodings other than UTF-8. As in etcd, UTF-16 is accepted if it has a byte-order mark. Legacy
// code pages cannot be distinguished from one another, so such files are rejected rather than
// misread.

import { OperatingError } from '../../platform/operating-error.js'

/** A file cannot be used. The message names the file, the cause and, if it is known, the line. */
export class InputError extends OperatingError {
  override readonly name = 'InputError'
  readonly code = 'unusableInput'
}

const byteOrderMarks = [
  { encoding: 'utf-16le', bytes: [0xff, 0xfe] },
  { encoding: 'utf-16be', bytes: [0xfe, 0xff] },
] as const

/**
 * Decodes the content of a text file.
 * @throws InputError that names the file and its likely encoding
 */
export function decodeTextFile(content: Buffer, file: string): string {
  const encoding = byteOrderMarks.find(({ bytes }) =>
    bytes.every((byte, index) => content[index] === byte),
  )
  if (encoding === undefined && content.includes(0)) {
    const reason = 'it seems to be UTF-16 without a byte-order mark'
    throw new InputError(`${file} is not UTF-8 text: ${reason}; save it as UTF-8`)
  }
  try {
    // TextDecoder strips a leading byte-order mark.
    return new TextDecoder(encoding?.encoding ?? 'utf-8', { fatal: true }).decode(content)
  } catch {
    if (encoding !== undefined)
      throw new InputError(`${file} is not valid UTF-16: it is truncated or damaged`)
    const line = firstInvalidLine(content)
    const reason = `it seems to use a legacy code page (see line ${line})`
    throw new InputError(`${file} is not UTF-8 text: ${reason}; save it as UTF-8`)
  }
}

/** Returns the one-based number of the first line that is not valid UTF-8. */
function firstInvalidLine(content: Buffer): number {
  const lines = content.toString('latin1').split('\n')
  const isInvalid = (line: string): boolean => {
    const bytes = Buffer.from(line, 'latin1')
    return !Buffer.from(bytes.toString()).equals(bytes)
  }
  return lines.findIndex(isInvalid) + 1
}

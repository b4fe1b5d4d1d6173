// This module decodes hand-written text files, which Windows editors and shells often save in
// encodings other than UTF-8. As in etcd, UTF-16 is accepted if it has a byte-order mark. Legacy
// code pages cannot be distinguished from one another, so such files are rejected rather than
// misread.

import { isUtf8 } from 'node:buffer'
import { OperatingError } from '../../platform/operating-error.js'

/** A file cannot be used. The message names the file, the cause and, if it is known, the line. */
export class InputError extends OperatingError {
  override readonly name = 'InputError'
  readonly code = 'unusableInput'
}

/** The UTF-16 encodings by byte order mark. Windows shells write redirected output as UTF-16. */
const utf16Encodings: Readonly<Record<string, string>> = { fffe: 'utf-16le', feff: 'utf-16be' }

/** Returns the encoding of `content` if it starts with a byte-order mark of UTF-16. */
export const utf16EncodingOf = (content: Buffer): string | undefined =>
  utf16Encodings[content.toString('hex', 0, 2)]

/**
 * Decodes the content of a text file.
 * @throws InputError that names the file and its likely encoding
 */
export function decodeTextFile(content: Buffer, file: string): string {
  const encoding = utf16EncodingOf(content)
  if (encoding === undefined && content.includes(0)) {
    const reason = 'it seems to be UTF-16 without a byte-order mark'
    throw new InputError(`${file} is not UTF-8 text: ${reason}; save it as UTF-8`)
  }
  try {
    // TextDecoder strips a leading byte-order mark.
    return new TextDecoder(encoding ?? 'utf-8', { fatal: true }).decode(content)
  } catch {
    if (encoding !== undefined)
      throw new InputError(`${file} is not valid UTF-16: it is truncated or damaged`)
    const line = firstInvalidLine(content)
    const reason = `it seems to use a legacy code page (see line ${line})`
    throw new InputError(`${file} is not UTF-8 text: ${reason}; save it as UTF-8`)
  }
}

/** Returns the one-based number of the first line that is not valid UTF-8. */
export function firstInvalidLine(content: Buffer): number {
  const lines = content.toString('latin1').split('\n')
  return lines.findIndex((line) => !isUtf8(Buffer.from(line, 'latin1'))) + 1
}

/** Removes the final line ending that editors add: LF, or CRLF on Windows. */
export function stripLineEnding(content: Buffer): Buffer {
  if (content.at(-1) !== 0x0a) return content
  return content.subarray(0, content.at(-2) === 0x0d ? -2 : -1)
}

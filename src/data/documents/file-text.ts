// This module decodes hand-written text files, which Windows editors and shells often save in
// encodings other than UTF-8. As in etcd, UTF-16 is accepted if it has a byte-order mark. Legacy
// code pages cannot be distinguished from one another, so such files are rejected rather than
// misread.

import { isUtf8 } from 'node:buffer'
import type { Files } from '../../platform/files/files.js'
import { OperatingError } from '../../platform/operating-error.js'
import { archiveFormatOf } from '../snapshot/file/compressed.js'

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
 * Converts text that starts with a byte-order mark, of UTF-8 or UTF-16, to UTF-8 without one. All
 * other bytes, including invalid UTF-16, are returned unchanged. Every password passes through this
 * function, whether it comes from standard input, a file or a command.
 */
export function convertMarkedText(content: Buffer): Buffer {
  if (content.toString('hex', 0, 3) === 'efbbbf') return content.subarray(3)
  const encoding = utf16EncodingOf(content)
  if (encoding === undefined) return content
  try {
    // TextDecoder strips a leading byte-order mark.
    return Buffer.from(new TextDecoder(encoding, { fatal: true }).decode(content))
  } catch {
    return content
  }
}

/** Returns a warning for a password that `convertMarkedText` could not convert to UTF-8. */
export function findPasswordWarning(password: string): string | undefined {
  if (!/[\0\ufffd\p{Cs}]/u.test(password)) return undefined
  const reason = password.includes('\0') ? 'UTF-16 without a byte-order mark' : 'a legacy code page'
  return `the password is not UTF-8 text, but seems to use ${reason}; save it as UTF-8`
}

/**
 * Distinguishes a database, which may be compressed, from text. Its first page is mostly zeros,
 * even if its header is damaged. No text has four zero bytes in a row, not even in UTF-16.
 */
export const looksLikeDatabase = (start: Buffer): boolean =>
  archiveFormatOf(start) !== undefined || start.subarray(0, 4096).includes(Buffer.alloc(4))

export async function isDatabaseFile(files: Files, file: string): Promise<boolean> {
  await using handle = await files.open(file, 'read')
  const start = Buffer.alloc(4096)
  const size = await handle.read(start, 0)
  return looksLikeDatabase(start.subarray(0, size))
}

/**
 * Decodes the content of a text file.
 * @throws InputError that names the file and its likely encoding
 */
export function decodeTextFile(content: Buffer, file: string): string {
  const isUtf16 = utf16EncodingOf(content) !== undefined
  if (!isUtf16 && looksLikeDatabase(content)) {
    const advice = 'to restore keys from a snapshot, use `rollback --from`'
    throw new InputError(`${file} is not text, but a snapshot or other binary data; ${advice}`)
  }
  if (!isUtf16 && content.includes(0)) {
    const reason = 'it seems to be UTF-16 without a byte-order mark'
    throw new InputError(`${file} is not UTF-8 text: ${reason}; save it as UTF-8`)
  }
  const converted = convertMarkedText(content)
  if (isUtf8(converted)) return converted.toString()
  if (isUtf16) throw new InputError(`${file} is not valid UTF-16: it is truncated or damaged`)
  const reason = `it seems to use a legacy code page (see line ${firstInvalidLine(content)})`
  throw new InputError(`${file} is not UTF-8 text: ${reason}; save it as UTF-8`)
}

/** Returns the one-based number of the first line that is not valid UTF-8. */
export function firstInvalidLine(content: Buffer): number {
  const lines = content.toString('latin1').split('\n')
  return lines.findIndex((line) => !isUtf8(Buffer.from(line, 'latin1'))) + 1
}

/** Classic Mac OS files end their lines with CR alone. */
export const normalizeLineEnds = (text: string): string =>
  text.includes('\n') ? text : text.replaceAll('\r', '\n')

/** Removes the final line ending that editors add: LF, or CRLF on Windows. */
export function stripLineEnding(content: Buffer): Buffer {
  if (content.at(-1) !== 0x0a) return content
  return content.subarray(0, content.at(-2) === 0x0d ? -2 : -1)
}

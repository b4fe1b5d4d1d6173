// This module reads lines of commands from standard input (for `watch -i` and `txn`) and splits
// them into tokens:
//
//   line                          tokens
//   put "a key" 'raw \n' b"c      put │ a key │ raw \n │ b"c
//
// Double quotes allow Go's escapes, and single quotes are literal. An unquoted token ends at the
// next white space and may contain quotes. Tokens are encoded like command-line arguments, so
// `argToBytes` returns their bytes.

import { errorMessage } from '../../../platform/error-message.js'
import { OperatingError } from '../../../platform/operating-error.js'
import { lineBytesMax, readWholeLines } from '../../../platform/streams/whole-lines.js'
import { CommandError } from '../../errors.js'
import { argToBytes, bytesToArg } from './argument.js'

/** The error for a line that cannot be tokenized. Its message is that of Go's strconv.Unquote. */
export class SyntaxProblem extends OperatingError {
  readonly code = 'invalidLineSyntax'
}

// Matches one token: double-quoted, single-quoted or unquoted. White space means the characters of
// `\s` in Go. An unmatched quote is dropped, because no alternative matches it.
const tokenPattern = /"(?:[^"\\]|\\.)*"|'[^']*'|[^'"\t\n\f\r ][^\t\n\f\r ]*/gu

/**
 * Splits a line into unquoted tokens.
 * @throws SyntaxProblem for an escape that is invalid in Go
 */
export function tokenize(line: string): string[] {
  return Array.from(line.matchAll(tokenPattern), ([token]) => {
    if (token.startsWith('"')) return unquoteGoString(token)
    return token.startsWith("'") ? token.slice(1, -1) : token
  })
}

/** Returns the characters that are not part of any token: white space and unmatched quotes. */
export const stripTokens = (line: string): string => line.replace(tokenPattern, '')

const simpleEscapes: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
  '\\': '\\',
  '"': '"',
}

const hex = '[0-9a-fA-F]'
const escapePattern = `\\\\(?:([abfnrtv\\\\"])|x(${hex}{2})|([0-7]{3})|u(${hex}{4})|U(${hex}{8}))`
const literalPartPattern = new RegExp(`${escapePattern}|([^\\\\"\n]+)`, 'uy')

/**
 * Returns the value of a Go string literal, either `"…"` with escapes or raw between backquotes.
 */
export function unquoteGoString(literal: string): string {
  const quote = literal.charAt(0)
  const body = literal.slice(1, -1)
  if (literal.length < 2 || !literal.endsWith(quote)) throw invalidSyntax()
  if (quote === '`' && !body.includes('`')) return body.replaceAll('\r', '')
  if (quote !== '"') throw invalidSyntax()
  const parts: (string | number)[] = []
  literalPartPattern.lastIndex = 0
  while (literalPartPattern.lastIndex < body.length) {
    const match = literalPartPattern.exec(body)
    if (match === null) throw invalidSyntax()
    parts.push(decodeLiteralPart(match))
  }
  return joinParts(parts)
}

/**
 * Decodes one escape or run of plain text. Returns a number for a `\x` or octal escape, which
 * denotes a single byte that need not be valid UTF-8 on its own.
 */
function decodeLiteralPart([, simple, hex, octal, short, long, plain]: RegExpExecArray):
  | string
  | number {
  if (plain !== undefined) return plain
  if (simple !== undefined) return simpleEscapes[simple] ?? ''
  if (hex !== undefined) return Number.parseInt(hex, 16)
  if (octal !== undefined) {
    const byte = Number.parseInt(octal, 8)
    if (byte > 0xff) throw invalidSyntax()
    return byte
  }
  const code = Number.parseInt(short ?? long ?? '', 16)
  if (code > 0x10ffff || (code >= 0xd800 && code <= 0xdfff)) throw invalidSyntax()
  return String.fromCodePoint(code)
}

function joinParts(parts: readonly (string | number)[]): string {
  if (parts.every((part) => typeof part === 'string')) return parts.join('')
  return bytesToArg(
    Buffer.concat(
      parts.map((part) => (typeof part === 'number' ? Buffer.of(part) : argToBytes(part))),
    ),
  )
}

const invalidSyntax = (): SyntaxProblem => new SyntaxProblem('invalid syntax')

/** Windows programs put this mark at the start of a text. It is not part of the first line. */
const byteOrderMark = Buffer.from('\ufeff')

/** Yields each newline-terminated line as it arrives. Text after the last newline is discarded. */
export async function* readLines(
  input: AsyncIterable<Uint8Array>,
  { allowsAnyLength = false } = {},
): AsyncGenerator<string> {
  function checkLength(lineBytes: number): void {
    if (lineBytes > lineBytesMax && !allowsAnyLength)
      throw invalidInput('standard input has a line that is longer than 64 MB')
  }
  let isFirst = true
  for await (const bytes of readWholeLines(withReadErrors(input), checkLength)) {
    if (isFirst && /^(\xff\xfe|\xfe\xff)/.test(bytes.toString('latin1', 0, 2)))
      throw invalidInput('standard input is UTF-16; save it as UTF-8')
    let start = isFirst && bytes.indexOf(byteOrderMark) === 0 ? byteOrderMark.length : 0
    isFirst = false
    for (let end = bytes.indexOf(10); end >= 0; end = bytes.indexOf(10, start)) {
      yield bytesToArg(bytes.subarray(start, end))
      start = end + 1
    }
  }
}

const invalidInput = (message: string): CommandError =>
  new CommandError(message, { code: 'invalidInput' })

async function* withReadErrors(input: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  try {
    yield* input
  } catch (error) {
    throw new CommandError(errorMessage(error), {
      code: 'invalidInput',
      cause: error,
    })
  }
}

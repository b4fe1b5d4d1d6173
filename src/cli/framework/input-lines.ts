// typed-lines.ts: lines that a person types at us (watch -i, the operations of txn), and their
// words.
//
//   put "a key" 'raw \n' b"c      put │ a key │ raw \n │ b"c
//
// Double quotes hold Go's escapes, single quotes hold what they hold, and a word without quotes
// ends at the next blank, quotes inside it included. Words are arguments: bytes() gives bytes.
import { argToBytes, bytesToArg, CommandError } from './command.js'

/** A line that is no list of words. The text is Go's. */
export class SyntaxProblem extends Error {
  override readonly name = 'SyntaxProblem'
}

// Go's blanks; a quote without its partner is dropped, since no alternative begins with it.
const tokenPattern = /"(?:[^"\\]|\\.)*"|'[^']*'|[^'"\t\n\f\r ][^\t\n\f\r ]*/gu

/** Throws SyntaxProblem for an escape that Go does not know. */
export function tokenize(line: string): string[] {
  return Array.from(line.matchAll(tokenPattern), ([token]) => {
    if (token.startsWith('"')) return unquoteGoString(token)
    return token.startsWith("'") ? token.slice(1, -1) : token
  })
}

/** What is in no word: blanks, and quotes without a partner. */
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

/** The text of a Go string literal: `"…"` with escapes, or raw between back quotes. */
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

/** A number is a single byte, which need not be valid UTF-8 by itself. */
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

/** What Windows writes in front of a text is no part of its first line. */
const byteOrderMark = Buffer.from('\ufeff')

/** Those of a stream that end, each as it comes; what follows the last line feed is none. */
export async function* readLines(input: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
  let buffered = Buffer.alloc(0)
  let isFirst = true
  for await (const chunk of withReadErrors(input)) {
    buffered = Buffer.concat([buffered, chunk])
    if (isFirst && buffered.length >= byteOrderMark.length) {
      isFirst = false
      if (buffered.subarray(0, byteOrderMark.length).equals(byteOrderMark))
        buffered = buffered.subarray(byteOrderMark.length)
      if (/^(\xff\xfe|\xfe\xff)/.test(buffered.toString('latin1', 0, 2))) {
        throw new CommandError('standard input is UTF-16; save it as UTF-8', { exitCode: 3 })
      }
    }
    for (let end = buffered.indexOf(10); end >= 0; end = buffered.indexOf(10)) {
      isFirst = false
      yield bytesToArg(buffered.subarray(0, end))
      buffered = buffered.subarray(end + 1)
    }
  }
}

async function* withReadErrors(input: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  try {
    yield* input
  } catch (error) {
    throw new CommandError((error as Error).message, { exitCode: 3, cause: error })
  }
}

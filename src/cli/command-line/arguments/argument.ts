// This module handles command-line arguments without losing bytes. An argument is a string, but an
// etcd key need not be valid UTF-8. Each invalid byte is therefore stored in the string as the lone
// surrogate U+DC00 + byte, which decoded text never contains, and `argToBytes` restores it.
import { readFileSync } from 'node:fs'
import { quoteGoString } from '../../../protocol/etcd/quote.js'

/** Returns the original bytes of a command-line argument. */
export function argToBytes(text: string): Buffer {
  if (!loneSurrogate.test(text)) return Buffer.from(text)
  const parts: Buffer[] = []
  for (const character of text) {
    const code = character.codePointAt(0) ?? 0
    const isEscapedByte = code >= 0xdc80 && code <= 0xdcff
    parts.push(isEscapedByte ? Buffer.of(code - 0xdc00) : Buffer.from(character))
  }
  return Buffer.concat(parts)
}

/** Returns the argument string that represents `data`. This is the inverse of `argToBytes`. */
export function bytesToArg(data: Buffer): string {
  const text = data.toString()
  if (!text.includes('\ufffd') || Buffer.from(text).equals(data)) return text
  let escaped = ''
  for (let offset = 0; offset < data.length; ) {
    const size = utf8CharLength(data, offset)
    escaped +=
      size > 0
        ? data.toString('utf8', offset, offset + size)
        : String.fromCharCode(0xdc00 + (data[offset] ?? 0))
    offset += Math.max(size, 1)
  }
  return escaped
}

const loneSurrogate = /[\udc80-\udcff]/u

/** Returns the byte length of the valid UTF-8 character at `offset`, or 0 if there is none. */
function utf8CharLength(data: Buffer, offset: number): number {
  const maxLength = Math.min(4, data.length - offset)
  for (let size = 1; size <= maxLength; size++) {
    const text = data.toString('utf8', offset, offset + size)
    if (Buffer.from(text).equals(data.subarray(offset, offset + size))) return size
  }
  return 0
}

/** Quotes an argument for an error message, as Go's %q does. */
export const goQuote = (text: string): string => quoteGoString(argToBytes(text))

/**
 * Returns `args`, the last arguments of this process, with their invalid UTF-8 bytes recovered and
 * escaped for `argToBytes`. Node replaces invalid bytes with U+FFFD, but Linux keeps the originals
 * in /proc/self/cmdline. Returns undefined if bytes may have been replaced and cannot be recovered.
 */
export function recoverRawArgs(
  args: readonly string[],
  readCmdline = readProcCmdline,
): readonly string[] | undefined {
  if (!args.join('').includes('\ufffd')) return args
  const cmdline = readCmdline()
  if (cmdline === undefined) return undefined
  const allArgs = splitAtNul(cmdline)
  const rawArgs = allArgs.slice(allArgs.length - args.length)
  // If the process title was changed, /proc/self/cmdline no longer holds the arguments.
  const isSame = rawArgs.length === args.length && rawArgs.every((data, i) => `${data}` === args[i])
  return isSame ? rawArgs.map(bytesToArg) : undefined
}

function readProcCmdline(): Buffer | undefined {
  try {
    return readFileSync('/proc/self/cmdline')
  } catch {
    return undefined
  }
}

function splitAtNul(data: Buffer): Buffer[] {
  const parts: Buffer[] = []
  for (let offset = 0; offset < data.length; ) {
    const end = data.indexOf(0, offset)
    const partEnd = end < 0 ? data.length : end
    parts.push(data.subarray(offset, partEnd))
    offset = partEnd + 1
  }
  return parts
}

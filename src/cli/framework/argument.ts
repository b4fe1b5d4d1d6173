// argument.ts: the words of the command line, every byte of them. A word is a string, but a key
// need not be text: a byte that is not part of valid UTF-8 travels inside the string as the lone
// surrogate U+DC00 + byte, which no decoded text contains, and bytes() gives it back.
import { readFileSync } from 'node:fs'
import { quoteGoString } from '../../protocol/etcd/quote.js'

/** The bytes that an argument was typed as. */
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

/** An argument that stands for these bytes: the inverse of bytes(). */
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

/** Length of the valid UTF-8 character at `at`, 0 when there is none. */
function utf8CharLength(data: Buffer, offset: number): number {
  const maxLength = Math.min(4, data.length - offset)
  for (let size = 1; size <= maxLength; size++) {
    const text = data.toString('utf8', offset, offset + size)
    if (Buffer.from(text).equals(data.subarray(offset, offset + size))) return size
  }
  return 0
}

/** A word in Go's %q form, as messages show it. */
export const goQuote = (text: string): string => quoteGoString(argToBytes(text))

/**
 * The last `words.length` arguments of this process, in the form that bytes() understands. Node
 * replaces what is not UTF-8. Linux keeps the bytes in /proc/self/cmdline; elsewhere the decoded
 * words must do.
 */
export function recoverRawArgs(
  args: readonly string[],
  readCmdline = readProcCmdline,
): readonly string[] {
  if (!args.join('').includes('\ufffd')) return args
  const cmdline = readCmdline()
  if (cmdline === undefined) return args
  const allArgs = splitAtNul(cmdline)
  const rawArgs = allArgs.slice(allArgs.length - args.length)
  // Something else than the start of this process (a changed title) must not replace what we have.
  const isSame = rawArgs.length === args.length && rawArgs.every((data, i) => `${data}` === args[i])
  return isSame ? rawArgs.map(bytesToArg) : args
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

const secretFlags = [
  '--user',
  '--password',
  '--auth-jwt-token',
  '--new-user-password',
  '--dest-user',
  '--dest-password',
  '--password-command',
]

/**
 * What other users see in the list of processes. etcdctl shows passwords there; here a line that
 * may hold one shows its command alone, as soon as the program runs. Undefined: nothing to hide.
 */
export function titleWithoutSecrets(args: readonly string[]): string | undefined {
  // `user add name:password`, with the first word shortened or not.
  let isUserCommand = false
  let hasColon = false
  let isSecret = false
  let mayBeFlag = true
  for (const arg of args) {
    isSecret ||= isSecretFlag(arg)
    isUserCommand ||= arg.startsWith('us')
    mayBeFlag &&= arg !== '--'
    hasColon ||= !(mayBeFlag && arg.startsWith('-')) && arg.includes(':')
  }
  return isSecret || (isUserCommand && hasColon) ? 'tsctl (arguments hidden)' : undefined
}

const isSecretFlag = (arg: string): boolean =>
  arg.startsWith('--') && secretFlags.includes(arg.split('=', 1)[0] ?? '')

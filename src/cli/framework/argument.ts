// argument.ts: the words of the command line, every byte of them. A word is a string, but a key
// need not be text: a byte that is not part of valid UTF-8 travels inside the string as the lone
// surrogate U+DC00 + byte, which no decoded text contains, and bytes() gives it back.
import { readFileSync } from 'node:fs'
import { quoted } from '../../protocol/etcd/quote.js'

/** The bytes that an argument was typed as. */
export function bytes(text: string): Buffer {
  if (!loneSurrogate.test(text)) return Buffer.from(text)
  const parts: Buffer[] = []
  for (const character of text) {
    const code = character.codePointAt(0) ?? 0
    const escaped = code >= 0xdc80 && code <= 0xdcff
    parts.push(escaped ? Buffer.of(code - 0xdc00) : Buffer.from(character))
  }
  return Buffer.concat(parts)
}

/** An argument that stands for these bytes: the inverse of bytes(). */
export function argument(data: Buffer): string {
  const text = data.toString()
  if (!text.includes('\ufffd') || Buffer.from(text).equals(data)) return text
  let escaped = ''
  for (let at = 0; at < data.length; ) {
    const size = characterSize(data, at)
    escaped +=
      size > 0
        ? data.toString('utf8', at, at + size)
        : String.fromCharCode(0xdc00 + (data[at] ?? 0))
    at += Math.max(size, 1)
  }
  return escaped
}

const loneSurrogate = /[\udc80-\udcff]/u

/** Length of the valid UTF-8 character at `at`, 0 when there is none. */
function characterSize(data: Buffer, at: number): number {
  const longest = Math.min(4, data.length - at)
  for (let size = 1; size <= longest; size++) {
    const text = data.toString('utf8', at, at + size)
    if (Buffer.from(text).equals(data.subarray(at, at + size))) return size
  }
  return 0
}

/** A word in Go's %q form, as messages show it. */
export const goQuote = (text: string): string => quoted(bytes(text))

/**
 * The last `words.length` arguments of this process, in the form that bytes() understands. Node
 * replaces what is not UTF-8. Linux keeps the bytes in /proc/self/cmdline; elsewhere the decoded
 * words must do.
 */
export function typedWords(words: readonly string[], readBytes = startBytes): readonly string[] {
  if (!words.join('').includes('\ufffd')) return words
  const started = readBytes()
  if (started === undefined) return words
  const all = splitAtNul(started)
  const typed = all.slice(all.length - words.length)
  // Something else than the start of this process (a changed title) must not replace what we have.
  const isSame = typed.length === words.length && typed.every((data, i) => `${data}` === words[i])
  return isSame ? typed.map(argument) : words
}

function startBytes(): Buffer | undefined {
  try {
    return readFileSync('/proc/self/cmdline')
  } catch {
    return undefined
  }
}

function splitAtNul(data: Buffer): Buffer[] {
  const parts: Buffer[] = []
  for (let at = 0; at < data.length; ) {
    const end = data.indexOf(0, at)
    const stop = end < 0 ? data.length : end
    parts.push(data.subarray(at, stop))
    at = stop + 1
  }
  return parts
}

const secretFlags = [
  ...['--user', '--password', '--auth-jwt-token', '--new-user-password'],
  ...['--dest-user', '--dest-password', '--password-command'],
]

/**
 * What other users see in the list of processes. etcdctl shows passwords there; here a line that
 * may hold one shows its command alone, as soon as the program runs. Undefined: nothing to hide.
 */
export function titleWithoutSecrets(words: readonly string[]): string | undefined {
  // `user add name:password`, with the first word shortened or not.
  let isAboutUsers = false
  let hasColon = false
  let isSecret = false
  let mayBeFlag = true
  for (const word of words) {
    isSecret ||= isSecretFlag(word)
    isAboutUsers ||= word.startsWith('us')
    mayBeFlag &&= word !== '--'
    hasColon ||= !(mayBeFlag && word.startsWith('-')) && word.includes(':')
  }
  return isSecret || (isAboutUsers && hasColon) ? 'tsctl (arguments hidden)' : undefined
}

const isSecretFlag = (word: string): boolean =>
  word.startsWith('--') && secretFlags.includes(word.split('=', 1)[0] ?? '')

// file-names.ts: keys as paths of files, and back. Each name of a key is that of a folder or file,
// written so that every system can have it and the way back gives the same bytes:
//
//     db/host        db/host            what file systems refuse or change is a byte in hex
//     db/a:b         db/a%3Ab
//     db             db/%value          a key that has others below it
//     db//x  db/     db/%empty/x  db/%empty
//     (300 times a)  aaa…%more/aaa…     a name that is too long goes on in the next one
//
// Names that begin with a dot or end with ~ are no keys: editors, git and systems leave such files.
import { isUtf8 } from 'node:buffer'

const [valueMarker, emptyMarker, continuationMarker] = ['%value', '%empty', '%more'] as const

/** Bytes; most systems allow 255, encrypted folders 143. */
const nameBytesMax = 140

/** The path of a key below the level; undefined: of the key that is named like the level. */
export function keyToFileNames(key: Buffer | undefined, separator: Buffer): string[] {
  if (key === undefined) return [valueMarker]
  return split(key, separator).flatMap(encodeSegment)
}

/** Where a key moves when others turn up below it. */
export const valueFileName = valueMarker

export const isIgnoredName = (name: string): boolean => name.startsWith('.') || name.endsWith('~')

/** Undefined: the path is that of no key. */
export function fileNamesToKey(
  names: readonly string[],
  { basis, separator }: { basis: Buffer; separator: Buffer },
): Buffer | undefined {
  const parts: Buffer[] = [basis]
  for (const [at, name] of names.entries()) {
    const isLast = at === names.length - 1
    if (name === valueMarker && isLast) {
      const folder = Buffer.concat(parts)
      // What the level is called; the level of all keys is called nothing.
      return folder.length === 0 ? undefined : folder.subarray(0, -separator.length)
    }
    const isContinued = name.endsWith(continuationMarker) && !isLast
    const bytes = decodeName(isContinued ? name.slice(0, -continuationMarker.length) : name)
    if (bytes === undefined) return undefined
    parts.push(bytes)
    if (!isContinued && !isLast) parts.push(separator)
  }
  return Buffer.concat(parts)
}

function split(key: Buffer, separator: Buffer): Buffer[] {
  const parts: Buffer[] = []
  let from = 0
  for (let end = key.indexOf(separator); end >= 0; end = key.indexOf(separator, from)) {
    parts.push(key.subarray(from, end))
    from = end + separator.length
  }
  return [...parts, key.subarray(from)]
}

const percentEncode = (text: string | Buffer): string =>
  Buffer.from(text).toString('hex').toUpperCase().replace(/../g, '%$&')

/** Windows has devices of these names, in every folder and with every ending. */
const windowsDevicePattern = /^(con|prn|aux|nul|com\d|lpt\d)(?=\.|$)/i

function encodeSegment(segment: Buffer): string[] {
  if (segment.length === 0) return [emptyMarker]
  const characters = isUtf8(segment)
    ? escapeCharacters(segment.toString())
    : [...segment].map(escapeByte)
  if (characters.join('').length <= nameBytesMax) {
    const name = characters
      .join('')
      .replace(/^[. ]|[. ~]$/g, percentEncode)
      .replace(windowsDevicePattern, (match) => percentEncode(match.slice(0, 1)) + match.slice(1))
    if (Buffer.byteLength(name) <= nameBytesMax) return [name]
  }
  const names: string[] = []
  let name = ''
  for (const character of characters) {
    const next = /^[. ~]$/.test(character) ? percentEncode(character) : character
    if (Buffer.byteLength(name + next) > nameBytesMax) {
      names.push(name + continuationMarker)
      name = ''
    }
    name += next
  }
  return [...names, name]
}

const escapeByte = (byte: number): string =>
  byte < 0x80 ? escapeAscii(String.fromCharCode(byte)) : percentEncode(Buffer.of(byte))

// biome-ignore lint/suspicious/noControlCharactersInRegex: file systems refuse them.
const forbiddenPattern = /[\x00-\x1f\x7f<>:"/\\|?*%]/

const escapeAscii = (character: string): string =>
  forbiddenPattern.test(character) ? percentEncode(character) : character

/** Letters that have no second form, by case or composition, which a system could choose. */
function escapeCharacters(text: string): string[] {
  const isNormalized = text.normalize('NFC') === text
  return Array.from(text, (character) => {
    if (character < '\x80') return escapeAscii(character)
    const isLetter = /^[\p{L}\p{N}]$/u.test(character)
    const survivesCaseFolding = character.toUpperCase().toLowerCase() === character
    return isNormalized && isLetter && survivesCaseFolding ? character : percentEncode(character)
  })
}

/** For a name that differs from another one in case alone: the first such letter in hex. */
export function distinctName(name: string, other: string): string {
  const at = Array.from(name).findIndex((letter, index) => letter !== Array.from(other)[index])
  const letters = Array.from(name)
  return letters.map((letter, index) => (index === at ? percentEncode(letter) : letter)).join('')
}

function decodeName(name: string): Buffer | undefined {
  if (name === emptyMarker) return Buffer.alloc(0)
  const parts: Buffer[] = []
  // A system may hand out composed letters in parts.
  for (const [text] of name.normalize('NFC').matchAll(/%[0-9a-f]{2}|%|[^%]+/gi)) {
    if (text === '%') return undefined
    parts.push(text.startsWith('%') ? Buffer.from(text.slice(1), 'hex') : Buffer.from(text))
  }
  return Buffer.concat(parts)
}

/**
 * What the folder says as a whole, in lines of JSON like an export file, without the values:
 *
 *     {"tsctlExport":1,"from":"staging:2379","prefix":"app","separator":"/","revision":7,"count":3}
 *     {"key":"app/b","lease":"694d81417acd4a0b","ttl":60}
 *     {"key":"app/pem","endsLine":true}
 *     {"end":3}
 *
 * It has a line for keys with a lease and for values that end with a line end. Everywhere else the
 * one that editors add to a file is left out.
 */
export const metadataFileName = '%export.jsonl'
/** An export that is under way. */
export const stagingName = '%new'

/**
 * Files of keys in a folder. Their names are kept in memory, and systems take milliseconds for
 * each; nobody edits so many. One file has room for any number.
 */
export const folderKeysMax = 100_000

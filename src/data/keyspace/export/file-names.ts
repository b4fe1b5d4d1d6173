// This module maps keys to file paths and back, for `export --to-dir`. Each path segment of a key
// becomes a directory or file name, escaped so that it is valid on the common file systems and
// decodes to the same bytes:
//
//     key            file path          rule
//     db/host        db/host
//     db/a:b         db/a%3Ab           bytes that file systems reject or alter are written in hex
//     db             db/%value          a key that has other keys below it
//     db//x          db/%empty/x        an empty path segment
//     db/            db/%empty
//     (300 times a)  aaa…%more/aaa…     a name that is too long continues in the next one
//
// Names that start with a dot or end with `~` are not keys, because editors, git and operating
// systems create such files.
import { isUtf8 } from 'node:buffer'

const [valueMarker, emptyMarker, continuationMarker] = ['%value', '%empty', '%more'] as const

/** Most file systems allow names of 255 bytes, but encrypted directories allow only 143. */
const nameBytesMax = 143

/**
 * Returns the file path, as a list of names, for a key relative to the exported prefix. Pass
 * undefined for the key that equals the prefix itself.
 */
export function keyToFileNames(key: Buffer | undefined, separator: Buffer): string[] {
  if (key === undefined) return [valueMarker]
  return split(key, separator).flatMap(encodeSegment)
}

/**
 * The name of the file that holds a key's value when other keys exist below that key. The key's own
 * name is then taken by a directory, which contains this file.
 */
export const valueFileName = valueMarker

/**
 * Returns whether a file name is ignored because editors, git or operating systems create such
 * files.
 */
export const isIgnoredName = (name: string): boolean => name.startsWith('.') || name.endsWith('~')

/**
 * Returns the key that a file path encodes, or undefined if the path is not a valid encoding.
 * `keyPrefix` is the prefix that all keys below the exported directory share.
 */
export function fileNamesToKey(
  names: readonly string[],
  { keyPrefix, separator }: { keyPrefix: Buffer; separator: Buffer },
): Buffer | undefined {
  const parts: Buffer[] = [keyPrefix]
  for (const [at, name] of names.entries()) {
    const isLast = at === names.length - 1
    if (name === valueMarker && isLast) {
      const folder = Buffer.concat(parts)
      // The key is the directory's prefix without the trailing separator. An empty prefix has no
      // such key.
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

/** Windows reserves these names for devices, in every directory and with every extension. */
const windowsDevicePattern = /^(con|prn|aux|nul|con(in|out)\$|(com|lpt)[\d¹²³])(?= *(\.|$))/i

/**
 * Matches what systems drop or ignore at the ends of a name, and the `~1` of the short names that
 * Windows gives to other files, such as `LONGNA~1`.
 */
const ambiguousPattern = /^[. ]|[. ~]$|~(?=\d)/g

const escapeReserved = (name: string): string =>
  name
    .replace(ambiguousPattern, percentEncode)
    .replace(windowsDevicePattern, (match) => percentEncode(match.slice(0, 1)) + match.slice(1))

function encodeSegment(segment: Buffer): string[] {
  if (segment.length === 0) return [emptyMarker]
  const characters = isUtf8(segment)
    ? escapeCharacters(segment.toString())
    : [...segment].map(escapeByte)
  return splitLongName(escapeReserved(characters.join('')))
}

/** Splits an escaped name into names that are short enough. All but the last end with `%more`. */
function splitLongName(longName: string): string[] {
  if (Buffer.byteLength(longName) <= nameBytesMax) return [longName]
  const names: string[] = []
  let name = ''
  for (const [unit] of longName.matchAll(/%more$|%..|./gu)) {
    // Any character may end up at the start or the end of a name.
    const next = /^[. ~]$/.test(unit) ? percentEncode(unit) : unit
    const isFull = Buffer.byteLength(name + next + continuationMarker) > nameBytesMax
    if (isFull && next !== continuationMarker) {
      names.push(name + continuationMarker)
      name = ''
    }
    name += next
  }
  return [...names, escapeReserved(name)]
}

const escapeByte = (byte: number): string =>
  byte < 0x80 ? escapeAscii(String.fromCharCode(byte)) : percentEncode(Buffer.of(byte))

// biome-ignore lint/suspicious/noControlCharactersInRegex: file systems refuse them.
const forbiddenPattern = /[\x00-\x1f\x7f<>:"/\\|?*%]/

const escapeAscii = (character: string): string =>
  forbiddenPattern.test(character) ? percentEncode(character) : character

/**
 * Escapes each character of `text`. A non-ASCII character stays unescaped only if it is a letter or
 * digit that a file system will not change by case folding or Unicode normalization.
 */
function escapeCharacters(text: string): string[] {
  const isNormalized = text.normalize('NFC') === text
  return Array.from(text, (character) => {
    if (character < '\x80') return escapeAscii(character)
    const isLetter = /^[\p{L}\p{N}]$/u.test(character)
    const survivesCaseFolding = character.toUpperCase().toLowerCase() === character
    return isNormalized && isLetter && survivesCaseFolding ? character : percentEncode(character)
  })
}

/**
 * Makes `name` distinct from `other`, which differs only in case, by escaping the first letter that
 * differs. If that makes it too long, the result has several names.
 */
export function disambiguateName(name: string, other: string): string[] {
  const at = Array.from(name).findIndex((letter, index) => letter !== Array.from(other)[index])
  const letters = Array.from(name)
  const escaped = letters.map((letter, index) => (index === at ? percentEncode(letter) : letter))
  return splitLongName(escaped.join(''))
}

function decodeName(name: string): Buffer | undefined {
  if (name === emptyMarker) return Buffer.alloc(0)
  const parts: Buffer[] = []
  // A file system may return accented letters in decomposed form.
  for (const [text] of name.normalize('NFC').matchAll(/%[0-9a-f]{2}|%|[^%]+/gi)) {
    if (text === '%') return undefined
    parts.push(text.startsWith('%') ? Buffer.from(text.slice(1), 'hex') : Buffer.from(text))
  }
  return Buffer.concat(parts)
}

/**
 * The name of the metadata file of an export directory. It is in JSON Lines like an export file,
 * but has no values:
 *
 *     {"tsctlExport":1,"from":"staging:2379","prefix":"app","separator":"/","revision":7,"count":3}
 *     {"key":"app/b","lease":"694d81417acd4a0b","ttl":60}
 *     {"key":"app/pem","endsLine":true}
 *     {"end":3}
 *
 * It has a line for each key that has a lease or whose value ends with a line ending. For all other
 * keys, the final line ending that editors add to a file is removed on reading.
 */
export const metadataFileName = '%export.jsonl'
/**
 * Persisted format: the file that lists the paths of an export's key files, one on each line and
 * with `/` between names, so that the next export removes no others. Its name hides it from the
 * readers of all versions.
 */
export const fileListName = '.tsctl-files'
/** The name of the subdirectory in which an export is written until it is complete. */
export const stagingName = '%new'

/**
 * The maximum number of key files in an export directory. Their names are kept in memory, each file
 * costs milliseconds, and no user edits that many by hand. An export to a single file has no limit.
 */
export const folderKeysMax = 100_000

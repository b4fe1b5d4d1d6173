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

const [ofFolder, ofNothing, goesOn] = ['%value', '%empty', '%more'] as const

/** Bytes; most systems allow 255, encrypted folders 143. */
const nameBytesMax = 140

/** The path of a key below the level; undefined: of the key that is named like the level. */
export function fileNames(key: Buffer | undefined, separator: Buffer): string[] {
  if (key === undefined) return [ofFolder]
  return split(key, separator).flatMap(namesOf)
}

/** Where a key moves when others turn up below it. */
export const nameInFolder = ofFolder

export const isNoKey = (name: string): boolean => name.startsWith('.') || name.endsWith('~')

/** Undefined: the path is that of no key. */
export function keyOfNames(
  names: readonly string[],
  { basis, separator }: { basis: Buffer; separator: Buffer },
): Buffer | undefined {
  const parts: Buffer[] = [basis]
  for (const [at, name] of names.entries()) {
    const isLast = at === names.length - 1
    if (name === ofFolder && isLast) {
      const folder = Buffer.concat(parts)
      // What the level is called; the level of all keys is called nothing.
      return folder.length === 0 ? undefined : folder.subarray(0, -separator.length)
    }
    const isPart = name.endsWith(goesOn) && !isLast
    const bytes = bytesOfName(isPart ? name.slice(0, -goesOn.length) : name)
    if (bytes === undefined) return undefined
    parts.push(bytes)
    if (!isPart && !isLast) parts.push(separator)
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

const hex = (text: string | Buffer): string =>
  Buffer.from(text).toString('hex').toUpperCase().replace(/../g, '%$&')

/** Windows has devices of these names, in every folder and with every ending. */
const device = /^(con|prn|aux|nul|com\d|lpt\d)(?=\.|$)/i

function namesOf(part: Buffer): string[] {
  if (part.length === 0) return [ofNothing]
  const characters = isUtf8(part) ? charactersOf(part.toString()) : [...part].map(byteText)
  if (characters.join('').length <= nameBytesMax) {
    const name = characters
      .join('')
      .replace(/^[. ]|[. ~]$/g, hex)
      .replace(device, (found) => hex(found.slice(0, 1)) + found.slice(1))
    if (Buffer.byteLength(name) <= nameBytesMax) return [name]
  }
  const names: string[] = []
  let name = ''
  for (const character of characters) {
    const next = /^[. ~]$/.test(character) ? hex(character) : character
    if (Buffer.byteLength(name + next) > nameBytesMax) {
      names.push(name + goesOn)
      name = ''
    }
    name += next
  }
  return [...names, name]
}

const byteText = (byte: number): string =>
  byte < 0x80 ? asciiText(String.fromCharCode(byte)) : hex(Buffer.of(byte))

// biome-ignore lint/suspicious/noControlCharactersInRegex: file systems refuse them.
const refused = /[\x00-\x1f\x7f<>:"/\\|?*%]/

const asciiText = (character: string): string =>
  refused.test(character) ? hex(character) : character

/** Letters that have no second form, by case or composition, which a system could choose. */
function charactersOf(text: string): string[] {
  const isStable = text.normalize('NFC') === text
  return Array.from(text, (character) => {
    if (character < '\x80') return asciiText(character)
    const isLetter = /^[\p{L}\p{N}]$/u.test(character)
    const isSmall = character.toUpperCase().toLowerCase() === character
    return isStable && isLetter && isSmall ? character : hex(character)
  })
}

/** For a name that differs from another one in case alone: the first such letter in hex. */
export function distinctName(name: string, other: string): string {
  const at = Array.from(name).findIndex((letter, index) => letter !== Array.from(other)[index])
  const letters = Array.from(name)
  return letters.map((letter, index) => (index === at ? hex(letter) : letter)).join('')
}

function bytesOfName(name: string): Buffer | undefined {
  if (name === ofNothing) return Buffer.alloc(0)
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
export const listName = '%export.jsonl'
/** An export that is under way. */
export const newName = '%new'

/**
 * Files of keys in a folder. Their names are kept in memory, and systems take milliseconds for
 * each; nobody edits so many. One file has room for any number.
 */
export const folderKeysMax = 100_000

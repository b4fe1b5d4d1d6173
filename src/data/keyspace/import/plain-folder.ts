// This module reads an ordinary folder as a `Source`, for --files. The path of each file is a key,
// without any escaping, and its content is the value:
//
//     file       content        value
//     db/port    "5432\n"       "5432": one line of text loses its line ending and byte-order mark
//     tls.pem    many lines     the same bytes, as for a binary file
import { isUtf8 } from 'node:buffer'
import path from 'node:path'
import type { Files } from '../../../platform/files/files.js'
import { stripLineEnding, utf16EncodingOf } from '../../documents/file-text.js'
import { lfsPointerMessage, lfsPointerPattern } from '../../documents/text-mistakes.js'
import { createExportSource, type ExportSource } from '../export/export-source.js'
import { stagingName } from '../export/file-names.js'
import {
  createKeyFileReader,
  type EmptyFolderListener,
  findKeyFiles,
  type KeyFile,
} from '../export/key-files.js'
import { type KeyDirectory, startsWith } from '../key-directory.js'
import { createKeyValue } from '../key-values.js'
import { SourceError } from '../sources/source.js'

interface PlainFolderOptions {
  readonly folder: string
  readonly directory: KeyDirectory
  readonly onEmptyFolder: EmptyFolderListener
  onMistake(message: string): void
}

interface PlainFolder {
  readonly source: ExportSource
  isIgnoredKey(key: Buffer): boolean
}

/**
 * Opens `folder` with its keys below `directory`, whose prefix is empty or ends with the separator.
 * @throws SourceError
 */
export async function openPlainFolder(
  files: Files,
  { folder, directory, onEmptyFolder, onMistake }: PlainFolderOptions,
): Promise<PlainFolder> {
  if (await files.exists(path.join(folder, stagingName)))
    throw new SourceError(
      `${folder} is an interrupted export (it has the temporary folder ${stagingName}); ` +
        'run the export again',
    )
  const { prefix, separator } = directory
  const decomposedFiles: string[] = []
  const toKey = (segments: readonly string[]): Buffer => {
    const name = segments.join(`${separator}`)
    // A file system may return accented letters in decomposed form.
    const composedName = name.normalize('NFC')
    if (composedName !== name) decomposedFiles.push(path.join(folder, ...segments))
    return Buffer.concat([prefix, Buffer.from(composedName)])
  }
  const ignoredNames = new Set<string>()
  const onIgnored = (segments: readonly string[]): void =>
    void ignoredNames.add(segments.join(`${separator}`).normalize('NFC'))
  const entries = await findKeyFiles(files, folder, { toKey, onEmptyFolder, onIgnored })
  if (entries.length === 0) throw new SourceError(`${folder} contains no files`)
  const readValue = async (file: string): Promise<Buffer> => toValue(await files.readFile(file))
  const source = createExportSource({
    name: folder,
    directory,
    revision: 0,
    keyCount: entries.length,
    ttls: new Map(),
    close: async () => undefined,
    keyValues: createKeyFileReader(entries, async ({ key, file }) =>
      createKeyValue({ key, value: await readValue(file), lease: 0n }),
    ),
  })
  const notices = [
    ...(await checkContents(entries, { readValue, onMistake })),
    ...describeDecomposedNames(decomposedFiles),
  ]
  return { source: { ...source, notices }, isIgnoredKey: matchSubtrees(ignoredNames, directory) }
}

/** Returns a test for the keys of `directory` that have one of `names`, or lie below one. */
function matchSubtrees(names: ReadonlySet<string>, { prefix, separator }: KeyDirectory) {
  return (key: Buffer): boolean => {
    if (names.size === 0 || !startsWith(key, prefix)) return false
    const segments = `${key.subarray(prefix.length)}`.normalize('NFC').split(`${separator}`)
    return segments.some((_, index) => names.has(segments.slice(0, index + 1).join(`${separator}`)))
  }
}

const formatSubject = (first: string, count: number): string =>
  count === 1 ? `${first} is` : `${first} and ${count - 1} more are`

function describeDecomposedNames(files: readonly string[]): string[] {
  const [first] = files
  if (first === undefined) return []
  const problem = `${formatSubject(first, files.length)} named in decomposed Unicode (NFD)`
  const effect =
    'keys are written in composed form (NFC), so an existing NFD key counts as a different key'
  return [`Warning: ${problem}; ${effect}`]
}

const byteOrderMark = Buffer.from('\ufeff')

const hasByteOrderMark = (content: Buffer): boolean =>
  content.subarray(0, byteOrderMark.length).equals(byteOrderMark)

const isText = (content: Buffer): boolean => isUtf8(content) && !content.includes(0)

function toValue(content: Buffer): Buffer {
  const line = stripLineEnding(content)
  if (line.includes('\n') || !isText(line)) return content
  return hasByteOrderMark(line) ? line.subarray(byteOrderMark.length) : line
}

/** Returns what an editor or git may have added to a value without the user seeing it. */
function findInvisibleEncoding(value: Buffer): string | undefined {
  if (utf16EncodingOf(value) !== undefined) return 'UTF-16'
  if (!isText(value)) return undefined
  if (hasByteOrderMark(value)) return 'a byte-order mark'
  return value.includes('\r\n') ? 'CRLF line endings' : undefined
}

/** A Git LFS pointer is smaller than this by its specification. */
const lfsPointerBytesMax = 1024

/**
 * Reports Git LFS pointers, and returns one warning for each kind of invisible encoding that
 * becomes part of a value.
 */
async function checkContents(
  entries: readonly KeyFile[],
  {
    readValue,
    onMistake,
  }: { readValue(file: string): Promise<Buffer>; onMistake(message: string): void },
): Promise<string[]> {
  const found = new Map<string, { first: string; count: number }>()
  for (const { file } of entries) {
    const value = await readValue(file)
    if (value.length < lfsPointerBytesMax && lfsPointerPattern.test(`${value}`))
      onMistake(`${file} is ${lfsPointerMessage}`)
    const encoding = findInvisibleEncoding(value)
    if (encoding === undefined) continue
    const { first, count } = found.get(encoding) ?? { first: file, count: 0 }
    found.set(encoding, { first, count: count + 1 })
  }
  return Array.from(found, ([encoding, { first, count }]) => {
    const subject = formatSubject(first, count)
    return `Warning: ${subject} saved with ${encoding}, which the import does not convert`
  })
}

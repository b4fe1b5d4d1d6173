// This module reads a directory written by `export --to-dir` as a `Source`, including any edits
// made since: a new file is a new key, and a changed file is a new value. All file names are
// checked when the directory is opened; values are read lazily.
import path from 'node:path'
import type { Files } from '../../../platform/files/files.js'
import type { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { displayText } from '../../../protocol/etcd/quote.js'
import { stripLineEnding } from '../../documents/file-text.js'
import { childPrefix, type KeyDirectory } from '../key-directory.js'
import { KeySample } from '../key-sample.js'
import { createKeyValue } from '../key-values.js'
import { SourceError } from '../sources/source.js'
import {
  headerDirectory,
  headerRevision,
  lineError,
  type RowFields,
  readJsonRows,
  rowBytes,
  rowLease,
  rowTtl,
  validateHeader,
} from './export-file.js'
import { createExportSource, type ExportContents, type ExportSource } from './export-source.js'
import { fileListName, fileNamesToKey, metadataFileName } from './file-names.js'
import {
  createKeyFileReader,
  type EmptyFolderListener,
  findKeyFiles,
  type KeyFile,
} from './key-files.js'
import { startOfText, textFromBuffer } from './text-lines.js'

interface FolderOptions {
  files: Files
  folder: string
  /**
   * If false, the directory must have the files that were exported, because with --prune a
   * missing file would cause its key to be deleted.
   */
  mayLackFiles: boolean
  onEmptyFolder?: EmptyFolderListener | undefined
}

/**
 * Opens an export directory. It checks all files first, so that an unreadable one is reported
 * before anything is written.
 */
export async function openExportFolder(options: FolderOptions): Promise<ExportSource> {
  const { files, folder, mayLackFiles } = options
  const metadata = await readMetadata(files, folder)
  const entries = await findExportedFiles(options, metadata.directory)
  if (entries.length === 0 && metadata.keyCount > 0)
    throw new SourceError(`${folder} contains no key files`)
  if (!mayLackFiles) await requireExportedFiles(options, { entries, metadata })
  const readKeyValue = async ({ key, file }: KeyFile): Promise<KeyValueView> => {
    const content = await files.readFile(file)
    const { lease = 0n, endsLine = false } = metadata.keys.get(key.toString('latin1')) ?? {}
    return createKeyValue({ key, value: endsLine ? content : stripLineEnding(content), lease })
  }
  return createExportSource({
    name: folder,
    directory: metadata.directory,
    revision: metadata.revision,
    keyCount: entries.length,
    ttls: metadata.ttls,
    close: async () => undefined,
    keyValues: createKeyFileReader(entries, readKeyValue),
  })
}

/** Compares the files with their list too, because an added file could hide a missing one. */
async function requireExportedFiles(
  { files, folder }: FolderOptions,
  { entries, metadata }: { entries: readonly KeyFile[]; metadata: FolderMetadata },
): Promise<void> {
  const { keyCount, directory } = metadata
  if (entries.length < keyCount) {
    const problem =
      `files are missing: ${folder} has ${entries.length} of the ${keyCount} keys ` +
      'of the export that created it'
    const metadataFile = path.join(folder, metadataFileName)
    const advice = `if that is intended, set "count" to ${entries.length} in ${metadataFile}`
    throw new SourceError(`${problem}; ${advice}`)
  }
  const layout = keyLayoutOf(directory)
  const keys = new Set(entries.map(({ key }) => key.toString('latin1')))
  const listed = (await readFileList(folder, files))?.filter(Boolean) ?? []
  const missing = new KeySample()
  for (const file of listed) {
    const key = fileNamesToKey(file.split('/'), layout)
    if (key !== undefined && !keys.has(key.toString('latin1'))) missing.add(Buffer.from(file))
  }
  // A lowered `count` has accepted the deletion of that many files.
  if (missing.count <= Math.max(0, listed.length - keyCount)) return
  const advice = `if that is intended, correct their lines in ${path.join(folder, fileListName)}`
  throw new SourceError(`files are missing in ${folder}: ${missing.format(displayText)}; ${advice}`)
}

/** Returns the files that the export has written, or undefined if its version did not list them. */
export async function readFileList(folder: string, files: Files): Promise<string[] | undefined> {
  const listFile = path.join(folder, fileListName)
  // Git may have changed the line endings, and an editor may have added a byte order mark.
  if (await files.exists(listFile))
    return new TextDecoder().decode(await files.readFile(listFile)).split(/\r?\n/)
  return (await files.exists(path.join(folder, metadataFileName))) ? undefined : []
}

const keyLayoutOf = (directory: KeyDirectory) => ({
  keyPrefix: childPrefix(directory),
  separator: directory.separator,
})

interface FolderMetadata extends Omit<ExportContents, 'name' | 'keyValues' | 'close'> {
  /**
   * The entries of the metadata file, indexed by the key decoded as latin1. `endsLine` means that
   * the file's final line ending is part of the value.
   */
  keys: ReadonlyMap<string, { lease: bigint; endsLine: boolean }>
}

export async function readMetadata(files: Files, folder: string): Promise<FolderMetadata> {
  const name = path.join(folder, metadataFileName)
  if (!(await files.exists(name))) {
    const problem = `${folder} was not written by \`tsctl export --to-dir\``
    const error = new SourceError(
      `${problem}, or the export was interrupted: it has no ${metadataFileName}`,
    )
    throw Object.assign(error, {
      hint: 'to read an ordinary folder, pass --files to `import` or `diff`',
    })
  }
  const keys = new Map<string, { lease: bigint; endsLine: boolean }>()
  const ttls = new Map<bigint, number | undefined>()
  let header: RowFields | undefined
  let isComplete = false
  for await (const { rows } of readJsonRows(
    textFromBuffer(name, await files.readFile(name)),
    startOfText,
  )) {
    for (const { line, fields } of rows) {
      if (header === undefined) header = validateHeader(fields, name)
      else if ('end' in fields) isComplete = true
      else {
        const key = rowBytes(fields, 'key')
        if (key === undefined)
          throw lineError(name, line, 'the field "key" is missing or not a string')
        const lease = rowLease({ line, fields }, name)
        keys.set(key.toString('latin1'), { lease, endsLine: fields.endsLine === true })
        if (lease !== 0n) ttls.set(lease, rowTtl(fields))
      }
    }
  }
  if (header === undefined || !isComplete)
    throw new SourceError(`${name} is not complete; was the export interrupted?`)
  const { count } = header
  if (typeof count !== 'number') throw lineError(name, 1, 'the header has no numeric "count" field')
  return {
    directory: headerDirectory(header),
    revision: headerRevision(header),
    keyCount: count,
    keys,
    ttls,
  }
}

/** Finds the key files of an export, whose names are escaped. */
function findExportedFiles(
  { files, folder, onEmptyFolder }: FolderOptions,
  directory: KeyDirectory,
): Promise<KeyFile[]> {
  const keyLayout = keyLayoutOf(directory)
  const toKey = (segments: readonly string[]): Buffer => {
    const key = fileNamesToKey(segments, keyLayout)
    if (key !== undefined && key.length > 0) return key
    const file = path.join(folder, ...segments)
    throw new SourceError(`${file}: a % in a file name must be followed by two hexadecimal digits`)
  }
  return findKeyFiles(files, folder, { toKey, onEmptyFolder })
}

// This module reads a directory written by `export --to-dir` as a `Source`, including any edits
// made since: a new file is a new key, and a changed file is a new value. All file names are
// checked when the directory is opened; values are read lazily.
import path from 'node:path'
import type { Files } from '../../platform/files.js'
import type { KeyValueView } from '../../protocol/etcd/key-value-view.js'
import {
  headerDirectory,
  headerRevision,
  lineError,
  type RowFields,
  readJsonRows,
  rowBytes,
  rowLease,
  validateHeader,
} from './export-file.js'
import {
  compareToRange,
  createExportSource,
  type ExportContents,
  type ExportSource,
} from './export-source.js'
import {
  fileNamesToKey,
  folderKeysMax,
  isIgnoredName,
  metadataFileName,
  stagingName,
} from './file-names.js'
import { childPrefix, type KeyDirectory } from './key-directory.js'
import { createKeyValue } from './key-values.js'
import { SourceError } from './source.js'
import { startOfText, textFromBuffer } from './text-lines.js'

interface FolderOptions {
  files: Files
  folder: string
  /**
   * If false, the directory must have at least as many files as were exported, because with --prune
   * a missing file would cause its key to be deleted.
   */
  mayLackFiles: boolean
}

/**
 * Opens an export directory. It checks all files first, so that an unreadable one is reported
 * before anything is written.
 */
export async function openExportFolder(options: FolderOptions): Promise<ExportSource> {
  const { files, folder, mayLackFiles } = options
  const metadata = await readMetadata(files, folder)
  const entries = await findKeyFiles(files, folder, metadata.directory)
  if (entries.length === 0 && metadata.keyCount > 0)
    throw new SourceError(`${folder} contains no key files`)
  if (!mayLackFiles && entries.length < metadata.keyCount) {
    const problem = `${folder} has ${entries.length} of the ${metadata.keyCount} keys of the export`
    const metadataFile = path.join(folder, metadataFileName)
    const advice = `set "count" in ${metadataFile} if you removed some on purpose`
    throw new SourceError(`${problem}; ${advice}`)
  }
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
    async *keyValues(range, { detail = 'keys' } = {}) {
      const inRange = entries.filter(({ key }) => compareToRange(key, range) === 0)
      for (let at = 0; at < inRange.length; at += batchMax) {
        const batch = inRange.slice(at, at + batchMax)
        if (detail !== 'keys') yield await Promise.all(batch.map(readKeyValue))
        else yield batch.map(({ key }) => createKeyValue({ key, value: noBytes }))
      }
    },
  })
}

const noBytes = Buffer.alloc(0)

/** Removes the final line ending that editors add: LF, or CRLF on Windows. */
function stripLineEnding(content: Buffer): Buffer {
  if (content.at(-1) !== 0x0a) return content
  return content.subarray(0, content.at(-2) === 0x0d ? -2 : -1)
}

const batchMax = 64

interface FolderMetadata extends Omit<ExportContents, 'name' | 'keyValues' | 'close'> {
  /**
   * The entries of the metadata file, indexed by the key decoded as latin1. `endsLine` means that
   * the file's final line ending is part of the value.
   */
  keys: ReadonlyMap<string, { lease: bigint; endsLine: boolean }>
}

async function readMetadata(files: Files, folder: string): Promise<FolderMetadata> {
  const name = path.join(folder, metadataFileName)
  if (!(await files.exists(name))) {
    const problem = `${folder} was not written by \`tsctl export --to-dir\``
    throw new SourceError(`${problem}, or that was interrupted: it has no ${metadataFileName}`)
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
        if (key === undefined) throw lineError(name, line, 'there is no key')
        const lease = rowLease(fields)
        keys.set(key.toString('latin1'), { lease, endsLine: fields.endsLine === true })
        if (lease !== 0n) {
          ttls.set(lease, typeof fields.ttl === 'number' ? fields.ttl : undefined)
        }
      }
    }
  }
  if (header === undefined || !isComplete) throw new SourceError(`${name} is not complete`)
  const { count } = header
  if (typeof count !== 'number') throw lineError(name, 1, 'there is no count')
  return {
    directory: headerDirectory(header),
    revision: headerRevision(header),
    keyCount: count,
    keys,
    ttls,
  }
}

interface KeyFile {
  key: Buffer
  file: string
}

/** Finds all key files below `folder` and returns them in key order. */
async function findKeyFiles(
  files: Files,
  folder: string,
  directory: KeyDirectory,
): Promise<KeyFile[]> {
  const realRoot = await files.realPath(folder)
  const keyLayout = { keyPrefix: childPrefix(directory), separator: directory.separator }
  const entries: KeyFile[] = []
  const toKeyFile = (segments: readonly string[]): KeyFile => {
    const file = path.join(folder, ...segments)
    const key = fileNamesToKey(segments, keyLayout)
    if (key !== undefined && key.length > 0) return { key, file }
    throw new SourceError(`${file}: a % in a file name must be followed by two hexadecimal digits`)
  }
  const walk = async (parents: readonly string[]): Promise<void> => {
    const isReserved = (name: string): boolean =>
      parents.length === 0 && (name === metadataFileName || name === stagingName)
    const allNames = await files.list(path.join(folder, ...parents))
    const names = allNames.filter((name) => !isReserved(name) && !isIgnoredName(name))
    if (entries.length + names.length > folderKeysMax) {
      throw new SourceError(`${folder} has over ${folderKeysMax} files, too many for an export`)
    }
    for (let at = 0; at < names.length; at += batchMax) {
      const batch = names.slice(at, at + batchMax).map((name) => [...parents, name])
      const kinds = await Promise.all(
        batch.map((segments) => checkEntry(files, folder, { realRoot, segments })),
      )
      for (const [index, segments] of batch.entries()) {
        if (kinds[index] === 'folder') await walk(segments)
        else entries.push(toKeyFile(segments))
      }
    }
  }
  await walk([])
  entries.sort((one, other) => one.key.compare(other.key))
  const duplicate = entries.find(({ key }, at) => entries[at + 1]?.key.equals(key))
  if (duplicate !== undefined)
    throw new SourceError(`${duplicate.file}: another file has the same key`)
  return entries
}

/** The size limit for a key file. It is more than any server accepts for a value. */
const valueBytesMax = 64 * 1024 * 1024

/**
 * Checks a directory entry and returns its type. Each file is opened once, so that an unreadable
 * one is found early. Symbolic links are accepted only if they lead to a file inside the export.
 */
async function checkEntry(
  files: Files,
  folder: string,
  { realRoot, segments }: { realRoot: string; segments: readonly string[] },
): Promise<'folder' | 'file'> {
  const file = path.join(folder, ...segments)
  const stats = await files.stat(file)
  if (stats === undefined) throw new SourceError(`${file} is a broken symbolic link`)
  const realPath = await files.realPath(file)
  const isLink = realPath !== path.join(realRoot, ...segments)
  if (isLink && (stats.isDirectory || !realPath.startsWith(realRoot + path.sep))) {
    throw new SourceError(
      `${file} is a link ${stats.isDirectory ? 'to a folder' : `to ${realPath}`}`,
    )
  }
  if (stats.isDirectory) return 'folder'
  if (!stats.isFile) throw new SourceError(`${file} is not a file`)
  if (stats.size > valueBytesMax) {
    throw new SourceError(`${file} has ${stats.size} bytes, too many for a value`)
  }
  await (await files.open(file, 'read')).close()
  return 'file'
}

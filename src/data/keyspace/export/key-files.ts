// This module finds, checks and reads the files of a folder that holds one key in each file.
import path from 'node:path'
import type { Files } from '../../../platform/files/files.js'
import type { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { createKeyValue } from '../key-values.js'
import { SourceError } from '../sources/source.js'
import { compareToRange, type ExportContents } from './export-source.js'
import { folderKeysMax, isIgnoredName, metadataFileName, stagingName } from './file-names.js'
import { ContentHashes } from './unchanged-files.js'

/** The number of files that are open at a time. */
const batchMax = 64

export interface KeyFile {
  key: Buffer
  file: string
}

/** Receives a subfolder that is empty. In a git checkout, that is a submodule without its files. */
export type EmptyFolderListener = (folder: string) => void

interface FindOptions {
  toKey(segments: readonly string[]): Buffer
  onEmptyFolder?: EmptyFolderListener | undefined
  /** Receives the path of each file or folder that is left out because of its name. */
  onIgnored?(segments: readonly string[]): void
}

/** Finds all key files below `folder` and returns them in key order. */
export async function findKeyFiles(
  files: Files,
  folder: string,
  { toKey, onEmptyFolder, onIgnored }: FindOptions,
): Promise<KeyFile[]> {
  const realRoot = await files.realPath(folder)
  const entries: KeyFile[] = []
  const walk = async (parents: readonly string[]): Promise<void> => {
    const isReserved = (name: string): boolean =>
      parents.length === 0 && (name === metadataFileName || name === stagingName)
    const allNames = await files.list(path.join(folder, ...parents))
    // A submodule that was initialized, but not checked out, has only the entry `.git`.
    if (parents.length > 0 && allNames.every((name) => name === '.git'))
      onEmptyFolder?.(path.join(folder, ...parents))
    for (const name of allNames.filter(isIgnoredName)) onIgnored?.([...parents, name])
    const names = allNames.filter((name) => !isReserved(name) && !isIgnoredName(name))
    if (entries.length + names.length > folderKeysMax) {
      throw new SourceError(`${folder} has more files than the limit of ${folderKeysMax}`)
    }
    for (let at = 0; at < names.length; at += batchMax) {
      const batch = names.slice(at, at + batchMax).map((name) => [...parents, name])
      const kinds = await Promise.all(
        batch.map((segments) => checkEntry(files, folder, { realRoot, segments })),
      )
      for (const [index, segments] of batch.entries()) {
        if (kinds[index] === 'folder') await walk(segments)
        else entries.push({ key: toKey(segments), file: path.join(folder, ...segments) })
      }
    }
  }
  await walk([])
  entries.sort((one, other) => one.key.compare(other.key))
  for (const [at, { key, file }] of entries.entries()) {
    const next = entries[at + 1]
    if (next?.key.equals(key))
      throw new SourceError(`${file} and ${next.file} are two file names for the same key`)
  }
  return entries
}

/** The size limit for a key file. It is more than any server accepts for a value. */
const valueBytesMax = 64 * 1024 * 1024

/**
 * Checks a directory entry and returns its type. Each file is opened once, so that an unreadable
 * one is found early. Symbolic links are accepted only if they lead to a file inside the folder.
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
    const target = stats.isDirectory ? 'a folder' : realPath
    throw new SourceError(`${file} is a link to ${target}; links must lead to files in ${folder}`)
  }
  if (stats.isDirectory) return 'folder'
  if (!stats.isFile) throw new SourceError(`${file} is not a regular file`)
  if (stats.size > valueBytesMax) {
    throw new SourceError(`${file} has ${stats.size} bytes, which is too large for a value`)
  }
  await (await files.open(file, 'read')).close()
  return 'file'
}

/** Returns the `keyValues` of a source that calls `read` only when values are needed. */
export function createKeyFileReader(
  entries: readonly KeyFile[],
  read: (entry: KeyFile) => Promise<KeyValueView>,
): ExportContents['keyValues'] {
  const hashes = new ContentHashes<KeyFile>()
  async function readUnchanged(entry: KeyFile): Promise<KeyValueView> {
    const kv = await read(entry)
    hashes.requireUnchanged(entry, kv.value, entry.file)
    return kv
  }
  return async function* (range, { detail = 'keys' } = {}) {
    const inRange = entries.filter(({ key }) => compareToRange(key, range) === 0)
    for (let at = 0; at < inRange.length; at += batchMax) {
      const batch = inRange.slice(at, at + batchMax)
      if (detail !== 'keys') yield await Promise.all(batch.map(readUnchanged))
      else yield batch.map(({ key }) => createKeyValue({ key, value: noBytes, lease: 0n }))
    }
  }
}

const noBytes = Buffer.alloc(0)

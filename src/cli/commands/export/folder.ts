// This module implements `export --to-dir`, which writes one file per key so that values can be
// compared and edited with ordinary tools.
//
// The files are written to the temporary folder of a claim, and replace any earlier export once
// they are complete. The metadata file holds the header and details such as each key's lease.

import path from 'node:path'
import { FolderClaim } from '../../../data/claim/folder-claim.js'
import type {
  StoredExportEnd,
  StoredExportHeader,
  StoredExportListEntry,
  StoredExportRow,
} from '../../../data/keyspace/export/export-file.js'
import {
  disambiguateName,
  fileListName,
  folderKeysMax,
  isIgnoredName,
  keyToFileNames,
  metadataFileName,
  stagingName,
  valueFileName,
} from '../../../data/keyspace/export/file-names.js'
import { childPrefix, type KeyDirectory } from '../../../data/keyspace/key-directory.js'
import { listSourcePaths } from '../../../data/keyspace/sources/source-files.js'
import type { SourceSpec } from '../../../data/keyspace/sources/source-spec.js'
import { type CommandContext, CommandError } from '../../framework/command.js'
import { startProgressBar } from '../../framework/terminal/progress-line.js'
import { formatJson, type Value } from '../../output/columns/value.js'
import { formatFileList, replaceOldExport } from './old-export.js'

export interface FolderExportOptions {
  /** The file system directory to write to. */
  folder: string
  /** Whether to remove the files that no export has listed (--prune). */
  prune: boolean
  from: SourceSpec
  /** The key prefix that is exported, with its separator. */
  directory: KeyDirectory
  header: StoredExportHeader
  rows: AsyncIterable<readonly StoredExportRow[]>
}

export async function exportToFolder(
  ctx: CommandContext,
  options: FolderExportOptions,
): Promise<void> {
  const { folder, from, header } = options
  if (header.count > folderKeysMax) {
    const message = `there are ${header.count} keys, but --to-dir supports at most ${folderKeysMax}`
    throw new CommandError(`${message}: export them to a single file`)
  }
  await requireReplaceableFolder(ctx, folder)
  const sources = await listSourcePaths(from, { target: folder, files: ctx.files })
  const claimOptions = { files: ctx.files, sources, tempName: stagingName }
  await using claim = await FolderClaim.acquire(folder, claimOptions)
  const tree = new FileTreeWriter(claim)
  const metadataLines: string[] = [toJsonLine({ ...header })]
  const progress = await startProgressBar(ctx, {
    title: 'Exporting',
    total: header.count,
    unit: 'keys',
  })
  try {
    for await (const rows of options.rows) {
      for (const row of rows) {
        const { key, value, lease, ttl } = row
        const { directory } = options
        const names = keyToFileNames(relativeKey(row, directory), directory.separator)
        await tree.add(names, value)
        const endsLine = value.at(-1) === 0x0a || undefined
        const entry: StoredExportListEntry = { key, lease, ttl, endsLine }
        if (lease !== undefined || endsLine) metadataLines.push(toJsonLine({ ...entry }))
        progress.advance()
      }
    }
  } finally {
    progress.stop()
  }
  const paths = tree.listFiles()
  metadataLines.push(toJsonLine({ end: paths.length } satisfies StoredExportEnd))
  await claim.writeFile(metadataFileName, Buffer.from(metadataLines.join('')))
  await claim.writeFile(fileListName, formatFileList(paths))
  await (claim.isNew ? claim.commit() : replaceOldExport(ctx, claim, { ...options, paths }))
  await claim.release()
  await ctx.write(`${paths.length} keys in ${folder}\n`)
}

const toJsonLine = (value: Value): string => `${formatJson(value)}\n`

/** Returns the part of the key after the prefix, or undefined if the key is the prefix itself. */
function relativeKey({ key }: StoredExportRow, directory: KeyDirectory): Buffer | undefined {
  const start = childPrefix(directory)
  return key.length < start.length ? undefined : Buffer.from(key).subarray(start.length)
}

/** Throws if the target is a folder that is neither empty nor an earlier export. */
async function requireReplaceableFolder({ files }: CommandContext, folder: string): Promise<void> {
  if (!(await files.stat(folder))?.isDirectory) return
  const names = await files.list(folder)
  const exportNames = [metadataFileName, fileListName, stagingName]
  if (names.every(isIgnoredName) || exportNames.some((name) => names.includes(name))) return
  const problem = `${folder} is not empty and is not an earlier export`
  throw new CommandError(`${problem}: choose another folder`)
}

/**
 * Creates the files and directories of an export, keeping names that differ only in case distinct
 * for case-insensitive file systems.
 */
class FileTreeWriter {
  readonly #claim: FolderClaim
  /** The entries created so far, by lowercase path. */
  readonly #entries = new Map<string, { name: string; isFolder: boolean }>()
  /** The paths of the files. All paths are relative to the export, with `/` between names. */
  readonly #paths = new Set<string>()

  constructor(claim: FolderClaim) {
    this.#claim = claim
  }

  async add(names: readonly string[], value: Uint8Array): Promise<void> {
    let folder = ''
    const remaining = [...names]
    for (let name = remaining.shift(); name !== undefined; name = remaining.shift()) {
      const existing = this.#entries.get(caseFoldedPath(folder, name))
      if (existing !== undefined && existing.name !== name) {
        remaining.unshift(...disambiguateName(name, existing.name))
      } else if (remaining.length > 0) {
        folder = await this.#ensureFolder(folder, name)
      } else {
        const file = path.posix.join(folder, name)
        this.#entries.set(caseFoldedPath(folder, name), { name, isFolder: false })
        this.#paths.add(file)
        await this.#claim.writeFile(file, value)
      }
    }
  }

  listFiles(): string[] {
    return [...this.#paths].sort()
  }

  /**
   * Creates a directory if necessary and returns its path. A key can also be the prefix of other
   * keys, so an existing file of that name is moved into the directory as `valueFileName`.
   */
  async #ensureFolder(parent: string, name: string): Promise<string> {
    const folder = path.posix.join(parent, name)
    const existing = this.#entries.get(caseFoldedPath(parent, name))
    if (existing?.isFolder) return folder
    this.#entries.set(caseFoldedPath(parent, name), { name, isFolder: true })
    const { files, tempPath } = this.#claim
    const location = path.join(tempPath, folder)
    const asidePath = path.join(tempPath, `${valueFileName}.moved`)
    if (existing !== undefined) await files.rename(location, asidePath)
    await files.makeDir(location)
    if (existing !== undefined) {
      await files.rename(asidePath, path.join(location, valueFileName))
      this.#paths.delete(folder)
      this.#paths.add(`${folder}/${valueFileName}`)
    }
    return folder
  }
}

const caseFoldedPath = (folder: string, name: string): string =>
  path.posix.join(folder, name).toLowerCase()

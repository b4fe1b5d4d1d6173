// This module implements `export --to-dir`, which writes one file per key so that values can be
// compared and edited with ordinary tools.
//
// The files are written to a staging directory inside the target, and replace any earlier export
// once they are complete. The metadata file, which holds the export header and details such as each
// key's lease, is moved last, so a directory without it is an interrupted export.

import path from 'node:path'
import type {
  StoredExportEnd,
  StoredExportHeader,
  StoredExportListEntry,
  StoredExportRow,
} from '../../../data/keyspace/export/export-file.js'
import {
  disambiguateName,
  folderKeysMax,
  isIgnoredName,
  keyToFileNames,
  metadataFileName,
  stagingName,
  valueFileName,
} from '../../../data/keyspace/export/file-names.js'
import { childPrefix, type KeyDirectory } from '../../../data/keyspace/key-directory.js'
import { type CommandContext, CommandError } from '../../framework/command.js'
import { startProgressBar } from '../../framework/terminal/progress-line.js'
import { formatJson, type Value } from '../../output/value.js'

export interface FolderExportOptions {
  /** The file system directory to write to. */
  folder: string
  /** The key prefix that is exported, with its separator. */
  directory: KeyDirectory
  header: StoredExportHeader
  rows: AsyncIterable<readonly StoredExportRow[]>
}

export async function exportToFolder(
  ctx: CommandContext,
  options: FolderExportOptions,
): Promise<void> {
  const { folder, header } = options
  const { files } = ctx
  if (header.count > folderKeysMax) {
    const message = `there are ${header.count} keys, but --to-dir supports at most ${folderKeysMax}`
    throw new CommandError(`${message}: export them to a single file`)
  }
  await requireReplaceableFolder(ctx, folder)
  const stagingDir = path.join(folder, stagingName)
  await files.remove(stagingDir)
  await files.makeDir(stagingDir)
  let count = 0
  const progress = await startProgressBar(ctx, {
    title: 'Exporting',
    total: header.count,
    unit: 'keys',
  })
  try {
    const tree = new FileTreeWriter(files, stagingDir)
    const metadataLines: string[] = [toJsonLine({ ...header })]
    for await (const rows of options.rows) {
      for (const row of rows) {
        await tree.add(
          keyToFileNames(relativeKey(row, options.directory), options.directory.separator),
          row.value,
        )
        const { key, lease, ttl } = row
        const endsLine = row.value.at(-1) === 0x0a || undefined
        const entry: StoredExportListEntry = { key, lease, ttl, endsLine }
        if (lease !== undefined || endsLine) metadataLines.push(toJsonLine({ ...entry }))
        count++
        progress.advance()
      }
    }
    metadataLines.push(toJsonLine({ end: count } satisfies StoredExportEnd))
    await writeFile(
      files,
      path.join(stagingDir, metadataFileName),
      Buffer.from(metadataLines.join('')),
    )
    await promoteStagedExport(files, { stagingDir, folder })
  } catch (error) {
    await files.remove(stagingDir)
    throw error
  } finally {
    progress.stop()
  }
  await ctx.write(`${count} keys in ${folder}\n`)
}

const toJsonLine = (value: Value): string => `${formatJson(value)}\n`

/** Returns the part of the key after the prefix, or undefined if the key is the prefix itself. */
function relativeKey({ key }: StoredExportRow, directory: KeyDirectory): Buffer | undefined {
  const start = childPrefix(directory)
  return key.length < start.length ? undefined : Buffer.from(key).subarray(start.length)
}

/**
 * Throws unless the target is missing, empty or an earlier export, because its contents will be
 * deleted.
 */
async function requireReplaceableFolder({ files }: CommandContext, folder: string): Promise<void> {
  const stat = await files.stat(folder)
  const names = stat?.isDirectory
    ? (await files.list(folder)).filter((name) => !isIgnoredName(name))
    : []
  const isReplaceable =
    names.length === 0 || names.includes(metadataFileName) || names.includes(stagingName)
  if ((stat?.isDirectory ?? true) && isReplaceable) return
  const message = stat?.isDirectory
    ? 'is not empty and is not an earlier export'
    : 'is not a folder'
  throw new CommandError(`${folder} ${message}: choose another folder`)
}

type Files = CommandContext['files']

async function promoteStagedExport(
  files: Files,
  { stagingDir, folder }: { stagingDir: string; folder: string },
) {
  // Remove the metadata file first: until the new one is in place, readers treat the directory as
  // incomplete.
  await files.remove(path.join(folder, metadataFileName))
  for (const name of await files.list(folder)) {
    if (name !== stagingName && !isIgnoredName(name)) await files.remove(path.join(folder, name))
  }
  const names = (await files.list(stagingDir)).filter((name) => name !== metadataFileName)
  for (const name of [...names, metadataFileName]) {
    await files.rename(path.join(stagingDir, name), path.join(folder, name))
  }
  await files.remove(stagingDir)
}

async function writeFile(files: Files, file: string, content: Uint8Array): Promise<void> {
  await using handle = await files.open(file, 'create')
  if (content.length > 0) await handle.write([content], 0)
}

/**
 * Creates the files and directories of an export, keeping names that differ only in case distinct
 * for case-insensitive file systems.
 */
class FileTreeWriter {
  readonly #files: Files
  readonly #root: string
  /** The entries created so far, by lowercase path. */
  readonly #entries = new Map<string, { name: string; isFolder: boolean }>()

  constructor(files: Files, root: string) {
    this.#files = files
    this.#root = root
  }

  async add(names: readonly string[], value: Uint8Array): Promise<void> {
    let folder = this.#root
    const remaining = [...names]
    for (let name = remaining.shift(); name !== undefined; name = remaining.shift()) {
      const existing = this.#entries.get(caseFoldedPath(folder, name))
      if (existing !== undefined && existing.name !== name) {
        remaining.unshift(...disambiguateName(name, existing.name))
      } else if (remaining.length > 0) {
        folder = await this.#ensureFolder(folder, name)
      } else {
        this.#entries.set(caseFoldedPath(folder, name), { name, isFolder: false })
        await writeFile(this.#files, path.join(folder, name), value)
      }
    }
  }

  /**
   * Creates a directory if necessary and returns its path. A key can also be the prefix of other
   * keys, so an existing file of that name is moved into the directory as `valueFileName`.
   */
  async #ensureFolder(parent: string, name: string): Promise<string> {
    const folder = path.join(parent, name)
    const existing = this.#entries.get(caseFoldedPath(parent, name))
    if (existing?.isFolder) return folder
    this.#entries.set(caseFoldedPath(parent, name), { name, isFolder: true })
    const tempPath = path.join(this.#root, valueFileName)
    if (existing !== undefined) await this.#files.rename(folder, `${tempPath}.moved`)
    await this.#files.makeDir(folder)
    if (existing !== undefined) {
      await this.#files.rename(`${tempPath}.moved`, path.join(folder, valueFileName))
    }
    return folder
  }
}

const caseFoldedPath = (folder: string, name: string): string =>
  path.join(folder, name).toLowerCase()

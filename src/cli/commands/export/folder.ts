// This module implements `export --to-dir`, which writes one file per key so that values can be
// compared and edited with ordinary tools.
//
// The files are written to the temporary folder of a claim, and replace any earlier export once
// they are complete. Files that would not change are left alone. The metadata file holds the header
// and details such as each key's lease.

import assert from 'node:assert'
import path from 'node:path'
import { FolderClaim } from '../../../data/claim/folder-claim.js'
import type {
  StoredExportEnd,
  StoredExportHeader,
  StoredExportListEntry,
  StoredExportRow,
} from '../../../data/keyspace/export/export-file.js'
import { readFileList } from '../../../data/keyspace/export/export-folder.js'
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
import { type CommandContext, CommandError } from '../../command.js'
import { formatJson, type Value } from '../../output/columns/value.js'
import { displayText } from '../../output/text/display-text.js'
import { startProgressBar } from '../../runtime/terminal/progress-line.js'
import { KeptFiles } from './kept-files.js'
import { exportEntryNames, formatFileList, inBatches, replaceOldExport } from './old-export.js'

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
  const kept = await KeptFiles.open(claim, (await readFileList(claim.path, ctx.files)) ?? [])
  const tree = new FileTreeWriter(claim, kept)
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
        requireShortPath(key, names)
        await tree.add(names, row)
        const endsLine = value.at(-1) === 0x0a || undefined
        const entry: StoredExportListEntry = { key, lease, ttl, endsLine }
        if (lease !== undefined || endsLine) metadataLines.push(toJsonLine({ ...entry }))
        progress.advance()
      }
    }
    await tree.finish()
  } finally {
    progress.stop()
  }
  const paths = tree.listFiles()
  metadataLines.push(toJsonLine({ end: paths.length } satisfies StoredExportEnd))
  await claim.writeFile(metadataFileName, Buffer.from(metadataLines.join('')))
  await claim.writeFile(fileListName, formatFileList(paths))
  let strayProblem: string | undefined
  if (claim.isNew) await claim.commit()
  else strayProblem = await replaceOldExport(ctx, claim, { ...options, paths, kept })
  await claim.release()
  await ctx.out.write(`${paths.length} keys in ${folder}\n`)
  if (strayProblem !== undefined) throw new CommandError(strayProblem, { code: 'conditionNotMet' })
}

const toJsonLine = (value: Value): string => `${formatJson(value)}\n`

/** Returns the part of the key after the prefix, or undefined if the key is the prefix itself. */
function relativeKey({ key }: StoredExportRow, directory: KeyDirectory): Buffer | undefined {
  const start = childPrefix(directory)
  return key.length < start.length ? undefined : Buffer.from(key).subarray(start.length)
}

/**
 * Linux accepts no longer path. The limit also bounds the work of `FileTreeWriter`, which is
 * quadratic in the number of names.
 */
const pathBytesMax = 4096

function requireShortPath(key: Uint8Array, names: readonly string[]): void {
  const pathBytes = Buffer.byteLength(names.join('/'))
  if (pathBytes <= pathBytesMax) return
  const subject = `the key that starts with ${displayText(key.subarray(0, 60))}`
  const limit = `--to-dir supports at most ${pathBytesMax}`
  const message = `${subject} needs a path of ${pathBytes} bytes, but ${limit}`
  throw new CommandError(`${message}: export the keys to a single file`)
}

/** Throws if the target is a folder that is neither empty nor an earlier export. */
async function requireReplaceableFolder({ files }: CommandContext, folder: string): Promise<void> {
  if (!(await files.stat(folder))?.isDirectory) return
  const names = await files.list(folder)
  if (names.every(isIgnoredName) || exportEntryNames.some((name) => names.includes(name))) return
  const problem = `${folder} is not empty and is not an earlier export`
  throw new CommandError(`${problem}: choose another folder`)
}

interface KeyFile {
  /** Like all paths here, it is relative to the export, with `/` between names. */
  file: string
  readonly key: Buffer
  readonly value: Buffer
}

/** Files are written in groups of this many, because a file system commits their syncs together. */
const queueLengthMax = 16

/**
 * Creates the files and directories of an export, keeping names that differ only in case distinct
 * for case-insensitive file systems. The keys must be added in order.
 */
class FileTreeWriter {
  readonly #claim: FolderClaim
  readonly #kept: KeptFiles
  /** The entries so far, by lowercase path. */
  readonly #entries = new Map<string, { name: string; isFolder: boolean }>()
  /** The files whose keys are prefixes of the last key. A later key may need one as its folder. */
  readonly #undecided: KeyFile[] = []
  /** The files that have their final paths, and wait to be written. */
  readonly #queue: KeyFile[] = []
  readonly #createdFolders = new Set(['.'])
  readonly #paths: string[] = []

  constructor(claim: FolderClaim, kept: KeptFiles) {
    this.#claim = claim
    this.#kept = kept
  }

  async add(names: readonly string[], row: StoredExportRow): Promise<void> {
    // The row may be a view of a whole response.
    const key = Buffer.from(row.key)
    await this.#decideFilesBefore(key)
    this.#undecided.push({ file: this.#choosePath(names), key, value: Buffer.from(row.value) })
  }

  async finish(): Promise<void> {
    await this.#decideFilesBefore(undefined)
    await this.#writeQueue()
  }

  listFiles(): string[] {
    return this.#paths.toSorted()
  }

  #choosePath(names: readonly string[]): string {
    let entry = ''
    const remaining = [...names]
    for (let name = remaining.shift(); name !== undefined; name = remaining.shift()) {
      const foldedPath = caseFoldedPath(entry, name)
      const existing = this.#entries.get(foldedPath)
      if (existing !== undefined && existing.name !== name) {
        remaining.unshift(...disambiguateName(name, existing.name))
        continue
      }
      entry = path.posix.join(entry, name)
      const isFolder = remaining.length > 0
      assert(isFolder || existing === undefined, 'the keys are distinct and in order')
      if (existing?.isFolder === false) this.#moveIntoFolder(entry)
      this.#entries.set(foldedPath, { name, isFolder })
    }
    return entry
  }

  /** A key can also be the prefix of other keys. Its value is then in their folder. */
  #moveIntoFolder(folder: string): void {
    const keyFile = this.#undecided.find(({ file }) => file === folder)
    assert(keyFile !== undefined, 'the keys are in order')
    keyFile.file = `${folder}/${valueFileName}`
  }

  /** Keeps or writes the files below which neither `nextKey` nor any later key can be. */
  async #decideFilesBefore(nextKey: Buffer | undefined): Promise<void> {
    const isPrefix = ({ key }: KeyFile) => nextKey?.subarray(0, key.length).equals(key)
    for (const keyFile of this.#undecided.splice(this.#undecided.findLastIndex(isPrefix) + 1)) {
      this.#paths.push(keyFile.file)
      if (!(await this.#kept.tryKeep(keyFile.file, keyFile.value))) this.#queue.push(keyFile)
    }
    if (this.#queue.length >= queueLengthMax) await this.#writeQueue()
  }

  async #writeQueue(): Promise<void> {
    const claim = this.#claim
    const keyFiles = this.#queue.splice(0)
    for (const folder of keyFiles.map(({ file }) => path.posix.dirname(file))) {
      if (this.#createdFolders.has(folder)) continue
      this.#createdFolders.add(folder)
      await claim.files.makeDir(path.join(claim.tempPath, folder))
    }
    await inBatches(keyFiles, ({ file, value }) => claim.writeFinalFile(file, value))
  }
}

const caseFoldedPath = (folder: string, name: string): string =>
  path.posix.join(folder, name).toLowerCase()

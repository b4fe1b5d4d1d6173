// `KeptFiles` finds the files of an earlier export that a new one can leave alone. A file is kept
// if it is what the export would create: a regular file with one name and the right content, whose
// owner and mode are right, like those of its folders.
//
// A kept file must be on disk too. An export writes its metadata file after its last change to a
// key file or folder, and publishes it after their syncs. An entry that has not changed since then
// needs no sync. Any other is synced where it is, as all are after an unfinished export.

import path from 'node:path'
import type { FolderClaim } from '../../../data/claim/folder-claim.js'
import { metadataFileName } from '../../../data/keyspace/export/file-names.js'
import type { EntryStat, Files } from '../../../platform/files/files.js'

interface Baseline {
  /** The files that the earlier export has listed. */
  readonly listed: ReadonlySet<string>
  /** A folder that this run has created, which shows the owner and mode of new entries. */
  readonly newFolder: EntryStat | undefined
  readonly syncedUntilMs: number
}

export class KeptFiles {
  /** Like all paths here, they are written as in the list of an export. */
  readonly paths = new Set<string>()
  /** The kept files and their folders that may not be on disk yet. */
  readonly unsynced = { files: new Set<string>(), dirs: new Set<string>() }
  readonly #root: string
  readonly #files: Files
  readonly #baseline: Baseline
  /** The names in each folder. A folder that cannot be kept has none. */
  readonly #namesByFolder = new Map<string, ReadonlySet<string>>()

  static async open(claim: FolderClaim, listed: readonly string[]): Promise<KeptFiles> {
    const { files } = claim
    const metadata = await files.statEntry?.(path.join(claim.path, metadataFileName))
    return new KeptFiles(claim, {
      listed: new Set(listed),
      newFolder: await files.statEntry?.(claim.tempPath),
      // A program may have set the time of modification to the future.
      syncedUntilMs: metadata?.isFile
        ? Math.min(metadata.modifiedAtMs, metadata.changedAtMs)
        : Number.NEGATIVE_INFINITY,
    })
  }

  private constructor(claim: FolderClaim, baseline: Baseline) {
    this.#root = claim.path
    this.#files = claim.files
    this.#baseline = baseline
  }

  /** Keeps `file` if it needs no change to hold `content`, and returns whether it does so. */
  async tryKeep(file: string, content: Uint8Array): Promise<boolean> {
    if (!this.#baseline.listed.has(file)) return false
    const stats = await this.#statIfLikeNew(file)
    if (!stats?.isFile || stats.linkCount !== 1 || stats.size !== content.length) return false
    if (!(await this.#files.hasContent?.(path.join(this.#root, file), content))) return false
    this.paths.add(file)
    if (stats.changedAtMs > this.#baseline.syncedUntilMs) this.unsynced.files.add(file)
    return true
  }

  /** Returns undefined unless the entry and its folders have the owner and mode of new ones. */
  async #statIfLikeNew(entry: string): Promise<EntryStat | undefined> {
    // A file system that ignores case would also find an entry whose name decodes to another key.
    const names = await this.#listFolder(path.posix.dirname(entry))
    if (!names.has(path.posix.basename(entry))) return undefined
    const stats = await this.#files.statEntry?.(path.join(this.#root, entry))
    const { newFolder } = this.#baseline
    if (stats === undefined || newFolder === undefined) return undefined
    const permissions = newFolder.permissions & (stats.isDirectory ? 0o7777 : 0o666)
    const hasOwner = stats.uid === newFolder.uid && stats.gid === newFolder.gid
    return hasOwner && stats.permissions === permissions ? stats : undefined
  }

  async #listFolder(folder: string): Promise<ReadonlySet<string>> {
    const known = this.#namesByFolder.get(folder)
    if (known !== undefined) return known
    const stats = folder === '.' ? undefined : await this.#statIfLikeNew(folder)
    const isKept = folder === '.' || stats?.isDirectory === true
    const list = isKept ? await this.#files.list(path.join(this.#root, folder)) : []
    if (stats?.isDirectory && stats.changedAtMs > this.#baseline.syncedUntilMs)
      this.unsynced.dirs.add(folder)
    // A file system may return accented letters in decomposed form.
    const names = new Set(list.map((name) => name.normalize('NFC')))
    this.#namesByFolder.set(folder, names)
    return names
  }
}

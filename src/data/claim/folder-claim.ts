// `FolderClaim` fills a folder through a temporary one. A new folder is built beside its place, and
// appears with one rename. An existing one may be a mount point or the working directory, so it
// stays, and has the temporary folder and the lock inside.
import path from 'node:path'
import type { Files } from '../../platform/files/files.js'
import { Claim, hiddenSibling, lockSuffix, tempSuffix } from './claim.js'
import { findInheritedOwner } from './owner.js'
import { resolveTarget, type TargetOptions } from './target.js'

export interface FolderClaimOptions extends TargetOptions {
  /** The name of the temporary folder inside an existing target, if readers know another. */
  readonly tempName?: string
}

/** Returns whether an entry of a folder belongs to a claim of that folder, not to its content. */
export const isClaimEntry = (name: string): boolean => name === lockSuffix || name === tempSuffix

/** A file system commits concurrent syncs together. */
const concurrentSyncsMax = 64

export class FolderClaim extends Claim {
  #hasTemp = false
  readonly #syncedFiles = new Set<string>()

  /** Throws ClaimError, or the system's error if nothing can be written there. */
  static async acquire(name: string, options: FolderClaimOptions): Promise<FolderClaim> {
    const { files, tempName = tempSuffix } = options
    const { path: target, stats } = await resolveTarget(name, 'folder', options)
    const layout = {
      path: target,
      tempPath: stats ? path.join(target, tempName) : hiddenSibling(target, tempSuffix),
      lockFile: stats ? path.join(target, lockSuffix) : hiddenSibling(target, lockSuffix),
      owner: await findInheritedOwner(target, files),
      createsParents: true,
    }
    return new FolderClaim(layout, files).acquire()
  }

  /** Whether the target did not exist. */
  get isNew(): boolean {
    return this.tempPath === hiddenSibling(this.path, tempSuffix)
  }

  /** The files with which to fill `tempPath`. They give each new entry the target's owner. */
  readonly files: Files = {
    ...this.ownedFiles,
    open: (file, mode) => this.uninterrupted(() => this.ownedFiles.open(file, mode)),
    rename: (from, to) => this.uninterrupted(() => this.ownedFiles.rename(from, to)),
    makeDir: (dir) => this.uninterrupted(() => this.ownedFiles.makeDir(dir)),
  }

  /** Creates a file, given relative to the temporary folder. */
  async writeFile(name: string, content: Uint8Array): Promise<void> {
    await using handle = await this.files.open(path.join(this.tempPath, name), 'create')
    await handle.write([content], 0)
  }

  /**
   * Like `writeFile`, but syncs the file while it is open, so that `commit` need not open it again.
   * The file must not change afterwards. Run several calls at once, as each waits for the disk.
   */
  async writeFinalFile(name: string, content: Uint8Array): Promise<void> {
    const file = path.join(this.tempPath, name)
    await using handle = await this.files.open(file, 'create')
    await handle.write([content], 0)
    await handle.sync()
    this.#syncedFiles.add(file)
  }

  /**
   * Syncs the temporary folder and moves its entries into the target, which must not have entries
   * of the same names. A caller that replaces entries passes `move`, which a signal does not stop.
   */
  async commit(move = (files: Files) => this.#moveAll(files)): Promise<void> {
    await syncTree(this.tempPath, this.files, this.#syncedFiles)
    await this.uninterrupted(async () => {
      if (await this.isTakenOver()) throw this.takenOverError()
      await move(this.ownedFiles)
    })
  }

  async #moveAll(files: Files): Promise<void> {
    const moved: string[] = []
    const tempOf = (name: string): string => path.join(this.tempPath, name)
    try {
      for (const name of this.isNew ? [''] : await files.list(this.tempPath)) {
        await files.rename(tempOf(name), path.join(this.path, name))
        moved.push(name)
      }
      await this.syncParents()
    } catch (error) {
      for (const name of moved)
        await files.rename(path.join(this.path, name), tempOf(name)).catch(() => undefined)
      throw error
    }
  }

  protected async createTemp(): Promise<void> {
    // Only a holder of the lock creates this folder, so an existing one is that of a dead run.
    await this.ownedFiles.remove(this.tempPath)
    this.#hasTemp = true
    await this.ownedFiles.makeDir(this.tempPath)
  }

  protected async removeTemp(): Promise<void> {
    if (this.#hasTemp && !(await this.isTakenOver())) await this.ownedFiles.remove(this.tempPath)
  }
}

async function syncTree(root: string, files: Files, synced: ReadonlySet<string>): Promise<void> {
  const pending = [root]
  async function sync(entry: string): Promise<void> {
    if (synced.has(entry)) return
    if ((await files.stat(entry))?.isDirectory) {
      for (const name of await files.list(entry)) pending.push(path.join(entry, name))
      return files.syncDir(entry)
    }
    await using handle = await files.open(entry, 'read')
    await handle.sync()
  }
  while (pending.length > 0) await Promise.all(pending.splice(-concurrentSyncsMax).map(sync))
}

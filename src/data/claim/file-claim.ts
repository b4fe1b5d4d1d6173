// `FileClaim` replaces one file, so that a reader or a crash finds the old or the new content.
import { fstatSync } from 'node:fs'
import path from 'node:path'
import type { FileHandle, Files } from '../../platform/files/files.js'
import { hasErrorCode } from '../../platform/operating-error.js'
import { systemRandom } from '../../platform/random.js'
import { rethrowWithPath } from '../../platform/system-error.js'
import { Claim, hiddenSibling, lockSuffix, tempSuffix } from './claim.js'
import { findInheritedOwner } from './owner.js'
import { refuseSources, resolveTarget, type TargetOptions } from './target.js'

export interface FileClaimOptions extends TargetOptions {
  /**
   * Appends this to the name for the temporary file, and takes no lock. Of two runs, the later one
   * then replaces that file, and the earlier one fails. A stalled run thus never blocks the next.
   */
  readonly unlockedSuffix?: string
  /** Whether to replace a link, and to leave the file to root, as etcdctl does with a snapshot. */
  readonly isLikeEtcdctl?: boolean
  readonly createsParents?: boolean
}

export class FileClaim extends Claim {
  #handle: FileHandle | undefined

  /** Throws ClaimError, or the system's error if nothing can be written there. */
  static async acquire(name: string, options: FileClaimOptions): Promise<FileClaim> {
    const { files, unlockedSuffix, isLikeEtcdctl, createsParents = false } = options
    const resolved = await resolveTarget(name, 'file', options)
    const target = isLikeEtcdctl ? name : resolved.path
    const isLocked = unlockedSuffix === undefined
    const tempPath = isLocked ? hiddenSibling(target, tempSuffix) : `${target}${unlockedSuffix}`
    await refuseSources(name, tempPath, options)
    const lockFile = isLocked ? hiddenSibling(target, lockSuffix) : undefined
    const owner = isLikeEtcdctl ? undefined : await findInheritedOwner(target, files)
    const layout = { path: target, tempPath, lockFile, owner, createsParents }
    return new FileClaim(layout, files).acquire()
  }

  /** The temporary file, which is open until `commit()`. */
  get handle(): FileHandle {
    if (this.#handle === undefined) throw new Error('internal error: the claim has no open file')
    return this.#handle
  }

  /** Makes the temporary file the target, or the file `name` beside it. */
  commit(name?: string): Promise<void> {
    return this.uninterrupted(() => this.#commit(name))
  }

  /** Writes `content` and commits it. This may be repeated. */
  replace(content: Uint8Array, name?: string): Promise<void> {
    return this.uninterrupted(async () => {
      if (await this.isTakenOver()) throw this.takenOverError()
      if (this.#handle === undefined) await this.createTemp()
      await this.handle.write([content], 0)
      await this.#commit(name)
    })
  }

  async #commit(name: string | undefined): Promise<void> {
    const target = name === undefined ? this.path : path.join(path.dirname(this.path), name)
    await this.handle.sync()
    if (!(await this.#isTempOwn())) throw this.takenOverError()
    // Windows cannot rename an open file.
    await this.handle.close()
    this.#handle = undefined
    await this.ownedFiles.rename(this.tempPath, target).catch(async (error: unknown) => {
      await this.ownedFiles.remove(this.tempPath).catch(() => undefined)
      rethrowWithPath(target)(error)
    })
    await this.syncParents()
  }

  protected async createTemp(): Promise<void> {
    this.#handle = await createFileAnew(this.tempPath, this.ownedFiles)
  }

  protected async removeTemp(): Promise<void> {
    const isOwn = await this.#isTempOwn().catch(() => false)
    await this.#handle?.close().catch(() => undefined)
    if (isOwn) await this.ownedFiles.remove(this.tempPath)
  }

  /** The inode identifies the file only while it is open, because it may be reused afterwards. */
  async #isTempOwn(): Promise<boolean> {
    const descriptor = this.#handle?.descriptor
    if (descriptor === undefined) return this.#handle !== undefined
    const { ino } = fstatSync(descriptor, { bigint: true })
    return (await this.ownedFiles.stat(this.tempPath))?.inode === ino
  }
}

/**
 * Creates a temporary file. One that exists is replaced instead of truncated, because it may be a
 * link to another file, or be readable by others. A folder is no leftover of a run, and stays.
 */
export async function createFileAnew(file: string, files: Files): Promise<FileHandle> {
  try {
    return await files.open(file, 'create')
  } catch (error) {
    if (!hasErrorCode(error, 'EEXIST')) throw error
    if ((await files.stat(file))?.isDirectory)
      rethrowWithPath(file)(Object.assign(Object(error), { code: 'EISDIR' }))
    await files.remove(process.platform === 'win32' ? await moveAside(file, files) : file)
    return files.open(file, 'create')
  }
}

/**
 * Gives `file` a unique name, and returns that. On Windows, a removed file can keep its name until
 * its last handle is closed, so a stalled run would keep the next one from creating the file.
 */
async function moveAside(file: string, files: Files): Promise<string> {
  // The file's own name may leave no room for a suffix.
  const name = `.${systemRandom.bytes(4).toString('hex')}${tempSuffix}`
  const aside = path.join(path.dirname(file), name)
  await files.rename(file, aside).catch((error: unknown) => {
    // The other run may just have committed or removed its file.
    if (!hasErrorCode(error, 'ENOENT')) rethrowWithPath(file)(error)
  })
  return aside
}

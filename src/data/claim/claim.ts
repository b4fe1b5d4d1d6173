// A `Claim` is a command's exclusive right to write one target. The command claims the target
// before it does any work, writes a temporary entry, and commits that with a sync and a rename.
// This module has what `FileClaim` and `FolderClaim` share: the lock, the owner, and the removal of
// everything that the run has created but not committed, after an error or a signal.
//
//     .NAME.tsctl-lock   names the process that writes NAME
//     .NAME.tsctl-new    the temporary entry, which the next run replaces if this one is killed
import path from 'node:path'
import type { FileOwner, Files } from '../../platform/files/files.js'
import { GeneralError } from '../../platform/operating-error.js'
import { lockTarget, type TargetLock } from './lock.js'
import { listMissingDirs, withOwner } from './owner.js'
import { ClaimError } from './target.js'

export const lockSuffix = '.tsctl-lock'
export const tempSuffix = '.tsctl-new'

/** Returns the path of a hidden file that belongs to `target`. */
export const hiddenSibling = (target: string, suffix: string): string =>
  path.join(path.dirname(target), `.${path.basename(target)}${suffix}`)

export interface ClaimLayout {
  /** The target, after its links were followed. */
  readonly path: string
  readonly tempPath: string
  /** It is undefined if two runs cannot damage each other. */
  readonly lockFile: string | undefined
  readonly owner: FileOwner | undefined
  /** Whether to create the folders above the target that are missing. */
  readonly createsParents: boolean
}

export abstract class Claim implements AsyncDisposable {
  readonly path: string
  readonly tempPath: string
  /** The files with the target's owner. Use them only inside `uninterrupted()`. */
  protected readonly ownedFiles: Files
  readonly #layout: ClaimLayout
  readonly #operations = new Set<Promise<unknown>>()
  #createdDirs: readonly string[] = []
  #lock: TargetLock | undefined
  #released: Promise<void> | undefined
  #cancelCleanUp: (() => void) | undefined

  protected constructor(layout: ClaimLayout, files: Files) {
    this.path = layout.path
    this.tempPath = layout.tempPath
    this.ownedFiles = withOwner(files, layout.owner)
    this.#layout = layout
  }

  /** Creates the temporary entry, in place of one that a killed run has left. */
  protected abstract createTemp(): Promise<void>

  /** Removes the temporary entry, if this run has created it and it was not committed. */
  protected abstract removeTemp(): Promise<void>

  protected async acquire(): Promise<this> {
    const files = this.ownedFiles
    const { lockFile, createsParents } = this.#layout
    this.#cancelCleanUp = await files.cleanUpOnSignal?.(() => this.release())
    try {
      await this.uninterrupted(async () => {
        if (createsParents) {
          this.#createdDirs = await listMissingDirs(path.dirname(this.tempPath), files)
          await files.makeDir(path.dirname(this.tempPath))
        }
        if (lockFile !== undefined) this.#lock = await lockTarget(this.path, { lockFile, files })
        await this.createTemp()
      })
      return this
    } catch (error) {
      // The run that has won may be about to create its lock in these folders.
      if (error instanceof ClaimError) this.#createdDirs = []
      await this.release()
      throw error
    }
  }

  /** Runs an operation that a signal must not cut short, and that must not follow the release. */
  async uninterrupted<T>(operation: () => Promise<T>): Promise<T> {
    if (this.#released !== undefined) throw new GeneralError(`writing ${this.path} was interrupted`)
    const result = operation()
    this.#operations.add(result)
    return result.finally(() => this.#operations.delete(result))
  }

  protected async isTakenOver(): Promise<boolean> {
    return (await this.#lock?.isTakenOver()) === true
  }

  protected takenOverError(): ClaimError {
    return new ClaimError('inUse', `another process has replaced or removed ${this.tempPath}`)
  }

  /** Makes the commit durable, together with the folders that were created for it. */
  protected async syncParents(): Promise<void> {
    for (const entry of [this.tempPath, ...this.#createdDirs])
      await this.ownedFiles.syncDir(path.dirname(entry))
  }

  /** Never rejects, because an earlier error names the cause, and the next run removes the rest. */
  release(): Promise<void> {
    this.#released ??= this.#cleanUp()
    return this.#released
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release()
  }

  async #cleanUp(): Promise<void> {
    await Promise.allSettled(this.#operations)
    await this.removeTemp().catch(() => undefined)
    await this.#lock?.release().catch(() => undefined)
    for (const dir of this.#createdDirs) await this.ownedFiles.removeIfEmpty?.(dir)
    this.#cancelCleanUp?.()
  }
}

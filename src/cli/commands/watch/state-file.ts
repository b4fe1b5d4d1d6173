// `StateFile` stores the checkpoint of `watch --state`. It is written after every response, so that
// a killed process repeats at most one. Replacing a file safely takes two syncs, which would limit
// a watch to a few hundred responses a second. A checkpoint of the same length as the last one
// therefore overwrites it in place. A power failure may then leave an earlier checkpoint, which
// only repeats events, but never an empty or a partial one.
//
// Scripts read and edit the file, so the origin of the checkpoint is in a second one.

import path from 'node:path'
import type { WatchCreate } from '../../../connection/connect.js'
import {
  type Checkpoint,
  formatCheckpoint,
  parseCheckpoint,
} from '../../../connection/watch/watch-checkpoint.js'
import { hiddenSibling } from '../../../data/claim/claim.js'
import { FileClaim } from '../../../data/claim/file-claim.js'
import type { FileHandle, Files } from '../../../platform/files.js'
import { hasErrorCode, OperatingError } from '../../../platform/operating-error.js'
import { systemErrorText } from '../../../platform/system-error.js'
import { type CommandContext, CommandError } from '../../framework/command.js'
import { formatOrigin, formatRange, formatRevisions, type Origin, parseOrigin } from './origin.js'

/** A disk writes one sector completely or not at all. */
const sectorBytes = 512

interface SavedState {
  readonly checkpoint?: Checkpoint
  readonly origin?: Origin | undefined
}

export class StateFile implements AsyncDisposable {
  readonly #name: string
  readonly #claim: FileClaim
  readonly #files: Files
  readonly #originPath: string
  /** The size of the file, once this process has written a checkpoint. */
  #sizeBytes: number | undefined
  #revision = 0n
  /** The origin that the next checkpoint is the first to have. */
  #newOrigin: Origin | undefined
  /** The origin file stays open, so that a checkpoint costs only one more system call. */
  #originHandle: FileHandle | undefined

  private constructor(name: string, claim: FileClaim, files: Files) {
    this.#name = name
    this.#claim = claim
    this.#files = files
    this.#originPath = hiddenSibling(claim.path, '.tsctl-origin')
  }

  /** Claims the file, so that no other watch uses it. */
  static async open(name: string, files: Files): Promise<StateFile> {
    const claim = await FileClaim.acquire(name, { files }).catch(rethrowUnwritable(name))
    return new StateFile(name, claim, files)
  }

  /**
   * Returns where the last run ended: no checkpoint if the file is missing or empty, and no origin
   * if it was edited. Throws if the next checkpoint could not be saved.
   */
  async resume(ctx: Pick<CommandContext, 'mistake'>, request: WatchCreate): Promise<SavedState> {
    const saved = await this.#read()
    if (saved.origin !== undefined && saved.origin.range !== formatRange(request)) {
      const problem = `${this.#name} was saved by a watch of other keys, so changes may be skipped`
      ctx.mistake(`${problem}; give each watch its own file`)
    }
    await this.#checkReplaceable()
    return saved
  }

  async #read(): Promise<SavedState> {
    const text = (await this.#readText(this.#claim.path)).trim()
    if (text === '') return {}
    const checkpoint = parseCheckpoint(text)
    if (checkpoint === undefined)
      throw new CommandError(`${this.#name} has no revision; was it written by \`watch --state\`?`)
    // An administrator may have given only the state file to another user.
    const originText = await this.#readText(this.#originPath).catch((error: unknown) => {
      if (hasErrorCode(error, 'EACCES')) return ''
      throw error
    })
    return { checkpoint, origin: parseOrigin(originText, checkpoint.revision) }
  }

  /** Replaces the file with its own content, because only that fails for a single mounted file. */
  async #checkReplaceable(): Promise<void> {
    const { path: file } = this.#claim
    if (!(await this.#files.exists(file))) return
    await this.#claim.replace(await this.#files.readFile(file)).catch(rethrowUnwritable(this.#name))
  }

  /** Sets the origin of the following checkpoints. */
  setOrigin(origin: Origin): void {
    this.#newOrigin = origin
  }

  async write(checkpoint: Checkpoint): Promise<void> {
    const { revision } = checkpoint
    const origin = this.#newOrigin
    // The origin accepts both revisions, because the process may be killed between the two writes.
    if (origin === undefined)
      await this.#originHandle?.write([Buffer.from(formatRevisions(this.#revision, revision))], 0)
    await this.#writeCheckpoint(Buffer.from(`${formatCheckpoint(checkpoint)}\n`))
    this.#revision = revision
    // A new origin comes second, or a kill could pair it with a checkpoint of another history.
    if (origin !== undefined) await this.#replaceOrigin(origin)
  }

  async #writeCheckpoint(content: Buffer): Promise<void> {
    const files = this.#files
    const { path: file } = this.#claim
    const fitsInPlace = content.length === this.#sizeBytes && content.length <= sectorBytes
    // Another program may have removed or edited the file.
    if (fitsInPlace && (await files.stat(file))?.size === content.length) {
      await using handle = await files.open(file, 'write')
      await handle.write([content], 0)
    } else {
      await this.#claim.replace(content)
      this.#sizeBytes = content.length
    }
  }

  async #replaceOrigin(origin: Origin): Promise<void> {
    await this.#originHandle?.close()
    const content = Buffer.from(formatOrigin(origin, this.#revision))
    await this.#claim.replace(content, path.basename(this.#originPath))
    this.#originHandle = await this.#files.open(this.#originPath, 'write')
    this.#newOrigin = undefined
  }

  async #readText(file: string): Promise<string> {
    return (await this.#files.exists(file)) ? `${await this.#files.readFile(file)}` : ''
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#claim.release()
    await this.#originHandle?.close()
  }
}

const rethrowUnwritable =
  (name: string) =>
  (cause: unknown): never => {
    if (cause instanceof OperatingError) throw cause
    const reason = systemErrorText(cause) ?? cause
    const isRefused = ['EACCES', 'EPERM', 'EROFS', 'EBUSY'].some((it) => hasErrorCode(cause, it))
    const hint = '--state needs a writable folder; in a container, mount the folder, not the file'
    throw new CommandError(`the state file ${name} cannot be written: ${reason}`, {
      cause,
      hint: isRefused ? hint : undefined,
    })
  }

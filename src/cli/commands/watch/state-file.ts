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
import type { FileHandle, Files } from '../../../platform/files/files.js'
import { hasErrorCode, OperatingError } from '../../../platform/operating-error.js'
import { systemErrorText } from '../../../platform/system-error.js'
import type { Event } from '../../../protocol/etcd/gen/kv.js'
import { type CommandContext, CommandError } from '../../framework/command.js'
import { isRecordMissing, type RecordCheckDeps, recordNewest } from './last-event.js'
import { formatOrigin, formatRange, type Origin, parseOrigin } from './origin.js'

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
  #saved: SavedState = {}
  /** The origin that the next checkpoint is the first to have. */
  #newOrigin: Origin | undefined
  /** The origin file stays open, so that a checkpoint costs only one more system call. */
  #originFile: { readonly handle: FileHandle; readonly sizeBytes: number } | undefined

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
   * Reads where the last run ended: no checkpoint if the file is missing or empty, and no origin
   * if it was edited. Throws if the next checkpoint could not be saved.
   */
  async resume(ctx: Pick<CommandContext, 'mistake'>, request: WatchCreate): Promise<void> {
    const saved = await this.#read()
    if (saved.origin !== undefined && saved.origin.range !== formatRange(request)) {
      const problem = `${this.#name} was saved by a watch of other keys, so changes may be skipped`
      ctx.mistake(`${problem}; give each watch its own file`)
    }
    await this.#checkReplaceable()
    this.#saved = saved
  }

  /** The last checkpoint of this or an earlier run, with its origin. */
  get saved(): SavedState {
    return this.#saved
  }

  /** Returns false if the cluster no longer has the last event that was handled. */
  async confirmLastEvent(deps: RecordCheckDeps): Promise<boolean> {
    const record = this.#saved.origin?.lastEvent
    return record === undefined || !(await isRecordMissing(record, deps))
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

  /** Saves the checkpoint that the consumer has reached by handling `events`. */
  async write(checkpoint: Checkpoint, events: readonly Event[] = []): Promise<void> {
    const { revision } = checkpoint
    const isNew = this.#newOrigin !== undefined
    const base = this.#newOrigin ?? this.#saved.origin
    const origin = base && { ...base, lastEvent: recordNewest(events, base.lastEvent) }
    // The origin accepts both revisions, because the process may be killed between the two writes.
    if (origin && !isNew)
      await this.#updateOrigin(
        formatOrigin(origin, [this.#saved.checkpoint?.revision ?? 0n, revision]),
      )
    await this.#writeCheckpoint(Buffer.from(`${formatCheckpoint(checkpoint)}\n`))
    // A new origin comes second, or a kill could pair it with a checkpoint of another history.
    if (origin && isNew) await this.#replaceOrigin(formatOrigin(origin, [revision]))
    this.#saved = { checkpoint, origin }
    this.#newOrigin = undefined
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

  async #updateOrigin(text: string): Promise<void> {
    const file = this.#originFile
    if (file === undefined || text.length >= file.sizeBytes) return this.#replaceOrigin(text)
    await file.handle.write([pad(text, file.sizeBytes)], 0)
  }

  /** The file is padded to whole sectors, so that events with other keys fit in place. */
  async #replaceOrigin(text: string): Promise<void> {
    await this.#originFile?.handle.close()
    const sizeBytes = Math.ceil((text.length + 1) / sectorBytes) * sectorBytes
    await this.#claim.replace(pad(text, sizeBytes), path.basename(this.#originPath))
    this.#originFile = { handle: await this.#files.open(this.#originPath, 'write'), sizeBytes }
  }

  async #readText(file: string): Promise<string> {
    return (await this.#files.exists(file)) ? `${await this.#files.readFile(file)}` : ''
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#claim.release()
    await this.#originFile?.handle.close()
  }
}

const pad = (text: string, sizeBytes: number): Buffer =>
  Buffer.from(`${text.padEnd(sizeBytes - 1)}\n`)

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

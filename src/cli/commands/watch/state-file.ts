// `StateFile` stores the checkpoint of `watch --state`. It is written after every response, so that
// a killed process repeats at most one. Replacing a file safely takes two syncs, which would limit
// a watch to a few hundred responses a second. A checkpoint of the same length as the last one
// therefore overwrites it in place. A power failure may then leave an earlier checkpoint, which
// only repeats events, but never an empty or a partial one.
//
// Scripts read and edit the file, so the baseline and the key count are in the origin file.

import path from 'node:path'
import type { KnownPosition } from '../../../connection/cluster-position.js'
import type { WatchCreate } from '../../../connection/connect.js'
import {
  type Checkpoint,
  formatCheckpoint,
  parseCheckpoint,
} from '../../../connection/watch/live/watch-checkpoint.js'
import type { RestoreCheckDeps } from '../../../connection/watch/restore/restore-check.js'
import { hiddenSibling } from '../../../data/claim/claim.js'
import { FileClaim } from '../../../data/claim/file-claim.js'
import type { FileHandle, Files } from '../../../platform/files/files.js'
import { hasErrorCode, OperatingError } from '../../../platform/operating-error.js'
import { systemErrorText } from '../../../platform/system-error.js'
import { CommandError } from '../../command.js'
import type { KeyCount } from './key-count.js'
import { fetchCounters, formatOrigin, parseOrigin, type SavedState } from './origin.js'

/** A disk writes one sector completely or not at all. */
const sectorBytes = 512

export class StateFile implements AsyncDisposable {
  readonly #name: string
  readonly #claim: FileClaim
  readonly #files: Files
  readonly #request: WatchCreate
  readonly #originPath: string
  /** The size of the file, once this process has written a checkpoint. */
  #sizeBytes: number | undefined
  #saved: SavedState = { revision: 0n, keyCount: undefined }
  #counters: KnownPosition | undefined
  /** Whether the origin file has yet to get `#counters`. */
  #areCountersNew = false
  /** The origin file stays open, so that a checkpoint costs only one more system call. */
  #originFile: { readonly handle: FileHandle; readonly sizeBytes: number } | undefined

  private constructor(name: string, claim: FileClaim, files: Files, request: WatchCreate) {
    this.#name = name
    this.#claim = claim
    this.#files = files
    this.#request = request
    this.#originPath = hiddenSibling(claim.path, '.tsctl-origin')
  }

  /** Claims the file, so that no other watch uses it. */
  static async open(name: string, files: Files, request: WatchCreate): Promise<StateFile> {
    const claim = await FileClaim.acquire(name, { files }).catch(rethrowUnwritable(name))
    return new StateFile(name, claim, files, request)
  }

  /**
   * Reads where the last run ended: no checkpoint if the file is missing or empty, and no baseline
   * and no count if it was edited. Throws if the file is that of other keys, or cannot be saved.
   */
  async load(): Promise<{ checkpoint: Checkpoint | undefined; keyCount: KeyCount | undefined }> {
    const text = (await this.#readText(this.#claim.path)).trim()
    const checkpoint = parseCheckpoint(text)
    if (checkpoint === undefined && text !== '')
      throw new CommandError(`${this.#name} has no revision; was it written by \`watch --state\`?`)
    // An administrator may have given only the state file to another user.
    const originText = await this.#readText(this.#originPath).catch((error: unknown) => {
      if (hasErrorCode(error, 'EACCES')) return ''
      throw error
    })
    const origin = checkpoint && parseOrigin(originText, checkpoint, this.#request)
    if (origin?.isSameRange === false) {
      const hint = `give each watch its own --state file, or delete ${this.#name} to start again`
      throw new CommandError(`${this.#name} was saved by a watch of other keys`, { hint })
    }
    await this.#checkReplaceable()
    this.#saved = { revision: checkpoint?.revision ?? 0n, keyCount: origin?.keyCount }
    this.#counters = origin?.counters
    return { checkpoint: origin?.checkpoint ?? checkpoint, keyCount: origin?.keyCount }
  }

  /** Reads the cluster's counters. Returns the evidence if it was restored since `checkpoint`. */
  async updateCounters(
    deps: RestoreCheckDeps,
    checkpoint: Checkpoint,
  ): Promise<string | undefined> {
    // A new listing of all keys does not depend on what was before it, and has the revision 0.
    const revision = (checkpoint.baseline ?? checkpoint).revision || (checkpoint.list?.since ?? 0n)
    const earlier = revision > 0n ? this.#counters : undefined
    const { counters, evidence } = await fetchCounters(deps, this.#request, earlier)
    if (evidence !== undefined) return evidence
    if (counters.revision < revision)
      return `it is at revision ${counters.revision}, but had reached ${revision}`
    this.#counters = counters
    this.#areCountersNew = true
    return undefined
  }

  /** Completes a first checkpoint. Its watch is already running, so a failure does not end it. */
  async addCounters(deps: RestoreCheckDeps, checkpoint: Checkpoint): Promise<void> {
    await this.updateCounters(deps, checkpoint).catch(() => undefined)
    if (this.#areCountersNew) await this.save(checkpoint, undefined)
  }

  /** Replaces the file with its own content, because only that fails for a single mounted file. */
  async #checkReplaceable(): Promise<void> {
    const { path: file } = this.#claim
    if (!(await this.#files.exists(file))) return
    await this.#claim.replace(await this.#files.readFile(file)).catch(rethrowUnwritable(this.#name))
  }

  /** Saves another count for the checkpoint that was saved last. */
  async saveKeyCount(checkpoint: Checkpoint, keyCount: KeyCount): Promise<void> {
    const counters = this.#counters
    if (counters === undefined || this.#areCountersNew) return this.save(checkpoint, keyCount)
    this.#saved = { revision: checkpoint.revision, keyCount }
    await this.#updateOrigin(formatOrigin({ checkpoint, counters }, this.#request, [this.#saved]))
  }

  async save(checkpoint: Checkpoint, keyCount: KeyCount | undefined): Promise<void> {
    const next = { revision: checkpoint.revision, keyCount }
    const isNew = this.#areCountersNew
    const counters = this.#counters
    // The origin accepts both revisions, because the process may be killed between the two writes.
    const states = isNew ? [next] : [this.#saved, next]
    const origin = counters && formatOrigin({ checkpoint, counters }, this.#request, states)
    if (origin && !isNew) await this.#updateOrigin(origin)
    await this.#writeCheckpoint(Buffer.from(`${formatCheckpoint(checkpoint)}\n`))
    // New counters come second, or a kill could pair them with a checkpoint of another history.
    if (origin && isNew) await this.#replaceOrigin(origin)
    this.#saved = next
    this.#areCountersNew = false
  }

  async #writeCheckpoint(content: Buffer): Promise<void> {
    const { path: file } = this.#claim
    const fitsInPlace = content.length === this.#sizeBytes && content.length <= sectorBytes
    // Another program may have removed or edited the file.
    if (fitsInPlace && (await this.#files.stat(file))?.size === content.length) {
      await using handle = await this.#files.open(file, 'write')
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

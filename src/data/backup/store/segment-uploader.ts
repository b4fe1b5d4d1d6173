// `SegmentUploader` writes a segment (a backup's file of changes) to an S3 bucket. Appended bytes
// are uploaded after a few seconds as a separate part object. Every 32 parts are merged into one,
// every 32 of those into a larger one, and all of them when the segment is closed. A day of uploads
// thus needs a few dozen objects, and each byte is sent about three times.
//
// The whole segment stays in memory until it is closed. Merging therefore needs no downloads, and
// no changes are lost if the bucket is unreachable for an hour.

import { pause } from '../../../connection/retry.js'
import type { Clock, Timer } from '../../../platform/clock.js'
import type { Log } from '../../../platform/log.js'
import { isDiskFullError } from '../../../platform/system-error.js'
import type { Bucket } from '../../s3/bucket.js'
import { BucketError, isRefusal } from '../../s3/errors.js'
import { partName } from './bucket-layout.js'
import { type AppendOnlyFile, SecondWriterError } from './store.js'

export interface UploadOptions {
  readonly clock: Clock
  /** The longest time that appended bytes wait before they are uploaded. */
  readonly intervalMs: number
  /** Once this is aborted, failed uploads are no longer retried. */
  readonly signal: AbortSignal
  readonly log: Log
}

interface UploadedPart {
  readonly start: number
  readonly bytes: Buffer
  /** The number of merges that produced this part. */
  readonly mergeCount: number
}

const partsPerMerge = 32
/** The size limit of one upload, which matters when a backlog has built up. */
const maxUploadBytes = 8 * 1024 * 1024
const retryDelayMs = 2000

export class SegmentUploader implements AppendOnlyFile {
  readonly name: string
  #size = 0
  #uploadedSize = 0
  readonly #bucket: Bucket
  readonly #keyPrefix: string
  readonly #options: UploadOptions
  #uploadedParts: UploadedPart[] = []
  #pending: Buffer[] = []
  #timer: Timer | undefined
  /**
   * The last task in the chain that runs requests one at a time. After a permanent failure, all
   * later tasks fail too.
   */
  #queue: Promise<void> = Promise.resolve()
  #failure: unknown
  /** Becomes false if the bucket refuses to overwrite or delete parts. */
  #canMerge = true

  constructor(bucket: Bucket, keyPrefix: string, name: string, options: UploadOptions) {
    this.name = name
    this.#bucket = bucket
    this.#keyPrefix = keyPrefix
    this.#options = options
  }

  get size(): number {
    return this.#size
  }

  /** The number of bytes that have reached the bucket. */
  get uploadedSize(): number {
    return this.#uploadedSize
  }

  /** Delays all uploads until `previous` is stored and `prepare` has succeeded. */
  startAfter(previous: SegmentUploader | undefined, prepare: () => Promise<void>): void {
    const syncing = previous?.sync()
    void this.#enqueue(async () => {
      await syncing
      await this.#withRetry(prepare)
    })
  }

  async append(parts: readonly Uint8Array[]): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure
    const bytes = Buffer.concat(parts)
    this.#pending.push(bytes)
    this.#size += bytes.length
    const { clock, intervalMs } = this.#options
    this.#timer ??= clock.after(intervalMs, () => void this.sync().catch(() => {}))
  }

  sync(): Promise<void> {
    this.#timer?.cancel()
    this.#timer = undefined
    return this.#enqueue(() => this.#uploadPending())
  }

  /** Starts merging all parts into one object, without waiting for the merge to finish. */
  async close(): Promise<void> {
    this.#timer?.cancel()
    const finish = async (): Promise<void> => {
      // Merging would bring back a segment that was pruned while this agent was suspended.
      const isStored =
        this.#uploadedParts.length > 1 && (await this.#bucket.stat(this.#objectKey(0)))
      if (isStored) await this.#merge(this.#uploadedParts)
      this.#uploadedParts = []
    }
    this.#enqueue(finish).catch(() => {})
  }

  /** Resolves when all requests that are queued so far have finished or failed. */
  get settled(): Promise<unknown> {
    return this.#queue.catch(() => {})
  }

  #enqueue(task: () => Promise<void>): Promise<void> {
    this.#queue = this.#queue.then(task)
    this.#queue.catch((error) => {
      this.#failure = error
    })
    return this.#queue
  }

  async #uploadPending(): Promise<void> {
    while (this.#pending.length > 0) {
      let count = 0
      for (let size = 0; count < this.#pending.length && size < maxUploadBytes; count++) {
        size += this.#pending[count]?.length ?? 0
      }
      const bytes = Buffer.concat(this.#pending.splice(0, count))
      const start = this.#uploadedSize
      await this.#withRetry(() =>
        this.#bucket.write(this.#objectKey(start), bytes, { ifAbsent: true }),
      )
      if (this.#canMerge) this.#uploadedParts.push({ start, bytes, mergeCount: 0 })
      this.#uploadedSize += bytes.length
      await this.#mergeIfDue()
    }
  }

  async #mergeIfDue(): Promise<void> {
    for (;;) {
      const newestParts = this.#uploadedParts.slice(-partsPerMerge)
      const isDue = newestParts.every(({ mergeCount }) => mergeCount === newestParts[0]?.mergeCount)
      if (newestParts.length < partsPerMerge || !isDue) return
      await this.#merge(newestParts)
    }
  }

  /** Overwrites the first part with the bytes of all parts, and only then deletes the others. */
  async #merge(parts: readonly UploadedPart[]): Promise<void> {
    const [first, ...others] = parts
    if (first === undefined || others.length === 0) return
    try {
      await this.#withRetry(async () => {
        const upload = this.#bucket.createUpload(this.#objectKey(first.start))
        for (const { bytes } of parts) await upload.append([bytes])
        await upload.finish()
      })
      await this.#withRetry(() =>
        this.#bucket.remove(others.map(({ start }) => this.#objectKey(start))),
      )
    } catch (error) {
      if (!isRefusal(error)) throw error
      // The parts are complete without the merge, and further merges would only add copies.
      this.#options.log.warn('failed to merge small change log objects into one; no data is lost', {
        file: this.name,
        error: error.message,
      })
      this.#canMerge = false
      this.#uploadedParts = []
      return
    }
    const bytes = Buffer.concat(parts.map((part) => part.bytes))
    this.#uploadedParts.splice(-parts.length, parts.length, {
      ...first,
      bytes,
      mergeCount: first.mergeCount + 1,
    })
  }

  #objectKey(start: number): string {
    return `${this.#keyPrefix}${partName(this.name, start)}`
  }

  /**
   * Retries `task` for as long as it fails with a transient error or a full bucket, until the
   * signal is aborted.
   */
  async #withRetry(task: () => Promise<void>): Promise<void> {
    const { clock, signal, log } = this.#options
    for (let isLogged = false; ; isLogged = true) {
      try {
        await task()
        if (isLogged) log.info('uploads have resumed', { bucket: this.#bucket.name })
        return
      } catch (error) {
        if (!(error instanceof BucketError)) throw error
        if (error.code === 'EEXIST') throw new SecondWriterError(this.#bucket.name)
        const isTransient = error.isTransient || isDiskFullError(error)
        if (!isTransient || signal.aborted) throw error
        if (!isLogged) {
          log.warn('upload failed; buffering changes and retrying', { error: error.message })
        }
        await pause({ clock }, retryDelayMs)
      }
    }
  }
}

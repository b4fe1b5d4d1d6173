// `SegmentUploader` writes a segment (a backup's file of changes) to an S3 bucket. Appended bytes
// are uploaded after a few seconds as a separate part object. Every 32 parts are merged into one,
// every 32 of those into a larger one, and all of them when the segment is closed. A day of uploads
// thus needs a few dozen objects, and each byte is sent about three times.
//
// The whole segment stays in memory until it is closed. Merging therefore needs no downloads, and
// no changes are lost if the bucket is unreachable for an hour. Parts are only offsets into that
// one copy, and a request copies just the bytes that it is sending.

import type { Log } from '../../../platform/log.js'
import { isDiskFullError } from '../../../platform/system-error.js'
import type { Clock, Timer } from '../../../platform/time/clock.js'
import { pause } from '../../../platform/time/pause.js'
import type { Bucket } from '../../s3/bucket.js'
import { BucketError, isRefusal } from '../../s3/errors.js'
import { partName } from './bucket-layout.js'
import { type BlockPool, SegmentBuffer } from './segment-buffer.js'
import { type AppendOnlyFile, SecondWriterError } from './store.js'

export interface UploadOptions {
  readonly clock: Clock
  /** The longest time that appended bytes wait before they are uploaded. */
  readonly intervalMs: number
  /** Once this is aborted, failed uploads are no longer retried. */
  readonly signal: AbortSignal
  readonly log: Log
}

interface SegmentUploaderDeps extends UploadOptions {
  readonly pool: BlockPool
}

interface UploadedPart {
  readonly start: number
  readonly end: number
  /** The number of merges that produced this part. */
  readonly mergeCount: number
}

const partsPerMerge = 32
/** The size limit of one upload, which matters when a backlog has built up. */
const maxUploadBytes = 8 * 1024 * 1024
const retryDelayMs = 2000

export class SegmentUploader implements AppendOnlyFile {
  readonly name: string
  readonly #content: SegmentBuffer
  #uploadedSize = 0
  readonly #bucket: Bucket
  readonly #keyPrefix: string
  readonly #options: SegmentUploaderDeps
  #uploadedParts: UploadedPart[] = []
  /**
   * The end offsets of the parts that wait for their upload. A part ends where an `append` ended,
   * so it consists of whole frames and cannot be mistaken for an end marker.
   */
  readonly #pendingEnds: number[] = []
  /** The offset at which the last of those parts starts. */
  #lastPendingStart = 0
  #timer: Timer | undefined
  /**
   * The last task in the chain that runs requests one at a time. After a permanent failure, all
   * later tasks fail too.
   */
  #queue: Promise<void> = Promise.resolve()
  #failure: unknown
  /** Becomes false if the bucket refuses to overwrite or delete parts. */
  #canMerge = true

  constructor(bucket: Bucket, keyPrefix: string, name: string, deps: SegmentUploaderDeps) {
    this.name = name
    this.#bucket = bucket
    this.#keyPrefix = keyPrefix
    this.#options = deps
    this.#content = new SegmentBuffer(deps.pool)
  }

  get size(): number {
    return this.#content.size
  }

  /** The number of bytes that have reached the bucket. */
  get uploadedSize(): number {
    return this.#uploadedSize
  }

  /** Fills `buffer` with the bytes at `position`, and returns whether they were still in memory. */
  readFromMemory(buffer: Uint8Array, position: number): boolean {
    return this.#content.read(buffer, position)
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
    const extendsLastPart =
      this.#pendingEnds.length > 0 && this.size - this.#lastPendingStart < maxUploadBytes
    if (extendsLastPart) this.#pendingEnds.pop()
    else this.#lastPendingStart = this.size
    for (const part of parts) this.#content.append(part)
    this.#pendingEnds.push(this.size)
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
      if (isStored) await this.#merge(this.#uploadedParts, { isFinal: true })
      this.#uploadedParts = []
    }
    const release = (): void => this.#content.release()
    this.#enqueue(finish).then(release, release)
  }

  /** Waits for all requests that are queued so far, and resolves with their error, if any. */
  get settled(): Promise<unknown> {
    return this.#queue.catch((error: unknown) => error)
  }

  #enqueue(task: () => Promise<void>): Promise<void> {
    this.#queue = this.#queue.then(task)
    this.#queue.catch((error) => {
      this.#failure = error
    })
    return this.#queue
  }

  async #uploadPending(): Promise<void> {
    for (let end = this.#pendingEnds.shift(); end !== undefined; end = this.#pendingEnds.shift()) {
      const start = this.#uploadedSize
      const key = this.#objectKey(start)
      await this.#options.pool.withCopy(this.#content.chunks(start, end), (bytes) =>
        this.#withRetry(() => this.#bucket.write(key, bytes, { ifAbsent: true })),
      )
      if (this.#canMerge) this.#uploadedParts.push({ start, end, mergeCount: 0 })
      this.#uploadedSize = end
      // A merge must not delay the last changes of an agent that is stopping.
      if (!this.#options.signal.aborted) await this.#mergeIfDue()
    }
  }

  async #mergeIfDue(): Promise<void> {
    for (;;) {
      const newestParts = this.#uploadedParts.slice(-partsPerMerge)
      const isDue = newestParts.every(({ mergeCount }) => mergeCount === newestParts[0]?.mergeCount)
      if (newestParts.length < partsPerMerge || !isDue) return
      await this.#merge(newestParts, { isFinal: false })
    }
  }

  /** Overwrites the first part with the bytes of all parts, and only then deletes the others. */
  async #merge(parts: readonly UploadedPart[], { isFinal }: { isFinal: boolean }): Promise<void> {
    const [first, ...others] = parts
    const end = others.at(-1)?.end
    if (first === undefined || end === undefined) return
    try {
      if (isFinal) await this.#uploadAndRelease(end)
      else await this.#withRetry(() => this.#uploadRange(first.start, end))
      await this.#withRetry(() =>
        this.#bucket.remove(others.map(({ start }) => this.#objectKey(start))),
      )
    } catch (error) {
      if (!(error instanceof BucketError && (isFinal || isRefusal(error)))) throw error
      // The parts are complete without the merge, and further merges would only add copies.
      this.#options.log.warn('failed to merge small change log objects into one; no data is lost', {
        file: this.name,
        error: error.message,
      })
      this.#canMerge = false
      this.#uploadedParts = []
      return
    }
    this.#uploadedParts.splice(-parts.length, parts.length, {
      start: first.start,
      end,
      mergeCount: first.mergeCount + 1,
    })
  }

  async #uploadRange(start: number, end: number): Promise<void> {
    const upload = this.#bucket.createUpload(this.#objectKey(start))
    await upload.append(this.#content.chunks(start, end))
    await upload.finish()
  }

  /**
   * Uploads the whole segment, and meanwhile passes its memory on to the next one. This cannot be
   * repeated, so after an outage the parts remain until the next agent merges them.
   */
  async #uploadAndRelease(end: number): Promise<void> {
    const upload = this.#bucket.createUpload(this.#objectKey(0))
    let offset = 0
    for (const chunk of this.#content.chunks(0, end)) {
      await upload.append([chunk])
      offset += chunk.length
      this.#content.release(offset)
    }
    await upload.finish()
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

// growing-object.ts: a file of changes that is written to a bucket. What is appended goes up after
// a few seconds, in an object of its own. Sixteen of these are merged into one, sixteen of those
// into a larger one, and all when the file is finished: so a day of seconds is some dozens of
// objects, and each byte is sent three or four times.
//
// The file stays in memory until it is finished. So nothing has to be fetched for that, and when
// the bucket does not answer for an hour, what comes meanwhile is kept.

import { pause } from '../../connection/retry.js'
import type { Clock, Timer } from '../../platform/clock.js'
import { isFull } from '../../platform/system-error.js'
import type { Bucket } from '../s3/bucket.js'
import { BucketError } from '../s3/errors.js'
import { partName } from './objects.js'
import { type GrowingFile, SecondWriterError } from './store.js'

export interface Uploading {
  readonly clock: Clock
  /** How old something may be that is not in the bucket. */
  readonly everyMs: number
  /** Aborted: what cannot be sent at once is given up. */
  readonly signal: AbortSignal
  /** Tells a person on call what happens. */
  tell(text: string): void
}

interface Sent {
  readonly start: number
  readonly bytes: Buffer
  /** How often it was merged. */
  readonly merges: number
}

const mergedCount = 16
/** Of one request, if the file was not sent for long. */
const sentSizeMax = 8 * 1024 * 1024
const patiencePauseMs = 2000

export class GrowingObject implements GrowingFile {
  readonly name: string
  size = 0
  /** Bytes that are in the bucket. */
  sentSize = 0
  readonly #bucket: Bucket
  readonly #folder: string
  readonly #uploading: Uploading
  #sent: Sent[] = []
  #waiting: Buffer[] = []
  #timer: Timer | undefined
  /** One request after the other. What has failed for good fails for ever. */
  #work: Promise<void> = Promise.resolve()
  #failure: unknown

  constructor(bucket: Bucket, folder: string, name: string, uploading: Uploading) {
    this.name = name
    this.#bucket = bucket
    this.#folder = folder
    this.#uploading = uploading
  }

  async append(parts: readonly Uint8Array[]): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure
    const bytes = Buffer.concat(parts)
    this.#waiting.push(bytes)
    this.size += bytes.length
    const { clock, everyMs } = this.#uploading
    this.#timer ??= clock.after(everyMs, () => void this.sync().catch(() => {}))
  }

  sync(): Promise<void> {
    this.#timer?.cancel()
    this.#timer = undefined
    return this.#next(() => this.#send())
  }

  /** Makes one object of it, which nobody has to wait for. */
  async close(): Promise<void> {
    this.#timer?.cancel()
    const finish = async (): Promise<void> => {
      await this.#merge(this.#sent)
      this.#sent = []
    }
    this.#next(finish).catch(() => {})
  }

  /** Resolves when nothing is under way. */
  get settled(): Promise<unknown> {
    return this.#work.catch(() => {})
  }

  #next(work: () => Promise<void>): Promise<void> {
    this.#work = this.#work.then(work)
    this.#work.catch((error) => {
      this.#failure = error
    })
    return this.#work
  }

  async #send(): Promise<void> {
    while (this.#waiting.length > 0) {
      let count = 0
      for (let size = 0; count < this.#waiting.length && size < sentSizeMax; count++) {
        size += this.#waiting[count]?.length ?? 0
      }
      const bytes = Buffer.concat(this.#waiting.splice(0, count))
      const start = this.sentSize
      await this.#patiently(() => this.#bucket.write(this.#object(start), bytes, { isNew: true }))
      this.#sent.push({ start, bytes, merges: 0 })
      this.sentSize += bytes.length
      await this.#mergeEqual()
    }
  }

  async #mergeEqual(): Promise<void> {
    for (;;) {
      const last = this.#sent.slice(-mergedCount)
      const isDue = last.every(({ merges }) => merges === last[0]?.merges)
      if (last.length < mergedCount || !isDue) return
      await this.#merge(last)
    }
  }

  /** The first object gets the bytes of all; only then the others go. */
  async #merge(parts: readonly Sent[]): Promise<void> {
    const [first, ...others] = parts
    if (first === undefined || others.length === 0) return
    await this.#patiently(async () => {
      const upload = this.#bucket.upload(this.#object(first.start))
      for (const { bytes } of parts) await upload.append([bytes])
      await upload.finish()
    })
    await this.#patiently(() => this.#bucket.remove(others.map(({ start }) => this.#object(start))))
    const bytes = Buffer.concat(parts.map((part) => part.bytes))
    this.#sent.splice(-parts.length, parts.length, { ...first, bytes, merges: first.merges + 1 })
  }

  #object(start: number): string {
    return `${this.#folder}${partName(this.name, start)}`
  }

  /** Tries until it is done, as long as nobody but time can help. */
  async #patiently(work: () => Promise<void>): Promise<void> {
    const { clock, signal, tell } = this.#uploading
    for (let isTold = false; ; isTold = true) {
      try {
        await work()
        if (isTold) tell(`${this.#bucket.name} takes changes again: continues`)
        return
      } catch (error) {
        if (!(error instanceof BucketError)) throw error
        if (error.code === 'EEXIST') throw new SecondWriterError(this.#bucket.name)
        const isPassing = error.isPassing || isFull(error)
        if (!isPassing || signal.aborted) throw error
        if (!isTold) tell(`${error.message}: tries again, and keeps changes meanwhile`)
        await pause({ clock }, patiencePauseMs)
      }
    }
  }
}

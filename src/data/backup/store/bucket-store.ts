// `BucketStore` stores a backup in an S3 bucket. Objects cannot be appended to, so a segment (a
// file of changes) consists of several part objects followed by an end marker that names the next
// segment. See `groupObjectsByFile` for the layout.

import assert from 'node:assert'
import type { FileHandle } from '../../../platform/files/files.js'
import type { Bucket } from '../../s3/bucket.js'
import { BucketError, isRefusal } from '../../s3/errors.js'
import type { Upload } from '../../s3/upload.js'
import {
  type BucketFile,
  endMarkerName,
  endMarkerSize,
  groupObjectsByFile,
  isBackupObject,
  partName,
  placeholderSegmentName,
} from './bucket-layout.js'
import {
  fileKindOf,
  formatFileName,
  nextSequenceNumber,
  type StoredFile,
  sequenceNumberOf,
} from './file-names.js'
import { ObjectReader, type ReadOptions } from './object-reader.js'
import { BlockPool } from './segment-buffer.js'
import { SegmentUploader, type UploadOptions } from './segment-uploader.js'
import { type AppendOnlyFile, SecondWriterError, type Store } from './store.js'

const copyChunkBytes = 8 * 1024 * 1024

export class BucketStore implements Store {
  readonly name: string
  readonly uploadIntervalMs: number | undefined
  readonly #bucket: Bucket
  readonly #keyPrefix: string
  readonly #uploadOptions: UploadOptions | undefined
  /** The files found by the last full listing. */
  #listedFiles: readonly BucketFile[] = []
  /** The segments that this store has created, oldest first. */
  readonly #writtenSegments: SegmentUploader[] = []
  readonly #pool = new BlockPool()
  #isConditionalWriteVerified = false

  /** `uploadOptions` is only needed for writing segments. */
  constructor(bucket: Bucket, prefix: string, uploadOptions?: UploadOptions) {
    this.name = prefix === '' ? bucket.name : `${bucket.name}/${prefix}`
    this.#bucket = bucket
    this.#keyPrefix = prefix === '' ? '' : `${prefix}/`
    this.#uploadOptions = uploadOptions
    this.uploadIntervalMs = uploadOptions?.intervalMs
  }

  async list(): Promise<readonly StoredFile[]> {
    return (await this.#listFiles('')).filter(({ name }) => name !== placeholderSegmentName)
  }

  async open(name: string, options?: ReadOptions): Promise<FileHandle> {
    const reload = (): Promise<BucketFile> => this.#findFile(name)
    // A file without an end marker may have grown since it was listed.
    const cached = this.#listedFiles.find((file) => file.name === name && file.hasEndMarker)
    return new ObjectReader(this.#bucket, cached ?? (await reload()), reload, options)
  }

  readFromMemory(name: string, buffer: Uint8Array, position: number): boolean {
    const segment = this.#writtenSegments.findLast((candidate) => candidate.name === name)
    return segment?.readFromMemory(buffer, position) ?? false
  }

  async create(name: string): Promise<AppendOnlyFile> {
    if (fileKindOf(name) !== 'changes') {
      return new UploadedFile(name, this.#bucket.createUpload(`${this.#keyPrefix}${name}`))
    }
    assert(this.#uploadOptions !== undefined, 'the backup is open for reading only')
    return this.#addSegment(await this.#writeEndMarker(name), this.#uploadOptions)
  }

  createDeferred(name: string): AppendOnlyFile {
    assert(this.#uploadOptions !== undefined, 'the backup is open for reading only')
    const previous = this.#writtenSegments.at(-1)
    const file = this.#addSegment(name, this.#uploadOptions)
    file.startAfter(previous, async () => {
      // The marker alone is not enough, because a later writer may already have pruned its own.
      await this.list()
      const isSuperseded = (this.#lastSegment?.name ?? '') > name
      if (isSuperseded || (await this.#writeEndMarker(name)) !== name)
        throw new SecondWriterError(this.name)
    })
    return file
  }

  #addSegment(name: string, options: UploadOptions): SegmentUploader {
    const deps = { ...options, pool: this.#pool }
    const file = new SegmentUploader(this.#bucket, this.#keyPrefix, name, deps)
    this.#writtenSegments.push(file)
    return file
  }

  async remove(name: string): Promise<void> {
    const file = (await this.#listFiles(name)).find((candidate) => candidate.name === name)
    const [first, ...others] = (file?.objects ?? []).map(({ objectName }) => objectName)
    // Remove the object at offset 0 last, because later parts without it would look like damage.
    await this.#bucket.remove(others)
    if (first !== undefined) await this.#bucket.remove([first])
  }

  /** Returns the last segment, unless there is none or it has an end marker. */
  async findOpenSegment(): Promise<StoredFile | undefined> {
    await this.list()
    const last = this.#lastSegment
    return last?.hasEndMarker ? undefined : last
  }

  /**
   * Cleans up after a backup agent that was killed: aborts its uploads and merges the parts of its
   * segments.
   */
  async cleanUp(): Promise<void> {
    const logRefusal = (error: unknown): void => {
      if (!isRefusal(error)) throw error
      this.#uploadOptions?.log.warn('failed to clean up unfinished uploads; continuing', {
        error: error.message,
      })
    }
    const isOwn = (name: string): boolean => isBackupObject(name, this.#keyPrefix)
    await this.#bucket.abortUploads(isOwn).catch(logRefusal)
    await this.#mergeLeftoverParts().catch(logRefusal)
  }

  async #mergeLeftoverParts(): Promise<void> {
    for (const file of this.#listedFiles) {
      const unmergedParts = file.objects.filter(({ offset }) => offset > 0 && offset < file.size)
      if (fileKindOf(file.name) !== 'changes' || unmergedParts.length === 0) continue
      // The first object is already complete if only the deletion failed last time.
      if (file.objects[0]?.size !== file.size) await this.#rewriteAsOneObject(file)
      await this.#bucket.remove(unmergedParts.map(({ objectName }) => objectName))
    }
  }

  async #rewriteAsOneObject({ name, size }: BucketFile): Promise<void> {
    const upload = this.#bucket.createUpload(`${this.#keyPrefix}${name}`)
    const handle = await this.open(name)
    const chunk = Buffer.alloc(Math.min(copyChunkBytes, size))
    for (let offset = 0; offset < size; offset += copyChunkBytes) {
      const rest = chunk.subarray(0, size - offset)
      await upload.append([chunk.subarray(0, await handle.read(rest, offset))])
    }
    await upload.finish()
  }

  /**
   * Waits for pending uploads and writes the end marker of the last segment, so that the next
   * backup agent need not wait to see whether this one is still running.
   */
  async close(): Promise<void> {
    const errors = await Promise.all(this.#writtenSegments.map(({ settled }) => settled))
    const last = this.#writtenSegments.at(-1)
    const error = last !== undefined && last.uploadedSize < last.size ? errors.at(-1) : undefined
    // If the last changes have just used up their retries, the marker would only delay the exit.
    if (error instanceof BucketError && error.isTransient) throw error
    const nowMs = this.#uploadOptions?.clock.wall() ?? 0
    await this.#writeEndMarker(
      formatFileName(nextSequenceNumber(await this.list()), nowMs, 'changes'),
    )
  }

  /** Lists the files whose names start with `namePrefix`. */
  async #listFiles(namePrefix: string): Promise<readonly BucketFile[]> {
    const files = groupObjectsByFile(
      await this.#bucket.list(`${this.#keyPrefix}${namePrefix}`),
      this.#keyPrefix,
    )
    if (namePrefix === '') this.#listedFiles = files
    return files
  }

  async #findFile(name: string): Promise<BucketFile> {
    const stored = (await this.#listFiles(name)).find((file) => file.name === name)
    if (stored !== undefined) return stored
    throw new BucketError(`${this.name}/${name} does not exist`, { code: 'ENOENT' })
  }

  /**
   * Writes `nextName` into the end marker of the last segment, and returns the name of the next
   * segment. If another writer has already written the marker, the name in that marker is returned
   * instead of `nextName`. The segment of that name belongs to whichever writer creates it first.
   */
  async #writeEndMarker(nextName: string): Promise<string> {
    const lastWritten = this.#writtenSegments.findLast(({ uploadedSize }) => uploadedSize > 0)
    const marker = lastWritten
      ? partName(lastWritten.name, lastWritten.uploadedSize)
      : endMarkerName(this.#lastSegment ?? this.#placeholderSegment)
    const object = `${this.#keyPrefix}${marker}`
    if (await this.#createIfAbsent(object, nextName)) {
      if (!this.#isConditionalWriteVerified && (await this.#createIfAbsent(object, ''))) {
        // The marker is now empty, which would block the next agent. Remove or restore it.
        await this.#bucket
          .remove([object])
          .catch(() => this.#bucket.write(object, Buffer.from(nextName)))
        const problem = "does not prevent two backup agents from overwriting each other's files"
        const advice =
          'use an S3 server with conditional writes (If-None-Match), ' +
          'or pass --single-writer if only one agent will run'
        throw new BucketError(`${this.#bucket.name} ${problem}: ${advice}`, { code: 'ENOTSUP' })
      }
      this.#isConditionalWriteVerified = true
      return nextName
    }
    const content = await this.#bucket.read(object, 0, endMarkerSize + 1)
    if (content.length !== endMarkerSize) throw new SecondWriterError(this.name)
    // The marker has no checksum. A damaged marker must not stop the agent, or make it reuse the
    // sequence number of an existing file.
    const recordedName = content.toString()
    const number = sequenceNumberOf(recordedName)
    const isPlausible =
      fileKindOf(recordedName) === 'changes' && number === sequenceNumberOf(nextName)
    return isPlausible || lastWritten ? recordedName : nextName
  }

  get #lastSegment(): BucketFile | undefined {
    return this.#listedFiles.findLast(({ name }) => fileKindOf(name) === 'changes')
  }

  /** If its marker was truncated, the next marker follows those bytes, as in any other segment. */
  get #placeholderSegment(): BucketFile | undefined {
    return this.#listedFiles.find(({ name }) => name === placeholderSegmentName)
  }

  async #createIfAbsent(object: string, text: string): Promise<boolean> {
    try {
      await this.#bucket.write(object, Buffer.from(text), { ifAbsent: true })
      return true
    } catch (error) {
      if (error instanceof BucketError && error.code === 'EEXIST') return false
      throw error
    }
  }
}

/**
 * A file that is sent as one upload. The file appears in the bucket when `sync` is called, and
 * `sync` must not be called a second time.
 */
class UploadedFile implements AppendOnlyFile {
  readonly name: string
  #size = 0
  readonly #upload: Upload
  #isUploaded = false

  constructor(name: string, upload: Upload) {
    this.name = name
    this.#upload = upload
  }

  get size(): number {
    return this.#size
  }

  async append(parts: readonly Uint8Array[]): Promise<void> {
    await this.#upload.append(parts)
    for (const { length } of parts) this.#size += length
  }

  async sync(): Promise<void> {
    await this.#upload.finish()
    this.#isUploaded = true
  }

  async close(): Promise<void> {
    if (!this.#isUploaded) await this.#upload.abort()
  }
}

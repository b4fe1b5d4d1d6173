// `ObjectReader` is a read-only file handle for a backup file that is stored as one or more S3
// objects, or as copies of them in a folder. It reads ahead and caches a few chunks.

import type { FileHandle } from '../../../platform/files/files.js'
import type { Bucket } from '../../s3/bucket.js'
import type { BucketFile } from './bucket-layout.js'

/**
 * Read-ahead starts small, because the first read is often the only one, and grows with each
 * sequential request.
 */
const minReadAheadBytes = 16 * 1024
const defaultMaxReadAheadBytes = 8 * 1024 * 1024
const readAheadGrowth = 4
/** The number of chunks that are cached for readers that seek back and forth. */
const maxCachedChunks = 8

export interface ReadOptions {
  /** A lower limit needs less memory and more requests. */
  readonly maxReadAheadBytes?: number | undefined
}

interface Chunk {
  readonly from: number
  readonly bytes: Buffer
}

/**
 * Reads one backup file from a bucket. The constructor takes a `reload` function that lists the
 * file's objects again, because they change when the backup agent merges them.
 */
export class ObjectReader implements FileHandle {
  readonly #bucket: Pick<Bucket, 'read'>
  readonly #reload: () => Promise<BucketFile>
  readonly #maxReadAheadBytes: number
  #file: BucketFile
  /** The cached chunks, most recently fetched first. */
  #chunks: Chunk[] = []
  #readAheadBytes = minReadAheadBytes

  constructor(
    bucket: Pick<Bucket, 'read'>,
    file: BucketFile,
    reload: () => Promise<BucketFile>,
    { maxReadAheadBytes = defaultMaxReadAheadBytes }: ReadOptions = {},
  ) {
    this.#maxReadAheadBytes = maxReadAheadBytes
    this.#bucket = bucket
    this.#file = file
    this.#reload = reload
  }

  async read(buffer: Uint8Array, position: number): Promise<number> {
    const end = Math.min(position + buffer.length, this.#file.size)
    let offset = position
    while (offset < end) {
      const cached = this.#chunks.find(
        ({ from, bytes }) => from <= offset && offset < from + bytes.length,
      )
      const { from, bytes } = cached ?? (await this.#fetch(offset, end - offset))
      const part = bytes.subarray(offset - from, end - from)
      if (part.length === 0) break
      buffer.set(part, offset - position)
      offset += part.length
    }
    return Math.max(offset - position, 0)
  }

  async #fetch(offset: number, length: number): Promise<Chunk> {
    const [last] = this.#chunks
    const isSequential = last !== undefined && last.from + last.bytes.length === offset
    this.#readAheadBytes = isSequential
      ? Math.min(this.#readAheadBytes * readAheadGrowth, this.#maxReadAheadBytes)
      : minReadAheadBytes
    const to = offset + Math.max(length, this.#readAheadBytes)
    const bytes = await this.#readRange(offset, to).catch(async (error) => {
      if (error.code !== 'ENOENT') throw error
      // The objects were merged into one since they were listed, so list them again. The merged
      // object is written before the others are deleted.
      this.#file = await this.#reload()
      return this.#readRange(offset, to)
    })
    const chunk = { from: offset, bytes }
    // A sequential reader does not return to the previous chunk, so drop it.
    const others = this.#chunks.slice(isSequential ? 1 : 0, maxCachedChunks - 1)
    this.#chunks = [chunk, ...others]
    return chunk
  }

  /** Reads a byte range, fetching concurrently from all parts that overlap it. */
  async #readRange(from: number, to: number): Promise<Buffer> {
    const reads: Promise<Buffer>[] = []
    let offset = from
    for (const { objectName, offset: start, size } of this.#file.parts) {
      const end = Math.min(start + size, to)
      if (start > offset || end <= offset) continue
      reads.push(this.#bucket.read(objectName, offset - start, end - start))
      offset = end
    }
    const [first, ...others] = await Promise.all(reads)
    if (first === undefined) return Buffer.alloc(0)
    return others.length === 0 ? first : Buffer.concat([first, ...others])
  }

  async size(): Promise<number> {
    return this.#file.size
  }

  /** Does nothing, because any object that can be read is already durable. */
  async sync(): Promise<void> {}

  async close(): Promise<void> {
    this.#chunks = []
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async write(): Promise<never> {
    throw new Error('internal error: open for reading only')
  }

  truncate = this.write
}

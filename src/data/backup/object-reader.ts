// object-reader.ts: reads a file whose bytes are in one object or in several.

import type { FileHandle } from '../../platform/files.js'
import type { Bucket } from '../s3/bucket.js'
import type { StoredParts } from './objects.js'

/** The first look is often the only one. Whoever reads on gets more with each request. */
const aheadMin = 16 * 1024
const aheadMax = 8 * 1024 * 1024
const aheadGrowth = 4
/** Pieces that are kept, for whoever goes back and forth. */
const piecesMax = 8

interface Piece {
  readonly from: number
  readonly bytes: Buffer
}

/** `look` finds the parts of the file as they are now. */
export class ObjectReader implements FileHandle {
  readonly #bucket: Bucket
  readonly #look: () => Promise<StoredParts>
  #file: StoredParts
  /** The last one that was read comes first. */
  #pieces: Piece[] = []
  #ahead = aheadMin

  constructor(bucket: Bucket, file: StoredParts, look: () => Promise<StoredParts>) {
    this.#bucket = bucket
    this.#file = file
    this.#look = look
  }

  async read(buffer: Uint8Array, position: number): Promise<number> {
    const end = Math.min(position + buffer.length, this.#file.size)
    let at = position
    while (at < end) {
      const known = this.#pieces.find(({ from, bytes }) => from <= at && at < from + bytes.length)
      const { from, bytes } = known ?? (await this.#fetch(at, end - at))
      const part = bytes.subarray(at - from, end - from)
      if (part.length === 0) break
      buffer.set(part, at - position)
      at += part.length
    }
    return Math.max(at - position, 0)
  }

  async #fetch(at: number, wanted: number): Promise<Piece> {
    const [last] = this.#pieces
    const isNext = last !== undefined && last.from + last.bytes.length === at
    this.#ahead = isNext ? Math.min(this.#ahead * aheadGrowth, aheadMax) : aheadMin
    const to = at + Math.max(wanted, this.#ahead)
    const bytes = await this.#bytes(at, to).catch(async (error) => {
      if (error.code !== 'ENOENT') throw error
      // Parts were merged meanwhile. What was merged is there before they go.
      this.#file = await this.#look()
      return this.#bytes(at, to)
    })
    const piece = { from: at, bytes }
    // Whoever reads in order does not come back.
    const others = this.#pieces.slice(isNext ? 1 : 0, piecesMax - 1)
    this.#pieces = [piece, ...others]
    return piece
  }

  /** From as many parts as it takes, at once. */
  async #bytes(from: number, to: number): Promise<Buffer> {
    const pieces: Promise<Buffer>[] = []
    let at = from
    for (const { object, start, size } of this.#file.parts) {
      const end = Math.min(start + size, to)
      if (start > at || end <= at) continue
      pieces.push(this.#bucket.read(object, at - start, end - start))
      at = end
    }
    return Buffer.concat(await Promise.all(pieces))
  }

  async size(): Promise<number> {
    return this.#file.size
  }

  /** What can be read is lasting. */
  async sync(): Promise<void> {}

  async close(): Promise<void> {
    this.#pieces = []
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async write(): Promise<never> {
    throw new Error('open for reading only')
  }

  truncate = this.write
}

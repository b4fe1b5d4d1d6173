// object-file.ts: an object as a file to read. A database is read in no order at all, and often as
// a whole, so what has come once is kept in a temporary file: memory stays small, and no byte is
// paid for twice. Only the blocks that somebody needs are fetched; who reads in order has the next
// ones on their way.
import type { FileHandle } from '../../platform/files.js'

interface Parts {
  readonly sizeBytes: number
  /** Bytes from `from` up to `to`. */
  read(from: number, to: number): Promise<Buffer>
  /** The temporary file, which goes away when it is closed. */
  readonly cache: FileHandle
}

/** A request takes as long as a megabyte. */
export const blockSize = 2 * 1024 * 1024
const aheadMax = 3
/** At a time. More would only take memory. */
const lanesMax = 4

export class ObjectFile implements Omit<FileHandle, 'write' | 'truncate'> {
  readonly #parts: Parts
  /** By their numbers, from the time at which they are asked for. */
  readonly #blocks = new Map<number, Promise<void>>()
  /** The last request of each. */
  readonly #lanes: Promise<void>[] = Array.from({ length: lanesMax }, () => Promise.resolve())
  #lane = 0

  constructor(parts: Parts) {
    this.#parts = parts
  }

  async read(buffer: Uint8Array, position: number): Promise<number> {
    const { sizeBytes, cache } = this.#parts
    const end = Math.min(position + buffer.length, sizeBytes)
    if (position >= end) return 0
    const first = Math.floor(position / blockSize)
    const last = Math.floor((end - 1) / blockSize)
    const isInOrder = this.#blocks.has(first - 1)
    const needed: Promise<void>[] = []
    for (let at = first; at <= last + (isInOrder ? aheadMax : 0); at++) {
      const block = this.#block(at)
      if (at <= last) needed.push(block)
    }
    await Promise.all(needed)
    return cache.read(buffer.subarray(0, end - position), position)
  }

  #block(at: number): Promise<void> {
    const known = this.#blocks.get(at)
    if (known !== undefined) return known
    const lane = this.#lane++ % lanesMax
    const block = (this.#lanes[lane] ?? Promise.resolve()).then(() => this.#fetch(at))
    // Whoever needs the block is told, and whoever needs it later tries again.
    this.#lanes[lane] = block.catch(() => void this.#blocks.delete(at))
    this.#blocks.set(at, block)
    return block
  }

  async #fetch(at: number): Promise<void> {
    const { sizeBytes, read, cache } = this.#parts
    const from = at * blockSize
    if (from >= sizeBytes) return
    const bytes = await read(from, Math.min(from + blockSize, sizeBytes))
    await cache.write([bytes], from)
  }

  async size(): Promise<number> {
    return this.#parts.sizeBytes
  }

  async sync(): Promise<void> {}

  async close(): Promise<void> {
    await Promise.all(this.#lanes)
    await this.#parts.cache.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}

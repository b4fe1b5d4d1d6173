// object-file.ts: an object as a file to read. A database is read in no order at all, and often as
// a whole, so what has come once is kept in a temporary file: memory stays small, and no byte is
// paid for twice. Only the blocks that somebody needs are fetched; who reads in order has the next
// ones on their way.
import type { FileHandle } from '../../platform/files.js'

interface ObjectFileDeps {
  readonly sizeBytes: number
  /** Bytes from `from` up to `to`. */
  read(from: number, to: number): Promise<Buffer>
  /** The temporary file, which goes away when it is closed. */
  readonly cache: FileHandle
}

/** A request takes as long as a megabyte. */
export const blockSizeBytes = 2 * 1024 * 1024
const readAheadBlocks = 3
/** At a time. More would only take memory. */
const concurrentDownloadsMax = 4

export class ObjectFile implements Omit<FileHandle, 'write' | 'truncate'> {
  readonly #deps: ObjectFileDeps
  /** By their numbers, from the time at which they are asked for. */
  readonly #blocks = new Map<number, Promise<void>>()
  /** The last request of each. */
  readonly #queues: Promise<void>[] = Array.from({ length: concurrentDownloadsMax }, () =>
    Promise.resolve(),
  )
  #nextQueue = 0

  constructor(deps: ObjectFileDeps) {
    this.#deps = deps
  }

  async read(buffer: Uint8Array, position: number): Promise<number> {
    const { sizeBytes, cache } = this.#deps
    const end = Math.min(position + buffer.length, sizeBytes)
    if (position >= end) return 0
    const firstBlock = Math.floor(position / blockSizeBytes)
    const lastBlock = Math.floor((end - 1) / blockSizeBytes)
    const isSequential = this.#blocks.has(firstBlock - 1)
    const requiredBlocks: Promise<void>[] = []
    for (
      let blockIndex = firstBlock;
      blockIndex <= lastBlock + (isSequential ? readAheadBlocks : 0);
      blockIndex++
    ) {
      const block = this.#ensureBlock(blockIndex)
      if (blockIndex <= lastBlock) requiredBlocks.push(block)
    }
    await Promise.all(requiredBlocks)
    return cache.read(buffer.subarray(0, end - position), position)
  }

  #ensureBlock(blockIndex: number): Promise<void> {
    const existing = this.#blocks.get(blockIndex)
    if (existing !== undefined) return existing
    const queueIndex = this.#nextQueue++ % concurrentDownloadsMax
    const block = (this.#queues[queueIndex] ?? Promise.resolve()).then(() =>
      this.#fetch(blockIndex),
    )
    // Whoever needs the block is told, and whoever needs it later tries again.
    this.#queues[queueIndex] = block.catch(() => void this.#blocks.delete(blockIndex))
    this.#blocks.set(blockIndex, block)
    return block
  }

  async #fetch(blockIndex: number): Promise<void> {
    const { sizeBytes, read, cache } = this.#deps
    const from = blockIndex * blockSizeBytes
    if (from >= sizeBytes) return
    const bytes = await read(from, Math.min(from + blockSizeBytes, sizeBytes))
    await cache.write([bytes], from)
  }

  async size(): Promise<number> {
    return this.#deps.sizeBytes
  }

  async sync(): Promise<void> {}

  async close(): Promise<void> {
    await Promise.all(this.#queues)
    await this.#deps.cache.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}

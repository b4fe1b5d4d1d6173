// `ObjectFile` provides random-access reads of an S3 object. A database file is read in no
// particular order and often in full, so downloaded blocks are cached in a temporary file. This
// keeps memory use low and avoids downloading any byte twice. Blocks are fetched on demand, with
// read-ahead for sequential reads.
import type { FileHandle } from '../../platform/files/files.js'

interface ObjectFileDeps {
  readonly sizeBytes: number
  /** Downloads the bytes from `from` up to `to` (exclusive). */
  read(from: number, to: number): Promise<Buffer>
  /** The temporary cache file, which is deleted when it is closed. */
  readonly cache: FileHandle
}

/**
 * The size of one download. It is this large because the latency of a request is about as long as
 * transferring 1 MB.
 */
export const blockSizeBytes = 2 * 1024 * 1024
const readAheadBlocks = 3
/** The maximum number of concurrent downloads. More would only use memory. */
const concurrentDownloadsMax = 4

export class ObjectFile implements Omit<FileHandle, 'write' | 'truncate'> {
  readonly #deps: ObjectFileDeps
  /** The pending and completed downloads, by block index. */
  readonly #blocks = new Map<number, Promise<void>>()
  /**
   * The last download of each queue. Downloads are spread over several queues, and each queue runs
   * one download at a time.
   */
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
    // A failure is reported to the current readers of the block. Forget the block so that a later
    // read retries.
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

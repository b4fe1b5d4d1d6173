// `Scratch` holds the records that a replay writes. A salvage uses a temporary file, and a check
// that must write nothing uses `MemoryScratch`.
import type { FileHandle } from '../../../platform/files.js'

export type Scratch = Pick<FileHandle, 'read' | 'write'>

/** `MemoryScratch` throws this to end a replay that needs more than its capacity. */
export const scratchIsFull = new Error('the replayed records do not fit in memory')

export class MemoryScratch implements Scratch {
  readonly #bytes: Buffer

  constructor(capacityBytes: number) {
    // The system provides the memory page by page, as it is written.
    this.#bytes = Buffer.allocUnsafeSlow(capacityBytes)
  }

  async read(buffer: Uint8Array, position: number): Promise<number> {
    return this.#bytes.copy(buffer, 0, position, position + buffer.length)
  }

  async write(buffers: readonly Uint8Array[], position: number): Promise<void> {
    let offset = position
    for (const buffer of buffers) {
      if (offset + buffer.length > this.#bytes.length) throw scratchIsFull
      this.#bytes.set(buffer, offset)
      offset += buffer.length
    }
  }
}

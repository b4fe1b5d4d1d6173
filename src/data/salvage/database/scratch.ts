// `Scratch` holds the records that a replay writes. A salvage uses a temporary file, and a check
// that must write nothing uses `MemoryScratch`.
import type { FileHandle } from '../../../platform/files/files.js'
import { GeneralError } from '../../../platform/operating-error.js'

export type Scratch = Pick<FileHandle, 'read' | 'write'>

/** `MemoryScratch` throws this to end a replay that needs more than its capacity. */
export const scratchIsFull = new GeneralError('the replayed records do not fit in memory')

/** Most replays fit in this size. Allocating the whole capacity forces a garbage collection. */
const initialBytes = 256 * 1024

export class MemoryScratch implements Scratch {
  readonly #capacityBytes: number
  #bytes: Buffer

  constructor(capacityBytes: number) {
    this.#capacityBytes = capacityBytes
    this.#bytes = Buffer.allocUnsafeSlow(Math.min(initialBytes, capacityBytes))
  }

  async read(buffer: Uint8Array, position: number): Promise<number> {
    return this.#bytes.copy(buffer, 0, position, position + buffer.length)
  }

  async write(buffers: readonly Uint8Array[], position: number): Promise<void> {
    let offset = position
    for (const buffer of buffers) {
      const end = offset + buffer.length
      if (end > this.#capacityBytes) throw scratchIsFull
      if (end > this.#bytes.length) this.#growToCapacity()
      this.#bytes.set(buffer, offset)
      offset = end
    }
  }

  #growToCapacity(): void {
    // The system provides the memory page by page, as it is written.
    const bytes = Buffer.allocUnsafeSlow(this.#capacityBytes)
    bytes.set(this.#bytes)
    this.#bytes = bytes
  }
}

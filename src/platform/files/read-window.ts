// `ReadWindow` reads a file from front to back through one buffer, which it reuses.
import type { FileHandle } from './files.js'

const windowBytes = 1024 * 1024

export class ReadWindow {
  readonly #handle: FileHandle
  #buffer = Buffer.allocUnsafeSlow(windowBytes)
  #start = 0
  #end = 0

  constructor(handle: FileHandle) {
    this.#handle = handle
  }

  /** Returns the bytes if the window has them. They are valid until the next `load`. */
  peek(offset: number, size: number): Buffer | undefined {
    if (offset < this.#start || offset + size > this.#end) return undefined
    return this.#buffer.subarray(offset - this.#start, offset - this.#start + size)
  }

  /** Moves the window to `offset`. The result is shorter than `size` at the end of the file. */
  async load(offset: number, size: number): Promise<Buffer> {
    if (size > this.#buffer.length) this.#buffer = Buffer.allocUnsafeSlow(size)
    const target = this.#buffer.subarray(0, Math.max(size, windowBytes))
    const bytesRead = await this.#handle.read(target, offset)
    this.#start = offset
    this.#end = offset + bytesRead
    return target.subarray(0, Math.min(size, bytesRead))
  }
}

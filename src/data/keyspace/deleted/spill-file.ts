// `SpillFile` holds bytes that do not fit in memory, in a temporary file that only this user can
// read. The file loses its name as soon as it is open, so it never outlives the process.
import assert from 'node:assert'
import { closeSync, openSync, readSync, unlinkSync, writeSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { systemRandom } from '../../../platform/random.js'

/** The result of a search can be read any number of times, so no caller knows when to close it. */
const openFiles = new FinalizationRegistry<number>(closeSync)

export class SpillFile {
  #fd: number | undefined
  #sizeBytes = 0

  /** Returns the offset of `bytes` in the file, or undefined if they cannot be written. */
  append(bytes: Buffer): number | undefined {
    const offset = this.#sizeBytes
    try {
      this.#fd ??= this.#open()
      if (writeSync(this.#fd, bytes, 0, bytes.length, offset) < bytes.length) return undefined
    } catch {
      return undefined
    }
    this.#sizeBytes += bytes.length
    return offset
  }

  /** Fills `target` with the bytes at `offset`. */
  read(offset: number, target: Buffer): void {
    assert(this.#fd !== undefined)
    assert.equal(readSync(this.#fd, target, 0, target.length, offset), target.length)
  }

  /** Lets `append` reuse the space of the file. */
  clear(): void {
    this.#sizeBytes = 0
  }

  #open(): number {
    const file = path.join(tmpdir(), `tsctl-deleted-${systemRandom.bytes(8).toString('hex')}`)
    const fd = openSync(file, 'wx+', 0o600)
    openFiles.register(this, fd)
    unlinkSync(file)
    return fd
  }
}

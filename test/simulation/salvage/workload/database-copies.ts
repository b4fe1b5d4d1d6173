// `DatabaseCopies` keeps the database of a running member as it was after each commit.
import { closeSync, openSync, readSync } from 'node:fs'
import { metaAreaBytes, readMetas } from '../bbolt-image.js'

/** Recent commits are kept because their pages are the most similar to the current ones. */
const recentCount = 4
const olderCount = 8

export class DatabaseCopies {
  readonly #file: string
  readonly #images: Buffer[] = []

  constructor(file: string) {
    this.#file = file
  }

  /** Copies the file if it has a new commit, and again if another commit interfered. */
  update(): void {
    for (;;) {
      const [meta] = readMetas(this.#read(metaAreaBytes))
      if (meta.txid === this.#txidAt(-1)) return
      const image = this.#read(meta.sizeBytes)
      if (readMetas(this.#read(metaAreaBytes))[0].txid === meta.txid) this.#images.push(image)
    }
  }

  /** One request can cause several commits, of which only the last is copied. */
  get hasPreviousCommit(): boolean {
    return this.#txidAt(-2) === this.#txidAt(-1) - 1
  }

  /** Returns some of the copies, oldest first. */
  sample(): Buffer[] {
    const { length } = this.#images
    const stride = Math.ceil(length / olderCount)
    return this.#images.filter((_, i) => i % stride === 0 || i >= length - recentCount)
  }

  #txidAt(position: number): number {
    const image = this.#images.at(position)
    return image === undefined ? -1 : readMetas(image)[0].txid
  }

  #read(length: number): Buffer {
    const bytes = Buffer.alloc(length)
    const descriptor = openSync(this.#file, 'r')
    readSync(descriptor, bytes)
    closeSync(descriptor)
    return bytes
  }
}

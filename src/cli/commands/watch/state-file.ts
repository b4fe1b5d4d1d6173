// `StateFile` stores the checkpoint of `watch --state`. It is written after every response, so that
// a killed process repeats at most one. Replacing a file safely takes two syncs, which would limit
// a watch to a few hundred responses a second. A checkpoint of the same length as the last one
// therefore overwrites it in place. A power failure may then leave an earlier checkpoint, which
// only repeats events, but never an empty or a partial one.

import {
  type Checkpoint,
  formatCheckpoint,
  parseCheckpoint,
} from '../../../connection/watch/watch-checkpoint.js'
import type { Files } from '../../../platform/files.js'
import { replaceFileWith } from '../../../platform/replace-file.js'
import { CommandError } from '../../framework/command.js'

/** A disk writes one sector completely or not at all. */
const sectorBytes = 512

export class StateFile {
  readonly #path: string
  readonly #files: Files
  /** The size of the file, once this process has replaced it. */
  #sizeBytes: number | undefined

  constructor(path: string, files: Files) {
    this.#path = path
    this.#files = files
  }

  /** Returns undefined if the file does not exist. */
  async read(): Promise<Checkpoint | undefined> {
    if (!(await this.#files.exists(this.#path))) return undefined
    const checkpoint = parseCheckpoint((await this.#files.readFile(this.#path)).toString().trim())
    if (checkpoint !== undefined) return checkpoint
    throw new CommandError(`${this.#path} has no revision; was it written by \`watch --state\`?`)
  }

  async write(checkpoint: Checkpoint): Promise<void> {
    const files = this.#files
    const content = Buffer.from(`${formatCheckpoint(checkpoint)}\n`)
    const fitsInPlace = content.length === this.#sizeBytes && content.length <= sectorBytes
    // Another program may have removed or edited the file.
    if (fitsInPlace && (await files.stat(this.#path))?.size === content.length) {
      await using handle = await files.open(this.#path, 'write')
      await handle.write([content], 0)
    } else {
      await replaceFileWith(this.#path, content, { files, tempFile: `${this.#path}.next` })
      this.#sizeBytes = content.length
    }
  }
}

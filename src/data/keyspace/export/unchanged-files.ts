// A source reads its files once to check a plan, and again to apply it. This module makes a read
// fail if the bytes differ from those of an earlier read, so that only what was checked is applied.
// It keeps hashes instead of a copy, because the input may be secret and the disk read-only.
import { createHash } from 'node:crypto'
import { SourceError } from '../sources/source.js'
import type { TextInput } from './text-lines.js'

/** Remembers the first content of each part of an input, such as a block or a file. */
export class ContentHashes<Part> {
  readonly #hashes = new Map<Part, string>()

  /** @throws SourceError, which names `file`, if `part` has had another content */
  requireUnchanged(part: Part, content: Uint8Array, file: string): void {
    const hash = createHash('sha256').update(content).digest('base64')
    if ((this.#hashes.get(part) ?? hash) !== hash)
      throw new SourceError(`${file} was changed while it was read`)
    this.#hashes.set(part, hash)
  }
}

const blockBytes = 64 * 1024

/** Returns a `read` that reads and checks every block of `file` that a request touches. */
export function readUnchanged(file: TextInput): TextInput['read'] {
  const hashes = new ContentHashes<number>()
  return async (buffer, position) => {
    const offset = position % blockBytes
    const start = position - offset
    const blocks = Buffer.allocUnsafe(Math.ceil((offset + buffer.length) / blockBytes) * blockBytes)
    const content = blocks.subarray(0, await file.read(blocks, start))
    // The block at the end of the file is checked even if it is empty, to notice another length.
    for (let at = 0; at <= content.length && at < blocks.length; at += blockBytes)
      hashes.requireUnchanged(start + at, content.subarray(at, at + blockBytes), file.name)
    return content.subarray(offset).copy(buffer)
  }
}

// A pipe can be read only once, so `PipedText` keeps its bytes in memory. It reads no further than
// its caller, so that an invalid input is refused as early as the same file would be.
import { countWhile } from '../../../platform/count-while.js'
import type { Files } from '../../../platform/files/files.js'
import type { TextInput } from './text-lines.js'

export class PipedText implements TextInput {
  readonly name: string
  readonly #input: AsyncIterator<Uint8Array>
  #chunks: { readonly start: number; readonly bytes: Buffer }[] = []
  #size = 0
  #hasEnded = false

  /** Opens a named pipe, such as that of `<(command)`, or a device. */
  static open(files: Files, file: string): PipedText {
    async function* readChunks(): AsyncGenerator<Uint8Array> {
      yield* files.readChunks?.(file) ?? [await files.readFile(file)]
    }
    return new PipedText(file, readChunks())
  }

  constructor(name: string, input: AsyncIterable<Uint8Array>) {
    this.name = name
    this.#input = input[Symbol.asyncIterator]()
  }

  readonly read = async (buffer: Uint8Array, position: number): Promise<number> => {
    await this.#loadUntil(position + buffer.length)
    let index = countWhile(this.#chunks, ({ start, bytes }) => start + bytes.length <= position)
    let size = 0
    for (let chunk = this.#chunks[index]; chunk && size < buffer.length; ) {
      size += chunk.bytes.copy(buffer, size, position + size - chunk.start)
      chunk = this.#chunks[++index]
    }
    return size
  }

  /** Returns undefined as soon as the input exceeds `maxBytes`. */
  async readAll(maxBytes: number): Promise<Buffer | undefined> {
    await this.#loadUntil(maxBytes + 1)
    if (this.#size > maxBytes) return undefined
    const bytes = Buffer.concat(this.#chunks.map((chunk) => chunk.bytes))
    // This releases the chunks, so that the input is not held twice.
    this.#chunks = [{ start: 0, bytes }]
    return bytes
  }

  readonly close = async (): Promise<void> => {
    await this.#input.return?.()
  }

  async #loadUntil(end: number): Promise<void> {
    while (this.#size < end && !this.#hasEnded) {
      const next = await this.#input.next()
      if (next.done) this.#hasEnded = true
      else {
        this.#chunks.push({ start: this.#size, bytes: Buffer.from(next.value) })
        this.#size += next.value.length
      }
    }
  }
}

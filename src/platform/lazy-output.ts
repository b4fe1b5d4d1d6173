// This module postpones opening an output stream until the output has become long. Node takes
// longer to create `process.stdout` than a short command takes to write its result.
import fs from 'node:fs'
import { type OutputStream, pipeBufferBytes } from './descriptor-output.js'

type OutputEvent = 'error' | 'drain'
type Listener = (error: Error) => void

/**
 * Writes the first bytes directly to a descriptor that is not a terminal, and the rest to the
 * stream that `open` returns. The stream also repeats a direct write that fails, so it alone waits
 * for a slow reader and reports errors.
 */
export class LazyOutput implements OutputStream {
  readonly isTTY = false
  readonly #descriptor: number
  readonly #open: () => OutputStream
  readonly #listeners = { error: new Set<Listener>(), drain: new Set<Listener>() }
  #stream: OutputStream | undefined
  #directBytesLeft = pipeBufferBytes

  constructor(descriptor: number, open: () => OutputStream) {
    this.#descriptor = descriptor
    this.#open = open
  }

  on(event: OutputEvent, listener: Listener): void {
    this.#listeners[event].add(listener)
  }

  off(event: OutputEvent, listener: Listener): void {
    this.#listeners[event].delete(listener)
  }

  write(text: Uint8Array | string, done?: (error?: Error | null) => void): boolean {
    if (this.#stream !== undefined) return this.#stream.write(text, done)
    const data = typeof text === 'string' ? Buffer.from(text) : text
    const writtenBytes = data.length <= this.#directBytesLeft ? this.#tryWrite(data) : 0
    if (writtenBytes < data.length)
      return this.#openStream().write(data.subarray(writtenBytes), done)
    this.#directBytesLeft -= writtenBytes
    done?.()
    return true
  }

  #tryWrite(data: Uint8Array): number {
    try {
      return fs.writeSync(this.#descriptor, data)
    } catch {
      return 0
    }
  }

  #openStream(): OutputStream {
    const stream = this.#open()
    const forward = (event: OutputEvent) => (error?: Error) => {
      for (const listener of this.#listeners[event]) listener(error as Error)
    }
    stream.on('error', forward('error'))
    stream.on('drain', forward('drain'))
    this.#stream = stream
    return stream
  }
}

// descriptor-output.ts: standard output for the single executable, by plain writes to its
// descriptor. The runtime's own process.stdout takes longer to load than a short command to run,
// and leaves a pipe in a state (O_NONBLOCK) in which the next program that writes there may fail:
//
//     { tsctl get a; cat large-file; } | less
//
// The first bytes are written at once: a pipe has room for them. All others are written in the
// background, so that a reader who stops reading holds up nothing but what is written.
import fs from 'node:fs'

/** What commands need of standard output: a part of Node's streams. */
export interface OutputStream {
  readonly isTTY?: boolean
  /** Of a terminal. */
  readonly columns?: number
  write(data: Uint8Array | string, done?: (error?: Error | null) => void): boolean
  on(event: 'error', listener: (error: Error) => void): unknown
  on(event: 'drain', listener: () => void): unknown
  off(event: 'error', listener: (error: Error) => void): unknown
  off(event: 'drain', listener: () => void): unknown
}

/** What a pipe takes in one piece, by POSIX, if it has not been filled before. */
const pipeBufferBytes = 4096

/** More than this has to wait for `drain`. */
const queuedBytesMax = 64 * 1024

/** Between two tries where somebody else has made the pipe fail instead of wait. */
const retryMs = 5

interface DescriptorOutputOptions {
  isTTY: boolean
  /** How much is written in the turn of write(), at the risk of waiting there. */
  immediateBytesMax?: number
  /** Has the place of fs.writeSync() for so much: node:fs takes its time to load. */
  writeSmall?: (data: Uint8Array) => Promise<number>
}

interface QueuedWrite {
  data: Uint8Array
  done: ((error?: Error | null) => void) | undefined
}

type Listener = (error: Error) => void

export class DescriptorOutput implements OutputStream {
  readonly isTTY: boolean
  readonly #descriptor: number
  readonly #immediateBytesMax: number
  readonly #writeSmall: DescriptorOutputOptions['writeSmall']
  readonly #listeners = { error: new Set<Listener>(), drain: new Set<Listener>() }
  readonly #queue: QueuedWrite[] = []
  #queuedBytes = 0
  #immediateBytes = 0

  /** It takes the runtime's own stream, which tables can wait for. */
  get columns(): number {
    return this.isTTY ? process.stdout.columns : 0
  }

  constructor(
    descriptor: number,
    { isTTY, immediateBytesMax = pipeBufferBytes, writeSmall }: DescriptorOutputOptions,
  ) {
    this.#descriptor = descriptor
    this.isTTY = isTTY
    this.#writeSmall = writeSmall
    this.#immediateBytesMax = isTTY ? 0 : immediateBytesMax // Ctrl-S stops a terminal
  }

  on(event: 'error' | 'drain', listener: Listener): void {
    this.#listeners[event].add(listener)
  }

  off(event: 'error' | 'drain', listener: Listener): void {
    this.#listeners[event].delete(listener)
  }

  write(text: Uint8Array | string, done?: (error?: Error | null) => void): boolean {
    const data = typeof text === 'string' ? Buffer.from(text) : text
    this.#queue.push({ data, done })
    this.#queuedBytes += data.length
    if (this.#queue.length > 1) return this.#queuedBytes <= queuedBytesMax
    this.#immediateBytes += data.length
    if (this.#immediateBytes > this.#immediateBytesMax) this.#writeNext()
    else this.#writeNow(data)
    return this.#queuedBytes <= queuedBytesMax
  }

  #writeNow(data: Uint8Array): void {
    if (this.#writeSmall !== undefined) {
      this.#writeSmall(data).then(
        (bytesWritten) => this.#onWritten(bytesWritten),
        (error) => this.#onError(error),
      )
      return
    }
    try {
      this.#onWritten(fs.writeSync(this.#descriptor, data))
    } catch (error) {
      this.#onError(error as NodeJS.ErrnoException)
    }
  }

  #writeNext(): void {
    const [queuedWrite] = this.#queue
    if (queuedWrite === undefined) return
    fs.write(this.#descriptor, queuedWrite.data, (error, bytesWritten) => {
      if (error === null) this.#onWritten(bytesWritten)
      else this.#onError(error)
    })
  }

  #onWritten(bytesWritten: number): void {
    const [queuedWrite] = this.#queue
    if (queuedWrite === undefined) return
    this.#queuedBytes -= bytesWritten
    if (bytesWritten < queuedWrite.data.length) {
      queuedWrite.data = queuedWrite.data.subarray(bytesWritten)
    } else {
      this.#queue.shift()
      queuedWrite.done?.()
      if (this.#queue.length === 0) {
        for (const listener of this.#listeners.drain) listener(undefined as never)
      }
    }
    this.#writeNext()
  }

  #onError(error: NodeJS.ErrnoException): void {
    if (error.code === 'EAGAIN') {
      setTimeout(() => this.#writeNext(), retryMs)
      return
    }
    for (const listener of this.#listeners.error) listener(error)
    this.#queuedBytes = 0
    for (const { done } of this.#queue.splice(0)) done?.(error)
  }
}

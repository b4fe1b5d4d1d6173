// dial-bun.ts: dial.ts for the single executable. To load and use node:net there takes as long as
// half of a short command; the sockets of the runtime itself are there at once.
import type { Address } from '../address.js'
import type { ClientSocket } from './dial.js'

/** The part of the runtime's sockets that is used here. */
interface Native {
  /** How many bytes it took; the rest is to come again after `drain`. Negative: it is closed. */
  write(data: Uint8Array): number
  setNoDelay(isOn: boolean): void
  pause(): void
  resume(): void
  end(): void
  terminate(): void
}

interface Handlers {
  open(socket: Native): void
  handshake?(socket: Native, isVerified: boolean, problem: Coded | null): void
  data(socket: Native, piece: Buffer): void
  drain(): void
  end(): void
  close(socket: Native, error?: Error): void
  error(socket: Native, error: Error): void
  connectError(socket: Native, error: Error): void
}

declare const Bun: {
  connect(
    options: ({ unix: string } | { hostname: string; port: number }) & {
      socket: Handlers
      tls?: object
    },
  ): Promise<unknown>
}

/** Pieces up to this size are joined before they are handed over, as Node's writev does. */
const joinedBytesMax = 64 * 1024

type Listener = (value: never) => void

type Coded = Error & { readonly code?: string }

/** What is known of the server after a handshake of TLS. */
export interface Handshake {
  /** Why its certificate is not to be trusted. */
  readonly problem: Coded | undefined
  readonly native: unknown
}

export class BunSocket implements ClientSocket {
  handshake: Handshake | undefined
  destroyed = false
  bytesRead = 0
  writableLength = 0
  readonly writableHighWaterMark = 16 * 1024
  readonly #listeners = new Map<string, Listener[]>()
  #native: Native | undefined
  #waiting: Uint8Array[] = []
  #isCorked = false
  #isPaused = false
  #isEnding = false

  /** `tls` are the runtime's own settings for it. Throws for files that are not there. */
  constructor(address: Address, tls?: object) {
    const where =
      'path' in address ? { unix: address.path } : { hostname: address.host, port: address.port }
    const socket: Handlers = {
      open: (native) => this.#open(native),
      data: (_, piece) => {
        this.bytesRead += piece.length
        this.#tell('data', piece)
      },
      drain: () => this.#flush(),
      end: () => this.#tell('end'),
      close: (_, error) => this.#close(error),
      error: (_, error) => this.#close(error),
      connectError: (_, error) => this.#close(error),
    }
    if (tls !== undefined) {
      socket.handshake = (native, isVerified, problem) => {
        const unknown = isVerified ? undefined : new Error('the certificate cannot be verified')
        this.handshake = { native, problem: problem === null ? unknown : named(problem) }
        this.#tell('secureConnect')
      }
    }
    const options = tls === undefined ? { ...where, socket } : { ...where, socket, tls }
    Bun.connect(options).catch((error: Error) => this.#close(error))
  }

  on(event: string, listener: Listener): void {
    this.#listeners.set(event, [...(this.#listeners.get(event) ?? []), listener])
  }

  /** The events that are waited for in this way come once. */
  once(event: string, listener: Listener): void {
    this.on(event, listener)
  }

  setNoDelay(): void {
    // The runtime's sockets never delay.
  }

  write(piece: Buffer): void {
    this.#waiting.push(piece)
    this.writableLength += piece.length
    if (!this.#isCorked) this.#flush()
  }

  cork(): void {
    this.#isCorked = true
  }

  uncork(): void {
    this.#isCorked = false
    this.#flush()
  }

  pause(): void {
    this.#isPaused = true
    this.#native?.pause()
  }

  resume(): void {
    if (this.#isPaused) this.#native?.resume()
    this.#isPaused = false
  }

  end(): void {
    this.#isEnding = true
    this.#flush()
  }

  destroy(): void {
    if (this.destroyed) return
    this.destroyed = true
    this.#native?.terminate()
    // Told later, as Node's sockets do, and also where the runtime has no socket yet.
    queueMicrotask(() => this.#close())
  }

  #open(native: Native): void {
    this.#native = native
    if (this.destroyed) {
      native.terminate()
      return
    }
    if (this.#isPaused) native.pause()
    this.#tell('connect')
  }

  #flush(): void {
    const native = this.#native
    if (native === undefined || this.destroyed) return
    const hadToWait = this.writableLength > 0
    while (this.#waiting.length > 0) {
      const piece = this.#next()
      const taken = Math.max(0, native.write(piece))
      this.writableLength -= taken
      if (taken === piece.length) continue
      this.#waiting.unshift(piece.subarray(taken))
      return
    }
    if (this.#isEnding) native.end()
    else if (hadToWait) this.#tell('drain')
  }

  #next(): Uint8Array {
    const [first = Buffer.alloc(0)] = this.#waiting
    const isJoined = this.#waiting.length > 1 && this.writableLength <= joinedBytesMax
    if (isJoined) return Buffer.concat(this.#waiting.splice(0))
    this.#waiting.shift()
    return first
  }

  #close(error?: Error): void {
    this.destroyed = true
    if (error !== undefined) this.#tell('error', named(error))
    this.#tell('close')
    this.#listeners.clear()
  }

  #tell(event: string, value?: Buffer | Error): void {
    for (const listener of this.#listeners.get(event) ?? []) listener(value as never)
  }
}

/** What node:tls makes of an error of TLS: a code that says which, and OpenSSL's reason. */
function named(error: Coded): Coded {
  const [, reason] = /^error:[0-9a-f]+:SSL routines:[^:]*:(\w+)$/.exec(error.message) ?? []
  if (reason === undefined) return error
  const words = reason.toLowerCase().replaceAll('_', ' ')
  return Object.assign(error, { code: `ERR_SSL_${reason}`, reason: words })
}

export const dial = (address: Address): ClientSocket => new BunSocket(address)

// link.ts: what all parts of a client share: one connection, made at the first call and anew after
// a failed login, and the time limit of every call.
import { setMaxListeners } from 'node:events'
import type { CallOptions } from '../../connection/calls.js'
import type { Connection } from '../../connection/connection.js'
import { ConnectionError, ContextError } from '../../connection/errors.js'
import { pause } from '../../connection/retry.js'
import { systemClock } from '../../platform/clock.js'
import type { KeyValue } from '../../protocol/etcd/gen/kv.js'
import type { ResponseHeader } from '../../protocol/etcd/gen/rpc.js'
import { type ClientOptions, connect } from './connect.js'
import { type Duration, durationMs } from './duration.js'
import { bytesOf, type Data, Entry, storedKey } from './entry.js'
import { clientError, type TimeoutError, timeoutError } from './errors.js'

/** What every call takes. */
export interface CallSettings {
  /** How long it may take, retries included. Default: that of the client. */
  timeout?: Duration | undefined
  /** Ends the call; it then throws the reason of the signal. */
  signal?: AbortSignal | undefined
  /** Called with what the answer says beside its result. */
  onAnswer?: ((answer: Answer) => void) | undefined
}

/** What etcd says with every answer. */
export interface Answer {
  /** Of the whole store, as an ETag. */
  readonly revision: number
  /** What was there before a write with `previous`. */
  readonly previous: readonly Entry[]
}

/** Gives back what others wait for. */
export type GiveBack = (connection: Connection, options: CallOptions) => Promise<unknown>

const none = { stored: [], prefixLength: 0 }

/** How long close() may take to give things back. When it cannot, they are free with their ttl. */
const givingBackMs = 1000

export class ClientLink {
  /** Done by close(). */
  readonly held = new Set<GiveBack>()
  /**
   * Keys of the locks that are held, as they are stored. A lock says which key is its own, and that
   * is the same key for a client below a prefix.
   */
  readonly lockKeys = new Set<string>()
  /** The newest that an answer has told. */
  revision = 0
  readonly #options: ClientOptions
  readonly #timeoutMs: number
  readonly #ended = new AbortController()
  #connecting: Promise<Connection> | undefined
  #connected: Connection | undefined

  constructor(options: ClientOptions, timeoutMs: number) {
    this.#options = options
    this.#timeoutMs = timeoutMs
  }

  /** Milliseconds that a call may take. */
  limitOf(timeout: Duration | undefined): number {
    return timeout === undefined ? this.#timeoutMs : durationMs(timeout)
  }

  /** The stored key for one that a client below a prefix names. */
  keyBelow(prefix: Buffer, key: Data): Buffer {
    if (typeof key === 'string' && this.lockKeys.has(key)) return bytesOf(key)
    return Buffer.concat([prefix, bytesOf(key)])
  }

  /** Aborted by close(). */
  get ended(): AbortSignal {
    return this.#ended.signal
  }

  /** Notes what an answer says, and passes it on to whoever asked for it. */
  hear(
    header: Pick<ResponseHeader, 'revision'> | undefined,
    { onAnswer }: CallSettings,
    { stored, prefixLength }: { stored: readonly KeyValue[]; prefixLength: number } = none,
  ): void {
    const revision = Number(header?.revision ?? 0)
    if (revision > this.revision) this.revision = revision
    onAnswer?.({ revision, previous: stored.map((kv) => new Entry(storedKey(kv), prefixLength)) })
  }

  /** @throws ConnectionError `closed` */
  checkOpen(): void {
    if (this.#ended.signal.aborted) throw closed()
  }

  /** The first one has to wait for the login, but not for longer than its call may take. */
  async connection({ timeout, signal }: CallSettings = {}): Promise<Connection> {
    if (this.#connected !== undefined) return this.#connected
    const done = new AbortController()
    const either = signal === undefined ? done.signal : AbortSignal.any([signal, done.signal])
    const late = pause({ clock: systemClock }, this.limitOf(timeout), { signal: either })
    const over = late.then(() => {
      throw new ContextError('deadlineExceeded')
    })
    try {
      return await Promise.race([this.#connect(), over])
    } finally {
      done.abort()
    }
  }

  async #connect(): Promise<Connection> {
    this.checkOpen()
    // Without a signal: each call would listen to it. close() ends them all with the connection.
    this.#connecting ??= connect(this.#options)
    const connecting = this.#connecting
    try {
      const connection = await connecting
      if (!this.#ended.signal.aborted) this.#connected = connection
      return connection
    } catch (error) {
      // The server may take the user the next time.
      if (this.#connecting === connecting) this.#connecting = undefined
      throw error
    }
  }

  /** Makes a call within its time limit. `what` names it in errors: `put "a"`. */
  async call<T>(
    what: string | (() => string),
    { timeout, signal }: CallSettings,
    run: (connection: Connection, options: CallOptions) => Promise<T>,
  ): Promise<T> {
    if (signal !== undefined) checked(signal)
    const timeoutMs = this.limitOf(timeout)
    try {
      const time = callTime(timeoutMs, signal)
      return await run(this.#connected ?? (await this.connection({ timeout, signal })), time)
    } catch (error) {
      throw this.explained(error, { what, signal, timeoutMs })
    }
  }

  /** The error that a program should see. */
  explained(
    error: unknown,
    call: {
      what: string | (() => string)
      signal?: AbortSignal | undefined
      timeoutMs?: number | undefined
    },
  ): unknown {
    if (call.signal?.aborted && error instanceof ContextError) return call.signal.reason
    if (this.#ended.signal.aborted) return closed()
    const { endpoints } = this.#options
    const what = typeof call.what === 'string' ? call.what : call.what()
    const timeoutMs = call.timeoutMs ?? this.#timeoutMs
    const shown = clientError(error, { what, endpoints, timeoutMs })
    // The trace begins with the call, and leads to the line of the program that made it.
    if (shown instanceof Error && shown !== error) Error.captureStackTrace(shown, this.explained)
    return shown
  }

  /** For a stream that did not begin in time. */
  timedOut(what: string, timeoutMs: number, { lastConnectError }: Connection): TimeoutError {
    const { endpoints } = this.#options
    return timeoutError(lastConnectError, { what, endpoints, timeoutMs })
  }

  async close(): Promise<void> {
    if (this.#ended.signal.aborted) return
    const connecting = this.#connecting
    this.#ended.abort()
    this.#connected = undefined
    const connection = await connecting?.catch(() => undefined)
    if (connection === undefined) return
    const options = { deadlineMs: givingBackMs }
    await Promise.allSettled([...this.held].map((giveBack) => giveBack(connection, options)))
    await connection.close()
  }
}

/** As many calls as one likes may listen to one signal, without a warning of Node. */
function checked(signal: AbortSignal): void {
  signal.throwIfAborted()
  // Signals of another kind, as of a simulated browser, give no warning.
  if (signal instanceof EventTarget) setMaxListeners(0, signal)
}

/** One time limit for all that a call sends: whoever passes it on passes on what is left. */
function callTime(timeoutMs: number, signal: AbortSignal | undefined): CallOptions {
  const end = systemClock.now() + timeoutMs
  return {
    signal,
    get deadlineMs() {
      return Math.max(0, end - systemClock.now())
    },
  }
}

const closed = (): ConnectionError =>
  new ConnectionError('this client is closed', { code: 'closed' })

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
import { type Data, Entry, toBuffer, toStoredKey } from './entry.js'
import { type TimeoutError, timeoutError, toClientError } from './errors.js'

/** What every call takes. */
export interface CallSettings {
  /** How long it may take, retries included. Default: that of the client. */
  timeout?: Duration | undefined
  /** Ends the call; it then throws the reason of the signal. */
  signal?: AbortSignal | undefined
  /** Called with what the answer says beside its result. */
  onAnswer?: ((metadata: Answer) => void) | undefined
}

/** What etcd says with every answer. */
export interface Answer {
  /** Of the whole store, as an ETag. */
  readonly revision: number
  /** What was there before a write with `previous`. */
  readonly previous: readonly Entry[]
}

/** Gives back what others wait for. */
export type Release = (connection: Connection, options: CallOptions) => Promise<unknown>

const noPreviousEntries = { stored: [], prefixLength: 0 }

/** How long close() may take to give things back. When it cannot, they are free with their ttl. */
const releaseTimeoutMs = 1000

export class ClientLink {
  /** Done by close(). */
  readonly releases = new Set<Release>()
  /**
   * Keys of the locks that are held, as they are stored. A lock says which key is its own, and that
   * is the same key for a client below a prefix.
   */
  readonly lockKeys = new Set<string>()
  /** The newest that an answer has told. */
  revision = 0
  readonly #options: ClientOptions
  readonly #timeoutMs: number
  readonly #closeController = new AbortController()
  #connecting: Promise<Connection> | undefined
  #connection: Connection | undefined

  constructor(options: ClientOptions, timeoutMs: number) {
    this.#options = options
    this.#timeoutMs = timeoutMs
  }

  /** Milliseconds that a call may take. */
  resolveTimeoutMs(timeout: Duration | undefined): number {
    return timeout === undefined ? this.#timeoutMs : durationMs(timeout)
  }

  /** The stored key for one that a client below a prefix names. */
  fullKey(prefix: Buffer, key: Data): Buffer {
    if (typeof key === 'string' && this.lockKeys.has(key)) return toBuffer(key)
    return Buffer.concat([prefix, toBuffer(key)])
  }

  /** Aborted by close(). */
  get closeSignal(): AbortSignal {
    return this.#closeController.signal
  }

  /** Notes what an answer says, and passes it on to whoever asked for it. */
  recordHeader(
    header: Pick<ResponseHeader, 'revision'> | undefined,
    { onAnswer }: CallSettings,
    {
      stored,
      prefixLength,
    }: { stored: readonly KeyValue[]; prefixLength: number } = noPreviousEntries,
  ): void {
    const revision = Number(header?.revision ?? 0)
    if (revision > this.revision) this.revision = revision
    onAnswer?.({ revision, previous: stored.map((kv) => new Entry(toStoredKey(kv), prefixLength)) })
  }

  /** @throws ConnectionError `closed` */
  checkOpen(): void {
    if (this.#closeController.signal.aborted) throw closedError()
  }

  /** The first one has to wait for the login, but not for longer than its call may take. */
  async connection({ timeout, signal }: CallSettings = {}): Promise<Connection> {
    if (this.#connection !== undefined) return this.#connection
    const done = new AbortController()
    const combinedSignal =
      signal === undefined ? done.signal : AbortSignal.any([signal, done.signal])
    const timer = pause({ clock: systemClock }, this.resolveTimeoutMs(timeout), {
      signal: combinedSignal,
    })
    const expiry = timer.then(() => {
      throw new ContextError('deadlineExceeded')
    })
    try {
      return await Promise.race([this.#connect(), expiry])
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
      if (!this.#closeController.signal.aborted) this.#connection = connection
      return connection
    } catch (error) {
      // The server may take the user the next time.
      if (this.#connecting === connecting) this.#connecting = undefined
      throw error
    }
  }

  /** Makes a call within its time limit. `what` names it in errors: `put "a"`. */
  async call<T>(
    label: string | (() => string),
    { timeout, signal }: CallSettings,
    run: (connection: Connection, options: CallOptions) => Promise<T>,
  ): Promise<T> {
    if (signal !== undefined) prepareSignal(signal)
    const timeoutMs = this.resolveTimeoutMs(timeout)
    try {
      const callOptions = withSharedDeadline(timeoutMs, signal)
      return await run(
        this.#connection ?? (await this.connection({ timeout, signal })),
        callOptions,
      )
    } catch (error) {
      throw this.convertError(error, { label, signal, timeoutMs })
    }
  }

  /** The error that a program should see. */
  convertError(
    error: unknown,
    call: {
      label: string | (() => string)
      signal?: AbortSignal | undefined
      timeoutMs?: number | undefined
    },
  ): unknown {
    if (call.signal?.aborted && error instanceof ContextError) return call.signal.reason
    if (this.#closeController.signal.aborted) return closedError()
    const { endpoints } = this.#options
    const label = typeof call.label === 'string' ? call.label : call.label()
    const timeoutMs = call.timeoutMs ?? this.#timeoutMs
    const converted = toClientError(error, { label, endpoints, timeoutMs })
    // The trace begins with the call, and leads to the line of the program that made it.
    if (converted instanceof Error && converted !== error)
      Error.captureStackTrace(converted, this.convertError)
    return converted
  }

  /** For a stream that did not begin in time. */
  createTimeoutError(
    label: string,
    timeoutMs: number,
    { lastConnectError }: Connection,
  ): TimeoutError {
    const { endpoints } = this.#options
    return timeoutError(lastConnectError, { label, endpoints, timeoutMs })
  }

  async close(): Promise<void> {
    if (this.#closeController.signal.aborted) return
    const connecting = this.#connecting
    this.#closeController.abort()
    this.#connection = undefined
    const connection = await connecting?.catch(() => undefined)
    if (connection === undefined) return
    const options = { deadlineMs: releaseTimeoutMs }
    await Promise.allSettled([...this.releases].map((release) => release(connection, options)))
    await connection.close()
  }
}

/** As many calls as one likes may listen to one signal, without a warning of Node. */
function prepareSignal(signal: AbortSignal): void {
  signal.throwIfAborted()
  // Signals of another kind, as of a simulated browser, give no warning.
  if (signal instanceof EventTarget) setMaxListeners(0, signal)
}

/** One time limit for all that a call sends: whoever passes it on passes on what is left. */
function withSharedDeadline(timeoutMs: number, signal: AbortSignal | undefined): CallOptions {
  const deadline = systemClock.now() + timeoutMs
  return {
    signal,
    get deadlineMs() {
      return Math.max(0, deadline - systemClock.now())
    },
  }
}

const closedError = (): ConnectionError =>
  new ConnectionError('this client is closed', { code: 'closed' })

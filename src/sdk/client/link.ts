// `ClientLink` is the state that all parts of an `Etcd` client share: the connection, the default
// timeout, and the resources to release on close. The connection is created on the first call.

import { setMaxListeners } from 'node:events'
import type { Connection } from '../../connection/connection.js'
import type { CallOptions } from '../../connection/contracts/calls.js'
import { ConnectionError } from '../../connection/errors.js'
import { SeenRevision } from '../../connection/seen-revision.js'
import { toCallSignal } from '../../platform/abort/call-signal.js'
import { ContextError } from '../../platform/abort/context-error.js'
import { systemClock } from '../../platform/time/clock.js'
import type { KeyValue } from '../../protocol/etcd/gen/kv.js'
import type { ResponseHeader } from '../../protocol/etcd/gen/rpc.js'
import { toRevisionNumber } from '../../protocol/etcd/revision-number.js'
import { type ClientOptions, openConnection } from './connect.js'
import { type Duration, parseDurationMs } from './duration.js'
import { type Data, Entry, toBuffer, toStoredKey } from './entry.js'
import {
  type TimeoutError,
  timeoutError,
  toClientError,
  withUnknownOutcomeAdvice,
} from './errors.js'
import { refuseIgnoredCallOptions } from './ignored-options.js'
import { type CallDeadline, KeyQueue } from './key-queue.js'
import type { KeyRestorers } from './key-restorers.js'

/** Options that every call accepts. */
export interface CallSettings {
  /** How long the call may take, including retries. Default: the client's timeout. */
  timeout?: Duration | undefined
  /** Cancels the call when aborted. The call then throws the signal's reason. */
  signal?: AbortSignal | undefined
  /** Called with the metadata of the response, such as its revision. */
  onResponse?: ((metadata: ResponseMetadata) => void) | undefined
}

/** The metadata of a response, as passed to `onResponse`. */
export interface ResponseMetadata {
  /** The revision of the whole store, which can be used like an ETag. */
  readonly revision: number
  /** The entries that a write replaced or deleted, if its `previous` option was set. */
  readonly previous: readonly Entry[]
}

/** Releases a resource, such as a lock, that other clients may be waiting for. */
export type Release = (connection: Connection, options: CallOptions) => Promise<unknown>

const noPreviousEntries = { stored: [], prefixLength: 0 }

/**
 * How long `close()` may spend releasing resources. Any that remain are freed when their TTL
 * expires.
 */
const releaseTimeoutMs = 1000

export class ClientLink {
  /** The functions that `close()` calls to release resources. */
  readonly releases = new Set<Release>()
  /**
   * The functions that end the operations that write their key again when it is lost:
   * registrations, and waits for a lock or a leadership. A test server calls them before it empties
   * its store.
   */
  readonly keyRestorers: KeyRestorers = new Set()
  /**
   * The full keys of the locks that are held. `Lock.key` is already a full key, so a prefixed
   * client must not prefix it again.
   */
  readonly lockKeys = new Set<string>()
  /** The release functions of the lost locks whose key may still exist, with that key. */
  readonly lostLocks = new Map<() => Promise<void>, Buffer>()
  readonly seenRevision = new SeenRevision()
  readonly writeQueue = new KeyQueue()
  readonly #options: ClientOptions
  readonly #timeoutMs: number
  readonly #closeController = new AbortController()
  readonly #completedByClose = new Set<Release>()
  #connecting: Promise<Connection> | undefined
  #connection: Connection | undefined
  #closing: Promise<void> | undefined

  constructor(options: ClientOptions, timeoutMs: number) {
    this.#options = options
    this.#timeoutMs = timeoutMs
  }

  /** Returns `timeout` in milliseconds, or the client's default if it is undefined. */
  resolveTimeoutMs(timeout: Duration | undefined): number {
    return timeout === undefined ? this.#timeoutMs : parseDurationMs(timeout)
  }

  /**
   * Returns the key as stored in etcd: `key` with the client's prefix, unless it is the key of a
   * held lock.
   */
  fullKey(prefix: Buffer, key: Data): Buffer {
    if (typeof key === 'string' && this.lockKeys.has(key)) return toBuffer(key)
    return Buffer.concat([prefix, toBuffer(key)])
  }

  /** Whether etcd has ever responded to a call of this client. */
  get hasReachedEtcd(): boolean {
    return this.seenRevision.value > 0
  }

  /** Aborted by `close()`. */
  get closeSignal(): AbortSignal {
    return this.#closeController.signal
  }

  /** Records the revision of a response and calls the caller's `onResponse`, if there is one. */
  recordHeader(
    header: Pick<ResponseHeader, 'revision'> | undefined,
    { onResponse }: CallSettings,
    {
      stored,
      prefixLength,
    }: { stored: readonly KeyValue[]; prefixLength: number } = noPreviousEntries,
  ): void {
    // Only a cache depends on the exact value, and it refuses revisions that are too large.
    this.seenRevision.record(Number(header?.revision ?? 0))
    onResponse?.({
      revision: toRevisionNumber(header?.revision),
      previous: stored.map((kv) => new Entry(toStoredKey(kv), prefixLength)),
    })
  }

  /** Throws a ConnectionError with the code `closed` if the client has been closed. */
  checkOpen(): void {
    if (this.#closeController.signal.aborted) throw closedError()
  }

  /** Returns the connection, creating it if necessary. This does not wait for the network. */
  async connection(): Promise<Connection> {
    this.checkOpen()
    // No signal is passed, since every call would add a listener to that signal.
    // `close()` cancels all calls by closing the connection instead.
    const { seenRevision } = this
    this.#connecting ??= openConnection(this.#options, { logsInLazily: true, seenRevision })
    const connecting = this.#connecting
    try {
      const connection = await connecting
      if (!this.#closeController.signal.aborted) this.#connection = connection
      return connection
    } catch (error) {
      // Do not cache the failure, because a missing TLS file may exist at the next call.
      if (this.#connecting === connecting) this.#connecting = undefined
      throw error
    }
  }

  /**
   * Runs a call within its timeout and converts its errors. `label` names the call in error
   * messages, such as `put "a"`.
   */
  async call<T>(
    label: string | (() => string),
    settings: CallSettings,
    run: (connection: Connection, options: CallDeadline) => Promise<T>,
  ): Promise<T> {
    refuseIgnoredCallOptions(settings)
    const { timeout, signal: callerSignal } = settings
    const signal = toCallSignal(callerSignal)
    if (signal !== undefined) prepareSignal(signal)
    const timeoutMs = this.resolveTimeoutMs(timeout)
    let isOutcomeUnknown = false
    const onUnknownOutcome = (): void => {
      isOutcomeUnknown = true
    }
    try {
      const isFixed = timeout !== undefined
      const deadline = createDeadline(timeoutMs, { signal, isFixed, onUnknownOutcome })
      return await run(this.#connection ?? (await this.connection()), deadline)
    } catch (error) {
      throw this.convertError(error, { label, signal, timeoutMs, isOutcomeUnknown })
    }
  }

  /** Converts an error into the one that the library's user should see. */
  convertError(
    error: unknown,
    call: {
      label: string | (() => string)
      signal?: AbortSignal | undefined
      timeoutMs?: number | undefined
      isOutcomeUnknown?: boolean
    },
  ): unknown {
    const signal = toCallSignal(call.signal)
    if (signal?.aborted && error instanceof ContextError) return signal.reason
    const { isOutcomeUnknown = false } = call
    if (this.#closeController.signal.aborted)
      return isOutcomeUnknown ? withUnknownOutcomeAdvice(closedError()) : closedError()
    const { endpoints, user } = this.#options
    const label = typeof call.label === 'string' ? call.label : call.label()
    const timeoutMs = call.timeoutMs ?? this.#timeoutMs
    const isPasswordMissing = Boolean(user?.name) && !user?.password
    const context = { label, endpoints, timeoutMs, isOutcomeUnknown, isPasswordMissing }
    const converted = toClientError(error, context)
    // Capture the stack here, so that it leads from the call to the user's line that made it.
    if (converted instanceof Error && converted !== error)
      Error.captureStackTrace(converted, this.convertError)
    return converted
  }

  /** Creates the error for a stream or wait that did not succeed in time. */
  createTimeoutError(
    label: string,
    timeoutMs: number,
    { lastConnectError }: Connection,
  ): TimeoutError {
    const { endpoints } = this.#options
    return timeoutError(lastConnectError, { label, endpoints, timeoutMs })
  }

  close(): Promise<void> {
    this.#closing ??= this.#releaseAndClose()
    return this.#closing
  }

  /** Waits for `close()` to finish, and returns whether it has completed `release`. */
  async wasCompletedByClose(release: Release): Promise<boolean> {
    await this.#closing
    return this.#completedByClose.has(release)
  }

  async #releaseAndClose(): Promise<void> {
    // A listener of `closeSignal` may call `close()` again.
    if (this.#closeController.signal.aborted) return
    const connecting = this.#connecting
    this.#closeController.abort()
    this.#connection = undefined
    const connection = await connecting?.catch(() => undefined)
    if (connection === undefined) return
    const options = { deadlineMs: releaseTimeoutMs }
    const complete = async (release: Release): Promise<void> => {
      await release(connection, options)
      this.#completedByClose.add(release)
    }
    await Promise.allSettled([...this.releases].map(complete))
    await connection.close()
  }
}

/**
 * Runs `read` on the response to a write. If it throws, for example because the revision is too
 * large, the error must not suggest that the write was rejected.
 */
export function afterWrite<T>({ onUnknownOutcome }: CallOptions, read: () => T): T {
  try {
    return read()
  } catch (error) {
    onUnknownOutcome?.()
    throw error
  }
}

/**
 * Throws if the signal is aborted, and lifts its listener limit so that many concurrent calls cause
 * no Node.js warning.
 */
function prepareSignal(signal: AbortSignal): void {
  signal.throwIfAborted()
  // Only Node's own signals have that limit. Other implementations, such as those of a simulated
  // browser, do not warn.
  if (signal instanceof EventTarget) setMaxListeners(0, signal)
}

/**
 * Returns options with one deadline for all RPCs of a call. The client's default timeout starts
 * again while the call waits in a queue that makes progress; a timeout of the call `isFixed`.
 */
function createDeadline(
  timeoutMs: number,
  { signal, isFixed, onUnknownOutcome }: CallOptions & { isFixed: boolean },
): CallDeadline {
  let deadline = systemClock.now() + timeoutMs
  return {
    signal,
    onUnknownOutcome,
    get deadlineMs() {
      return Math.max(0, deadline - systemClock.now())
    },
    extendFrom(atMs) {
      if (!isFixed) deadline = Math.max(deadline, atMs + timeoutMs)
    },
  }
}

const closedError = (): ConnectionError =>
  new ConnectionError('this client is closed', { code: 'closed' })

// This module keeps a key in etcd for as long as the program runs, for example so that others can
// discover a worker. The key is attached to a lease. If the key is deleted, or an outage outlasts
// its lease, the key is written again as soon as etcd responds. A key that another client has
// overwritten is left to that client, and is written again only after it has been deleted.

import { ContextError } from '../../platform/abort/context-error.js'
import { LinkedAbortController } from '../../platform/abort/linked-abort.js'
import { OperatingError } from '../../platform/operating-error.js'
import { pause } from '../../platform/time/pause.js'
import { Event_EventType, type KeyValue } from '../../protocol/etcd/gen/kv.js'
import type { ResponseHeader } from '../../protocol/etcd/gen/rpc.js'
import { quoteGoString } from '../../protocol/etcd/quote.js'
import { isEtcdError } from '../../protocol/etcd/rpc-errors.js'
import { isAccessRefused, isCertificateRefused } from '../auth/login.js'
import { compareAndSwap } from '../compare-and-swap.js'
import type { Connection } from '../connection.js'
import type { CallOptions } from '../contracts/calls.js'
import { isCanceledByCaller } from '../failure-rules.js'
import { eventsAfter, type KeyRead } from './key-events.js'
import { openSession, revokeLease, type Session, type SessionListeners } from './session.js'

/** The delay between attempts to write the key again. */
const retryDelayMs = 500

/** The timeout of each attempt. */
const attemptTimeoutMs = 5000

/** Why a key is no longer registered. After the last two, it may well still exist. */
export type KeyLoss = 'deleted' | 'overwritten' | 'notRenewed' | 'notChecked'

interface RegistrationOptions extends SessionListeners {
  key: Buffer
  value: Buffer
  ttlSeconds: number
  /** Fails if the key exists, instead of overwriting it. */
  failsIfExists?: boolean
  /** The call options for the initial write. */
  call?: CallOptions
  /** Called whenever the key is lost or restored. It must not throw. */
  onChange?(isThere: boolean, loss: KeyLoss | undefined): void
  /**
   * Called once if the lease is lost and the cluster refuses the user or the client certificate.
   * The attempts continue. It must not throw.
   */
  onRefused?(error: unknown): void
}

export interface Registration {
  /** Whether the key exists with this registration's value, as far as is known. */
  readonly isThere: boolean
  /** Updates the value: immediately, or when the key is next written if it is currently lost. */
  set(value: Buffer, call?: CallOptions): Promise<void>
  /**
   * Deletes the key. If that fails, it may be called again; otherwise the key is deleted when its
   * lease expires.
   */
  end(call?: CallOptions): Promise<void>
}

/** Thrown when `failsIfExists` is set and the key exists. Nothing was written. */
class KeyExistsError extends OperatingError {
  override readonly name = 'KeyExistsError'
  readonly code = 'keyExists'
}

type RegistrationConnection = Pick<
  Connection,
  'abilities' | 'lastConnectError' | 'kv' | 'watch' | 'lease' | 'keepAlive' | 'clock'
>

/** Writes the key and starts maintaining it. Throws if the initial write fails. */
export async function register(
  connection: RegistrationConnection,
  { call = {}, ...options }: RegistrationOptions,
): Promise<Registration> {
  const registration = new KeyRegistration(connection, options)
  await registration.start(call)
  return registration
}

/** A registration that can be ended at any time, even while `start()` is running. */
export class KeyRegistration implements Registration {
  readonly #connection: RegistrationConnection
  readonly #options: Omit<RegistrationOptions, 'call'>
  readonly #abortController = new AbortController()
  #value: Buffer
  #session: Session | undefined
  /** The leases that the key may be attached to. A lost lease may survive the outage in etcd. */
  readonly #leaseIds = new Set<string>()
  #isRegistered = false
  #maintainLoop: Promise<void> = Promise.resolve()

  constructor(connection: RegistrationConnection, options: Omit<RegistrationOptions, 'call'>) {
    this.#connection = connection
    this.#options = options
    this.#value = options.value
  }

  get isThere(): boolean {
    return this.#isRegistered && this.#session?.isHeld === true
  }

  async start(call: CallOptions): Promise<void> {
    const session = await this.#openSession(call)
    if (this.#abortController.signal.aborted) {
      await this.end(call)
      throw new ContextError('canceled')
    }
    const { key, failsIfExists = false } = this.#options
    const { leaseId: lease } = session
    const newValue = { value: this.#value, lease }
    // Unless `failsIfExists` is set, overwrite an existing key, so that a restarted program need
    // not wait for its old lease to expire.
    const computeValue = (stored: KeyValue | undefined) =>
      failsIfExists && stored !== undefined && stored.lease !== lease ? undefined : newValue
    try {
      const write = { key, computeValue, isRepeatable: true }
      const { isWritten, header, previous } = await compareAndSwap(this.#connection, write, call)
      if (!isWritten) {
        const state = `already exists (last modified at revision ${previous?.mod_revision})`
        throw new KeyExistsError(`nothing written: ${quoteGoString(key)} ${state}`)
      }
      this.#isRegistered = true
      this.#maintainLoop = this.#maintain(session, this.#afterWrite(newValue.value, header))
    } catch (error) {
      await this.end(call).catch(() => {})
      throw error
    }
  }

  async set(value: Buffer, call: CallOptions = {}): Promise<void> {
    this.#value = value
    const session = this.#session
    if (session === undefined || !this.#isRegistered || session.lost.aborted) return
    const { leaseId: lease } = session
    // Update only our own key, because another client may have overwritten it.
    const computeValue = (stored: KeyValue | undefined) =>
      stored?.lease === lease ? { value: this.#value, lease } : undefined
    const write = { key: this.#options.key, computeValue, isRepeatable: true }
    await compareAndSwap(this.#connection, write, call)
  }

  async end(call: CallOptions = { deadlineMs: attemptTimeoutMs }): Promise<void> {
    this.#abortController.abort()
    await this.#maintainLoop
    const session = this.#session
    this.#session = undefined
    this.#isRegistered = false
    await session?.close()
    for (const leaseId of this.#leaseIds) {
      await revokeLease(this.#connection, leaseId, call)
      this.#leaseIds.delete(leaseId)
    }
  }

  async #openSession(call: CallOptions): Promise<Session> {
    const { ttlSeconds, onError, onLostAfterJump } = this.#options
    const options = { ...call, onError, onLostAfterJump }
    this.#session = await openSession(this.#connection, ttlSeconds, options)
    this.#leaseIds.add(this.#session.leaseId)
    return this.#session
  }

  /**
   * Writes the key unless another client owns it, that is, unless it is attached to none of our
   * leases. Returns the state of the key.
   */
  async #restoreKey(session: Session, call: CallOptions): Promise<KeyRead> {
    const { leaseId: lease } = session
    let isOwnedByOther = false
    let value = this.#value
    const computeValue = (stored: KeyValue | undefined) => {
      const isOurs = stored?.lease === lease
      isOwnedByOther = stored !== undefined && !this.#leaseIds.has(stored.lease)
      value = this.#value
      return isOwnedByOther || (isOurs && stored.value.equals(value)) ? undefined : { value, lease }
    }
    const write = { key: this.#options.key, computeValue, isRepeatable: true }
    const { header, isWritten, previous } = await compareAndSwap(this.#connection, write, call)
    for (const leaseId of this.#leaseIds) if (leaseId !== lease) this.#leaseIds.delete(leaseId)
    if (isOwnedByOther) this.#setLoss('overwritten')
    else this.#setLoss((await session.confirm()) ? undefined : 'notRenewed')
    // `set` may have been called during the write.
    if (value !== this.#value) await this.set(this.#value, call)
    if (isWritten) return this.#afterWrite(value, header)
    return { range: { key: this.#options.key }, header, kv: previous }
  }

  #afterWrite(value: Buffer, header: ResponseHeader | undefined): KeyRead {
    const { key } = this.#options
    return { range: { key }, header, kv: { key, value, mod_revision: header?.revision ?? '0' } }
  }

  /** Without a `loss`, the key is registered. */
  #setLoss(loss: KeyLoss | undefined): void {
    const isThere = loss === undefined
    if (this.#isRegistered === isThere || this.#abortController.signal.aborted) return
    this.#isRegistered = isThere
    this.#options.onChange?.(isThere, loss)
  }

  /** Restores the key whenever it is lost, until `end()` is called or the connection is closed. */
  async #maintain(session: Session, firstState: KeyRead): Promise<void> {
    const { signal } = this.#abortController
    const call = { signal, deadlineMs: attemptTimeoutMs }
    let state: KeyRead | undefined = firstState
    let isRefused = false
    while (!signal.aborted) {
      try {
        if (state !== undefined) await this.#waitUntilLost(session, state)
        if (session.lost.aborted) {
          this.#setLoss('notRenewed')
          session = await this.#openSession(call)
        }
        state = await this.#restoreKey(session, call)
        isRefused = false
      } catch (error) {
        // etcd is unreachable or rejects the user, so the key is not known to exist.
        this.#setLoss(session.lost.aborted ? 'notRenewed' : 'notChecked')
        if (isCanceledByCaller(error)) return
        if ((isAccessRefused(error) || isCertificateRefused(error)) && !isRefused) {
          isRefused = session.lost.aborted
          if (isRefused) this.#options.onRefused?.(error)
          else this.#options.onError?.(error, 'keyCheck')
        }
        // The next renewal would report the loss too, but only after a third of the TTL.
        if (isEtcdError(error, 'leaseNotFound')) session.abandon()
        state = undefined
        await pause(this.#connection, retryDelayMs, { signal }).catch(() => {})
      }
    }
  }

  /** Resolves when the key may have been deleted: directly, with its lease, or by a restore. */
  async #waitUntilLost(session: Session, state: KeyRead): Promise<void> {
    const stop = new LinkedAbortController(this.#abortController.signal, session.lost)
    try {
      for await (const { events } of eventsAfter(this.#connection, state, stop.signal)) {
        const last = events.at(-1)
        if (last?.type === Event_EventType.DELETE) return this.#setLoss('deleted')
        if (last?.kv?.lease !== session.leaseId) this.#setLoss('overwritten')
        else if (!this.#isRegistered && (await session.confirm())) this.#setLoss(undefined)
      }
    } finally {
      stop.abort()
    }
  }
}

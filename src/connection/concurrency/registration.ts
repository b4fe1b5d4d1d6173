// registration.ts: a key that is there for as long as this program lives: a worker that others
// find, a mark that something runs. It hangs on a lease. When an outage outlasts the lease, or
// somebody deletes the key, it is written again. Whoever writes the same key later has it; it is
// ours again when that one is gone:
//
//     ours ──► lease lost, key deleted ──► written again as soon as etcd answers
//       └────► written by somebody else ──► not there, until that key is gone
import { Event_EventType, type KeyValue } from '../../protocol/etcd/gen/kv.js'
import { quoteGoString } from '../../protocol/etcd/quote.js'
import { RpcError, Status } from '../../protocol/grpc/status.js'
import type { CallOptions } from '../calls.js'
import { compareAndSwap } from '../compare-and-swap.js'
import type { Connection } from '../connection.js'
import { ContextError } from '../errors.js'
import { pause } from '../retry.js'
import { nextRevision } from './lease-queue.js'
import { openSession, revokeLease, type Session } from './session.js'

/** Between attempts to write it again. */
const retryDelayMs = 500

/** How long each of them may take. */
const attemptTimeoutMs = 5000

interface RegistrationOptions {
  key: Buffer
  value: Buffer
  ttlSeconds: number
  /** Refuses a key that exists, instead of taking it over. */
  isNew?: boolean
  /** Of the first writing. */
  call?: CallOptions
  /** Called whenever the key goes, or is there again. */
  onChange?(isThere: boolean): void
}

export interface Registration {
  /** Whether the key is there, with our value, as far as is known. */
  readonly isThere: boolean
  /** Writes another value, now or when the key is written again. */
  set(value: Buffer, call?: CallOptions): Promise<void>
  /** Deletes the key; with an etcd that is away it goes when its lease has run out. */
  end(call?: CallOptions): Promise<void>
}

/** A key that was to be new exists. Nothing was written. */
class KeyExistsError extends Error {
  override readonly name = 'KeyExistsError'
  readonly exitCode = 7
}

type RegistrationConnection = Pick<Connection, 'kv' | 'watch' | 'lease' | 'keepAlive' | 'clock'>

/** Resolves when the key is there; throws when that fails. */
export async function register(
  connection: RegistrationConnection,
  { call = {}, ...options }: RegistrationOptions,
): Promise<Registration> {
  const registration = new KeyRegistration(connection, options)
  await registration.start(call)
  return registration
}

class KeyRegistration implements Registration {
  readonly #connection: RegistrationConnection
  readonly #options: Omit<RegistrationOptions, 'call'>
  readonly #abortController = new AbortController()
  #value: Buffer
  #session: Session | undefined
  #isRegistered = false
  #maintainLoop: Promise<void> = Promise.resolve()

  constructor(connection: RegistrationConnection, options: Omit<RegistrationOptions, 'call'>) {
    this.#connection = connection
    this.#options = options
    this.#value = options.value
  }

  get isThere(): boolean {
    return this.#isRegistered && this.#session?.lost.aborted === false
  }

  async start(call: CallOptions): Promise<void> {
    const session = await this.#openSession(call)
    const { key, isNew = false } = this.#options
    const { leaseId: lease } = session
    const newValue = { value: this.#value, lease }
    // Whoever comes last has the key: a program that was started again need not wait for itself.
    const computeValue = (stored: KeyValue | undefined) =>
      isNew && stored !== undefined && stored.lease !== lease ? undefined : newValue
    try {
      const write = { key, computeValue, isRepeatable: true }
      const { isWritten, header, previous } = await compareAndSwap(this.#connection, write, call)
      if (!isWritten) {
        const revision = `was changed last at revision ${previous?.mod_revision}`
        throw new KeyExistsError(`nothing written: ${quoteGoString(key)} ${revision}`)
      }
      this.#isRegistered = true
      this.#maintainLoop = this.#maintain(session, nextRevision(header))
    } catch (error) {
      await this.#endSession(session, call).catch(() => {})
      throw error
    }
  }

  async set(value: Buffer, call: CallOptions = {}): Promise<void> {
    this.#value = value
    const session = this.#session
    if (session === undefined || !this.isThere) return
    const { leaseId: lease } = session
    // Only our own key: another one may have come meanwhile.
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
    if (session !== undefined) await this.#endSession(session, call)
  }

  async #openSession(call: CallOptions): Promise<Session> {
    this.#session = await openSession(this.#connection, this.#options.ttlSeconds, call)
    return this.#session
  }

  async #endSession(session: Session, call: CallOptions): Promise<void> {
    await session.close()
    if (session.lost.aborted) return
    await revokeLease(this.#connection, session.leaseId, call)
  }

  /** Writes it if it is not there, or still there from a lease that we gave up. */
  async #restoreKey(
    session: Session,
    { previousLeaseId, call }: { previousLeaseId: string; call: CallOptions },
  ) {
    const { leaseId: lease } = session
    let isOwnedByOther = false
    let value = this.#value
    const computeValue = (stored: KeyValue | undefined) => {
      const isOurs = stored?.lease === lease
      isOwnedByOther = stored !== undefined && !isOurs && stored.lease !== previousLeaseId
      value = this.#value
      return isOwnedByOther || (isOurs && stored.value.equals(value)) ? undefined : { value, lease }
    }
    const write = { key: this.#options.key, computeValue, isRepeatable: true }
    const { header } = await compareAndSwap(this.#connection, write, call)
    if (!isOwnedByOther) this.#setRegistered(true)
    // It may have been set meanwhile.
    if (value !== this.#value) await this.set(this.#value, call)
    return nextRevision(header)
  }

  #setRegistered(isThere: boolean): void {
    if (this.#isRegistered === isThere || this.#abortController.signal.aborted) return
    this.#isRegistered = isThere
    this.#options.onChange?.(isThere)
  }

  /** Until end(), or until the connection is closed. */
  async #maintain(session: Session, fromRevision: string): Promise<void> {
    const { signal } = this.#abortController
    for (let previousLeaseId = session.leaseId; !signal.aborted; ) {
      await this.#waitUntilLost(session, fromRevision)
      const call = { signal, deadlineMs: attemptTimeoutMs }
      try {
        if (session.lost.aborted) session = await this.#openSession(call)
        fromRevision = await this.#restoreKey(session, { previousLeaseId, call })
        previousLeaseId = session.leaseId
      } catch (error) {
        if (isCanceled(error)) return
        // etcd is away: the next attempt may find it.
        await pause(this.#connection, retryDelayMs, { signal }).catch(() => {})
        fromRevision = '0'
      }
    }
  }

  /** Resolves when the key may be gone: by a deletion, or with the lease. */
  async #waitUntilLost({ lost, leaseId }: Session, fromRevision: string): Promise<void> {
    if (fromRevision === '0') return
    const signal = AbortSignal.any([this.#abortController.signal, lost])
    if (signal.aborted) this.#setRegistered(false)
    const create = { key: this.#options.key, start_revision: fromRevision }
    for await (const response of this.#connection.watch(create, { signal, waitsForLeader: true })) {
      const last = response.events.at(-1)
      if (last?.type === Event_EventType.DELETE) break
      // Refused, or what happened was compacted: it is looked at again, but not in a hurry.
      if (response.canceled)
        return pause(this.#connection, retryDelayMs, { signal }).catch(() => {})
      if (last !== undefined) this.#setRegistered(last.kv?.lease === leaseId)
    }
    this.#setRegistered(false)
  }
}

/** The connection is closed, or the registration is over: nothing will ever come of it. */
const isCanceled = (error: unknown): boolean =>
  error instanceof ContextError
    ? error.code === 'canceled'
    : error instanceof RpcError && error.code === Status.canceled

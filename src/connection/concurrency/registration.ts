// registration.ts: a key that is there for as long as this program lives: a worker that others
// find, a mark that something runs. It hangs on a lease. When an outage outlasts the lease, or
// somebody deletes the key, it is written again. Whoever writes the same key later has it; it is
// ours again when that one is gone:
//
//     ours ──► lease lost, key deleted ──► written again as soon as etcd answers
//       └────► written by somebody else ──► not there, until that key is gone
import { Event_EventType, type KeyValue } from '../../protocol/etcd/gen/kv.js'
import { quoted } from '../../protocol/etcd/quote.js'
import { RpcError, Status } from '../../protocol/grpc/status.js'
import { boundWrite } from '../bound-write.js'
import type { CallOptions } from '../calls.js'
import type { Connection } from '../connection.js'
import { ContextError } from '../errors.js'
import { pause } from '../retry.js'
import { after } from './lease-queue.js'
import { endLease, openSession, type Session } from './session.js'

/** Between attempts to write it again. */
const pauseMs = 500

/** How long each of them may take. */
const attemptMs = 5000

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

type Parts = Pick<Connection, 'kv' | 'watch' | 'lease' | 'keepAlive' | 'clock'>

/** Resolves when the key is there; throws when that fails. */
export async function register(
  connection: Parts,
  { call = {}, ...options }: RegistrationOptions,
): Promise<Registration> {
  const registered = new Registered(connection, options)
  await registered.begin(call)
  return registered
}

class Registered implements Registration {
  readonly #connection: Parts
  readonly #options: Omit<RegistrationOptions, 'call'>
  readonly #ending = new AbortController()
  #value: Buffer
  #session: Session | undefined
  #isThere = false
  #kept: Promise<void> = Promise.resolve()

  constructor(connection: Parts, options: Omit<RegistrationOptions, 'call'>) {
    this.#connection = connection
    this.#options = options
    this.#value = options.value
  }

  get isThere(): boolean {
    return this.#isThere && this.#session?.lost.aborted === false
  }

  async begin(call: CallOptions): Promise<void> {
    const session = await this.#open(call)
    const { key, isNew = false } = this.#options
    const { leaseId: lease } = session
    const own = { value: this.#value, lease }
    // Whoever comes last has the key: a program that was started again need not wait for itself.
    const make = (stored: KeyValue | undefined) =>
      isNew && stored !== undefined && stored.lease !== lease ? undefined : own
    try {
      const write = { key, make, isRepeatable: true }
      const { isDone, header, previous } = await boundWrite(this.#connection, write, call)
      if (!isDone) {
        const revision = `was changed last at revision ${previous?.mod_revision}`
        throw new KeyExistsError(`nothing written: ${quoted(key)} ${revision}`)
      }
      this.#isThere = true
      this.#kept = this.#keep(session, after(header))
    } catch (error) {
      await this.#leave(session, call).catch(() => {})
      throw error
    }
  }

  async set(value: Buffer, call: CallOptions = {}): Promise<void> {
    this.#value = value
    const session = this.#session
    if (session === undefined || !this.isThere) return
    const { leaseId: lease } = session
    // Only our own key: another one may have come meanwhile.
    const make = (stored: KeyValue | undefined) =>
      stored?.lease === lease ? { value: this.#value, lease } : undefined
    const write = { key: this.#options.key, make, isRepeatable: true }
    await boundWrite(this.#connection, write, call)
  }

  async end(call: CallOptions = { deadlineMs: attemptMs }): Promise<void> {
    this.#ending.abort()
    await this.#kept
    const session = this.#session
    this.#session = undefined
    this.#isThere = false
    if (session !== undefined) await this.#leave(session, call)
  }

  async #open(call: CallOptions): Promise<Session> {
    this.#session = await openSession(this.#connection, this.#options.ttlSeconds, call)
    return this.#session
  }

  async #leave(session: Session, call: CallOptions): Promise<void> {
    await session.close()
    if (session.lost.aborted) return
    await endLease(this.#connection, session.leaseId, call)
  }

  /** Writes it if it is not there, or still there from a lease that we gave up. */
  async #writeAgain(session: Session, { before, call }: { before: string; call: CallOptions }) {
    const { leaseId: lease } = session
    let isTheirs = false
    let value = this.#value
    const make = (stored: KeyValue | undefined) => {
      const isOurs = stored?.lease === lease
      isTheirs = stored !== undefined && !isOurs && stored.lease !== before
      value = this.#value
      return isTheirs || (isOurs && stored.value.equals(value)) ? undefined : { value, lease }
    }
    const write = { key: this.#options.key, make, isRepeatable: true }
    const { header } = await boundWrite(this.#connection, write, call)
    if (!isTheirs) this.#tell(true)
    // It may have been set meanwhile.
    if (value !== this.#value) await this.set(this.#value, call)
    return after(header)
  }

  #tell(isThere: boolean): void {
    if (this.#isThere === isThere || this.#ending.signal.aborted) return
    this.#isThere = isThere
    this.#options.onChange?.(isThere)
  }

  /** Until end(), or until the connection is closed. */
  async #keep(session: Session, from: string): Promise<void> {
    const { signal } = this.#ending
    for (let before = session.leaseId; !signal.aborted; ) {
      await this.#untilGone(session, from)
      const call = { signal, deadlineMs: attemptMs }
      try {
        if (session.lost.aborted) session = await this.#open(call)
        from = await this.#writeAgain(session, { before, call })
        before = session.leaseId
      } catch (error) {
        if (isEnd(error)) return
        // etcd is away: the next attempt may find it.
        await pause(this.#connection, pauseMs, { signal }).catch(() => {})
        from = '0'
      }
    }
  }

  /** Resolves when the key may be gone: by a deletion, or with the lease. */
  async #untilGone({ lost, leaseId }: Session, from: string): Promise<void> {
    if (from === '0') return
    const signal = AbortSignal.any([this.#ending.signal, lost])
    if (signal.aborted) this.#tell(false)
    const create = { key: this.#options.key, start_revision: from }
    for await (const answer of this.#connection.watch(create, { signal, waitsForLeader: true })) {
      const last = answer.events.at(-1)
      if (last?.type === Event_EventType.DELETE) break
      // Refused, or what happened was compacted: it is looked at again, but not in a hurry.
      if (answer.canceled) return pause(this.#connection, pauseMs, { signal }).catch(() => {})
      if (last !== undefined) this.#tell(last.kv?.lease === leaseId)
    }
    this.#tell(false)
  }
}

/** The connection is closed, or the registration is over: nothing will ever come of it. */
const isEnd = (error: unknown): boolean =>
  error instanceof ContextError
    ? error.code === 'canceled'
    : error instanceof RpcError && error.code === Status.canceled

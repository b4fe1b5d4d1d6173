// This module implements `Etcd.transact()`, an optimistic transaction modeled on the software
// transactional memory (STM) of etcd's Go client. It runs the caller's function, making all of its
// reads at one revision and buffering its writes. The commit succeeds only if no key that was read
// has changed. Otherwise the response to the commit carries the current values of those keys, and
// the function runs again with them, after the client's other writes that contend for the same key.

import type { Connection } from '../../connection/connection.js'
import type { CallOptions } from '../../connection/contracts/calls.js'
import { ifLease, ifModRevision } from '../../protocol/etcd/comparisons.js'
import type { RangeResponse, TxnResponse } from '../../protocol/etcd/gen/rpc.js'
import { isEtcdError } from '../../protocol/etcd/rpc-errors.js'
import { type Data, type StoredKey, toBuffer, toStoredKey } from './entry.js'
import { refuseIgnoredCallOptions } from './ignored-options.js'
import { parseJson } from './json-values.js'
import { type Lease, leaseIdToDecimal } from './lease.js'
import { afterWrite, type ClientLink } from './link.js'
import type { RetrySettings } from './write.js'

/** The reads and writes available to the function passed to `Etcd.transact()`. */
export interface Transacting {
  /**
   * Returns the value as a string, or undefined if the key does not exist. Earlier writes in this
   * transaction are visible.
   */
  get(key: Data): Promise<string | undefined>
  /** Returns the value parsed as JSON. Throws a SyntaxError if it is not valid JSON. */
  getJson<T = unknown>(key: Data): Promise<T | undefined>
  /**
   * Buffers a write, which is committed with all others when the function returns. The key keeps
   * its lease unless `lease` is given or the user may not read the key.
   */
  put(key: Data, value: Data, options?: { lease?: Lease | string }): void
  /** Buffers a write of the value as JSON. */
  putJson(key: Data, value: unknown, options?: { lease?: Lease | string }): void
  /** Buffers a deletion, which is committed with all other writes when the function returns. */
  delete(key: Data): void
}

type ReadResult = StoredKey | undefined

interface BufferedWrite {
  /** Undefined means that the key is deleted. */
  readonly value: Buffer | undefined
  readonly lease: string | undefined
}

export async function transact<T>(
  link: ClientLink,
  prefix: Buffer,
  work: (t: Transacting) => Promise<T> | T,
  { retry = false, ...settings }: RetrySettings,
): Promise<T> {
  return link.call('transaction', settings, async (connection, options) => {
    const deps = { link, prefix, connection, options }
    const runAttempt = async (start: AttemptStart): Promise<{ result: T } | AttemptStart> => {
      const attempt = new TransactionAttempt(deps, start)
      try {
        // Only a retry can have a turn in the write queue.
        const result = await (start.isRetry
          ? link.writeQueue.runCallback(() => work(attempt))
          : work(attempt))
        const response = await attempt.commit({ retry, isRetry: start.isRetry })
        if (response !== undefined)
          afterWrite(options, () => link.recordHeader(response.header, settings))
        return response?.succeeded === false ? await attempt.restartFrom(response) : { result }
      } catch (error) {
        // Any other read of a compacted revision, which `work` has chosen, would fail again.
        if (!isCompacted(error) || !attempt.isRevisionCompacted) throw error
        // The revision that this attempt reads at has been compacted, so start again at the current
        // one.
        return { ...firstStart, isRetry: true }
      }
    }
    const runUntilCommitted = async (start: AttemptStart): Promise<T> => {
      for (;;) {
        const outcome = await runAttempt(start)
        if ('result' in outcome) return outcome.result
        start = outcome
      }
    }
    // The keys are not known before the first attempt, so only a retry can wait in a queue.
    const outcome = await runAttempt(firstStart)
    if ('result' in outcome) return outcome.result
    if (outcome.changedKey === undefined) return runUntilCommitted(outcome)
    return link.writeQueue.run(outcome.changedKey, options, () => runUntilCommitted(outcome))
  })
}

const isCompacted = (error: unknown): boolean => isEtcdError(error, 'compacted')

/** What an attempt knows from the previous one. */
interface AttemptStart {
  readonly isRetry: boolean
  readonly prefetched: ReadonlyMap<string, ReadResult>
  /** The revision of `prefetched`, or '0' if it is empty. */
  readonly revision: string
  /** The first key that changed during the previous attempt. */
  readonly changedKey?: Buffer | undefined
}

const firstStart: AttemptStart = { isRetry: false, prefetched: new Map(), revision: '0' }

/** etcd's default limit on the comparisons of a transaction (--max-txn-ops). */
const maxComparisons = 128

interface AttemptDeps {
  link: ClientLink
  prefix: Buffer
  connection: Connection
  options: CallOptions
}

class TransactionAttempt implements Transacting {
  readonly #deps: AttemptDeps
  /**
   * The values from the previous attempt's failed commit, which can be read without an RPC. This
   * map and the next two are indexed by the full key decoded as latin1, which gives a distinct
   * string for any bytes.
   */
  readonly #prefetched: ReadonlyMap<string, ReadResult>
  readonly #reads = new Map<string, Promise<ReadResult> | ReadResult>()
  readonly #writes = new Map<string, BufferedWrite>()
  /** The revision of all reads, or '0' before the first one. */
  #revision: string
  #firstRead: Promise<unknown> | undefined
  #isRevisionCompacted = false

  constructor(deps: AttemptDeps, { prefetched, revision }: AttemptStart) {
    this.#deps = deps
    this.#prefetched = prefetched
    this.#revision = revision
  }

  /** Whether a read has failed because the revision of this attempt was compacted. */
  get isRevisionCompacted(): boolean {
    return this.#isRevisionCompacted
  }

  async get(key: Data): Promise<string | undefined> {
    const mapKey = this.#toMapKey(key)
    const write = this.#writes.get(mapKey)
    if (write !== undefined) return write.value?.toString()
    return (await this.#read(mapKey))?.value.toString()
  }

  async getJson<T = unknown>(key: Data): Promise<T | undefined> {
    const text = await this.get(key)
    return text === undefined ? undefined : parseJson(key, text)
  }

  put(key: Data, value: Data, options: { lease?: Lease | string } = {}): void {
    refuseIgnoredCallOptions(options)
    const { lease } = options
    const id = lease === undefined ? undefined : leaseIdToDecimal(lease)
    this.#writes.set(this.#toMapKey(key), { value: toBuffer(value), lease: id })
  }

  putJson(key: Data, value: unknown, options?: { lease?: Lease | string }): void {
    this.put(key, JSON.stringify(value), options)
  }

  delete(key: Data, options: object = {}): void {
    refuseIgnoredCallOptions(options)
    this.#writes.set(this.#toMapKey(key), { value: undefined, lease: undefined })
  }

  /**
   * Commits the writes, on condition that every key that was read still has the same modification
   * revision.
   *
   * Returns undefined without sending anything if an earlier attempt has already applied the
   * writes, or if there are no writes. Reads alone need no check, since they were all made at one
   * revision.
   */
  async commit({
    retry,
    isRetry,
  }: {
    retry: boolean
    isRetry: boolean
  }): Promise<TxnResponse | undefined> {
    if (this.#writes.size === 0) return undefined
    const { connection, options } = this.#deps
    // If the commit may be sent twice, also read every key that is written. That makes each write
    // conditional on the key's revision, so that a duplicate request has no effect.
    if (retry) await Promise.all([...this.#writes.keys()].map((mapKey) => this.#read(mapKey)))
    const reads = await Promise.all(
      [...this.#reads].map(async ([mapKey, read]) => [mapKey, await read] as const),
    )
    const compare = reads.map(([mapKey, read]) =>
      ifModRevision(toKeyBytes(mapKey), read?.modRevision ?? 0),
    )
    const stored = new Map(reads)
    const unread = await this.#fetchUnreadPuts()
    // Only the lease of such a key is compared, so that writes without a read do not
    // conflict. A transaction that is within etcd's limit must not exceed it because of these.
    const compareLeases = [...unread]
      .slice(0, Math.max(0, maxComparisons - compare.length))
      .map(([mapKey, read]) => ifLease(toKeyBytes(mapKey), read?.lease ?? 0))
    const isAlreadyApplied = [...this.#writes].every(([mapKey, write]) =>
      matchesWrite(stored.get(mapKey), write),
    )
    // If the previous commit was sent twice, the second copy failed although the first one wrote
    // the values. Finding our values in the keys therefore counts as success.
    if (retry && isRetry && isAlreadyApplied) return undefined
    const success = [...this.#writes].map(([mapKey, { value, lease }]) => {
      const key = toKeyBytes(mapKey)
      if (value === undefined) return { request_delete_range: { key } }
      const leaseId = lease ?? String((stored.get(mapKey) ?? unread.get(mapKey))?.lease ?? 0n)
      return { request_put: { key, value, lease: leaseId } }
    })
    const failure = reads.map(([mapKey]) => ({ request_range: { key: toKeyBytes(mapKey) } }))
    const txnOptions = { ...options, isRepeatable: retry }
    return connection.kv.txn(
      { compare: [...compare, ...compareLeases], success, failure },
      txnOptions,
    )
  }

  /**
   * Reads the keys that are put without having been read, because they keep their leases. A key
   * that the user may only write is left out, so it is written without a lease, as by `Etcd.put()`.
   */
  async #fetchUnreadPuts(): Promise<Map<string, ReadResult>> {
    const { connection, options } = this.#deps
    const fetches = [...this.#writes]
      .filter(([, { value, lease }]) => value !== undefined && lease === undefined)
      .filter(([mapKey]) => !this.#reads.has(mapKey))
      .map(async ([mapKey]) => {
        try {
          const response = await connection.kv.range({ key: toKeyBytes(mapKey) }, options)
          return [[mapKey, firstKeyOf(response)] as const]
        } catch (error) {
          if (isEtcdError(error, 'permissionDenied')) return []
          throw error
        }
      })
    return new Map((await Promise.all(fetches)).flat())
  }

  /** Prepares the next attempt with the current values, which the failed commit has returned. */
  async restartFrom({ responses, header }: TxnResponse): Promise<AttemptStart> {
    const prefetched = new Map<string, ReadResult>()
    let changedKey: Buffer | undefined
    for (const [mapKey, read] of this.#reads) {
      const current = firstKeyOf(responses[prefetched.size]?.response_range)
      prefetched.set(mapKey, current)
      if (current?.modRevision !== (await read)?.modRevision) changedKey ??= toKeyBytes(mapKey)
    }
    return { isRetry: true, prefetched, revision: header?.revision ?? '0', changedKey }
  }

  #toMapKey(key: Data): string {
    const { link, prefix } = this.#deps
    return link.fullKey(prefix, key).toString('latin1')
  }

  async #read(mapKey: string): Promise<ReadResult> {
    let read = this.#reads.get(mapKey)
    if (!this.#reads.has(mapKey)) {
      read = this.#prefetched.has(mapKey) ? this.#prefetched.get(mapKey) : this.#fetch(mapKey)
      this.#reads.set(mapKey, read)
    }
    return read
  }

  /** Reads a key from etcd. The first response fixes the revision for all later reads. */
  async #fetch(mapKey: string): Promise<ReadResult> {
    const { connection, options } = this.#deps
    if (this.#revision === '0' && this.#firstRead !== undefined) await this.#firstRead
    const request = { key: toKeyBytes(mapKey), revision: this.#revision }
    const pending = connection.kv.range(request, options)
    this.#firstRead ??= pending
    const response = await pending.catch((error: unknown) => {
      this.#isRevisionCompacted ||= isCompacted(error)
      throw error
    })
    if (this.#revision === '0') this.#revision = response.header?.revision ?? '0'
    return firstKeyOf(response)
  }
}

function matchesWrite(stored: ReadResult, { value, lease }: BufferedWrite): boolean {
  if (value === undefined || stored === undefined) return value === stored
  return stored.value.equals(value) && (lease === undefined || lease === String(stored.lease))
}

const toKeyBytes = (mapKey: string): Buffer => Buffer.from(mapKey, 'latin1')

function firstKeyOf(response: RangeResponse | undefined): ReadResult {
  const [first] = response?.kvs ?? []
  return first && toStoredKey(first)
}

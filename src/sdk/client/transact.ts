// transact.ts: reads and writes of several keys as a program does them, committed together, after
// the software transactional memory of Go's client. All reads are of one revision. At the end they
// are compared with what is there: if another program was faster, the work is done again.
//
//     read a, b at 12      work, write c      commit: are a and b as at 12?  yes: c is written
//                                                            no: again, with a and b of the answer

import type { CallOptions } from '../../connection/calls.js'
import type { Connection } from '../../connection/connection.js'
import type { RangeResponse, TxnResponse } from '../../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { type Data, type StoredKey, toBuffer, toStoredKey } from './entry.js'
import { parseJson } from './json-values.js'
import { type Lease, leaseIdToDecimal } from './lease.js'
import type { ClientLink } from './link.js'
import type { RetrySettings } from './write.js'

/** What a function given to transact() reads and writes with. */
export interface Transacting {
  /** The value as text; undefined: there is no such key. What was written before is seen. */
  get(key: Data): Promise<string | undefined>
  /** The value, parsed. @throws SyntaxError when it is not JSON */
  getJson<T = unknown>(key: Data): Promise<T | undefined>
  /** Written when the function has ended, with all the others. A lease stays with its key. */
  put(key: Data, value: Data, options?: { lease?: Lease | string }): void
  /** The value as JSON. */
  putJson(key: Data, value: unknown, options?: { lease?: Lease | string }): void
  /** Deleted when the function has ended, with all the others. */
  delete(key: Data): void
}

type ReadResult = StoredKey | undefined

interface BufferedWrite {
  /** undefined: delete it. */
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
    let prefetched = new Map<string, ReadResult>()
    let revision = '0'
    for (let isRetry = false; ; isRetry = true) {
      const attempt = new TransactionAttempt(
        { link, prefix, connection, options },
        { prefetched, revision },
      )
      try {
        const result = await work(attempt)
        const response = await attempt.commit({ retry, isRetry })
        if (response !== undefined) link.recordHeader(response.header, settings)
        if (response?.succeeded !== false) return result
        // At once: what the answer says is new, and every moment makes it older.
        prefetched = attempt.readsFrom(response)
        revision = response.header?.revision ?? '0'
      } catch (error) {
        const isCompacted = error instanceof EtcdError && error.code === 'compacted'
        if (!isCompacted) throw error
        // The revision of its first read was compacted before the last one.
        prefetched = new Map()
        revision = '0'
      }
    }
  })
}

interface AttemptDeps {
  link: ClientLink
  prefix: Buffer
  connection: Connection
  options: CallOptions
}

class TransactionAttempt implements Transacting {
  readonly #deps: AttemptDeps
  /**
   * Keys as latin1, so that each is one text. What the last attempt knows is read without a call.
   */
  readonly #prefetched: ReadonlyMap<string, ReadResult>
  readonly #reads = new Map<string, Promise<ReadResult> | ReadResult>()
  readonly #writes = new Map<string, BufferedWrite>()
  /** Of all reads; '0' before the first one. */
  #revision: string
  #firstRead: Promise<unknown> | undefined

  constructor(
    deps: AttemptDeps,
    { prefetched, revision }: { prefetched: Map<string, ReadResult>; revision: string },
  ) {
    this.#deps = deps
    this.#prefetched = prefetched
    this.#revision = revision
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

  put(key: Data, value: Data, { lease }: { lease?: Lease | string } = {}): void {
    const id = lease === undefined ? undefined : leaseIdToDecimal(lease)
    this.#writes.set(this.#toMapKey(key), { value: toBuffer(value), lease: id })
  }

  putJson(key: Data, value: unknown, options?: { lease?: Lease | string }): void {
    this.put(key, JSON.stringify(value), options)
  }

  delete(key: Data): void {
    this.#writes.set(this.#toMapKey(key), { value: undefined, lease: undefined })
  }

  /** undefined: there is nothing to commit. All reads are of one revision anyway. */
  async commit({
    retry,
    isRetry,
  }: {
    retry: boolean
    isRetry: boolean
  }): Promise<TxnResponse | undefined> {
    if (this.#writes.size === 0) return undefined
    const { connection, options } = this.#deps
    // See bound-write.ts: each copy is bound to what was there before.
    if (retry) await Promise.all([...this.#writes.keys()].map((mapKey) => this.#read(mapKey)))
    const reads = await Promise.all(
      [...this.#reads].map(async ([mapKey, read]) => [mapKey, await read] as const),
    )
    const compare = reads.map(([mapKey, read]) => {
      const mod_revision = String(read?.modRevision ?? 0)
      return { key: toKeyBytes(mapKey), target: 2, mod_revision } as const
    })
    const stored = new Map(reads)
    const isAlreadyApplied = [...this.#writes].every(([mapKey, write]) =>
      matchesWrite(stored.get(mapKey), write),
    )
    // Of two copies the second one finds what the first one wrote.
    if (retry && isRetry && isAlreadyApplied) return undefined
    const success = [...this.#writes].map(([mapKey, { value, lease }]) => {
      const key = toKeyBytes(mapKey)
      if (value === undefined) return { request_delete_range: { key } }
      const leaseId = lease ?? String(stored.get(mapKey)?.lease ?? 0n)
      return { request_put: { key, value, lease: leaseId } }
    })
    const failure = reads.map(([mapKey]) => ({ request_range: { key: toKeyBytes(mapKey) } }))
    const txnOptions = { ...options, isRepeatable: retry }
    return connection.kv.txn({ compare, success, failure }, txnOptions)
  }

  /** What the answer to a commit that failed says of the keys that were read. */
  readsFrom({ responses }: TxnResponse): Map<string, ReadResult> {
    const mapKeys = [...this.#reads.keys()]
    return new Map(
      mapKeys.map((mapKey, index) => [mapKey, firstKeyOf(responses[index]?.response_range)]),
    )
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

  /** The first answer says which revision all others are of. */
  async #fetch(mapKey: string): Promise<ReadResult> {
    const { connection, options } = this.#deps
    if (this.#revision === '0' && this.#firstRead !== undefined) await this.#firstRead
    const request = { key: toKeyBytes(mapKey), revision: this.#revision }
    const pending = connection.kv.range(request, options)
    this.#firstRead ??= pending
    const response = await pending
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

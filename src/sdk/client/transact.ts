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
import { bytesOf, type Data, type StoredKey, storedKey } from './entry.js'
import { type Lease, leaseNumber } from './lease.js'
import type { ClientLink } from './link.js'
import { parsedJson } from './parsed.js'
import type { RetrySettings } from './writing.js'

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

type Read = StoredKey | undefined

interface Write {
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
    let known = new Map<string, Read>()
    let revision = '0'
    for (let isAgain = false; ; isAgain = true) {
      const attempt = new Attempt({ link, prefix, connection, options }, { known, revision })
      try {
        const result = await work(attempt)
        const answer = await attempt.commit({ retry, isAgain })
        if (answer !== undefined) link.hear(answer.header, settings)
        if (answer?.succeeded !== false) return result
        // At once: what the answer says is new, and every moment makes it older.
        known = attempt.readsIn(answer)
        revision = answer.header?.revision ?? '0'
      } catch (error) {
        const isGone = error instanceof EtcdError && error.code === 'compacted'
        if (!isGone) throw error
        // The revision of its first read was compacted before the last one.
        known = new Map()
        revision = '0'
      }
    }
  })
}

interface Parts {
  link: ClientLink
  prefix: Buffer
  connection: Connection
  options: CallOptions
}

class Attempt implements Transacting {
  readonly #parts: Parts
  /**
   * Keys as latin1, so that each is one text. What the last attempt knows is read without a call.
   */
  readonly #known: ReadonlyMap<string, Read>
  readonly #reads = new Map<string, Promise<Read> | Read>()
  readonly #writes = new Map<string, Write>()
  /** Of all reads; '0' before the first one. */
  #revision: string
  #first: Promise<unknown> | undefined

  constructor(parts: Parts, { known, revision }: { known: Map<string, Read>; revision: string }) {
    this.#parts = parts
    this.#known = known
    this.#revision = revision
  }

  async get(key: Data): Promise<string | undefined> {
    const name = this.#name(key)
    const written = this.#writes.get(name)
    if (written !== undefined) return written.value?.toString()
    return (await this.#read(name))?.value.toString()
  }

  async getJson<T = unknown>(key: Data): Promise<T | undefined> {
    const text = await this.get(key)
    return text === undefined ? undefined : parsedJson(key, text)
  }

  put(key: Data, value: Data, { lease }: { lease?: Lease | string } = {}): void {
    const id = lease === undefined ? undefined : leaseNumber(lease)
    this.#writes.set(this.#name(key), { value: bytesOf(value), lease: id })
  }

  putJson(key: Data, value: unknown, options?: { lease?: Lease | string }): void {
    this.put(key, JSON.stringify(value), options)
  }

  delete(key: Data): void {
    this.#writes.set(this.#name(key), { value: undefined, lease: undefined })
  }

  /** undefined: there is nothing to commit. All reads are of one revision anyway. */
  async commit({
    retry,
    isAgain,
  }: {
    retry: boolean
    isAgain: boolean
  }): Promise<TxnResponse | undefined> {
    if (this.#writes.size === 0) return undefined
    const { connection, options } = this.#parts
    // See bound-write.ts: each copy is bound to what was there before.
    if (retry) await Promise.all([...this.#writes.keys()].map((name) => this.#read(name)))
    const reads = await Promise.all(
      [...this.#reads].map(async ([name, read]) => [name, await read] as const),
    )
    const compare = reads.map(([name, read]) => {
      const mod_revision = String(read?.modRevision ?? 0)
      return { key: keyOf(name), target: 2, mod_revision } as const
    })
    const stored = new Map(reads)
    const isThere = [...this.#writes].every(([name, write]) => isSame(stored.get(name), write))
    // Of two copies the second one finds what the first one wrote.
    if (retry && isAgain && isThere) return undefined
    const success = [...this.#writes].map(([name, { value, lease }]) => {
      const key = keyOf(name)
      if (value === undefined) return { request_delete_range: { key } }
      const kept = lease ?? String(stored.get(name)?.lease ?? 0n)
      return { request_put: { key, value, lease: kept } }
    })
    const failure = reads.map(([name]) => ({ request_range: { key: keyOf(name) } }))
    const copies = { ...options, isRepeatable: retry }
    return connection.kv.txn({ compare, success, failure }, copies)
  }

  /** What the answer to a commit that failed says of the keys that were read. */
  readsIn({ responses }: TxnResponse): Map<string, Read> {
    const names = [...this.#reads.keys()]
    return new Map(names.map((name, at) => [name, firstOf(responses[at]?.response_range)]))
  }

  #name(key: Data): string {
    const { link, prefix } = this.#parts
    return link.keyBelow(prefix, key).toString('latin1')
  }

  async #read(name: string): Promise<Read> {
    let read = this.#reads.get(name)
    if (!this.#reads.has(name)) {
      read = this.#known.has(name) ? this.#known.get(name) : this.#ask(name)
      this.#reads.set(name, read)
    }
    return read
  }

  /** The first answer says which revision all others are of. */
  async #ask(name: string): Promise<Read> {
    const { connection, options } = this.#parts
    if (this.#revision === '0' && this.#first !== undefined) await this.#first
    const request = { key: keyOf(name), revision: this.#revision }
    const asked = connection.kv.range(request, options)
    this.#first ??= asked
    const answer = await asked
    if (this.#revision === '0') this.#revision = answer.header?.revision ?? '0'
    return firstOf(answer)
  }
}

function isSame(stored: Read, { value, lease }: Write): boolean {
  if (value === undefined || stored === undefined) return value === stored
  return stored.value.equals(value) && (lease === undefined || lease === String(stored.lease))
}

const keyOf = (name: string): Buffer => Buffer.from(name, 'latin1')

function firstOf(answer: RangeResponse | undefined): Read {
  const [first] = answer?.kvs ?? []
  return first && storedKey(first)
}

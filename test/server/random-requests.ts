// Generates seeded random requests for two servers that should return the same responses. There are
// few keys, so that requests affect each other. Revisions are mostly close to the current one and
// sometimes out of range.

import type { Connection } from '../../src/connection/connect.js'
import type { DeepPartial, RequestOp, TxnRequest } from '../../src/protocol/etcd/gen/rpc.js'

/** Returns a random integer from 0 up to, but not including, `limit`. */
export type Random = (limit: number) => number

/** What the responses so far have revealed about the state of the store. */
export interface KnownState {
  revision: number
  compactRevision: number
  /** Revisions that may contain deletions, which etcd 3.4 and 3.7 compact differently. */
  deletions: Set<number>
}

/** A generated request, with its method name and a function that sends it. */
export interface RandomRequest {
  name: string
  request: object
  send(connection: Connection): Promise<object>
}

const keys = ['a', 'b', 'ba', 'bb', 'c', '\xff', '\xff\xff', 'b\0'].map(bytes)
const ends = ['', '\0', 'b', 'bb', 'c', '\xff', 'a'].map(bytes)
const values = ['', 'v', 'w', 'x'.repeat(300), '\0\xff'].map(bytes)
const leaseIds = ['1', '2', '-3', '9223372036854775807']

function bytes(text: string): Buffer {
  return Buffer.from(text, 'latin1')
}

export function randomRequest(random: Random, known: KnownState): RandomRequest {
  const generator = new RequestGenerator(random, known)
  const kinds: (() => RandomRequest)[] = [
    ...Array(5).fill(() =>
      call('put', generator.put(), (connection, request) => connection.kv.put(request)),
    ),
    ...Array(6).fill(() =>
      call('range', generator.range(), (connection, request) => connection.kv.range(request)),
    ),
    ...Array(2).fill(() =>
      call('deleteRange', generator.deleteRange(), (connection, request) =>
        connection.kv.deleteRange(request),
      ),
    ),
    ...Array(6).fill(() =>
      call('txn', generator.txn(2), (connection, request) => connection.kv.txn(request)),
    ),
    () =>
      call('grant', generator.grant(), (connection, request) =>
        connection.lease.leaseGrant(request),
      ),
    () =>
      call('revoke', generator.leaseId(), (connection, request) =>
        connection.lease.leaseRevoke(request),
      ),
    () =>
      call('timeToLive', generator.timeToLive(), (connection, request) =>
        connection.lease.leaseTimeToLive(request),
      ),
    () => call('leases', {}, (connection) => connection.lease.leaseLeases()),
    () =>
      call('compact', generator.compact(), (connection, request) => connection.kv.compact(request)),
    () =>
      call('hashKV', generator.hashKv(), (connection, request) =>
        connection.maintenance.hashKV(request),
      ),
  ]
  const kind = kinds[random(kinds.length)]
  if (kind === undefined) throw new Error('out of range')
  return kind()
}

function call<T extends object>(
  name: string,
  request: T,
  send: (connection: Connection, request: T) => Promise<object>,
): RandomRequest {
  return { name, request, send: (connection) => send(connection, request) }
}

class RequestGenerator {
  readonly #random: Random
  readonly #known: KnownState
  /**
   * Whether the current transaction may use `ignore_value` and `ignore_lease`. A real etcd crashes
   * on a transaction that deletes an open-ended range and then puts one of those keys with
   * `ignore_value`, so each transaction uses only one of the two.
   */
  #allowsIgnoreFlags = true

  constructor(random: Random, known: KnownState) {
    this.#random = random
    this.#known = known
  }

  put() {
    return {
      key: this.#key(),
      value: this.#oneOf(values),
      prev_kv: this.#chance(3),
      ...(this.#chance(4) ? { lease: this.#oneOf(leaseIds) } : {}),
      ...(this.#shouldSetIgnoreFlag()
        ? { ignore_value: true, value: this.#oneOf(values.slice(0, 2)) }
        : {}),
      ...(this.#shouldSetIgnoreFlag() ? { ignore_lease: true } : {}),
    }
  }

  range() {
    const filters = ['min_mod', 'max_mod', 'min_create', 'max_create'] as const
    const filtered = filters.filter(() => this.#chance(12))
    return {
      ...this.#interval(),
      limit: this.#chance(2) ? String(this.#random(4)) : '-1',
      revision: this.#chance(3) ? this.#revision() : '0',
      sort_order: this.#oneOf([0, 0, 1, 2] as const),
      sort_target: this.#oneOf([0, 0, 1, 2, 3, 4] as const),
      serializable: this.#chance(3),
      keys_only: this.#chance(5),
      count_only: this.#chance(8),
      ...Object.fromEntries(filtered.map((name) => [`${name}_revision`, this.#revision()])),
    }
  }

  deleteRange() {
    return { ...this.#interval(), prev_kv: this.#chance(2) }
  }

  txn(depth: number): DeepPartial<TxnRequest> {
    this.#allowsIgnoreFlags = this.#chance(2)
    return this.#txn(depth)
  }

  #txn(depth: number): DeepPartial<TxnRequest> {
    const some = <T>(max: number, make: () => T): T[] =>
      Array.from({ length: this.#random(max + 1) }, make)
    return {
      compare: some(2, () => this.#compare()),
      success: some(3, () => this.#op(depth)),
      failure: some(2, () => this.#op(depth)),
    }
  }

  /** Uses only long TTLs, because short leases would expire during the test. */
  grant() {
    const TTL = this.#oneOf(['1000', '100000', '9000000000', '9000000001'])
    return { ...this.leaseId(), TTL }
  }

  leaseId() {
    return { ID: this.#oneOf(leaseIds) }
  }

  timeToLive() {
    return { ...this.leaseId(), keys: true }
  }

  compact() {
    const { deletions, revision } = this.#known
    const at = this.#chance(3) ? Number(this.#revision()) : revision - this.#random(30)
    // Without `physical`, a real etcd keeps hashing the removed revisions until its next commit.
    return { revision: String(deletions.has(at) ? revision + 1 : at), physical: true }
  }

  /** Avoids the compaction revision itself, which old servers reject. */
  hashKv() {
    const { compactRevision, revision } = this.#known
    const span = revision - Math.max(compactRevision, 0)
    return { revision: String(this.#chance(2) || span <= 0 ? 0 : revision - this.#random(span)) }
  }

  #compare() {
    const number = String(this.#random(4))
    const operands = [
      { target: 0, version: number },
      { target: 1, create_revision: this.#chance(2) ? '0' : this.#revision() },
      { target: 2, mod_revision: this.#revision() },
      { target: 3, value: this.#oneOf(values) },
      { target: 4, lease: this.#chance(2) ? '0' : this.#oneOf(leaseIds) },
      { target: 3, version: number },
    ] as const
    return {
      ...(this.#chance(4) ? this.#interval() : { key: this.#key() }),
      result: this.#oneOf([0, 0, 1, 2, 3] as const),
      ...this.#oneOf(operands),
    }
  }

  #op(depth: number): DeepPartial<RequestOp> {
    const kinds = [
      () => ({ request_put: this.put() }),
      () => ({ request_put: this.put() }),
      () => ({ request_range: this.range() }),
      () => ({
        request_delete_range: this.#allowsIgnoreFlags ? this.#closedDelete() : this.deleteRange(),
      }),
      () => (depth > 0 ? { request_txn: this.#txn(depth - 1) } : { request_put: this.put() }),
      () => (this.#chance(10) ? {} : { request_range: this.range() }),
    ]
    return this.#oneOf(kinds)()
  }

  #closedDelete() {
    return { key: this.#key(), range_end: this.#oneOf(ends.filter((end) => end[0] !== 0)) }
  }

  #shouldSetIgnoreFlag(): boolean {
    return this.#chance(6) && this.#allowsIgnoreFlags
  }

  #interval() {
    return { key: this.#key(), range_end: this.#oneOf(ends) }
  }

  #key(): Buffer {
    return this.#chance(60) ? bytes('') : this.#oneOf(keys)
  }

  /** Returns a revision that is usually readable. */
  #revision(): string {
    const { revision, compactRevision } = this.#known
    if (this.#chance(10)) return this.#oneOf(['-1', '0', '1', String(revision + 1)])
    return String(Math.max(compactRevision - 1, revision - this.#random(25)))
  }

  #chance(oneIn: number): boolean {
    return this.#random(oneIn) === 0
  }

  #oneOf<T>(all: readonly T[]): T {
    const one = all[this.#random(all.length)]
    if (one === undefined) throw new Error('nothing to choose from')
    return one
  }
}

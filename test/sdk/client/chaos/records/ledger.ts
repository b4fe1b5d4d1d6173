// A `Ledger` is the only writer of the keys under one prefix, and records every change that it
// makes. The record comes from the responses to the writes, so it depends on no watch.
import assert from 'node:assert/strict'
import type { DeepPartial, RequestOp } from '../../../../../src/protocol/etcd/gen/rpc.js'
import { prefixRange } from '../../../../../src/protocol/etcd/key-range.js'
import type { ChaosCluster } from '../cluster.js'
import { type History, type KeyChange, stateAt } from './history.js'

/** A key without the ledger's prefix, and its new value or undefined to delete it. */
export type Write = readonly [name: string, value: string | undefined]

export class Ledger {
  readonly prefix: string
  /** The history of the cluster, followed by those that restores have abandoned. */
  readonly histories: [KeyChange[], ...History[]] = [[]]
  readonly #cluster: ChaosCluster
  #writeCount = 0

  constructor(cluster: ChaosCluster, prefix: string) {
    this.#cluster = cluster
    this.prefix = prefix
  }

  get history(): History {
    return this.histories[0]
  }

  get restoreCount(): number {
    return this.histories.length - 1
  }

  /** The revision of the last write. */
  get revision(): number {
    return this.history.at(-1)?.revision ?? 0
  }

  /**
   * Applies the writes and `otherOperations` in one transaction, exactly once, and returns its
   * revision. A key that the transaction creates shows whether an earlier attempt was applied.
   */
  async write(writes: readonly Write[], otherOperations: DeepPartial<RequestOp>[] = []) {
    const changes = writes
      .map(([name, value]) => ({ key: this.prefix + name, value }))
      .filter(({ key, value }) => value !== undefined || this.#exists(key))
    const key = Buffer.from(`ledger/${this.prefix}${++this.#writeCount}`)
    const { header, succeeded, responses } = await this.#cluster.call('a write', ({ kv }, call) =>
      kv.txn(
        {
          compare: [{ key, target: 1, result: 0, create_revision: '0' }],
          success: [{ request_put: { key } }, ...changes.map(toOperation), ...otherOperations],
          failure: [{ request_range: { key } }],
        },
        call,
      ),
    )
    const earlierAttempt = responses[0]?.response_range?.kvs[0]
    const revision = Number(succeeded ? header?.revision : earlierAttempt?.create_revision)
    this.histories[0].push(...changes.map((change) => ({ revision, ...change })))
    return revision
  }

  /**
   * Writes a new value to the key that sorts last, so a consumer that has received this change, as
   * an event or in a listing, is up to date.
   */
  writeMarker(otherOperations: DeepPartial<RequestOp>[] = []): Promise<number> {
    return this.write([['~marker', `m${this.#writeCount}`]], otherOperations)
  }

  /** Records that the cluster was restored to `revision`. */
  rewind(revision: number): void {
    this.histories.unshift(this.history.filter((change) => change.revision <= revision))
  }

  /** Checks that the store has the recorded keys, and returns them with their values. */
  async verify(): Promise<Map<string, string | undefined>> {
    const range = prefixRange(Buffer.from(this.prefix))
    const { kvs } = await this.#cluster.call('a read', ({ kv }, call) => kv.range(range, call))
    const stored = kvs.map(({ key, value, mod_revision }) => ({
      revision: Number(mod_revision),
      key: key.toString(),
      value: value.toString(),
    }))
    assert.deepEqual(stored, stateAt(this.history))
    return new Map(stored.map(({ key, value }) => [key, value]))
  }

  #exists(key: string): boolean {
    return this.history.findLast((change) => change.key === key)?.value !== undefined
  }
}

const toOperation = ({ key, value }: Omit<KeyChange, 'revision'>): DeepPartial<RequestOp> =>
  value === undefined
    ? { request_delete_range: { key: Buffer.from(key) } }
    : { request_put: { key: Buffer.from(key), value: Buffer.from(value) } }

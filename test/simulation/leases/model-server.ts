// `ModelServer` has the keys and leases of a cluster. It expires each lease at the earliest time
// that etcd may, by the true time.
import type { Timer } from '../../../src/platform/time/clock.js'
import { Event_EventType, KeyValue } from '../../../src/protocol/etcd/gen/kv.js'
import {
  type PutRequest,
  type RangeRequest,
  RangeResponse,
  type TxnRequest,
  TxnResponse,
  WatchResponse,
} from '../../../src/protocol/etcd/gen/rpc.js'
import type { VirtualTime } from '../virtual-time.js'

export class ModelServer {
  /** The events of all keys, in the order of their revisions. */
  readonly history: WatchResponse[] = []
  readonly watchers = new Set<(response: WatchResponse) => void>()
  readonly #time: VirtualTime
  readonly #leases = new Map<string, { TTL: string; timer?: Timer }>()
  #keys: KeyValue[] = []
  #revision = 1
  #leaseCount = 0

  constructor(time: VirtualTime) {
    this.#time = time
  }

  get newestLeaseId(): string {
    return String(this.#leaseCount)
  }

  hasLease(ID: string): boolean {
    return this.#leases.has(ID)
  }

  grant(TTL: string): { ID: string; TTL: string } {
    const ID = String(++this.#leaseCount)
    this.#leases.set(ID, { TTL })
    return this.renew(ID)
  }

  renew(ID: string): { ID: string; TTL: string } {
    const lease = this.#leases.get(ID)
    if (lease === undefined) return { ID, TTL: '0' }
    lease.timer?.cancel()
    lease.timer = this.#time.after(Number(lease.TTL) * 1000, () => this.revoke(ID))
    return { ID, TTL: lease.TTL }
  }

  revoke(ID: string): void {
    this.#leases.delete(ID)
    for (const { key, lease } of this.#keys) if (lease === ID) this.delete(key)
  }

  put({ key, value, lease }: Partial<PutRequest>): void {
    const mod_revision = String(++this.#revision)
    const kv = KeyValue.fromPartial({ key, value, lease, mod_revision })
    kv.create_revision = this.#find(kv.key)?.create_revision ?? mod_revision
    this.#keys = [...this.#keys.filter((other) => !other.key.equals(kv.key)), kv]
    this.#publish(Event_EventType.PUT, kv)
  }

  delete(key: Buffer): void {
    const kv = this.#find(key)
    if (kv === undefined) return
    this.#keys = this.#keys.filter((other) => other !== kv)
    this.#revision++
    this.#publish(Event_EventType.DELETE, kv)
  }

  /** The simulation has only one prefix, so a range with an end has every key. */
  range(request: Partial<RangeRequest>): RangeResponse {
    const { key, range_end, limit, sort_order, max_create_revision = Infinity } = request
    const direction = sort_order === 2 ? -1 : 1
    const kvs = this.#keys
      .filter((kv) => range_end !== undefined || key?.equals(kv.key))
      .filter((kv) => Number(kv.create_revision) <= Number(max_create_revision))
      .sort((a, b) => direction * (Number(a.create_revision) - Number(b.create_revision)))
      .slice(0, Number(limit ?? Infinity))
    return RangeResponse.fromPartial({ header: this.#header(), kvs })
  }

  txn({ compare, success, failure = [] }: TxnRequest): TxnResponse {
    const succeeded = compare.every(({ key, target, create_revision, mod_revision }) =>
      target === 1
        ? (this.#find(key)?.create_revision ?? '0') === create_revision
        : (this.#find(key)?.mod_revision ?? '0') === mod_revision,
    )
    const responses = (succeeded ? success : failure).map(({ request_put, request_range }) => {
      if (request_put !== undefined) this.put(request_put)
      return request_range === undefined ? {} : { response_range: this.range(request_range) }
    })
    return TxnResponse.fromPartial({ header: this.#header(), succeeded, responses })
  }

  #find(key: Buffer): KeyValue | undefined {
    return this.#keys.find((kv) => kv.key.equals(key))
  }

  #header(): { revision: string } {
    return { revision: String(this.#revision) }
  }

  #publish(type: Event_EventType, kv: KeyValue): void {
    const response = WatchResponse.fromPartial({ header: this.#header(), events: [{ type, kv }] })
    this.history.push(response)
    for (const watcher of this.watchers) watcher(response)
  }
}

// `LeaseTracker` recognizes the changes after which the TTL of a lease may be another than before.
// A client may revoke a lease and grant it again under the same ID, and no change reports that. But
// a lease cannot end while it has a key, so the tracker remembers one key for each lease.
import type { Change } from '../../../protocol/etcd/key-value-view.js'

/** When more leases than this are tracked, they are forgotten, and count as new if they recur. */
const maxTrackedLeases = 100_000

export class LeaseTracker {
  readonly #leases = new Set<bigint>()
  /** The lease of each remembered key. The keys are latin1 strings. */
  readonly #leaseByKey = new Map<string, bigint>()

  /** The leases that are known to have existed without interruption since they were new. */
  get leases(): ReadonlySet<bigint> {
    return this.#leases
  }

  /** Takes note of the next change, and returns its lease if that may be a new one. */
  add({ isDeletion, pair }: Change): bigint | undefined {
    const lease = isDeletion ? 0n : pair.lease
    if (lease === 0n && this.#leases.size === 0) return undefined
    const key = pair.key.toString('latin1')
    const previous = this.#leaseByKey.get(key)
    if (previous !== undefined && previous !== lease) {
      this.#leaseByKey.delete(key)
      this.#leases.delete(previous)
    }
    if (lease === 0n || this.#leases.has(lease)) return undefined
    if (this.#leases.size >= maxTrackedLeases) this.clear()
    this.#leases.add(lease)
    this.#leaseByKey.set(key, lease)
    return lease
  }

  clear(): void {
    this.#leases.clear()
    this.#leaseByKey.clear()
  }
}

// `LeaseGrants` decides which recorded TTL each lease had at one revision. A client may revoke a
// lease and grant its ID again, and no change reports that. But a lease cannot end while it has a
// key, so a TTL is certain for the period in which the lease had keys without interruption.
//
// A lock gives its lease many short periods, most of them without a recorded TTL. Such a period
// gets the TTL of the periods before and after it, if those agree.
import type { KeyValueView } from '../../../protocol/etcd/key-value-view.js'

export type Ttls = ReadonlyMap<bigint, number>

interface LeaseState {
  keyCount: number
  /** The TTL that was recorded since the latest period began. */
  ttl: number | undefined
  /** The last TTL that was recorded before that period. */
  earlierTtl: number | undefined
  /** Whether yet another period has begun after the revision. */
  isSuperseded: boolean
}

export class LeaseGrants {
  readonly #leases = new Map<bigint, LeaseState>()
  /** The lease of each key that has one. The keys are latin1 strings. */
  readonly #leaseByKey = new Map<string, LeaseState>()
  /** The leases that have keys at the revision, and no TTL yet. It is set after the revision. */
  #awaited: Set<LeaseState> | undefined
  readonly #unknown = new Set<LeaseState>()
  #hasChanges = false

  /** `ttls` and `leaseByKey` are those of the snapshot. Keys may be left out. */
  constructor(ttls: Ttls, leaseByKey: ReadonlyMap<string, bigint>) {
    for (const [lease, ttl] of ttls) this.#stateOf(lease).ttl = ttl
    for (const [key, lease] of leaseByKey) this.#attach(key, this.#stateOf(lease))
  }

  /** Whether further changes can affect the result. */
  get needsChanges(): boolean {
    return this.#awaited?.size !== 0
  }

  /** Takes note of the next change. `lease` is 0 for a deletion. */
  addChange({ bytes, keyFrom, keyTo }: KeyValueView, lease: bigint): void {
    this.#hasChanges = true
    if (lease === 0n && this.#leaseByKey.size === 0) return
    const key = bytes.toString('latin1', keyFrom, keyTo)
    const previous = this.#leaseByKey.get(key)
    const state = lease === 0n ? undefined : this.#stateOf(lease)
    if (state === previous) return
    if (previous !== undefined) previous.keyCount--
    if (state === undefined) return void this.#leaseByKey.delete(key)
    if (state.keyCount === 0 && this.#awaited !== undefined) state.isSuperseded = true
    else if (state.keyCount === 0) {
      state.earlierTtl = state.ttl ?? state.earlierTtl
      state.ttl = undefined
    }
    this.#attach(key, state)
  }

  addTtl(lease: bigint, ttl: number): void {
    const state = this.#stateOf(lease)
    // A TTL that precedes all changes may be older than that of the snapshot.
    if (!this.#hasChanges) state.ttl ??= ttl
    else if (this.#awaited === undefined) state.ttl = ttl
    else if (!this.#awaited.delete(state)) state.ttl ??= state.earlierTtl ?? ttl
    else if (!state.isSuperseded || state.earlierTtl === ttl) {
      state.ttl = ttl
      this.#unknown.delete(state)
    }
  }

  /** Takes note that all changes up to the revision have been added. */
  passRevision(): void {
    if (this.#awaited !== undefined) return
    for (const state of this.#leases.values()) {
      if (state.keyCount > 0 && state.ttl === undefined) this.#unknown.add(state)
    }
    this.#awaited = new Set(this.#unknown)
  }

  /** Returns the TTLs, without those of leases that have keys and an uncertain TTL. */
  finish(): Ttls {
    this.passRevision()
    const ttls = new Map<bigint, number>()
    for (const [lease, state] of this.#leases) {
      const ttl = state.ttl ?? state.earlierTtl
      if (ttl !== undefined && !this.#unknown.has(state)) ttls.set(lease, ttl)
    }
    return ttls
  }

  #attach(key: string, state: LeaseState): void {
    state.keyCount++
    this.#leaseByKey.set(key, state)
  }

  #stateOf(lease: bigint): LeaseState {
    let state = this.#leases.get(lease)
    if (state === undefined) {
      state = { keyCount: 0, ttl: undefined, earlierTtl: undefined, isSuperseded: false }
      this.#leases.set(lease, state)
    }
    return state
  }
}

// `BackupCluster` is the model of etcd with the load of the backup simulation. It remembers every
// state that it ever had, and when, so that the checks know what a read must return.
import { ModelCluster } from '../etcd-model/cluster.js'
import { type History, isPut, type ModelEvent, type Write } from '../etcd-model/history.js'
import type { VirtualTime } from '../virtual-time.js'

/** An event as it is read from a backup. */
export type StoredWrite = Pick<ModelEvent, 'revision' | 'key' | 'value' | 'lease'>

/** A revision of one history of the model. The histories are numbered from 0. */
export interface ModelPosition {
  readonly history: number
  readonly revision: number
}

export interface RestoreOptions {
  /**
   * Whether the applied index falls relative to the revision. It does in a cluster that has run for
   * a while, but need not after an earlier restore.
   */
  readonly isVisible: boolean
  /**
   * What clients write before the agent can connect: nothing, or enough to reach the revision
   * before the restore again. With `identical`, the puts at that revision are the same as before.
   */
  readonly refill: 'none' | 'different' | 'identical'
}

const keyCount = 6

/** Each grant has a TTL of its own, and none has the default of a restore. */
const firstTtlSeconds = 1000

export class BackupCluster extends ModelCluster {
  readonly #random: (limit: number) => number
  readonly #histories = [this.history]
  /** Each position with the time at which it became the current one. */
  readonly #timeline = [{ history: 0, revision: 1, since: Number.NEGATIVE_INFINITY }]
  #lastLease = 0
  #lastUsers = 0
  #lastTtl = firstTtlSeconds

  constructor(time: VirtualTime, random: (limit: number) => number) {
    super(() => time.now, { revisionsPerResponse: () => 1 + random(30) })
    this.#random = random
  }

  get position(): ModelPosition {
    return { history: this.#histories.length - 1, revision: this.revision }
  }

  override commit(writes: readonly Write[]): void {
    super.commit(writes)
    this.#timeline.push({ ...this.position, since: this.now() })
  }

  /** Puts or deletes a random key. Some transactions change up to three, in key order. */
  write(): void {
    const random = this.#random
    const keys = Array.from({ length: random(4) === 0 ? 3 : 1 }, () => `k${random(keyCount)}`)
    const change = (key: string): Write =>
      random(4) === 0 && this.history.state.has(key)
        ? { key }
        : this.#createPut(key, { isLeased: random(3) === 0 })
    this.commit([...new Set(keys)].sort().map(change))
  }

  put(key: string, options: { isLeased: boolean }): void {
    this.commit([this.#createPut(key, options)])
  }

  #createPut(key: string, { isLeased }: { isLeased: boolean }): Write {
    const { history, revision } = this.position
    // Values fill much of a snapshot, so that a flipped bit often hits one.
    const name = `${this.history.clusterId}-${history}-${revision + 1}`
    const value = name.padEnd(this.#random(400), '.')
    return { key, value, lease: isLeased ? this.#grant(++this.#lastLease) : 0 }
  }

  /** Ends the lease of a key by deleting the key, and grants the same ID again with another TTL. */
  regrant(): void {
    const leased = liveWrites(this.history.events).find(({ lease }) => lease !== 0)
    if (leased === undefined) return
    this.commit([{ key: leased.key }])
    this.commit([{ key: leased.key, value: 'regranted', lease: this.#grant(leased.lease) }])
  }

  /** Writes a key again with its lease. */
  renew(key: string): void {
    this.commit([{ key, value: 'renewed', lease: this.history.state.get(key)?.lease ?? 0 }])
  }

  #grant(lease: number): number {
    this.ttls.set(lease, [...(this.ttls.get(lease) ?? []), ++this.#lastTtl])
    return lease
  }

  /** Changes a value without a new revision, as a member with a bad disk would. */
  corruptLastWrite(): void {
    Object.assign(this.history.events.findLast(isPut) ?? {}, { value: 'corrupt' })
  }

  changeUsers(): void {
    this.users = ++this.#lastUsers
    this.authRevision++
  }

  /** Gives the cluster other users at the same auth revision, as a restore can. */
  replaceUsers(): void {
    if (this.users > 0) this.users = ++this.#lastUsers
  }

  /** Compacts at `revision`, or else at one of the last three revisions. */
  override compact(revision = this.revision - this.#random(3)): void {
    super.compact(revision)
  }

  /** Starts a new history from an earlier state, or from an empty store if `revision` is 1. */
  restore(revision: number, { isVisible, refill }: RestoreOptions): void {
    const lost = this.history
    const { events } = lost.revisions[lost.revision]
    this.restoreTo(revision, { lostIndexes: Number(isVisible) })
    this.history.compactRevision = 0
    this.#histories.push(this.history)
    this.#timeline.push({ ...this.position, since: this.now() })
    while (refill !== 'none' && this.revision < lost.revision) {
      const isLast = this.revision + 1 === lost.revision
      if (isLast && refill === 'identical' && events.every(isPut)) this.commit(events)
      else this.write()
    }
  }

  /**
   * Returns the positions at `revision`, from `history` on, at which the keys were those that
   * `writes` lead to. A restore that changes no stored revision may continue a backup's history.
   */
  findState({ history, revision }: ModelPosition, writes: readonly StoredWrite[]): ModelPosition[] {
    const keys = liveWrites(writes)
    return this.#histories.flatMap(({ revisions }, number) => {
      const state = number >= history ? revisions[revision]?.state : undefined
      const isMatch =
        state?.size === keys.length && keys.every((it) => isSame(it, state.get(it.key)))
      return isMatch ? { history: number, revision } : []
    })
  }

  /** Returns whether `writes` are in order, and all took place from `history` on. */
  hadWrites(
    { history }: ModelPosition,
    writes: readonly StoredWrite[],
    { isOneHistory }: { isOneHistory: boolean },
  ): boolean {
    const histories = this.#histories.slice(history)
    const has = ({ revisions }: History, write: StoredWrite): boolean =>
      revisions[write.revision]?.events.some((event) => isSame(write, event))
    const precedes = (a: StoredWrite, b: StoredWrite): boolean =>
      a.revision < b.revision || (a.revision === b.revision && a.key < b.key)
    if (writes.some((write, at) => at > 0 && !precedes(writes[at - 1], write))) return false
    return isOneHistory
      ? histories.some((all) => writes.every((write) => has(all, write)))
      : writes.every((write) => histories.some((all) => has(all, write)))
  }

  /** Returns whether the position was the current one at some time from `from` to `to`. */
  wasCurrent(
    { history, revision }: ModelPosition,
    { from, to }: { from: number; to: number },
  ): boolean {
    return this.#timeline.some((entry, index) => {
      const until = this.#timeline[index + 1]?.since ?? Number.POSITIVE_INFINITY
      const isSame = entry.history === history && entry.revision === revision
      return isSame && entry.since <= to && until >= from
    })
  }
}

const isSame = (a: StoredWrite, b: StoredWrite | undefined): boolean =>
  (['revision', 'key', 'value', 'lease'] as const).every((field) => a[field] === b?.[field])

/** Returns the last put of each key that exists after `writes`, in key order. */
export function liveWrites(writes: readonly StoredWrite[]): StoredWrite[] {
  const latest = new Map(writes.map((write) => [write.key, write]))
  return [...latest.values()].filter(isPut).sort((a, b) => (a.key < b.key ? -1 : 1))
}

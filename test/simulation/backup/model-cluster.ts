// `ModelCluster` is the cluster of the backup simulation. It remembers every state that it ever
// had, and when, so that the checks know what a read must return. `model-connection.ts` serves the
// calls of a backup agent from it.
import type { VirtualTime } from '../virtual-time.js'

/** A put, or a deletion if `value` is undefined. */
export interface Write {
  readonly revision: number
  readonly key: string
  readonly value: string | undefined
  /** The ID of the key's lease, or 0. */
  readonly lease: number
}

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
   * before the restore again. With `identical`, the write at that revision is the same as before.
   */
  readonly refill: 'none' | 'different' | 'identical'
}

const keyCount = 6

/** Each grant has a TTL of its own, and none has the default of a restore. */
const firstTtlSeconds = 1000

export class ModelCluster {
  readonly id: number
  /** The revision of the last compaction, or -1. */
  compactRevision = -1
  /** The applied Raft index minus the revision. */
  appliedIndexOffset = 1000
  /** A number that identifies the users and roles. At 0, authentication is disabled. */
  users = 0
  authRevision = 0
  /** Called after each write and restore. */
  readonly listeners = new Set<() => void>()
  readonly #time: VirtualTime
  readonly #random: (limit: number) => number
  /** The writes of each history. The first has revision 2. */
  readonly #histories: Write[][] = [[]]
  /** Each position with the time at which it became the current one. */
  readonly #timeline: (ModelPosition & { since: number })[] = [
    { history: 0, revision: 1, since: Number.NEGATIVE_INFINITY },
  ]
  #lastLease = 0
  #lastUsers = 0
  #lastTtl = firstTtlSeconds
  /** The TTLs with which each lease ID was granted, oldest first. */
  readonly #ttls = new Map<number, number[]>()

  constructor(time: VirtualTime, random: (limit: number) => number, { id = 1 } = {}) {
    this.id = id
    this.#time = time
    this.#random = random
  }

  get position(): ModelPosition {
    return { history: this.#histories.length - 1, revision: this.writes.length + 1 }
  }

  /** The writes of the current history. */
  get writes(): readonly Write[] {
    return this.#histories.at(-1) ?? []
  }

  /** The leases that exist. A lease ends when its last key is overwritten or deleted. */
  get leases(): number[] {
    return leasesOf(this.writes)
  }

  /** Returns the TTLs with which a lease ID was granted. The last is the current one. */
  ttlsOf(lease: number): readonly number[] {
    return this.#ttls.get(lease) ?? []
  }

  /** Puts or deletes a random key. */
  write(): void {
    const key = `k${this.#random(keyCount)}`
    const isDeletion =
      this.#random(4) === 0 && liveWrites(this.writes).some((one) => one.key === key)
    if (isDeletion) this.#append({ key, value: undefined, lease: 0 })
    else this.put(key, { isLeased: this.#random(3) === 0 })
  }

  /** Ends the lease of a key by deleting the key, and grants the same ID again with another TTL. */
  regrant(): void {
    const leased = liveWrites(this.writes).find(({ lease }) => lease !== 0)
    if (leased === undefined) return
    this.#append({ key: leased.key, value: undefined, lease: 0 })
    this.#append({ key: leased.key, value: 'regranted', lease: this.#grant(leased.lease) })
  }

  /** Writes a key again with its lease. */
  renew(key: string): void {
    const lease = liveWrites(this.writes).find((write) => write.key === key)?.lease ?? 0
    this.#append({ key, value: 'renewed', lease })
  }

  #grant(lease: number): number {
    this.#ttls.set(lease, [...this.ttlsOf(lease), ++this.#lastTtl])
    return lease
  }

  put(key: string, { isLeased }: { isLeased: boolean }): void {
    const { history, revision } = this.position
    // Values fill much of a snapshot, so that a flipped bit often hits one.
    const value = `${this.id}-${history}-${revision + 1}`.padEnd(this.#random(400), '.')
    this.#append({ key, value, lease: isLeased ? this.#grant(++this.#lastLease) : 0 })
  }

  #append(write: Omit<Write, 'revision'>): void {
    this.#histories.at(-1)?.push({ ...write, revision: this.position.revision + 1 })
    this.#advance()
  }

  /** Changes a value without a new revision, as a member with a bad disk would. */
  corruptLastWrite(): void {
    const last = this.#histories.at(-1)?.pop()
    if (last !== undefined) this.#histories.at(-1)?.push({ ...last, value: 'corrupt' })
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
  compact(revision = this.position.revision - this.#random(3)): void {
    if (revision > 1) this.compactRevision = Math.max(this.compactRevision, revision)
  }

  /** Starts a new history from an earlier state, or from an empty store if `revision` is 1. */
  restore(revision: number, { isVisible, refill }: RestoreOptions): void {
    const last = this.writes.at(-1)
    this.#histories.push(this.writes.slice(0, revision - 1))
    this.compactRevision = -1
    if (isVisible) this.appliedIndexOffset--
    this.#advance()
    if (refill === 'none' || last === undefined) return
    while (this.position.revision < last.revision) {
      const isLast = this.position.revision + 1 === last.revision
      if (isLast && refill === 'identical' && last.value !== undefined) this.#append(last)
      else this.write()
    }
  }

  #advance(): void {
    this.#timeline.push({ ...this.position, since: this.#time.now })
    for (const listener of this.listeners) listener()
  }

  /** Returns the writes up to a position, or undefined if the cluster never reached it. */
  writesUntil({ history, revision }: ModelPosition): Write[] | undefined {
    const writes = this.#histories[history] ?? []
    return revision > writes.length + 1 ? undefined : writes.slice(0, revision - 1)
  }

  /**
   * Returns the positions at `revision`, from `history` on, at which the keys were those that
   * `writes` lead to. A restore that changes no stored revision may continue a backup's history.
   */
  findState({ history, revision }: ModelPosition, writes: readonly Write[]): ModelPosition[] {
    const state = JSON.stringify(liveWrites(writes), writeFields)
    return [...this.#histories.keys()]
      .slice(history)
      .map((number) => ({ history: number, revision }))
      .filter((position) => {
        const expected = this.writesUntil(position)
        return expected && JSON.stringify(liveWrites(expected), writeFields) === state
      })
  }

  /** Returns whether `writes` are in order, and all took place from `history` on. */
  hadWrites(
    { history }: ModelPosition,
    writes: readonly Write[],
    { isOneHistory }: { isOneHistory: boolean },
  ): boolean {
    const histories = this.#histories.slice(history)
    const has = (all: readonly Write[], write: Write): boolean =>
      writeFields.every((field) => all[write.revision - 2]?.[field] === write[field])
    if (writes.some(({ revision }, at) => revision <= (writes[at - 1]?.revision ?? 0))) return false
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

const writeFields: (keyof Write)[] = ['revision', 'key', 'value', 'lease']

/** Returns the last put of each key that exists after `writes`, in key order. */
export function liveWrites(writes: readonly Write[]): Write[] {
  const latest = new Map(writes.map((write) => [write.key, write]))
  return [...latest.values()]
    .filter(({ value }) => value !== undefined)
    .sort((a, b) => (a.key < b.key ? -1 : 1))
}

/** Returns the leases of the keys that exist after `writes`, in ascending order. */
export const leasesOf = (writes: readonly Write[]): number[] =>
  liveWrites(writes)
    .flatMap(({ lease }) => (lease === 0 ? [] : lease))
    .sort((a, b) => a - b)

// follower.ts: keeps a backup of a cluster up to date until it is told to stop. Each connection to
// the cluster is a session of its own, which begins with the question whether this is still the
// cluster whose changes we have. What breaks a session is told, and the next one goes on where the
// backup ends.

import { LargeAnswerError } from '../../connection/change-stream.js'
import { CompactedError } from '../../connection/errors.js'
import { pause } from '../../connection/retry.js'
import { isFull } from '../../platform/system-error.js'
import type { Change } from '../../protocol/etcd/pair.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { BucketError } from '../s3/errors.js'
import { NewerFormatError } from './begin.js'
import {
  authOf,
  compactedAt,
  type FollowedCluster,
  otherHistory,
  positionOf,
  revisionOf,
  ttlsOf,
} from './cluster.js'
import { keysName } from './file-names.js'
import { Journal, type JournalParts, type Place } from './journal.js'
import { writeIndex } from './key-index.js'
import { type Batch, Lanes, sizeOf } from './lanes.js'
import { isSame, type Seam, seamAfter } from './seam.js'
import { SecondWriterError, type Store } from './store.js'
import { takeSnapshot } from './take-snapshot.js'

export interface FollowParts extends JournalParts {
  /** Told where to ask how far the backup reaches. */
  onOpen?(journal: Pick<Journal, 'reach'>): void
  readonly connection: FollowedCluster
  readonly snapshotEveryMs: number
  /** Where finished files are read again; `store` if it is left out. */
  readonly reading?: Store
}

/** Another session is due, and nobody needs to know. */
class AnotherStream extends Error {}

/** Between two sessions; doubles as long as none of them brings anything. */
const retryMsMin = 100
const retryMsMax = 5000

/** Resolves when the signal is aborted. Throws what no other try would mend. */
export async function follow(parts: FollowParts): Promise<void> {
  const { signal, clock, tell } = parts
  const journal = await Journal.open(parts)
  parts.onOpen?.(journal)
  try {
    let retryMs = retryMsMin
    let isFragmented = false
    while (!signal.aborted) {
      const before = journal.place
      try {
        await new Session(parts, journal, { isFragmented }).run()
      } catch (error) {
        if (signal.aborted) return
        if (isFinal(error)) throw explained(error)
        isFragmented = error instanceof LargeAnswerError
        if (journal.place?.last !== before?.last) retryMs = retryMsMin
        const isPlanned = isFragmented || error instanceof AnotherStream
        if (!isPlanned) tell(`${messageOf(error)}: tries again`)
        await pause({ clock }, retryMs, { signal }).catch(() => {})
        retryMs = Math.min(2 * retryMs, retryMsMax)
      }
    }
  } finally {
    await journal.close()
  }
}

const messageOf = (error: unknown): string =>
  error instanceof Error ? error.message : String(error)

/** A person has to do something: give rights, stop the other follower. */
function isFinal(error: unknown): boolean {
  if (error instanceof EtcdError) return /^(permission|auth|userEmpty)/.test(error.code)
  if (error instanceof BucketError) return !error.isPassing
  return error instanceof SecondWriterError || error instanceof NewerFormatError
}

const explained = (error: unknown): unknown =>
  error instanceof EtcdError && error.code === 'permissionDenied'
    ? new Error('a backup has everything: it needs a user with the role root', { cause: error })
    : error

const beatMs = 1000
/** What comes within this time is written and synced together: one by one would take longer. */
const gatherMs = 50
/** So much is written sooner. A few of the largest values that etcd takes by default fit in it. */
const gatheredBytesMax = 8 * 1024 * 1024
const compactionBeats = 10
const authBeats = 60
/** For so long the cluster is ahead and nothing comes: the member that we watch is cut off. */
const stalledBeats = 10
const answerMaxBytes = 64 * 1024 * 1024
/** Asked for at a time. */
const leasesMax = 32
const leasesKnownMax = 100_000
/** What could not be written is tried again after this time. */
const laterMs = 30_000
/** Changes that have outgrown the snapshot take longer to read than it, above this. */
const changedBytesMin = 256 * 1024 * 1024

class Session {
  readonly #parts: FollowParts
  readonly #journal: Journal
  readonly #isFragmented: boolean
  readonly #ending = new AbortController()
  readonly #signal: AbortSignal
  /** To be compared with what comes first; undefined: it is, or cannot be. */
  #seam: Seam | undefined
  #compacted = -1
  /** Has come, but is not written. */
  readonly #gathered: Change[] = []
  #gatheredBytes = 0
  /** More of the last revision may come. */
  #isCut = false
  #isSynced = true
  readonly #leases = new Set<bigint>()
  readonly #newLeases = new Set<bigint>()
  #isAuthNew = false

  constructor(parts: FollowParts, journal: Journal, { isFragmented }: { isFragmented: boolean }) {
    this.#parts = parts
    this.#journal = journal
    this.#isFragmented = isFragmented
    this.#signal = AbortSignal.any([parts.signal, this.#ending.signal])
  }

  async run(): Promise<void> {
    await this.#begin()
    const tasks = [
      ...[this.#receive(), this.#listen(), this.#sync(), this.#learn(), this.#snapshots()],
      this.#index(),
    ]
    try {
      await Promise.race(tasks)
    } finally {
      this.#ending.abort()
      await Promise.allSettled(tasks)
      // Whatever ended the session is told already.
      await this.#write().catch(() => {})
    }
  }

  /** Finds out where to go on. */
  async #begin(): Promise<void> {
    const { connection, tell } = this.#parts
    const { place } = this.#journal
    const revision = await revisionOf(connection, this.#signal)
    const position = await positionOf(this.#parts, { revision, known: place }, this.#signal)
    const reason = place && otherHistory(place, position)
    const known = reason === undefined ? (place?.heard?.compacted ?? -1) : -1
    this.#compacted = await compactedAt(connection, known, this.#signal)
    const hasAll = place !== undefined && this.#compacted <= place.last
    if (reason !== undefined) tell(`${reason}: begins a new history`)
    else if (place === undefined) tell(`begins at revision ${position.revision}`)
    else if (hasAll) tell(`continues after revision ${place.last}`)
    else tell(`revisions ${place.last + 1} to ${this.#compacted} were compacted: takes a snapshot`)
    await this.#journal.goOn(position, { isSame: place !== undefined && !reason, hasAll })
    const { seam, last } = this.#place
    const isComparable = seam?.revision === last && this.#compacted < last
    this.#seam = isComparable ? seam : undefined
  }

  get #place(): Place {
    const { place } = this.#journal
    if (place === undefined) throw new Error('the history was given up')
    return place
  }

  async #receive(): Promise<void> {
    const { connection } = this.#parts
    const stream = await connection.changeStream({
      ...{ signal: this.#signal, isFragmented: this.#isFragmented, answerMaxBytes },
    })
    const { last } = this.#place
    const from = this.#seam === undefined ? last + 1 : last
    const lanes = new Lanes(from)
    const compared: Change[] = []
    stream.watch(1, from)
    try {
      for await (const { rest, changes } of stream.answers()) {
        for (const batch of lanes.take(Number(rest.watch_id), changes, rest.fragment)) {
          await this.#take(batch, compared)
        }
        for (const id of lanes.ended.splice(0)) stream.cancel(id)
        for (const lane of lanes.begin(Number(rest.header?.revision))) {
          stream.watch(lane.id, lane.from)
        }
      }
    } catch (error) {
      // The next session finds out how much is gone.
      if (error instanceof CompactedError) throw new Error('changes were compacted meanwhile')
      throw error
    }
  }

  async #take({ changes, isWhole }: Batch, compared: Change[]): Promise<void> {
    const seam = this.#seam
    let fresh = changes
    if (seam !== undefined) {
      const old = changes.filter(({ revision }) => revision === seam.revision)
      compared.push(...old)
      fresh = changes.slice(old.length)
      if (fresh.length === 0 && !isWhole) return
      await this.#compare(seam, compared)
    }
    for (const change of fresh) {
      const { isDeletion, pair } = change
      this.#gathered.push(change)
      const lease = isDeletion ? 0n : pair.lease
      if (lease !== 0n && !this.#leases.has(lease)) this.#newLeases.add(lease)
    }
    this.#gatheredBytes += sizeOf(fresh)
    this.#isCut = !isWhole
    if (this.#gatheredBytes > gatheredBytesMax) await this.#write()
  }

  /** Whole revisions, or a part of one that is too large to wait for the rest. */
  async #write(): Promise<void> {
    const all = this.#gathered
    const last = all.at(-1)?.revision
    const count = this.#isCut ? all.findIndex(({ revision }) => revision === last) : all.length
    const isWhole = count > 0
    if (last === undefined || (!isWhole && this.#gatheredBytes <= gatheredBytesMax)) return
    const changes = all.splice(0, isWhole ? count : all.length)
    this.#gatheredBytes = sizeOf(all)
    this.#isSynced = false
    await this.#journal.write({ changes, isWhole })
  }

  async #compare(seam: Seam, changes: readonly Change[]): Promise<void> {
    this.#seam = undefined
    if (isSame(seam, seamAfter(undefined, changes))) return
    const { connection, tell } = this.#parts
    const compacted = await compactedAt(connection, this.#compacted, this.#signal)
    if (compacted >= seam.revision) throw new Error('changes were compacted meanwhile')
    tell(`revision ${seam.revision} differs from before: begins a new history`)
    this.#journal.forget()
    throw new Error('the cluster was restored')
  }

  /** Asks the cluster every second where it is, and writes down when it was there. */
  async #listen(): Promise<void> {
    const { connection, clock } = this.#parts
    let behind = { last: 0, beats: 0 }
    for (let beat = 1; ; beat++) {
      await this.#pause(beatMs)
      const time = clock.wall()
      // Of before the call: changes go on coming meanwhile.
      const { last } = this.#place
      const revision = await revisionOf(connection, this.#signal)
      if (revision < last) throw new Error(`the cluster is back at revision ${revision}`)
      // Before that it may be another history.
      if (this.#seam === undefined) {
        await this.#journal.heard({ time, revision, compacted: this.#compacted })
      }
      const isStalled = revision > last && behind.last === last
      behind = { last, beats: isStalled ? behind.beats + 1 : 0 }
      if (behind.beats > stalledBeats) throw new Error('no changes arrive from this member')
      if (this.#isFragmented && revision === last) throw new AnotherStream()
      if (beat % compactionBeats === 0) {
        this.#compacted = await compactedAt(connection, this.#compacted, this.#signal)
      }
      if (beat % authBeats === 0) await this.#lookAtAuth()
    }
  }

  async #lookAtAuth(): Promise<void> {
    const auth = await authOf(this.#parts.connection, this.#signal)
    const known = this.#place.snapshot?.auth
    if (auth === undefined || known === undefined) return
    this.#isAuthNew = auth.isEnabled !== known.isEnabled || auth.revision !== known.revision
  }

  async #sync(): Promise<void> {
    for (;;) {
      await this.#pause(gatherMs)
      await this.#write()
      if (this.#isSynced) continue
      this.#isSynced = true
      await this.#journal.sync()
    }
  }

  /** Asks how long new leases live, as soon as they show. */
  async #learn(): Promise<void> {
    for (;;) {
      await this.#pause(gatherMs)
      const asked = [...this.#newLeases].slice(0, leasesMax)
      if (asked.length === 0) continue
      const ttls = await ttlsOf(this.#parts.connection, asked, this.#signal)
      if (ttls.size > 0) await this.#journal.leases(ttls)
      if (this.#leases.size > leasesKnownMax) this.#leases.clear()
      for (const lease of asked) {
        this.#newLeases.delete(lease)
        this.#leases.add(lease)
      }
    }
  }

  async #snapshots(): Promise<void> {
    for (;;) {
      const reason = this.#seam === undefined ? this.#snapshotReason() : undefined
      if (reason === undefined) await this.#pause(beatMs)
      else if (!(await this.#takeSnapshot(reason))) await this.#pause(laterMs)
    }
  }

  /** Puts the keys of finished files in order, so that others find them quickly. */
  async #index(): Promise<void> {
    const { store, reading: from = store, tell } = this.#parts
    const { unindexed } = this.#journal
    /** There is no room for it, or no answer: that was told, and it is tried again. */
    let isLate = false
    for (;;) {
      const [finished] = unindexed
      if (finished === undefined) {
        await this.#pause(beatMs)
        continue
      }
      const name = keysName(finished.name)
      try {
        await writeIndex(store, finished, { from, signal: this.#signal })
        if (isLate) tell(`${name} is there now`)
        isLate = false
      } catch (error) {
        if (this.#signal.aborted) throw error
        // Without it everything is there, too.
        if (!isLate) tell(`${name} is missing, and reading takes longer: ${messageOf(error)}`)
        isLate = isFull(error) || (error instanceof BucketError && error.isPassing)
        if (isLate) await this.#pause(laterMs)
      }
      if (!isLate) unindexed.shift()
    }
  }

  #snapshotReason(): string | undefined {
    const { clock, snapshotEveryMs } = this.#parts
    const { snapshot, changedBytes } = this.#place
    if (snapshot === undefined) return 'there is none'
    if (this.#isAuthNew) return 'users or roles have changed'
    if (clock.wall() - snapshot.time >= snapshotEveryMs) return 'the last one is old'
    const isOutgrown = changedBytes > Math.max(snapshot.size, changedBytesMin)
    return isOutgrown ? 'there are many changes' : undefined
  }

  /** Whether there is a new one. */
  async #takeSnapshot(reason: string): Promise<boolean> {
    const { store, connection, clock, tell } = this.#parts
    const wall = () => clock.wall()
    try {
      const file = await this.#journal.snapshotFile()
      const taking = { store, connection, signal: this.#signal, wall }
      const snapshot = await takeSnapshot(file, taking)
      const isLate = snapshot.revision < this.#place.runAfter
      if (isLate) {
        await store.remove(snapshot.file)
        throw new Error('the member that it is of is behind')
      }
      await this.#journal.addSnapshot(snapshot)
      this.#isAuthNew = false
      tell(`took a snapshot at revision ${snapshot.revision}, because ${reason}`)
      return true
    } catch (error) {
      if (this.#signal.aborted || isFinal(error)) throw error
      tell(`could not take a snapshot: ${messageOf(error)}`)
      return false
    }
  }

  #pause(ms: number): Promise<void> {
    return pause(this.#parts, ms, { signal: this.#signal })
  }
}

// `BackupSession` is the work of the backup agent on one watch stream. It resumes the backup, and
// then appends the changes to the `Journal`, polls the cluster's revision, records the TTLs of
// leases and takes snapshots when they are due. It ends with the first error of any of these tasks.

import assert from 'node:assert'
import { CompactedError } from '../../../connection/errors.js'
import { LinkedAbortController } from '../../../platform/abort/linked-abort.js'
import { errorMessage } from '../../../platform/error-message.js'
import { GeneralError, OperatingError } from '../../../platform/operating-error.js'
import { isDiskFullError } from '../../../platform/system-error.js'
import { pause } from '../../../platform/time/pause.js'
import type { Change } from '../../../protocol/etcd/key-value-view.js'
import { BucketError } from '../../s3/errors.js'
import { fetchCompactRevision, fetchRevision } from '../cluster/cluster-queries.js'
import { writeIndex } from '../format/key-index.js'
import { newestMoment } from '../read/moment.js'
import { indexFileName } from '../store/file-names.js'
import { abortableStore, preferMemoryOf, removeIfAllowed, type Store } from '../store/store.js'
import { mayBeFatal } from './agent-errors.js'
import { findAccessChange, findAuthChange } from './auth-changes.js'
import type { ChangeFeed } from './change-feed.js'
import type { BackupPosition, Journal } from './journal.js'
import type { LeaseRecorder } from './lease-recorder.js'
import { type ResumeDeps, resumeBackup } from './resume.js'
import { takeSnapshot } from './take-snapshot.js'
import { changesSizeBytes } from './watch-lanes.js'

export interface SessionDeps extends ResumeDeps {
  /** The store from which finished files are read back. Defaults to `store`. */
  readonly readStore?: Store
  readonly leases: LeaseRecorder
  readonly snapshotEveryMs: number
}

/** Ends a session so that a new one starts, without logging an error. */
export class RestartSession extends OperatingError {
  readonly code = 'restartSession'
}

const pollIntervalMs = 1000
/**
 * Changes that arrive within this interval are written and synced together, which is faster than
 * one by one.
 */
const flushIntervalMs = 50
/**
 * Buffered changes are written without waiting for `flushIntervalMs` once they exceed this size.
 * The size allows for a few of the largest values that etcd accepts by default.
 */
const maxBufferedBytes = 8 * 1024 * 1024
const pollsPerCompactionCheck = 10
const authCheckIntervalMs = 3000
/**
 * A series of changes to users and roles causes one snapshot in this time. Enabling authentication
 * does not wait, because until its snapshot a restore gives a cluster that anyone can read.
 */
const minAuthSnapshotIntervalMs = 60_000
/**
 * If the cluster is ahead but no changes arrive for more than this many polls, the watched member
 * is taken to be partitioned.
 */
const maxStalledPolls = 10
/** A snapshot or index that could not be written is retried after this time. */
const backoffMs = 30_000
/**
 * A new snapshot is taken once the total size of the changes since the last snapshot exceeds both
 * that snapshot's size and this minimum. Below the minimum, replaying the changes is fast enough.
 */
const minChangedBytes = 256 * 1024 * 1024
/** Leases that keep overflowing their queue cause at most one snapshot in this time. */
const minLeaseSnapshotIntervalMs = 60_000

export class BackupSession {
  readonly #deps: SessionDeps
  readonly #journal: Journal
  readonly #abortController: AbortController
  readonly #signal: AbortSignal
  /** The store from which files are read back. Its reads end with the session. */
  readonly #readStore: Store
  /** Changes that have been received but not yet written. */
  readonly #buffered: Change[] = []
  #bufferedBytes = 0
  /** Whether more changes of the last buffered revision may follow. */
  #isRevisionIncomplete = false
  #isSynced = true
  /** A snapshot whose users and roles may not be the cluster's, and the reason. */
  #outdated: { readonly file: string; readonly reason: string } | undefined
  /** The last time at which authentication was seen to be disabled, on the wall clock. */
  #authDisabledAt: number | undefined

  constructor(deps: SessionDeps) {
    this.#deps = deps
    this.#journal = deps.journal
    this.#abortController = new LinkedAbortController(deps.signal)
    this.#signal = this.#abortController.signal
    this.#readStore = abortableStore(deps.readStore ?? deps.store, this.#signal)
  }

  async run(): Promise<void> {
    const { leases } = this.#deps
    // TTLs may have been lost with a failed sync, which closes the segment, or may be only in a
    // pending snapshot, which `resumeBackup` drops.
    const { segment, pendingSnapshot } = this.#journal.position ?? {}
    if (segment === 'closed' || pendingSnapshot !== undefined) leases.reset()
    const resumeDeps = { ...this.#deps, store: this.#readStore, signal: this.#signal }
    const resumption = await resumeBackup(resumeDeps).catch((error: unknown) => {
      this.#abortController.abort()
      throw error
    })
    const { feed, compactRevision, minSnapshotRevision, chain } = resumption
    if (chain === undefined) leases.reset()
    const tasks = [
      this.#receiveChanges(feed),
      this.#pollRevision(feed, compactRevision),
      this.#pollAuth(),
      this.#syncPeriodically(),
      leases.run(this.#signal),
      this.#takeSnapshotsWhenDue(minSnapshotRevision),
      this.#indexFinishedFiles(),
    ]
    const recovering = leases.recover(this.#readStore, chain && newestMoment(chain), this.#signal)
    try {
      await Promise.all([Promise.race(tasks), recovering])
    } finally {
      this.#abortController.abort()
      await Promise.allSettled([...tasks, recovering])
      // Ignore a failure of this last flush, because the error that ended the session is the one to
      // report.
      await this.#flush().catch(() => {})
    }
  }

  get #position(): BackupPosition {
    const { position } = this.#journal
    assert(position !== undefined, 'the session has not resumed the backup')
    return position
  }

  async #receiveChanges(feed: ChangeFeed): Promise<void> {
    try {
      for await (const { changes, isComplete } of feed.batches()) {
        for (const change of changes) this.#buffered.push(change)
        this.#bufferedBytes += changesSizeBytes(changes)
        this.#isRevisionIncomplete = !isComplete
        if (this.#bufferedBytes > maxBufferedBytes) await this.#flush()
      }
    } catch (error) {
      // The next session determines how many revisions were lost.
      if (error instanceof CompactedError)
        throw new GeneralError('the cluster compacted some revisions before they were backed up')
      throw error
    }
  }

  /**
   * Writes the buffered complete revisions, or part of a revision that is too large to buffer until
   * it is complete.
   */
  async #flush(): Promise<void> {
    const buffered = this.#buffered
    const last = buffered.at(-1)?.revision
    const count = this.#isRevisionIncomplete
      ? buffered.findIndex(({ revision }) => revision === last)
      : buffered.length
    const isComplete = count > 0
    if (last === undefined || (!isComplete && this.#bufferedBytes <= maxBufferedBytes)) return
    const changes = buffered.splice(0, isComplete ? count : buffered.length)
    this.#bufferedBytes = changesSizeBytes(buffered)
    this.#isSynced = false
    // The leases are queued even if this call fails, because it may fail after the write.
    const writing = this.#journal.write({ changes, isComplete })
    await writing.finally(() => this.#deps.leases.add(changes))
  }

  /**
   * Polls the cluster's revision every second and records it with the time, so that times can be
   * mapped to revisions. It also detects a stalled watch, and periodically checks for compactions.
   */
  async #pollRevision(feed: ChangeFeed, initialCompactRevision: number): Promise<void> {
    const { connection, clock, isFragmented } = this.#deps
    let compactRevision = initialCompactRevision
    let stall = { last: 0, polls: 0 }
    for (let pollCount = 1; ; pollCount++) {
      await this.#pause(pollIntervalMs)
      const sentAt = clock.now()
      // Read the backup's last revision before the RPC, because events keep arriving during it.
      const { lastRevision } = this.#position
      const revision = await fetchRevision(connection, this.#signal)
      if (revision < lastRevision)
        throw new GeneralError(
          `the cluster's revision went back from ${lastRevision} to ${revision}`,
        )
      await this.#journal.writeSample({ sentAt, revision, compactRevision })
      const isStalled = revision > lastRevision && stall.last === lastRevision
      stall = { last: lastRevision, polls: isStalled ? stall.polls + 1 : 0 }
      if (stall.polls > maxStalledPolls)
        throw new GeneralError(`${feed.describeSender()} has stopped sending changes`)
      if (isFragmented && revision === lastRevision) throw new RestartSession()
      if (pollCount % pollsPerCompactionCheck === 0) {
        const deps = { connection, clock, signal: this.#signal }
        compactRevision = await fetchCompactRevision(deps, compactRevision)
      }
    }
  }

  async #pollAuth(): Promise<void> {
    const { connection, clock } = this.#deps
    const deps = { connection, store: this.#readStore, signal: this.#signal }
    const inherited = this.#position.snapshot
    let nextSnapshotAt = Number.NEGATIVE_INFINITY
    await this.#pause(pollIntervalMs)
    for (let isFirst = true; ; isFirst = false) {
      const { snapshot } = this.#position
      if (snapshot !== undefined && snapshot.file !== this.#outdated?.file) {
        const sentAt = clock.wall()
        const { isEnabled, reason: change } = await findAuthChange(deps, snapshot)
        if (isEnabled === false) this.#authDisabledAt = sentAt
        const isUncompared = isFirst && snapshot.file === inherited?.file
        const reason = change ?? (isUncompared ? await findAccessChange(deps, snapshot) : undefined)
        const isDue = clock.now() >= nextSnapshotAt || (isEnabled && !snapshot.auth.isEnabled)
        if (reason !== undefined && isDue) {
          this.#outdated = { file: snapshot.file, reason }
          nextSnapshotAt = clock.now() + minAuthSnapshotIntervalMs
        }
      }
      await this.#pause(authCheckIntervalMs)
    }
  }

  async #syncPeriodically(): Promise<void> {
    for (;;) {
      await this.#pause(flushIntervalMs)
      await this.#flush()
      if (this.#isSynced) continue
      this.#isSynced = true
      await this.#journal.sync()
    }
  }

  async #takeSnapshotsWhenDue(minRevision: number): Promise<void> {
    for (;;) {
      const reason = this.#snapshotReason()
      if (reason === undefined) await this.#pause(pollIntervalMs)
      else if (!(await this.#takeSnapshot(reason, minRevision))) await this.#pause(backoffMs)
    }
  }

  /** Writes a key index for each finished file, so that readers can find keys quickly. */
  async #indexFinishedFiles(): Promise<void> {
    const { store, log } = this.#deps
    const readStore = preferMemoryOf(store, this.#deps.readStore ?? store)
    const { unindexedFiles } = this.#journal
    /**
     * True while an index write is being retried because the store is full or unreachable, so that
     * the failure is logged only once.
     */
    let isRetrying = false
    for (;;) {
      const [finished] = unindexedFiles
      if (finished === undefined) {
        await this.#pause(pollIntervalMs)
        continue
      }
      const name = indexFileName(finished.name)
      try {
        await writeIndex(store, finished, { readStore, signal: this.#signal })
        if (isRetrying) log.info('wrote the key index after a retry', { file: name })
        isRetrying = false
      } catch (error) {
        if (this.#signal.aborted) throw error
        // The backup is complete without the index, so this is not fatal.
        if (!isRetrying) {
          log.warn('failed to write a key index; reading the backup will be slower', {
            file: name,
            error: errorMessage(error),
          })
        }
        isRetrying = isDiskFullError(error) || (error instanceof BucketError && error.isTransient)
        if (isRetrying) await this.#pause(backoffMs)
      }
      if (!isRetrying) unindexedFiles.shift()
    }
  }

  #snapshotReason(): string | undefined {
    const { clock, snapshotEveryMs, leases } = this.#deps
    const { snapshot, pendingSnapshot, changedBytes } = this.#position
    if (pendingSnapshot !== undefined) return undefined
    if (snapshot === undefined) return 'no usable snapshot covers the current revision'
    if (this.#outdated?.file === snapshot.file) return this.#outdated.reason
    // Use the absolute difference: if the clock was ahead when the snapshot was taken, the
    // snapshot's time is in the future, which would delay the next snapshot.
    const ageMs = Math.abs(clock.wall() - snapshot.time)
    if (ageMs >= snapshotEveryMs) return 'the snapshot interval has passed'
    if (leases.needsSnapshot && ageMs >= minLeaseSnapshotIntervalMs) {
      return 'the TTLs of some leases could not be read'
    }
    const isOutgrown = changedBytes > Math.max(snapshot.size, minChangedBytes)
    return isOutgrown
      ? 'the changes since the last snapshot are larger than that snapshot'
      : undefined
  }

  /** Returns whether a snapshot was taken. */
  async #takeSnapshot(reason: string, minRevision: number): Promise<boolean> {
    const { store, connection, clock, leases, log } = this.#deps
    const wall = () => clock.wall()
    try {
      const file = await this.#journal.createSnapshotFile()
      const snapshotDeps = { store, connection, signal: this.#signal, wall }
      const snapshot = await takeSnapshot(file, snapshotDeps)
      if (snapshot.revision < minRevision) {
        await removeIfAllowed(store, snapshot.file)
        throw new GeneralError('snapshot discarded: the member that sent it is lagging')
      }
      const isFirstWithAuth = snapshot.auth.isEnabled && !this.#position.snapshot?.auth.isEnabled
      const authDisabledAt = isFirstWithAuth ? this.#authDisabledAt : undefined
      await this.#journal.addSnapshot({ ...snapshot, ...(authDisabledAt && { authDisabledAt }) })
      leases.noteSnapshot(snapshot.revision)
      log.info('took a snapshot', { revision: snapshot.revision, file: snapshot.file, reason })
      return true
    } catch (error) {
      if (this.#signal.aborted || mayBeFatal(error)) throw error
      log.warn('failed to take a snapshot; retrying', { error: errorMessage(error) })
      return false
    }
  }

  #pause(ms: number): Promise<void> {
    return pause(this.#deps, ms, { signal: this.#signal })
  }
}

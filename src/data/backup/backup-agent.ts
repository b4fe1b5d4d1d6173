// follower.ts: keeps a backup of a cluster up to date until it is told to stop. Each connection to
// the cluster is a session of its own, which begins with the question whether this is still the
// cluster whose changes we have. What breaks a session is told, and the next one goes on where the
// backup ends.

import { LargeAnswerError } from '../../connection/change-stream.js'
import { CompactedError } from '../../connection/errors.js'
import { pause } from '../../connection/retry.js'
import { isDiskFullError } from '../../platform/system-error.js'
import type { Change } from '../../protocol/etcd/key-value-view.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { BucketError } from '../s3/errors.js'
import {
  type BackupConnection,
  fetchAuthState,
  fetchClusterPosition,
  fetchCompactRevision,
  fetchLeaseTtls,
  fetchRevision,
  historyMismatch,
} from './cluster-queries.js'
import { indexFileName } from './file-names.js'
import { type BackupPosition, Journal, type JournalDeps } from './journal.js'
import { writeIndex } from './key-index.js'
import {
  checksumsAfter,
  checksumsEqual,
  type LastRevisionChecksums,
} from './last-revision-checksums.js'
import { NewerFormatError } from './segment-header.js'
import { SecondWriterError, type Store } from './store.js'
import { takeSnapshot } from './take-snapshot.js'
import { type ChangeBatch, changesSizeBytes, WatchLanes } from './watch-lanes.js'

export interface BackupAgentDeps extends JournalDeps {
  /** Told where to ask how far the backup reaches. */
  onOpen?(journal: Pick<Journal, 'progress'>): void
  readonly connection: BackupConnection
  readonly snapshotEveryMs: number
  /** Where finished files are read again; `store` if it is left out. */
  readonly readStore?: Store
}

/** Another session is due, and nobody needs to know. */
class RestartSession extends Error {}

/** Between two sessions; doubles as long as none of them brings anything. */
const minRetryMs = 100
const maxRetryMs = 5000

/** Resolves when the signal is aborted. Throws what no other try would mend. */
export async function runBackupAgent(deps: BackupAgentDeps): Promise<void> {
  const { signal, clock, log } = deps
  const journal = await Journal.open(deps)
  deps.onOpen?.(journal)
  try {
    let retryMs = minRetryMs
    let isFragmented = false
    while (!signal.aborted) {
      const startPosition = journal.position
      try {
        await new BackupSession(deps, journal, { isFragmented }).run()
      } catch (error) {
        if (signal.aborted) return
        if (isFatal(error)) throw withPermissionHint(error)
        isFragmented = error instanceof LargeAnswerError
        if (journal.position?.last !== startPosition?.last) retryMs = minRetryMs
        const isPlanned = isFragmented || error instanceof RestartSession
        if (!isPlanned) log(`${messageOf(error)}: tries again`)
        await pause({ clock }, retryMs, { signal }).catch(() => {})
        retryMs = Math.min(2 * retryMs, maxRetryMs)
      }
    }
  } finally {
    await journal.close()
  }
}

const messageOf = (error: unknown): string =>
  error instanceof Error ? error.message : String(error)

/** A person has to do something: give rights, stop the other follower. */
function isFatal(error: unknown): boolean {
  if (error instanceof EtcdError) return /^(permission|auth|userEmpty)/.test(error.code)
  if (error instanceof BucketError) return !error.isTransient
  return error instanceof SecondWriterError || error instanceof NewerFormatError
}

const withPermissionHint = (error: unknown): unknown =>
  error instanceof EtcdError && error.code === 'permissionDenied'
    ? new Error('a backup has everything: it needs a user with the role root', { cause: error })
    : error

const pollIntervalMs = 1000
/** What comes within this time is written and synced together: one by one would take longer. */
const flushIntervalMs = 50
/** So much is written sooner. A few of the largest values that etcd takes by default fit in it. */
const maxBufferedBytes = 8 * 1024 * 1024
const pollsPerCompactionCheck = 10
const pollsPerAuthCheck = 60
/** For so long the cluster is ahead and nothing comes: the member that we watch is cut off. */
const maxStalledPolls = 10
const maxResponseBytes = 64 * 1024 * 1024
/** Asked for at a time. */
const leaseBatchSize = 32
const maxKnownLeases = 100_000
/** What could not be written is tried again after this time. */
const backoffMs = 30_000
/** Changes that have outgrown the snapshot take longer to read than it, above this. */
const minChangedBytes = 256 * 1024 * 1024

class BackupSession {
  readonly #deps: BackupAgentDeps
  readonly #journal: Journal
  readonly #isFragmented: boolean
  readonly #abortController = new AbortController()
  readonly #signal: AbortSignal
  /** To be compared with what comes first; undefined: it is, or cannot be. */
  #pendingChecksums: LastRevisionChecksums | undefined
  #compactRevision = -1
  /** Has come, but is not written. */
  readonly #buffered: Change[] = []
  #bufferedBytes = 0
  /** More of the last revision may come. */
  #isRevisionIncomplete = false
  #isSynced = true
  readonly #knownLeases = new Set<bigint>()
  readonly #newLeases = new Set<bigint>()
  #hasAuthChanged = false

  constructor(
    deps: BackupAgentDeps,
    journal: Journal,
    { isFragmented }: { isFragmented: boolean },
  ) {
    this.#deps = deps
    this.#journal = journal
    this.#isFragmented = isFragmented
    this.#signal = AbortSignal.any([deps.signal, this.#abortController.signal])
  }

  async run(): Promise<void> {
    await this.#resume()
    const tasks = [
      this.#receiveChanges(),
      this.#pollRevision(),
      this.#syncPeriodically(),
      this.#fetchLeaseTtls(),
      this.#takeSnapshotsWhenDue(),
      this.#indexFinishedFiles(),
    ]
    try {
      await Promise.race(tasks)
    } finally {
      this.#abortController.abort()
      await Promise.allSettled(tasks)
      // Whatever ended the session is told already.
      await this.#flush().catch(() => {})
    }
  }

  /** Finds out where to go on. */
  async #resume(): Promise<void> {
    const { connection, log } = this.#deps
    const { position: backupPosition } = this.#journal
    const revision = await fetchRevision(connection, this.#signal)
    const clusterPosition = await fetchClusterPosition(
      this.#deps,
      { revision, recorded: backupPosition },
      this.#signal,
    )
    const reason = backupPosition && historyMismatch(backupPosition, clusterPosition)
    const knownCompactRevision =
      reason === undefined ? (backupPosition?.sample?.compacted ?? -1) : -1
    this.#compactRevision = await fetchCompactRevision(
      connection,
      knownCompactRevision,
      this.#signal,
    )
    const hasAllRevisions =
      backupPosition !== undefined && this.#compactRevision <= backupPosition.last
    if (reason !== undefined) log(`${reason}: begins a new history`)
    else if (backupPosition === undefined) log(`begins at revision ${clusterPosition.revision}`)
    else if (hasAllRevisions) log(`continues after revision ${backupPosition.last}`)
    else
      log(
        `revisions ${backupPosition.last + 1} to ${this.#compactRevision} were compacted: takes a snapshot`,
      )
    await this.#journal.resume(clusterPosition, {
      isSameHistory: backupPosition !== undefined && !reason,
      hasAllRevisions,
    })
    const { checksums, last } = this.#position
    const isComparable = checksums?.revision === last && this.#compactRevision < last
    this.#pendingChecksums = isComparable ? checksums : undefined
  }

  get #position(): BackupPosition {
    const { position: backupPosition } = this.#journal
    if (backupPosition === undefined) throw new Error('the history was given up')
    return backupPosition
  }

  async #receiveChanges(): Promise<void> {
    const { connection } = this.#deps
    const stream = await connection.changeStream({
      signal: this.#signal,
      isFragmented: this.#isFragmented,
      answerMaxBytes: maxResponseBytes,
    })
    const { last } = this.#position
    const from = this.#pendingChecksums === undefined ? last + 1 : last
    const lanes = new WatchLanes(from)
    const overlap: Change[] = []
    stream.watch(1, from)
    try {
      for await (const { rest, changes } of stream.answers()) {
        for (const batch of lanes.accept(Number(rest.watch_id), changes, rest.fragment)) {
          await this.#bufferBatch(batch, overlap)
        }
        for (const id of lanes.finishedIds.splice(0)) stream.cancel(id)
        for (const lane of lanes.addLanes(Number(rest.header?.revision))) {
          stream.watch(lane.id, lane.from)
        }
      }
    } catch (error) {
      // The next session finds out how much is gone.
      if (error instanceof CompactedError) throw new Error('changes were compacted meanwhile')
      throw error
    }
  }

  async #bufferBatch({ changes, isComplete }: ChangeBatch, overlap: Change[]): Promise<void> {
    const checksums = this.#pendingChecksums
    let newChanges = changes
    if (checksums !== undefined) {
      const repeated = changes.filter(({ revision }) => revision === checksums.revision)
      overlap.push(...repeated)
      newChanges = changes.slice(repeated.length)
      if (newChanges.length === 0 && !isComplete) return
      await this.#verifyLastRevision(checksums, overlap)
    }
    for (const change of newChanges) {
      const { isDeletion, pair } = change
      this.#buffered.push(change)
      const lease = isDeletion ? 0n : pair.lease
      if (lease !== 0n && !this.#knownLeases.has(lease)) this.#newLeases.add(lease)
    }
    this.#bufferedBytes += changesSizeBytes(newChanges)
    this.#isRevisionIncomplete = !isComplete
    if (this.#bufferedBytes > maxBufferedBytes) await this.#flush()
  }

  /** Whole revisions, or a part of one that is too large to wait for the rest. */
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
    await this.#journal.write({ changes, isComplete })
  }

  async #verifyLastRevision(
    checksums: LastRevisionChecksums,
    changes: readonly Change[],
  ): Promise<void> {
    this.#pendingChecksums = undefined
    if (checksumsEqual(checksums, checksumsAfter(undefined, changes))) return
    const { connection, log } = this.#deps
    const compacted = await fetchCompactRevision(connection, this.#compactRevision, this.#signal)
    if (compacted >= checksums.revision) throw new Error('changes were compacted meanwhile')
    log(`revision ${checksums.revision} differs from before: begins a new history`)
    this.#journal.abandonHistory()
    throw new Error('the cluster was restored')
  }

  /** Asks the cluster every second where it is, and writes down when it was there. */
  async #pollRevision(): Promise<void> {
    const { connection, clock } = this.#deps
    let stall = { last: 0, polls: 0 }
    for (let pollCount = 1; ; pollCount++) {
      await this.#pause(pollIntervalMs)
      const time = clock.wall()
      // Of before the call: changes go on coming meanwhile.
      const { last } = this.#position
      const revision = await fetchRevision(connection, this.#signal)
      if (revision < last) throw new Error(`the cluster is back at revision ${revision}`)
      // Before that it may be another history.
      if (this.#pendingChecksums === undefined) {
        await this.#journal.writeSample({ time, revision, compacted: this.#compactRevision })
      }
      const isStalled = revision > last && stall.last === last
      stall = { last, polls: isStalled ? stall.polls + 1 : 0 }
      if (stall.polls > maxStalledPolls) throw new Error('no changes arrive from this member')
      if (this.#isFragmented && revision === last) throw new RestartSession()
      if (pollCount % pollsPerCompactionCheck === 0) {
        this.#compactRevision = await fetchCompactRevision(
          connection,
          this.#compactRevision,
          this.#signal,
        )
      }
      if (pollCount % pollsPerAuthCheck === 0) await this.#checkAuth()
    }
  }

  async #checkAuth(): Promise<void> {
    const auth = await fetchAuthState(this.#deps.connection, this.#signal)
    const snapshotAuth = this.#position.snapshot?.auth
    if (auth === undefined || snapshotAuth === undefined) return
    this.#hasAuthChanged =
      auth.isEnabled !== snapshotAuth.isEnabled || auth.revision !== snapshotAuth.revision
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

  /** Asks how long new leases live, as soon as they show. */
  async #fetchLeaseTtls(): Promise<void> {
    for (;;) {
      await this.#pause(flushIntervalMs)
      const batch = [...this.#newLeases].slice(0, leaseBatchSize)
      if (batch.length === 0) continue
      const ttls = await fetchLeaseTtls(this.#deps.connection, batch, this.#signal)
      if (ttls.size > 0) await this.#journal.writeLeases(ttls)
      if (this.#knownLeases.size > maxKnownLeases) this.#knownLeases.clear()
      for (const lease of batch) {
        this.#newLeases.delete(lease)
        this.#knownLeases.add(lease)
      }
    }
  }

  async #takeSnapshotsWhenDue(): Promise<void> {
    for (;;) {
      const reason = this.#pendingChecksums === undefined ? this.#snapshotReason() : undefined
      if (reason === undefined) await this.#pause(pollIntervalMs)
      else if (!(await this.#takeSnapshot(reason))) await this.#pause(backoffMs)
    }
  }

  /** Puts the keys of finished files in order, so that others find them quickly. */
  async #indexFinishedFiles(): Promise<void> {
    const { store, readStore: from = store, log } = this.#deps
    const { unindexed } = this.#journal
    /** There is no room for it, or no answer: that was told, and it is tried again. */
    let isRetrying = false
    for (;;) {
      const [finished] = unindexed
      if (finished === undefined) {
        await this.#pause(pollIntervalMs)
        continue
      }
      const name = indexFileName(finished.name)
      try {
        await writeIndex(store, finished, { readStore: from, signal: this.#signal })
        if (isRetrying) log(`${name} is there now`)
        isRetrying = false
      } catch (error) {
        if (this.#signal.aborted) throw error
        // Without it everything is there, too.
        if (!isRetrying) log(`${name} is missing, and reading takes longer: ${messageOf(error)}`)
        isRetrying = isDiskFullError(error) || (error instanceof BucketError && error.isTransient)
        if (isRetrying) await this.#pause(backoffMs)
      }
      if (!isRetrying) unindexed.shift()
    }
  }

  #snapshotReason(): string | undefined {
    const { clock, snapshotEveryMs } = this.#deps
    const { snapshot, changedBytes } = this.#position
    if (snapshot === undefined) return 'there is none'
    if (this.#hasAuthChanged) return 'users or roles have changed'
    if (clock.wall() - snapshot.time >= snapshotEveryMs) return 'the last one is old'
    const isOutgrown = changedBytes > Math.max(snapshot.size, minChangedBytes)
    return isOutgrown ? 'there are many changes' : undefined
  }

  /** Whether there is a new one. */
  async #takeSnapshot(reason: string): Promise<boolean> {
    const { store, connection, clock, log } = this.#deps
    const wall = () => clock.wall()
    try {
      const file = await this.#journal.createSnapshotFile()
      const snapshotDeps = { store, connection, signal: this.#signal, wall }
      const snapshot = await takeSnapshot(file, snapshotDeps)
      const isStale = snapshot.revision < this.#position.runAfter
      if (isStale) {
        await store.remove(snapshot.file)
        throw new Error('the member that it is of is behind')
      }
      await this.#journal.addSnapshot(snapshot)
      this.#hasAuthChanged = false
      log(`took a snapshot at revision ${snapshot.revision}, because ${reason}`)
      return true
    } catch (error) {
      if (this.#signal.aborted || isFatal(error)) throw error
      log(`could not take a snapshot: ${messageOf(error)}`)
      return false
    }
  }

  #pause(ms: number): Promise<void> {
    return pause(this.#deps, ms, { signal: this.#signal })
  }
}

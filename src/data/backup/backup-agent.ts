// This module is the backup agent behind `backup follow`: it keeps a backup of a cluster up to date
// until its signal is aborted.
//
// The agent works in sessions. Each session first checks that the cluster still has the history
// (the sequence of revisions) that the backup has recorded. A restored cluster does not, because it
// reuses revision numbers for other changes. The session then watches all keys, appends the changes
// to the `Journal` and takes snapshots when they are due. When a session fails with an error that
// is not fatal, the next session resumes where the backup ends. A `BackupMonitor` checks the files
// meanwhile.

import { LargeAnswerError } from '../../connection/change-stream.js'
import { CompactedError } from '../../connection/errors.js'
import { LinkedAbortController } from '../../connection/linked-abort.js'
import { pause } from '../../connection/retry.js'
import { isDiskFullError } from '../../platform/system-error.js'
import type { Change } from '../../protocol/etcd/key-value-view.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { BucketError } from '../s3/errors.js'
import {
  type BackupConnection,
  fetchAuthState,
  fetchCompactRevision,
  fetchLeaseTtls,
  fetchRevision,
} from './cluster-queries.js'
import { indexFileName } from './file-names.js'
import { fetchClusterPosition, findHistoryMismatch } from './history-checks.js'
import { type BackupPosition, Journal, type JournalDeps } from './journal.js'
import { writeIndex } from './key-index.js'
import {
  checksumsAfter,
  checksumsEqual,
  type LastRevisionChecksums,
} from './last-revision-checksums.js'
import { BackupMonitor, type MonitorDeps } from './monitor.js'
import { NewerFormatError } from './segment-header.js'
import { removeIfAllowed, SecondWriterError } from './store.js'
import { takeSnapshot } from './take-snapshot.js'
import { type ChangeBatch, changesSizeBytes, WatchLanes } from './watch-lanes.js'

export interface BackupAgentDeps extends JournalDeps, MonitorDeps {
  /** Called once the backup is open, so that the caller can read its status. */
  onOpen?(monitor: Pick<BackupMonitor, 'status'>): void
  readonly connection: BackupConnection
  readonly snapshotEveryMs: number
}

/** Ends a session so that a new one starts, without logging an error. */
class RestartSession extends Error {}

/**
 * The initial delay between sessions. The delay doubles, up to `maxRetryMs`, for as long as
 * sessions make no progress.
 */
const minRetryMs = 100
const maxRetryMs = 5000

/**
 * Runs the backup agent. Resolves when the signal is aborted, and throws errors that a retry cannot
 * fix.
 */
export async function runBackupAgent(agentDeps: BackupAgentDeps): Promise<void> {
  const abortController = new LinkedAbortController(agentDeps.signal)
  const deps = { ...agentDeps, signal: abortController.signal }
  const journal = await Journal.open(deps)
  const monitor = new BackupMonitor(journal, deps)
  deps.onOpen?.(monitor)
  const tasks = [runSessions(deps, journal), ...monitor.start()]
  try {
    await Promise.race(tasks)
  } catch (error) {
    if (!agentDeps.signal.aborted) throw error
  } finally {
    abortController.abort()
    await Promise.allSettled(tasks)
    await journal.close()
  }
}

async function runSessions(deps: BackupAgentDeps, journal: Journal): Promise<void> {
  const { signal, clock, log } = deps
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
      if (journal.position?.lastRevision !== startPosition?.lastRevision) retryMs = minRetryMs
      const isPlanned = isFragmented || error instanceof RestartSession
      if (!isPlanned) log(`${messageOf(error)}: tries again`)
      await pause({ clock }, retryMs, { signal }).catch(() => {})
      retryMs = Math.min(2 * retryMs, maxRetryMs)
    }
  }
}

const messageOf = (error: unknown): string =>
  error instanceof Error ? error.message : String(error)

/**
 * Returns whether a retry cannot fix the error, so that an operator has to intervene, for example
 * by granting permissions or stopping a second agent.
 */
function isFatal(error: unknown): boolean {
  if (error instanceof EtcdError) return /^(permission|auth|userEmpty)/.test(error.code)
  if (error instanceof BucketError) return !error.isTransient
  return error instanceof SecondWriterError || error instanceof NewerFormatError
}

const withPermissionHint = (error: unknown): unknown =>
  error instanceof EtcdError && error.code === 'permissionDenied'
    ? new Error('a backup reads the whole cluster, so it needs a user with the root role', {
        cause: error,
      })
    : error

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
const pollsPerAuthCheck = 60
/**
 * If the cluster is ahead but no changes arrive for more than this many polls, the watched member
 * is taken to be partitioned.
 */
const maxStalledPolls = 10
const maxResponseBytes = 64 * 1024 * 1024
/** The number of lease TTLs that are requested concurrently. */
const leaseBatchSize = 32
const maxKnownLeases = 100_000
/** A snapshot or index that could not be written is retried after this time. */
const backoffMs = 30_000
/**
 * A new snapshot is taken once the total size of the changes since the last snapshot exceeds both
 * that snapshot's size and this minimum. Below the minimum, replaying the changes is fast enough.
 */
const minChangedBytes = 256 * 1024 * 1024

class BackupSession {
  readonly #deps: BackupAgentDeps
  readonly #journal: Journal
  /**
   * Whether the watch asks etcd to split large responses into fragments. It is set after a response
   * exceeded `maxResponseBytes`, until the backup has caught up.
   */
  readonly #isFragmented: boolean
  readonly #abortController: AbortController
  readonly #signal: AbortSignal
  /**
   * The checksums of the backup's last revision. The watch receives that revision again, and if its
   * checksums differ, the cluster was restored. The field is undefined once the checksums have been
   * compared, or if no comparison is possible.
   */
  #pendingChecksums: LastRevisionChecksums | undefined
  #compactRevision = -1
  /** Changes that have been received but not yet written. */
  readonly #buffered: Change[] = []
  #bufferedBytes = 0
  /** Whether more changes of the last buffered revision may follow. */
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
    this.#abortController = new LinkedAbortController(deps.signal)
    this.#signal = this.#abortController.signal
  }

  async run(): Promise<void> {
    await this.#resume().catch((error: unknown) => {
      this.#abortController.abort()
      throw error
    })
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
      // Ignore a failure of this last flush, because the error that ended the session is the one to
      // report.
      await this.#flush().catch(() => {})
    }
  }

  /**
   * Continues the backup where it ends. Starts a new run (a sequence of revisions without gaps) if
   * the next revisions were compacted, and a new history if the cluster was restored or replaced.
   */
  async #resume(): Promise<void> {
    const { connection, log } = this.#deps
    const { position: backupPosition } = this.#journal
    const revision = await fetchRevision(connection, this.#signal)
    const clusterPosition = await fetchClusterPosition(
      this.#deps,
      { revision, recorded: backupPosition },
      this.#signal,
    )
    const reason = backupPosition && findHistoryMismatch(backupPosition, clusterPosition)
    const knownCompactRevision =
      reason === undefined ? (backupPosition?.sample?.compactRevision ?? -1) : -1
    this.#compactRevision = await fetchCompactRevision(
      connection,
      knownCompactRevision,
      this.#signal,
    )
    const hasAllRevisions =
      backupPosition !== undefined && this.#compactRevision <= backupPosition.lastRevision
    if (reason !== undefined) log(`${reason}: begins a new history`)
    else if (backupPosition === undefined) log(`begins at revision ${clusterPosition.revision}`)
    else if (hasAllRevisions) log(`continues after revision ${backupPosition.lastRevision}`)
    else {
      const missing = `revisions ${backupPosition.lastRevision + 1} to ${this.#compactRevision}`
      log(`${missing} were compacted: takes a snapshot`)
    }
    await this.#journal.resume(clusterPosition, {
      isSameHistory: backupPosition !== undefined && !reason,
      hasAllRevisions,
    })
    const { checksums, lastRevision } = this.#position
    const isComparable =
      checksums?.revision === lastRevision && this.#compactRevision < lastRevision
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
    const { lastRevision } = this.#position
    const from = this.#pendingChecksums === undefined ? lastRevision + 1 : lastRevision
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
      // The next session determines how many revisions were lost.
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

  /**
   * Polls the cluster's revision every second and records it with the time, so that times can be
   * mapped to revisions. It also detects a stalled watch, and periodically checks for compactions
   * and for changes to users and roles.
   */
  async #pollRevision(): Promise<void> {
    const { connection, clock } = this.#deps
    let stall = { last: 0, polls: 0 }
    for (let pollCount = 1; ; pollCount++) {
      await this.#pause(pollIntervalMs)
      const sentAt = clock.now()
      // Read the backup's last revision before the RPC, because events keep arriving during it.
      const { lastRevision } = this.#position
      const revision = await fetchRevision(connection, this.#signal)
      if (revision < lastRevision) throw new Error(`the cluster is back at revision ${revision}`)
      // Record no sample until the checksums have been compared, because the cluster may turn out
      // to have a different history.
      if (this.#pendingChecksums === undefined) {
        await this.#journal.writeSample({
          sentAt,
          revision,
          compactRevision: this.#compactRevision,
        })
      }
      const isStalled = revision > lastRevision && stall.last === lastRevision
      stall = { last: lastRevision, polls: isStalled ? stall.polls + 1 : 0 }
      if (stall.polls > maxStalledPolls) throw new Error('no changes arrive from this member')
      if (this.#isFragmented && revision === lastRevision) throw new RestartSession()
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

  /** Fetches the TTL of each new lease soon after it first appears in a change. */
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

  /** Writes a key index for each finished file, so that readers can find keys quickly. */
  async #indexFinishedFiles(): Promise<void> {
    const { store, readStore = store, log } = this.#deps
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
        if (isRetrying) log(`${name} is there now`)
        isRetrying = false
      } catch (error) {
        if (this.#signal.aborted) throw error
        // The backup is complete without the index, so this is not fatal.
        if (!isRetrying) log(`${name} is missing, and reading takes longer: ${messageOf(error)}`)
        isRetrying = isDiskFullError(error) || (error instanceof BucketError && error.isTransient)
        if (isRetrying) await this.#pause(backoffMs)
      }
      if (!isRetrying) unindexedFiles.shift()
    }
  }

  #snapshotReason(): string | undefined {
    const { clock, snapshotEveryMs } = this.#deps
    const { snapshot, changedBytes } = this.#position
    if (snapshot === undefined) return 'there is no usable one'
    if (this.#hasAuthChanged) return 'users or roles have changed'
    // Use the absolute difference: if the clock was ahead when the snapshot was taken, the
    // snapshot's time is in the future, which would delay the next snapshot.
    if (Math.abs(clock.wall() - snapshot.time) >= snapshotEveryMs) return 'the last one is old'
    const isOutgrown = changedBytes > Math.max(snapshot.size, minChangedBytes)
    return isOutgrown ? 'there are many changes' : undefined
  }

  /** Returns whether a snapshot was taken. */
  async #takeSnapshot(reason: string): Promise<boolean> {
    const { store, connection, clock, log } = this.#deps
    const wall = () => clock.wall()
    try {
      const file = await this.#journal.createSnapshotFile()
      const snapshotDeps = { store, connection, signal: this.#signal, wall }
      const snapshot = await takeSnapshot(file, snapshotDeps)
      const isStale = snapshot.revision < this.#position.runAfterRevision
      if (isStale) {
        await removeIfAllowed(store, snapshot.file)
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

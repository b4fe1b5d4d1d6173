// `Journal` tracks what the backup agent has written to a backup and where it has to resume. Writes
// run one at a time, in order. If the disk is full they wait for free space, so nothing is dropped.
//
// A history is the life of a cluster between two restores. A segment is a file of changes, and a
// run is a sequence of segments with no revisions missing. If the agent misses revisions, it starts
// a new run in the same history. A sample records the cluster's revision at a point in time.

import { pause } from '../../connection/retry.js'
import type { Clock } from '../../platform/clock.js'
import type { Random } from '../../platform/random.js'
import { isDiskFullError } from '../../platform/system-error.js'
import type { Change } from '../../protocol/etcd/key-value-view.js'
import { type Chain, type FinishedFile, finishedFiles, lastSegment, readChain } from './chain.js'
import { ChainWriter, LostWritesError } from './chain-writer.js'
import type { ClusterPosition, RecordedPosition } from './cluster-queries.js'
import { fileKindOf } from './file-names.js'
import {
  checksumsAfter,
  type LastRevisionChecksums,
  readLastRevisionChecksums,
} from './last-revision-checksums.js'
import type { RevisionSample, SnapshotInfo } from './segment-header.js'
import type { AppendOnlyFile, Store } from './store.js'
import type { ChangeBatch } from './watch-lanes.js'

export interface JournalDeps {
  readonly store: Store
  readonly clock: Clock
  readonly random: Random
  readonly signal: AbortSignal
  /** Logs a message for the operator. */
  log(text: string): void
}

/** The point at which a backup ends: its history and its last complete revision. */
export interface BackupPosition extends RecordedPosition {
  readonly history: string
  /** The current run starts with the first revision after this one. */
  readonly runAfterRevision: number
  readonly checksums: LastRevisionChecksums | undefined
  readonly sample: RevisionSample | undefined
  /** The newest snapshot of the current run. */
  readonly snapshot: SnapshotInfo | undefined
  /** The number of bytes of changes written since `snapshot` was taken. */
  readonly changedBytes: number
}

/**
 * The part of the backup's position that readers of the store can already see. `reachedSample` is
 * the newest sample whose revision is among the stored changes, so the backup is complete up to
 * that sample's time.
 */
export type BackupProgress = Pick<
  BackupPosition,
  'runAfterRevision' | 'lastRevision' | 'sample' | 'snapshot'
> & {
  readonly reachedSample: RevisionSample | undefined
}

/**
 * The maximum length of `#pendingProgress`, which grows during an outage of the object storage. At
 * the limit, each new entry replaces the newest one.
 */
const maxPendingProgress = 1000

/**
 * The size above which a new segment is started. It is large enough to keep the number of files
 * low, and small enough for one segment to be read quickly.
 */
export const maxSegmentBytes = 64 * 1024 * 1024
const diskFullRetryMs = 1000
const historyIdBytes = 8

export class Journal {
  #position: BackupPosition | undefined
  /** Finished files that may not have a `KeyIndex` yet. */
  readonly unindexedFiles: FinishedFile[]
  readonly #deps: JournalDeps
  readonly #writer: ChainWriter
  /** Whether all changes of the last written revision have been written. */
  #isRevisionComplete = true
  #checksums: LastRevisionChecksums | undefined
  #hasOpenSegment = false
  #pendingSnapshot: SnapshotInfo | undefined
  #queue: Promise<unknown> = Promise.resolve()
  #progress: BackupProgress | undefined
  /**
   * Progress entries that become visible once `size` bytes of the current segment have been
   * uploaded.
   */
  readonly #pendingProgress: { size: number; progress: BackupProgress }[] = []

  static async open(deps: JournalDeps): Promise<Journal> {
    const { store } = deps
    const chain = await readChain(store)
    for (const problem of chain.problems) deps.log(`found a damaged backup: ${problem}`)
    await removeUnfinishedSnapshots(store, chain)
    return new Journal(deps, chain, await readBackupPosition(store, chain))
  }

  private constructor(deps: JournalDeps, chain: Chain, position: BackupPosition | undefined) {
    this.#deps = deps
    this.#writer = new ChainWriter(deps.store, chain, deps.clock.wall)
    this.#position = position
    this.unindexedFiles = recentFiles(chain)
  }

  /**
   * The position at which the backup ends. Undefined before the first history is started, and after
   * `abandonHistory`.
   */
  get position(): BackupPosition | undefined {
    return this.#position
  }

  /** The progress that readers can see now, or undefined before the first revision sample. */
  get progress(): BackupProgress | undefined {
    while (
      (this.#pendingProgress[0]?.size ?? Number.POSITIVE_INFINITY) <= this.#writer.uploadedSize
    ) {
      this.#progress = this.#pendingProgress.shift()?.progress
    }
    return this.#progress
  }

  /**
   * Resumes where the backup ends. Starts a new history if `isSameHistory` is false, and a new run
   * if revisions are missing.
   */
  async resume(
    clusterPosition: ClusterPosition,
    { isSameHistory, hasAllRevisions }: { isSameHistory: boolean; hasAllRevisions: boolean },
  ) {
    const { clusterId, revision, appliedIndexOffset } = clusterPosition
    const { position } = this
    const isNewRun = position === undefined || !isSameHistory || !hasAllRevisions
    if (!isNewRun && this.#hasOpenSegment && this.#isRevisionComplete) return
    const history =
      isSameHistory && position
        ? position.history
        : this.#deps.random.bytes(historyIdBytes).toString('hex')
    const next: BackupPosition = isNewRun
      ? {
          history,
          clusterId,
          appliedIndexOffset,
          runAfterRevision: revision,
          lastRevision: revision,
          changedBytes: 0,
          checksums: undefined,
          snapshot: undefined,
          sample: isSameHistory ? position?.sample : undefined,
        }
      : { ...position, appliedIndexOffset }
    await this.#enqueue(() => this.#startSegment(next))
  }

  /**
   * Resolves when the batch is written, but not yet synced. If `isComplete` is false, all changes
   * in the batch must belong to one revision.
   */
  write({ changes, isComplete }: ChangeBatch): Promise<void> {
    return this.#enqueue(async () => {
      const position = this.#requiredPosition
      // If the previous batch was incomplete, this batch may either continue its revision or start
      // the next one. In that case, check against the incomplete revision instead of the last
      // complete one.
      checkConsecutive(
        this.#isRevisionComplete
          ? position.lastRevision
          : (this.#checksums?.revision ?? position.lastRevision),
        changes,
      )
      const sizeBefore = this.#writer.size
      await this.#retryWhileFull(() => this.#writer.append(changes, { isComplete }))
      const changedBytes = position.changedBytes + this.#writer.size - sizeBefore
      this.#checksums = checksumsAfter(this.#checksums, changes)
      this.#isRevisionComplete = isComplete
      const advance = isComplete && {
        lastRevision: this.#writer.lastRevision,
        checksums: this.#checksums,
      }
      this.#position = { ...position, ...advance, changedBytes }
      await this.#rotateIfDue()
    })
  }

  writeSample(sample: RevisionSample): Promise<void> {
    return this.#enqueue(async () => {
      if (!this.#isRevisionComplete) return
      await this.#retryWhileFull(() => this.#writer.appendSample(sample))
      const position = { ...this.#requiredPosition, sample }
      this.#position = position
      const previous = this.#pendingProgress.at(-1)?.progress ?? this.#progress
      const reached = sample.revision <= position.lastRevision ? sample : previous?.reachedSample
      if (this.#pendingProgress.length === maxPendingProgress) this.#pendingProgress.pop()
      this.#pendingProgress.push({
        size: this.#writer.size,
        progress: { ...position, reachedSample: reached },
      })
      await this.#rotateIfDue()
    })
  }

  writeLeases(ttls: ReadonlyMap<bigint, number>): Promise<void> {
    return this.#enqueue(async () => {
      if (this.#isRevisionComplete)
        await this.#retryWhileFull(() => this.#writer.appendLeases(ttls))
    })
  }

  async sync(): Promise<void> {
    if (this.#deps.store.syncsAutomatically) return
    await this.#enqueue(() => this.#writer.sync())
  }

  createSnapshotFile(): Promise<AppendOnlyFile> {
    return this.#enqueue(() => this.#writer.createFile('db'))
  }

  /** Records a completed snapshot in the header of a new segment, as soon as one can be started. */
  addSnapshot(snapshot: SnapshotInfo): Promise<void> {
    return this.#enqueue(async () => {
      this.#pendingSnapshot = snapshot
      await this.#rotateIfDue()
    })
  }

  /** Discards the position, so that the next `resume` starts a new history. */
  abandonHistory(): void {
    this.#position = undefined
  }

  close(): Promise<void> {
    return this.#queue.then(() => this.#writer.close())
  }

  get #requiredPosition(): BackupPosition {
    if (this.#position === undefined) throw new Error('resume() must be called first')
    return this.#position
  }

  async #rotateIfDue(): Promise<void> {
    const isDue = this.#pendingSnapshot !== undefined || this.#writer.size > maxSegmentBytes
    if (isDue && this.#isRevisionComplete) await this.#startSegment(this.#requiredPosition)
  }

  async #startSegment(position: BackupPosition): Promise<void> {
    const { history, clusterId, appliedIndexOffset, lastRevision: after, sample } = position
    // Ignore a snapshot that is older than the start of this run, because the changes between the
    // two are missing.
    const finished = this.#pendingSnapshot
    const snapshot =
      finished && finished.revision >= position.runAfterRevision ? finished : undefined
    const header = {
      history,
      clusterId,
      after,
      appliedIndexOffset,
      ...(sample && { sample }),
      ...(snapshot && { snapshot }),
    }
    const previous = await this.#retryWhileFull(() => this.#writer.startSegment(header))
    // The previous segment is now completely stored, so all pending progress is visible to readers.
    this.#progress = this.#pendingProgress.splice(0).at(-1)?.progress ?? this.#progress
    if (previous !== undefined)
      this.unindexedFiles.push({ name: previous.file, size: previous.size })
    if (snapshot !== undefined)
      this.unindexedFiles.push({ name: snapshot.file, size: snapshot.size })
    this.#checksums = position.checksums
    this.#hasOpenSegment = true
    this.#isRevisionComplete = true
    this.#pendingSnapshot = undefined
    this.#position = snapshot ? { ...position, snapshot, changedBytes: 0 } : position
  }

  #enqueue<T>(task: () => Promise<T>): Promise<T> {
    const result = this.#queue.then(task).catch((error) => {
      const { position } = this
      if (error instanceof LostWritesError) {
        // The revision that the checksums describe may have been lost too.
        this.#position = position && {
          ...position,
          lastRevision: this.#writer.lastRevision,
          checksums: undefined,
        }
        this.#hasOpenSegment = false
        this.#pendingProgress.length = 0
      }
      throw error
    })
    this.#queue = result.catch(() => {})
    return result
  }

  async #retryWhileFull<T>(task: () => Promise<T>): Promise<T> {
    const { clock, signal, store, log } = this.#deps
    for (let isLogged = false; ; isLogged = true) {
      try {
        const result = await task()
        if (isLogged) log(`there is room in ${store.name} again: continues`)
        return result
      } catch (error) {
        if (!isDiskFullError(error)) throw error
        if (!isLogged) log(`no room left in ${store.name}: waits for some, and loses nothing`)
        await pause({ clock }, diskFullRetryMs, { signal })
      }
    }
  }
}

/**
 * Throws if a revision was skipped. Revisions are consecutive, so a gap means that changes are
 * missing.
 */
function checkConsecutive(previousRevision: number, changes: readonly Change[]): void {
  let last = previousRevision
  for (const { revision } of changes) {
    if (revision > last + 1) throw new Error(`revision ${last + 1} did not come, but ${revision}`)
    last = revision
  }
}

/**
 * Removes snapshots that no segment header names: they were being written when the backup agent was
 * killed.
 */
async function removeUnfinishedSnapshots(
  store: Store,
  { storedFiles, runs }: Chain,
): Promise<void> {
  const referenced = new Set(
    runs.flatMap(({ segments }) => segments.map((file) => file.header.snapshot?.file)),
  )
  for (const { name } of storedFiles) {
    if (fileKindOf(name) === 'db' && !referenced.has(name)) await store.remove(name)
  }
}

/**
 * Returns the newest snapshot of the last run, and the finished segments with changes after it.
 * These are the files that may still need an index.
 */
function recentFiles({ runs }: Chain): FinishedFile[] {
  const { snapshots = [], segments = [] } = runs.at(-1) ?? {}
  const snapshot = snapshots.at(-1)
  if (snapshot === undefined) return []
  const laterSegments = segments.filter(({ lastRevision }) => lastRevision > snapshot.revision)
  return finishedFiles([{ snapshots: [snapshot], segments: laterSegments }])
}

async function readBackupPosition(store: Store, chain: Chain): Promise<BackupPosition | undefined> {
  const run = chain.runs.at(-1)
  const file = lastSegment(chain)
  if (run === undefined || file === undefined) return undefined
  const { history, clusterId, appliedIndexOffset = Number.NEGATIVE_INFINITY } = file.header
  const snapshot = run.snapshots.at(-1)
  const snapshotIndex = run.segments.findLastIndex(
    (segment) => segment.header.snapshot !== undefined,
  )
  const changedBytes = run.segments
    .slice(Math.max(snapshotIndex, 0))
    .reduce((sum, { validSize }) => sum + validSize, 0)
  const sample = file.scan?.sample
  const runAfter = run.segments[0]?.header.after ?? 0
  const checksums = await readLastRevisionChecksums(store, chain)
  return {
    history,
    clusterId,
    appliedIndexOffset,
    runAfterRevision: runAfter,
    lastRevision: file.lastRevision,
    checksums,
    sample,
    snapshot,
    changedBytes,
  }
}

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
import { CorruptionError } from '../../storage/errors.js'
import { hasDigest } from '../snapshot/digest.js'
import {
  type Chain,
  type FinishedFile,
  finishedFiles,
  highestRevisionOf,
  lastSegment,
  readChain,
  toFinishedFile,
} from './chain.js'
import { ChainWriter, LostWritesError } from './chain-writer.js'
import { maxClockStepMs } from './clock-jumps.js'
import { fileKindOf, type StoredFile } from './file-names.js'
import {
  type ClusterPosition,
  type RecordedPosition,
  recordedPositionOf,
} from './history-checks.js'
import {
  checksumsAfter,
  type LastRevisionChecksums,
  readLastRevisionChecksums,
} from './last-revision-checksums.js'
import { newestMoment } from './moment.js'
import { segmentsOf } from './ranges.js'
import type { RevisionSample, SnapshotInfo } from './segment-header.js'
import { type AppendOnlyFile, removeIfAllowed, type Store } from './store.js'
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
  /** The snapshot from which the present state can be restored, if there is one. */
  readonly snapshot: SnapshotInfo | undefined
  /** The number of bytes of changes written since `snapshot` was taken. */
  readonly changedBytes: number
}

/**
 * The part of the backup's position that readers of the store can already see. `reachedSample` is
 * the newest sample whose revision is among the stored changes, so the backup is complete up to
 * that sample's time.
 */
export interface BackupProgress extends Pick<BackupPosition, 'lastRevision' | 'sample'> {
  readonly reachedSample: RevisionSample | undefined
}

/** The response to a poll of the cluster. `sentAt` is a time on the monotonic clock. */
export interface PollResult extends Omit<RevisionSample, 'time'> {
  readonly sentAt: number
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
  /** Whether the open segment may be damaged, so that the next write needs a new one. */
  #isSegmentDiscarded = false
  #historyNumber: number
  /** The highest revision of the histories before the current one. */
  #earlierRevision: number
  /** The highest revision of all histories. */
  #highestRevision: number
  /** The wall clock minus the monotonic clock at the last write. */
  #clockOffsetMs: number
  /** The sum of the wall clock's jumps since the open segment was started. */
  #clockJumpMs = 0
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
    await removeUnfinishedSnapshots(store, chain)
    return new Journal(deps, chain, await readBackupPosition(store, chain))
  }

  private constructor(deps: JournalDeps, chain: Chain, position: BackupPosition | undefined) {
    this.#deps = deps
    this.#writer = new ChainWriter(deps.store, chain, deps.clock.wall)
    this.#position = position
    this.unindexedFiles = recentFiles(chain)
    this.#historyNumber = chain.histories.at(-1)?.number ?? 0
    this.#earlierRevision = Math.max(
      lastSegment(chain)?.header.earlierRevision ?? 0,
      highestRevisionOf({ histories: chain.histories.slice(0, -1) }),
    )
    this.#highestRevision = highestRevisionOf(chain)
    this.#clockOffsetMs = deps.clock.wall() - deps.clock.now()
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
    const continued = isSameHistory ? position : undefined
    const { clock, random } = this.#deps
    const next: BackupPosition = isNewRun
      ? {
          history: continued?.history ?? random.bytes(historyIdBytes).toString('hex'),
          clusterId,
          appliedIndexOffset,
          runAfterRevision: revision,
          lastRevision: revision,
          changedBytes: 0,
          checksums: undefined,
          snapshot: undefined,
          sample: continued?.sample ?? { time: clock.wall(), revision, compactRevision: -1 },
        }
      : { ...position, appliedIndexOffset }
    // A snapshot that no header names yet may belong to another history.
    if (isNewRun) this.#pendingSnapshot = undefined
    await this.#enqueue(() => this.#startSegment(next))
  }

  /**
   * Resolves when the batch is written, but not yet synced. If `isComplete` is false, all changes
   * in the batch must belong to one revision.
   */
  write({ changes, isComplete }: ChangeBatch): Promise<void> {
    return this.#enqueue(async () => {
      await this.#rotateIfDue()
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
      this.#position = { ...this.#requiredPosition, ...advance, changedBytes }
      this.#highestRevision = Math.max(this.#highestRevision, this.#writer.lastRevision)
      await this.#rotateIfDue()
    })
  }

  writeSample({ sentAt, revision, compactRevision }: PollResult): Promise<void> {
    return this.#enqueue(async () => {
      this.#highestRevision = Math.max(this.#highestRevision, revision)
      if (!this.#isRevisionComplete) return
      await this.#rotateIfDue()
      const sample = { time: Math.round(sentAt + this.#clockOffsetMs), revision, compactRevision }
      await this.#retryWhileFull(() => this.#writer.appendSample(sample))
      const position = { ...this.#requiredPosition, sample }
      this.#position = position
      const previous = this.#pendingProgress.at(-1)?.progress ?? this.#progress
      const reached = sample.revision <= position.lastRevision ? sample : previous?.reachedSample
      if (this.#pendingProgress.length === maxPendingProgress) this.#pendingProgress.pop()
      this.#pendingProgress.push({
        size: this.#writer.size,
        progress: { lastRevision: position.lastRevision, sample, reachedSample: reached },
      })
    })
  }

  writeLeases(ttls: ReadonlyMap<bigint, number>): Promise<void> {
    return this.#enqueue(async () => {
      if (this.#isRevisionComplete)
        await this.#retryWhileFull(() => this.#writer.appendLeases(ttls))
    })
  }

  async sync(): Promise<void> {
    if (this.#deps.store.uploadIntervalMs !== undefined) return
    await this.#enqueue(() => this.#writer.sync())
  }

  createSnapshotFile(): Promise<AppendOnlyFile> {
    return this.#enqueue(async () => {
      // The changes that arrive during the snapshot must not go to a discarded segment.
      await this.#rotateIfDue()
      return this.#writer.createFile('db')
    })
  }

  /** Records a completed snapshot in the header of a new segment, as soon as one can be started. */
  addSnapshot(snapshot: SnapshotInfo): Promise<void> {
    return this.#enqueue(async () => {
      this.#pendingSnapshot = snapshot
      await this.#rotateIfDue()
    })
  }

  /**
   * Stops using `snapshot`, because it or the changes after it are damaged, so that the agent takes
   * a new snapshot. Does nothing if there already is a newer snapshot.
   */
  discardSnapshot(snapshot: SnapshotInfo): void {
    const { position } = this
    if (position?.snapshot?.file !== snapshot.file) return
    this.#position = { ...position, snapshot: undefined }
    this.#isSegmentDiscarded = true
  }

  /** Throws SecondWriterError if `files`, a recent listing, has a file of another agent. */
  checkIsOnlyWriter(files: readonly StoredFile[]): Promise<void> {
    return this.#enqueue(async () => this.#writer.checkIsOnlyWriter(files))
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
    this.#observeClock()
    const isDue =
      this.#pendingSnapshot !== undefined ||
      this.#isSegmentDiscarded ||
      this.#clockJumpMs !== 0 ||
      this.#writer.size > maxSegmentBytes
    if (isDue && this.#isRevisionComplete) await this.#startSegment(this.#requiredPosition)
  }

  /**
   * Detects a jump of the wall clock. The jump starts a new segment and is recorded in its header,
   * so that the times within each segment are in order, and readers need only the headers to find a
   * time.
   */
  #observeClock(): void {
    const { clock, log } = this.#deps
    const offsetMs = clock.wall() - clock.now()
    const stepMs = Math.round(offsetMs - this.#clockOffsetMs)
    this.#clockOffsetMs = offsetMs
    if (Math.abs(stepMs) <= maxClockStepMs) return
    this.#clockJumpMs += stepMs
    log(`the clock was set ${stepMs > 0 ? 'forward' : 'back'} by ${Math.abs(stepMs) / 1000} s`)
  }

  async #startSegment(position: BackupPosition): Promise<void> {
    const { history, clusterId, appliedIndexOffset, lastRevision: after, sample } = position
    this.#observeClock()
    const isNewHistory = history !== this.#position?.history
    const [snapshot, clockJumpMs] = [this.#pendingSnapshot, this.#clockJumpMs]
    const { uploadIntervalMs } = this.#deps.store
    const header = {
      history,
      historyNumber: this.#historyNumber + (isNewHistory ? 1 : 0),
      earlierRevision: isNewHistory ? this.#highestRevision : this.#earlierRevision,
      clusterId,
      after,
      appliedIndexOffset,
      ...(sample && { sample }),
      ...(snapshot && { snapshot }),
      ...(clockJumpMs !== 0 && { clockJumpMs }),
      ...(uploadIntervalMs !== undefined && { uploadIntervalMs }),
    }
    const previous = await this.#retryWhileFull(() => this.#writer.startSegment(header))
    // The previous segment is now completely stored, so all pending progress is visible to readers.
    this.#progress = this.#pendingProgress.splice(0).at(-1)?.progress ?? this.#progress
    if (previous !== undefined)
      this.unindexedFiles.push({ name: previous.file, size: previous.size })
    if (snapshot !== undefined) this.unindexedFiles.push(toFinishedFile(snapshot))
    this.#checksums = position.checksums
    this.#hasOpenSegment = true
    this.#isRevisionComplete = true
    this.#pendingSnapshot = undefined
    this.#isSegmentDiscarded = false
    this.#clockJumpMs = 0
    this.#historyNumber = header.historyNumber
    this.#earlierRevision = header.earlierRevision
    this.#highestRevision = Math.max(this.#highestRevision, after, snapshot?.revision ?? 0)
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
 * Removes the snapshots that an agent was writing when it was killed. No header names them, and
 * they lack the digest at the end of a complete snapshot. Any other file is left for `prune`,
 * because the header that names it may have been lost.
 */
async function removeUnfinishedSnapshots(store: Store, chain: Chain): Promise<void> {
  const segments = segmentsOf(chain.runs)
  const named = new Set(segments.map(({ header }) => header.snapshot?.file))
  for (const { name, size } of chain.storedFiles) {
    if (fileKindOf(name) !== 'db' || named.has(name) || hasDigest(size)) continue
    const index = segments.findLastIndex((segment) => segment.name < name)
    const areLaterHeadersIntact = index >= 0 && segments.slice(index).every((one) => !one.lossAfter)
    if (areLaterHeadersIntact) await removeIfAllowed(store, name)
  }
}

/** Returns the finished files that the present state needs. They may still lack an index. */
function recentFiles(chain: Chain): FinishedFile[] {
  const moment = newestMoment(chain)
  if (moment === undefined) return []
  const { snapshot } = moment
  const segments = chain.runs.at(-1)?.segments.filter((one) => one.lastRevision > snapshot.revision)
  return finishedFiles([{ snapshots: [snapshot], segments: segments ?? [] }])
}

async function readBackupPosition(store: Store, chain: Chain): Promise<BackupPosition | undefined> {
  const [run, segment] = [chain.runs.at(-1), lastSegment(chain)]
  if (run === undefined || segment === undefined) return undefined
  const moment = newestMoment(chain)
  // A damaged segment must not keep the agent from starting. The monitor reports it.
  const checksums = await readLastRevisionChecksums(store, chain).catch((error) => {
    if (!(error instanceof CorruptionError)) throw error
    return undefined
  })
  return {
    ...recordedPositionOf(segment),
    history: run.history,
    runAfterRevision: run.after,
    checksums,
    sample: segment.lastSample,
    snapshot: moment?.snapshot,
    changedBytes: moment?.segments.reduce((sum, { validSize }) => sum + validSize, 0) ?? 0,
  }
}

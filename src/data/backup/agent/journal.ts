// `Journal` tracks what the backup agent has written to a backup and where it has to resume. Writes
// run one at a time, in order. If the disk is full they wait for free space, so nothing is dropped.
//
// A history is the life of a cluster between two restores. A segment is a file of changes, and a
// run is a sequence of segments with no revisions missing. If the agent misses revisions, it starts
// a new run in the same history. A sample records the cluster's revision at a point in time.

import type { ClusterPosition } from '../../../connection/cluster-position.js'
import type { Log } from '../../../platform/log.js'
import { GeneralError } from '../../../platform/operating-error.js'
import type { Random } from '../../../platform/random.js'
import { isDiskFullError } from '../../../platform/system-error.js'
import type { Clock } from '../../../platform/time/clock.js'
import { pause } from '../../../platform/time/pause.js'
import type { Change } from '../../../protocol/etcd/key-value-view.js'
import { hasDigest } from '../../snapshot/file/digest.js'
import {
  type Chain,
  type FinishedFile,
  finishedFiles,
  highestRevisionOf,
  lastSegment,
  readChain,
  toFinishedFile,
} from '../chain/chain.js'
import { segmentsOf } from '../chain/ranges.js'
import { type RecordedPosition, recordedPositionOf } from '../cluster/history-checks.js'
import type { RevisionSample, SegmentExtent, SnapshotInfo } from '../format/segment-header.js'
import { newestMoment } from '../read/moment.js'
import { fileKindOf, type StoredFile } from '../store/file-names.js'
import { type AppendOnlyFile, removeIfAllowed, type Store } from '../store/store.js'
import { ChainWriter, LostWritesError } from './chain-writer.js'
import { JumpDetector } from './jump-detector.js'
import { type BackupProgress, UploadProgress } from './upload-progress.js'
import type { ChangeBatch } from './watch-lanes.js'

export interface JournalDeps {
  readonly store: Store
  readonly clock: Clock
  readonly random: Random
  readonly signal: AbortSignal
  readonly log: Log
  /** A detector that has been running since before the backup was opened. */
  readonly jumpDetector?: JumpDetector
}

/** The point at which a backup ends: its history and its last complete revision. */
export interface BackupPosition extends RecordedPosition {
  readonly history: string
  readonly historyNumber: number
  /** The highest revision of the histories before this one. */
  readonly earlierRevision: number
  /** The highest revision of all histories. */
  readonly highestRevision: number
  /** The current run starts with the first revision after this one. */
  readonly runAfterRevision: number
  readonly sample: RevisionSample | undefined
  /** The header field of the same name, which is repeated for as long as `sample` is. */
  readonly verifiedRevision: number | undefined
  /** The snapshot from which the present state can be restored, if there is one. */
  readonly snapshot: SnapshotInfo | undefined
  /** The number of bytes of changes written since `snapshot` was taken. */
  readonly changedBytes: number
  /**
   * The state of the last segment. It is `closed` until `resume`, and `discarded` if it may be
   * damaged, so that the next write needs a new one.
   */
  readonly segment: 'closed' | 'open' | 'discarded'
  /** The revision of which only some changes have been written, if there is one. */
  readonly incompleteRevision: number | undefined
  /** A completed snapshot that the header of the next segment will name. */
  readonly pendingSnapshot: SnapshotInfo | undefined
}

/** How a cluster relates to the end of the backup. */
export type Continuity =
  | { readonly isSameHistory: false; readonly isAfterDamage?: boolean | undefined }
  | {
      readonly isSameHistory: true
      /** Whether the cluster can still send all changes after the backup's last revision. */
      readonly hasAllRevisions: boolean
      /** The last revision that the backup can restore without the cluster's further changes. */
      readonly verifiedRevision: number
    }

/** The response to a poll of the cluster. `sentAt` is a time on the monotonic clock. */
export interface PollResult extends Omit<RevisionSample, 'time'> {
  readonly sentAt: number
}

/**
 * The size above which a new segment is started. It is large enough to keep the number of files
 * low, and small enough for one segment to be read quickly.
 */
export const maxSegmentBytes = 64 * 1024 * 1024
const diskFullRetryMs = 1000
const historyIdBytes = 8

export class Journal {
  /** Finished files that may not have a `KeyIndex` yet. */
  readonly unindexedFiles: FinishedFile[]
  readonly #deps: JournalDeps
  readonly #writer: ChainWriter
  readonly #progress = new UploadProgress()
  /** Only tasks of `#queue` replace the position, so none of them overwrites another's change. */
  #position: BackupPosition | undefined
  #queue: Promise<unknown> = Promise.resolve()
  readonly #jumpDetector: JumpDetector
  /** The sum of the wall clock's jumps that no header records yet. */
  #jumpMs = 0
  /** Whether the backup had problems when it was opened, and has not been resumed since. */
  #hasUncheckedDamage: boolean
  #hasStartedSegment = false
  /** The last revision that `write` has received since `resume`, even if that call failed. */
  #receivedRevision = 0

  static async open(deps: JournalDeps): Promise<Journal> {
    const { store } = deps
    const chain = await readChain(store)
    await removeUnfinishedSnapshots(store, chain)
    return new Journal(deps, chain)
  }

  private constructor(deps: JournalDeps, chain: Chain) {
    this.#deps = deps
    // A jump affects the times in the backup only once it is observed, and so starts a segment.
    const wall = (): number => Math.round(deps.clock.now() + this.#jumpDetector.offsetMs)
    this.#writer = new ChainWriter(deps.store, chain, wall)
    this.#position = positionOf(chain)
    this.unindexedFiles = recentFiles(chain)
    this.#jumpDetector = deps.jumpDetector ?? new JumpDetector(deps.clock)
    this.#hasUncheckedDamage = chain.problems.length > 0
  }

  /** The position at which the backup ends. Undefined before the first history is started. */
  get position(): BackupPosition | undefined {
    return this.#position
  }

  /** The progress that readers can see now, or undefined before the first revision sample. */
  get progress(): BackupProgress | undefined {
    return this.#progress.visibleAt(this.#writer.uploadedSize)
  }

  /** The last revisions that were uploaded and received, if the bucket lacks some changes. */
  get uploadLag(): { uploaded: number; received: number } | undefined {
    const uploaded = this.#writer.uploadedRevision
    if (uploaded === undefined || this.#deps.store.uploadIntervalMs === undefined) return undefined
    const received = Math.max(this.#receivedRevision, this.#position?.lastRevision ?? 0)
    return received > uploaded ? { uploaded, received } : undefined
  }

  /** Resumes where the backup ends, or starts a new history or run. */
  resume(cluster: ClusterPosition, continuity: Continuity): Promise<void> {
    return this.#enqueue(async () => {
      this.#receivedRevision = 0
      const position = this.#position
      if (position === undefined || !continuity.isSameHistory) {
        const isAfterDamage = !continuity.isSameHistory && continuity.isAfterDamage === true
        return this.#startSegment(this.#startOfHistory(cluster), { isAfterDamage })
      }
      const { hasAllRevisions, verifiedRevision } = continuity
      const voidsSamples =
        position.verifiedRevision === undefined &&
        (position.sample?.revision ?? 0) > verifiedRevision
      const next = {
        ...position,
        ...(voidsSamples && { verifiedRevision }),
        ...(!hasAllRevisions && startOfRun(cluster)),
        appliedIndexOffset: cluster.appliedIndexOffset,
        // A snapshot that no header names yet was not compared with the cluster.
        pendingSnapshot: undefined,
      }
      const isWritable = next.segment !== 'closed' && next.incompleteRevision === undefined
      if (isWritable && hasAllRevisions && !voidsSamples) this.#position = next
      else await this.#startSegment(next)
    })
  }

  #startOfHistory(cluster: ClusterPosition): BackupPosition {
    const { clock, random } = this.#deps
    const { historyNumber = 0, highestRevision = 0 } = this.#position ?? {}
    return {
      ...startOfRun(cluster),
      history: random.bytes(historyIdBytes).toString('hex'),
      historyNumber: historyNumber + 1,
      earlierRevision: highestRevision,
      highestRevision,
      sample: { time: clock.wall(), revision: cluster.revision, compactRevision: -1 },
      verifiedRevision: undefined,
      segment: 'closed',
      incompleteRevision: undefined,
    }
  }

  /**
   * Resolves when the batch is written, but not yet synced. If `isComplete` is false, all changes
   * in the batch must belong to one revision.
   */
  write({ changes, isComplete }: ChangeBatch): Promise<void> {
    return this.#enqueue(async () => {
      if (isComplete) this.#receivedRevision = changes.at(-1)?.revision ?? this.#receivedRevision
      const position = await this.#rotateIfDue()
      // After an incomplete batch, this one may either continue its revision or start the next one.
      checkConsecutive(position.incompleteRevision ?? position.lastRevision, changes)
      const sizeBefore = this.#writer.size
      await this.#retryWhileFull(() => this.#writer.append(changes, { isComplete }))
      const { lastRevision, size } = this.#writer
      this.#position = {
        ...position,
        lastRevision,
        highestRevision: Math.max(position.highestRevision, lastRevision),
        changedBytes: position.changedBytes + size - sizeBefore,
        incompleteRevision: isComplete ? undefined : changes.at(-1)?.revision,
      }
      await this.#rotateIfDue()
    })
  }

  writeSample({ sentAt, revision, compactRevision }: PollResult): Promise<void> {
    return this.#enqueue(async () => {
      const position = await this.#rotateIfDue()
      const highestRevision = Math.max(position.highestRevision, revision)
      if (position.incompleteRevision !== undefined) {
        this.#position = { ...position, highestRevision }
        return
      }
      const time = Math.round(sentAt + this.#jumpDetector.offsetMs)
      const sample = { time, revision, compactRevision }
      await this.#retryWhileFull(() => this.#writer.appendSample(sample))
      this.#position = { ...position, highestRevision, sample, verifiedRevision: undefined }
      this.#progress.add(sample, { lastRevision: position.lastRevision, size: this.#writer.size })
    })
  }

  /** Returns false, and writes nothing, while a revision is incomplete. */
  writeLeases(ttls: ReadonlyMap<bigint, number>): Promise<boolean> {
    return this.#enqueue(async () => {
      const { incompleteRevision } = await this.#rotateIfDue()
      if (incompleteRevision !== undefined) return false
      await this.#retryWhileFull(() => this.#writer.appendLeases(ttls))
      return true
    })
  }

  /** Makes the written data durable, except in a bucket, which uploads it at its own interval. */
  async sync(): Promise<void> {
    if (this.#deps.store.uploadIntervalMs === undefined) await this.publish()
  }

  /** Makes the written data durable and visible to readers, also in a bucket. */
  publish(): Promise<void> {
    return this.#enqueue(() => this.#writer.sync())
  }

  async createSnapshotFile(): Promise<AppendOnlyFile> {
    const file = await this.#enqueue(async () => {
      // The changes that arrive during the snapshot must not go to a discarded segment.
      await this.#rotateIfDue()
      return this.#writer.backlogStored ? undefined : this.#writer.createFile('db')
    })
    if (file !== undefined) return file
    // A snapshot must not be stored before an earlier segment. Writes continue during this wait.
    await this.#writer.backlogStored
    return this.createSnapshotFile()
  }

  /** Records a completed snapshot in the header of a new segment, as soon as one can be started. */
  addSnapshot(snapshot: SnapshotInfo): Promise<void> {
    return this.#enqueue(async () => {
      this.#position = { ...this.#requiredPosition, pendingSnapshot: snapshot }
      await this.#rotateIfDue()
    })
  }

  /**
   * Stops using `snapshot`, because it or the changes after it are damaged, so that the agent takes
   * a new snapshot. Does nothing if there already is a newer snapshot.
   */
  discardSnapshot(snapshot: SnapshotInfo): Promise<void> {
    return this.#enqueue(async () => {
      const position = this.#position
      if (position?.snapshot?.file !== snapshot.file) return
      const segment = position.segment === 'closed' ? 'closed' : 'discarded'
      this.#position = { ...position, snapshot: undefined, segment }
    })
  }

  /** Throws SecondWriterError if `files`, a recent listing, has a file of another agent. */
  checkIsOnlyWriter(files: readonly StoredFile[]): Promise<void> {
    return this.#enqueue(async () => this.#writer.checkIsOnlyWriter(files))
  }

  /**
   * Records a jump of the wall clock, if there was one. It needs no cluster, because the new
   * segment only repeats the last sample. With `isFinal`, an incomplete revision is abandoned.
   */
  recordClockJump({ isFinal = false } = {}): Promise<void> {
    return this.#enqueue(async () => {
      this.#observeClock()
      const position = this.#position
      // A segment after a damaged end would hide that later revisions may have been lost.
      if (this.#jumpMs === 0 || position === undefined || this.#hasUncheckedDamage) return
      if (position.segment !== 'closed' && !isFinal) await this.#rotateIfDue()
      else {
        await this.#startSegment({ ...position, pendingSnapshot: undefined })
        this.#position = { ...this.#requiredPosition, segment: 'closed' }
      }
    })
  }

  close(): Promise<void> {
    return this.#queue.then(() => this.#writer.close())
  }

  get #requiredPosition(): BackupPosition {
    const position = this.#position
    if (position !== undefined && position.segment !== 'closed') return position
    throw new Error('internal error: resume() must be called first')
  }

  /** Starts a new segment if one is needed and possible, and returns the position afterwards. */
  async #rotateIfDue(): Promise<BackupPosition> {
    this.#observeClock()
    const position = this.#requiredPosition
    const isDue =
      position.pendingSnapshot !== undefined ||
      position.segment === 'discarded' ||
      this.#writer.size + this.#writer.backlogSize > maxSegmentBytes
    if ((isDue || this.#jumpMs !== 0) && position.incompleteRevision === undefined) {
      // A jump alone must not stop the buffering of changes while a bucket is unreachable.
      await this.#startSegment(position, { mayDefer: !isDue })
    }
    return this.#requiredPosition
  }

  /**
   * Detects a jump of the wall clock. The jump starts a new segment and is recorded in its header,
   * so that the times within each segment are in order, and readers need only the headers to find a
   * time.
   */
  #observeClock(): void {
    const jumpMs = this.#jumpDetector.observe()
    if (jumpMs === 0) return
    this.#jumpMs += jumpMs
    this.#deps.log.warn('the system clock jumped', { 'offset-seconds': jumpMs / 1000 })
  }

  /** Starts a segment at `position`, which replaces the current position only if that succeeds. */
  async #startSegment(
    position: BackupPosition,
    { isAfterDamage = false, mayDefer = false } = {},
  ): Promise<void> {
    this.#observeClock()
    const { lastRevision: after, sample, verifiedRevision, pendingSnapshot: snapshot } = position
    const clockJumpMs = this.#jumpMs
    const { uploadIntervalMs } = this.#deps.store
    const header = {
      history: position.history,
      historyNumber: position.historyNumber,
      earlierRevision: position.earlierRevision,
      clusterId: position.clusterId,
      after,
      appliedIndexOffset: position.appliedIndexOffset,
      ...(sample && { sample }),
      ...(verifiedRevision !== undefined && { verifiedRevision }),
      ...(isAfterDamage && { isAfterDamage }),
      ...(snapshot && { snapshot }),
      ...(clockJumpMs !== 0 && { clockJumpMs }),
      ...(this.#hasStartedSegment && { isSameAgent: true }),
      ...(uploadIntervalMs !== undefined && { uploadIntervalMs }),
    }
    const index = ({ file, size }: SegmentExtent) => this.unindexedFiles.push({ name: file, size })
    if (mayDefer && (await this.#writer.deferSegment(header, index))) {
      this.#progress.deferSegment()
    } else {
      const previous = await this.#retryWhileFull(() => this.#writer.startSegment(header))
      this.#progress.finishSegment()
      if (previous !== undefined) index(previous)
    }
    if (snapshot !== undefined) this.unindexedFiles.push(toFinishedFile(snapshot))
    this.#jumpMs = 0
    this.#hasUncheckedDamage = false
    this.#hasStartedSegment = true
    this.#position = {
      ...position,
      ...(snapshot && { snapshot, changedBytes: 0 }),
      highestRevision: Math.max(position.highestRevision, after, snapshot?.revision ?? 0),
      segment: 'open',
      incompleteRevision: undefined,
      pendingSnapshot: undefined,
    }
  }

  #enqueue<T>(task: () => Promise<T>): Promise<T> {
    const result = this.#queue.then(task).catch((error) => {
      if (error instanceof LostWritesError && this.#position !== undefined) {
        const { lastRevision } = this.#writer
        this.#position = { ...this.#position, lastRevision, segment: 'closed' }
        this.#progress.dropPending()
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
        if (isLogged) log.info('space is available again; resuming', { backup: store.name })
        return result
      } catch (error) {
        if (!isDiskFullError(error)) throw error
        if (!isLogged) {
          const risk = 'changes are lost only if the cluster compacts them meanwhile'
          log.error(`no space left for the backup; waiting (${risk})`, { backup: store.name })
        }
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
    if (revision > last + 1)
      throw new GeneralError(`expected revision ${last + 1}, received ${revision}`)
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

/** Returns the fields of a position at which a new run starts. */
const startOfRun = ({ clusterId, revision, appliedIndexOffset }: ClusterPosition) => ({
  clusterId,
  appliedIndexOffset,
  runAfterRevision: revision,
  lastRevision: revision,
  changedBytes: 0,
  snapshot: undefined,
  pendingSnapshot: undefined,
})

function positionOf(chain: Chain): BackupPosition | undefined {
  const run = chain.runs.at(-1)
  const segment = lastSegment(chain)
  if (run === undefined || segment === undefined) return undefined
  const moment = newestMoment(chain)
  return {
    ...recordedPositionOf(segment),
    history: run.history,
    historyNumber: chain.histories.at(-1)?.number ?? 0,
    earlierRevision: Math.max(
      segment.header.earlierRevision ?? 0,
      highestRevisionOf({ histories: chain.histories.slice(0, -1) }),
    ),
    highestRevision: highestRevisionOf(chain),
    runAfterRevision: run.after,
    sample: segment.lastSample,
    verifiedRevision: segment.scan?.lastSamples.length
      ? undefined
      : segment.header.verifiedRevision,
    snapshot: moment?.snapshot,
    changedBytes: moment?.segments.reduce((sum, { validSize }) => sum + validSize, 0) ?? 0,
    segment: 'closed',
    incompleteRevision: undefined,
    pendingSnapshot: undefined,
  }
}

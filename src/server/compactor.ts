// This module disposes of old revisions. A compaction takes effect when it is applied, and
// `CompactionRemover` then frees the memory in short time slices, so that requests are served in
// between. `startAutoCompaction` makes the leader compact periodically, by age or by number of
// revisions.

import type { Log, LogFields } from '../platform/log.js'
import type { Clock, Timer } from '../platform/time/clock.js'
import { hourMs } from '../platform/time/durations.js'
import { formatMilliseconds } from '../protocol/etcd/duration.js'
import { isEtcdError } from '../protocol/etcd/rpc-errors.js'
import type { Store } from '../storage/mvcc/store.js'
import type { ServerConfig } from './config.js'
import type { MemberStats } from './metrics/member-stats.js'
import type { Platform } from './platform.js'

/** The pause between two slices of removal. Each slice is about a millisecond of work. */
const slicePauseMs = 2
const overdueGrowthFactor = 1.03

/** Statistics on how long removal takes and how many records it removes. */
type RemovalStats = Pick<
  MemberStats,
  'compactedRecords' | 'compactionMs' | 'compactionSliceMs' | 'lastCompactionSeconds'
>

/** Removes compacted records from the store, one compaction after another. */
export class CompactionRemover {
  readonly #store: Store
  readonly #clock: Clock
  readonly #log: Log
  readonly #stats: RemovalStats
  #running: Promise<void> | undefined
  #pending: { finishedCompactRevision: number; bytes: number } | undefined

  constructor(store: Store, { clock, log }: Pick<Platform, 'clock' | 'log'>, stats: RemovalStats) {
    this.#store = store
    this.#clock = clock
    this.#log = log
    this.#stats = stats
  }

  /** Resolves when all records that are compacted so far have been removed. */
  remove(): Promise<void> {
    const previous = this.#running ?? Promise.resolve()
    const running = previous.then(() => this.#removeSlices())
    this.#running = running
    return running
  }

  /**
   * Removes the compacted records without a pause. Applying a backlog of entries would otherwise
   * outrun the removal, and need more memory than those entries did when they were new.
   */
  removeNow(): void {
    const steps = this.#store.compactionSteps()
    while (this.#store.canRemoveCompacted) this.#removeSlice(steps)
  }

  /**
   * Whether the store has grown noticeably since the oldest unfinished compaction was first seen by
   * this method. Each removal reads the whole store, so a slight growth does not justify one.
   */
  isOverdue(): boolean {
    const { finishedCompactRevision, memory } = this.#store
    const bytes = memory.heapBytes + memory.bufferBytes
    if (this.#pending?.finishedCompactRevision !== finishedCompactRevision)
      this.#pending = { finishedCompactRevision, bytes }
    return bytes > this.#pending.bytes * overdueGrowthFactor
  }

  async #removeSlices(): Promise<void> {
    const startedMs = this.#clock.now()
    const removedBefore = this.#stats.compactedRecords.value
    const steps = this.#store.compactionSteps()
    while (!this.#removeSlice(steps)) {
      await new Promise<void>((resolve) => this.#clock.after(slicePauseMs, resolve))
    }
    const tookMs = this.#clock.now() - startedMs
    this.#stats.compactionMs.observe(tookMs)
    this.#stats.lastCompactionSeconds = this.#clock.wall() / 1000
    this.#log.info('finished scheduled compaction', {
      'compact-revision': this.#store.finishedCompactRevision,
      took: formatMilliseconds(tookMs),
      'number-of-keys-compacted': this.#stats.compactedRecords.value - removedBefore,
      hash: this.#store.compactionHashes().at(-1)?.hash,
    })
  }

  /**
   * Runs one slice, and returns true if it was the last. No write happens during a slice, so the
   * drop in `recordCount` is the number of removed records.
   */
  #removeSlice(steps: Iterator<void, void>): boolean {
    const startedMs = this.#clock.now()
    const recordCountBefore = this.#store.recordCount
    const { done = false } = steps.next()
    this.#stats.compactedRecords.add(recordCountBefore - this.#store.recordCount)
    this.#stats.compactionSliceMs.observe(this.#clock.now() - startedMs)
    return done
  }
}

/** How often the leader compacts in revision mode. */
const revisionIntervalMs = 5 * 60 * 1000
/** How many times the current revision is sampled per compaction interval in periodic mode. */
const samplesPerInterval = 10

interface AutoCompactorDeps {
  clock: Clock
  log: Log
  revision(): number
  isLeader(): boolean
  compact(revision: number): Promise<unknown>
}

/**
 * Compacts by the configured rule until the timer is cancelled. Returns undefined if
 * auto-compaction is disabled.
 */
export function startAutoCompaction(
  config: Pick<ServerConfig, 'autoCompactionMode' | 'autoCompactionRetention'>,
  deps: AutoCompactorDeps,
): Timer | undefined {
  const { autoCompactionMode: mode, autoCompactionRetention: retention } = config
  if (retention <= 0) return undefined
  return mode === 'revision'
    ? startRevisionCompactor(retention, deps)
    : startPeriodicCompactor(retention, deps)
}

function startRevisionCompactor(retainedRevisions: number, deps: AutoCompactorDeps): Timer {
  const compactTo = createCompactionRunner(
    'revision',
    { 'revision-compaction-retention': retainedRevisions },
    deps,
  )
  return deps.clock.every(revisionIntervalMs, () => compactTo(deps.revision() - retainedRevisions))
}

/**
 * Keeps the revisions that are younger than `retentionMs`. It compacts once per retention period,
 * or once an hour if that period is longer.
 */
function startPeriodicCompactor(retentionMs: number, deps: AutoCompactorDeps): Timer {
  const intervalMs = Math.min(retentionMs, hourMs)
  const sampleIntervalMs = intervalMs / samplesPerInterval
  const retainedSamples = Math.ceil(retentionMs / sampleIntervalMs)
  const compactTo = createCompactionRunner(
    'periodic',
    { 'compact-period': formatMilliseconds(retentionMs) },
    deps,
  )
  const revisionSamples: number[] = []
  let samplesSinceCompaction = 0
  return deps.clock.every(sampleIntervalMs, () => {
    revisionSamples.push(deps.revision())
    samplesSinceCompaction++
    if (revisionSamples.length <= retainedSamples) return
    const oldestSample = revisionSamples.shift() ?? 0
    if (samplesSinceCompaction < samplesPerInterval) return
    samplesSinceCompaction = 0
    compactTo(oldestSample)
  })
}

/**
 * Returns a function that compacts up to a revision. The function does nothing if this member is
 * not the leader, the revision is not positive, or the previous compaction was at the same
 * revision.
 */
function createCompactionRunner(
  mode: ServerConfig['autoCompactionMode'],
  settings: LogFields,
  { isLeader, compact, log }: AutoCompactorDeps,
): (revision: number) => void {
  let lastRevision = 0
  return (revision) => {
    if (!isLeader() || revision <= 0 || revision === lastRevision) return
    const fields = { revision, ...settings }
    const onDone = () => {
      lastRevision = revision
      log.info(`completed auto ${mode} compaction`, fields)
    }
    log.info(`starting auto ${mode} compaction`, fields)
    compact(revision).then(onDone, (error: Error) => {
      // A client or a previous leader has already compacted this far.
      if (isEtcdError(error, 'compacted')) return onDone()
      log.warn(`failed auto ${mode} compaction`, { ...fields, error: error.message })
    })
  }
}

// compactor.ts: what becomes of old revisions. A compaction takes effect when it is applied; the
// memory behind it comes back here, in slices, so that requests are served in between. And a
// leader that was told to compacts by itself, by age or by count.

import type { Clock, Timer } from '../platform/clock.js'
import type { Log, LogFields } from '../platform/log.js'
import { millisecondsText } from '../protocol/etcd/duration.js'
import { EtcdError } from '../protocol/etcd/rpc-errors.js'
import type { Store } from '../storage/mvcc/store.js'
import type { ServerConfig } from './config.js'
import type { Figures } from './metrics/figures.js'
import type { Platform } from './platform.js'

/** Rest between two slices of removal, about a millisecond of work each. */
const slicePauseMs = 2

/** What a removal takes, and how much goes. */
type RemovalFigures = Pick<
  Figures,
  'compactedRecords' | 'compactionMs' | 'compactionSliceMs' | 'lastCompactionSeconds'
>

export class Remover {
  readonly #store: Store
  readonly #clock: Clock
  readonly #log: Log
  readonly #figures: RemovalFigures
  #running: Promise<void> | undefined

  constructor(
    store: Store,
    { clock, log }: Pick<Platform, 'clock' | 'log'>,
    figures: RemovalFigures,
  ) {
    this.#store = store
    this.#clock = clock
    this.#log = log
    this.#figures = figures
  }

  /** Resolves when everything that compactions so far have let go is gone. */
  remove(): Promise<void> {
    const before = this.#running ?? Promise.resolve()
    const running = before.then(() => this.#removeSlices())
    this.#running = running
    return running
  }

  async #removeSlices(): Promise<void> {
    const startedMs = this.#clock.now()
    const before = this.#figures.compactedRecords.value
    const steps = this.#store.compactionSteps()
    while (!this.#removeSlice(steps)) {
      await new Promise<void>((resolve) => this.#clock.after(slicePauseMs, resolve))
    }
    const tookMs = this.#clock.now() - startedMs
    this.#figures.compactionMs.observe(tookMs)
    this.#figures.lastCompactionSeconds = this.#clock.wall() / 1000
    this.#log.info('finished scheduled compaction', {
      'compact-revision': this.#store.finishedCompactRevision,
      took: millisecondsText(tookMs),
      'number-of-keys-compacted': this.#figures.compactedRecords.value - before,
      hash: this.#store.compactionHashes().at(-1)?.hash,
    })
  }

  /** True: that was the last one. Nothing is written meanwhile, so what is missing was removed. */
  #removeSlice(steps: Iterator<void, void>): boolean {
    const startedMs = this.#clock.now()
    const before = this.#store.recordCount
    const { done = false } = steps.next()
    this.#figures.compactedRecords.add(before - this.#store.recordCount)
    this.#figures.compactionSliceMs.observe(this.#clock.now() - startedMs)
    return done
  }
}

const hourMs = 60 * 60 * 1000
/** In revision mode: how often the leader looks. */
const revisionIntervalMs = 5 * 60 * 1000
/** Readings kept for each compaction of the periodic mode. */
const readingsPerInterval = 10

interface AutoCompactorParts {
  clock: Clock
  log: Log
  revision(): number
  isLeader(): boolean
  compact(revision: number): Promise<unknown>
}

/** Compacts by the configured rule until cancelled; undefined when it is off. */
export function autoCompact(
  config: Pick<ServerConfig, 'autoCompactionMode' | 'autoCompactionRetention'>,
  parts: AutoCompactorParts,
): Timer | undefined {
  const { autoCompactionMode: mode, autoCompactionRetention: retention } = config
  if (retention <= 0) return undefined
  return mode === 'revision' ? byCount(retention, parts) : byAge(retention, parts)
}

function byCount(retained: number, parts: AutoCompactorParts): Timer {
  const run = compactions('revision', { 'revision-compaction-retention': retained }, parts)
  return parts.clock.every(revisionIntervalMs, () => run(parts.revision() - retained))
}

/** Keeps what is younger than `retentionMs`, compacting at most once an hour. */
function byAge(retentionMs: number, parts: AutoCompactorParts): Timer {
  const intervalMs = Math.min(retentionMs, hourMs)
  const readingMs = intervalMs / readingsPerInterval
  const keptReadings = Math.ceil(retentionMs / readingMs)
  const run = compactions('periodic', { 'compact-period': millisecondsText(retentionMs) }, parts)
  const readings: number[] = []
  let sinceCompaction = 0
  return parts.clock.every(readingMs, () => {
    readings.push(parts.revision())
    sinceCompaction++
    if (readings.length <= keptReadings) return
    const old = readings.shift() ?? 0
    if (sinceCompaction < readingsPerInterval) return
    sinceCompaction = 0
    run(old)
  })
}

/** Compacts up to the revision that it is called with, unless it did so before. */
function compactions(
  mode: ServerConfig['autoCompactionMode'],
  settings: LogFields,
  { isLeader, compact, log }: AutoCompactorParts,
): (revision: number) => void {
  let last = 0
  return (revision) => {
    if (!isLeader() || revision <= 0 || revision === last) return
    const fields = { revision, ...settings }
    const onDone = () => {
      last = revision
      log.info(`completed auto ${mode} compaction`, fields)
    }
    log.info(`starting auto ${mode} compaction`, fields)
    compact(revision).then(onDone, (error: Error) => {
      // Somebody else, or an earlier leader, went as far.
      if (error instanceof EtcdError && error.code === 'compacted') return onDone()
      log.warn(`failed auto ${mode} compaction`, { ...fields, error: error.message })
    })
  }
}

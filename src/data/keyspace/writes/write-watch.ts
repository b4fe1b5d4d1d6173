// `WriteWatch` counts the writes to a running cluster from the present on, and notices when its
// counts are incomplete.
//
// Events have no times, so the delay is measured against the revisions that the caller reports: an
// event is at least as old as the first report of a revision that includes it.
import type { Connection } from '../../../connection/connection.js'
import { cancellationError, needsReread } from '../../../connection/errors.js'
import type { Clock } from '../../../platform/time/clock.js'
import type { KeyRange } from '../../../protocol/etcd/key-range.js'
import { LazyEvent } from '../../../protocol/etcd/watch-response.js'
import { WriteCounter, type WriteGrouping } from './write-counter.js'
import type { WriteTally } from './write-tally.js'

export interface WritePeriod {
  readonly tally: WriteTally
  readonly durationMs: number
  /** How late the last events of the period arrived, at least. */
  readonly delayMs: number
  /** Whether events were lost, because the watch had to start again at the present. */
  readonly hasSkipped: boolean
  /** Whether the watch had no connection at the end of the period. */
  readonly isInterrupted: boolean
  /** The error that ended the watch. */
  readonly error: Error | undefined
}

export type TimedTally = Pick<WritePeriod, 'tally' | 'durationMs'>

/**
 * A watch that is further behind starts again at the present, because the server reads the events
 * of a slow watcher from its database, which would burden a cluster that is already busy.
 */
export const delayMsMax = 10_000

export class WriteWatch {
  readonly #clock: Clock
  readonly #ranges: readonly KeyRange[]
  readonly #counter: WriteCounter
  readonly #revisions: { revision: number; atMs: number }[] = []
  /** The last revision that was counted in each range, or undefined before its watch exists. */
  readonly #positions = new Map<KeyRange, number | undefined>()
  readonly #interruptedRanges = new Set<KeyRange>()
  #controller = new AbortController()
  #periodStartMs: number
  #delayMs = 0
  #hasSkipped = false
  #error: Error | undefined

  /** `ranges` must not overlap. */
  constructor(grouping: WriteGrouping, ranges: readonly KeyRange[], clock: Clock) {
    this.#clock = clock
    this.#ranges = ranges
    this.#counter = new WriteCounter(grouping)
    this.#periodStartMs = clock.now()
  }

  /**
   * Starts watching, or continues on another connection without losing an event. Resolves when the
   * server has created the watches, or they have failed.
   */
  async watchOn(connection: Connection): Promise<void> {
    this.#controller.abort()
    this.#controller = new AbortController()
    const { signal } = this.#controller
    const creations = this.#ranges.map(
      (range) =>
        new Promise<void>((onCreated) => {
          this.#interruptedRanges.add(range)
          this.#watchRange(connection, range, { signal, onCreated })
            .catch((error: Error) => {
              if (!signal.aborted) this.#error = error
            })
            .finally(onCreated)
        }),
    )
    await Promise.all(creations)
  }

  /** Records that the cluster has reached `revision` by now. */
  recordRevision(revision: number): void {
    const atMs = this.#clock.now()
    this.#revisions.push({ revision, atMs })
    while (atMs - (this.#revisions[0]?.atMs ?? atMs) > 2 * delayMsMax) this.#revisions.shift()
  }

  /** Returns what was counted since the last call. */
  take(): WritePeriod {
    const now = this.#clock.now()
    const period = {
      tally: this.#counter.take(),
      durationMs: now - this.#periodStartMs,
      delayMs: this.#delayMs,
      hasSkipped: this.#hasSkipped,
      isInterrupted: this.#interruptedRanges.size > 0,
      error: this.#error,
    }
    this.#periodStartMs = now
    this.#delayMs = 0
    this.#hasSkipped = false
    return period
  }

  close(): void {
    this.#controller.abort()
  }

  async #watchRange(
    connection: Connection,
    range: KeyRange,
    options: { signal: AbortSignal; onCreated(): void },
  ): Promise<void> {
    while (await this.#countUntilBehind(connection, range, options)) {
      this.#positions.delete(range)
      this.#revisions.length = 0
      this.#hasSkipped = true
    }
  }

  /**
   * Returns true if the watch has to start again at the present, and false if `signal` was aborted
   * or the connection was closed.
   */
  async #countUntilBehind(
    connection: Connection,
    range: KeyRange,
    { signal, onCreated }: { signal: AbortSignal; onCreated(): void },
  ): Promise<boolean> {
    const position = this.#positions.get(range)
    const watch = connection.watch(
      { ...range, start_revision: String(position === undefined ? 0 : position + 1) },
      {
        signal,
        waitsForLeader: true,
        decodesLate: true,
        onInterrupt: () => this.#interruptedRanges.add(range),
        onResume: () => this.#interruptedRanges.delete(range),
      },
    )
    for await (const response of watch) {
      if (signal.aborted) return false
      if (needsReread(response)) return true
      if (response.canceled) throw cancellationError(response)
      if (response.created) {
        this.#positions.set(range, position ?? Number(response.header?.revision ?? 0))
        this.#interruptedRanges.delete(range)
        onCreated()
      }
      let lastRevision: number | undefined
      for (const event of response.events) {
        if (!(event instanceof LazyEvent)) continue
        const { change } = event
        this.#counter.add(change)
        lastRevision = change.revision
      }
      if (lastRevision === undefined) continue
      this.#positions.set(range, lastRevision)
      this.#delayMs = this.#ageOf(lastRevision)
      if (this.#delayMs > delayMsMax) return true
    }
    return false
  }

  #ageOf(revision: number): number {
    const report = this.#revisions.find((candidate) => candidate.revision >= revision)
    return report === undefined ? 0 : this.#clock.now() - report.atMs
  }
}

/** Adds a later period to `total`, whose tally is modified. */
export function extendWritePeriod(total: WritePeriod, later: WritePeriod): WritePeriod {
  total.tally.addAll(later.tally)
  return {
    ...later,
    tally: total.tally,
    durationMs: total.durationMs + later.durationMs,
    hasSkipped: total.hasSkipped || later.hasSkipped,
  }
}

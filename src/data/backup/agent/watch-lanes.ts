// `WatchLanes` catches up with a cluster by running several watches (lanes) in parallel. etcd sends
// a lagging watch at most 1,000 revisions every 100 ms, so further lanes start at later revisions,
// and each lane ends where the next one started:
//
//     lane 1   ├─ 1000 revisions ─┤
//     lane 2                      ├─ 1000 revisions ─┤
//     lane 3                                         ├──────────── live changes ────►
//
// Changes from the first lane are delivered immediately. Those of a later lane are buffered until
// all lanes before it have finished.

import { revisionsPerBatch } from '../../../connection/watch/workarounds/merge-guard.js'
import type { Change } from '../../../protocol/etcd/key-value-view.js'

/** The number of revisions per lane, which is what etcd sends a watch in one round. */
const revisionsPerLane = revisionsPerBatch
/** A watch that lags by fewer revisions than this catches up without extra lanes. */
const minLagRevisions = 3000
const maxLanes = 33
/**
 * No lanes are added while more than this many bytes are buffered, because large values are better
 * read sequentially.
 */
const maxBufferedBytes = 64 * 1024 * 1024

export interface ChangeBatch {
  readonly changes: readonly Change[]
  /** Whether the batch contains the final change of its last revision. */
  readonly isComplete: boolean
}

interface Lane {
  readonly id: number
  readonly from: number
  /** The first revision that the lane has not received completely. */
  nextRevision: number
  buffered: ChangeBatch[]
}

export class WatchLanes {
  #lanes: [Lane, ...Lane[]]
  #lastId = 1
  #bufferedBytes = 0

  /** Starts with one lane, which has watch ID 1. */
  constructor(from: number) {
    this.#lanes = [{ id: 1, from, nextRevision: from, buffered: [] }]
  }

  /**
   * Accepts the changes from watch `id` and returns the batches that can now be delivered in order.
   */
  accept(id: number, changes: readonly Change[], isFragment: boolean): ChangeBatch[] {
    const index = this.#lanes.findIndex((lane) => lane.id === id)
    const lane = this.#lanes[index]
    if (lane === undefined || changes.length === 0) return []
    const end = this.#lanes[index + 1]?.from ?? Number.POSITIVE_INFINITY
    const inRange = changes.filter(({ revision }) => revision < end)
    const isComplete = !isFragment || inRange.length < changes.length
    const last = inRange.at(-1)?.revision
    if (last === undefined) lane.nextRevision = end
    else {
      lane.nextRevision = isComplete ? last + 1 : last
      lane.buffered.push({ changes: inRange, isComplete })
      this.#bufferedBytes += changesSizeBytes(inRange)
    }
    return this.#drain()
  }

  /**
   * Adds lanes as needed for a cluster at `revision`, and returns the watches that the caller must
   * start.
   */
  addLanes(revision: number): { id: number; from: number }[] {
    const added: Lane[] = []
    for (;;) {
      const last = this.#lanes.at(-1) ?? this.#lanes[0]
      const isLagging =
        revision - last.nextRevision >=
        (this.#lanes.length > 1 ? revisionsPerLane : minLagRevisions)
      const isFull = this.#lanes.length >= maxLanes || this.#bufferedBytes > maxBufferedBytes
      if (!isLagging || isFull) return added
      const from = last.nextRevision + revisionsPerLane
      const lane = { id: ++this.#lastId, from, nextRevision: from, buffered: [] }
      this.#lanes.push(lane)
      added.push(lane)
    }
  }

  /**
   * The watch IDs of lanes that have finished. The caller removes them from this list and cancels
   * the watches.
   */
  readonly finishedIds: number[] = []

  #drain(): ChangeBatch[] {
    const batches: ChangeBatch[] = []
    for (;;) {
      const [first, second, ...others] = this.#lanes
      for (const batch of first.buffered.splice(0)) {
        this.#bufferedBytes -= changesSizeBytes(batch.changes)
        batches.push(batch)
      }
      if (second === undefined || first.nextRevision < second.from) return batches
      this.finishedIds.push(first.id)
      this.#lanes = [second, ...others]
    }
  }
}

/** Returns the total encoded size of the changes, in bytes. */
export const changesSizeBytes = (changes: readonly Change[]): number =>
  changes.reduce((sum, { pair }) => sum + pair.to - pair.from, 0)

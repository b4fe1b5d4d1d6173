// lanes.ts: several watches that keep up together where one cannot. etcd gives a watch that is
// behind a thousand revisions every 100 ms and no more, so others begin further on, and each ends
// where the next one began:
//
//     lane 1   ├─ 1000 revisions ─┤
//     lane 2                      ├─ 1000 revisions ─┤
//     lane 3                                         ├──────────── as they come ────►
//
// What the first lane brings is handed on at once, the rest waits for its turn.
import type { Change } from '../../protocol/etcd/key-value-view.js'

/** Of each lane: what etcd gives a watch in one round. */
const revisionsPerLane = 1000
/** Behind by less, a watch catches up by itself. */
const minLagRevisions = 3000
const maxLanes = 33
/** What may wait for its turn: large values are better read one after the other. */
const maxBufferedBytes = 64 * 1024 * 1024

export interface ChangeBatch {
  readonly changes: readonly Change[]
  /** No more changes of the last revision will come. */
  readonly isComplete: boolean
}

interface Lane {
  readonly id: number
  readonly from: number
  /** The first revision that it has not brought as a whole. */
  next: number
  buffered: ChangeBatch[]
}

export class WatchLanes {
  #lanes: [Lane, ...Lane[]]
  #lastId = 1
  #bufferedBytes = 0

  /** The first lane has the ID 1. */
  constructor(from: number) {
    this.#lanes = [{ id: 1, from, next: from, buffered: [] }]
  }

  /** Takes what a watch has brought; gives what can be handed on, in order. */
  accept(id: number, changes: readonly Change[], isFragment: boolean): ChangeBatch[] {
    const index = this.#lanes.findIndex((lane) => lane.id === id)
    const lane = this.#lanes[index]
    if (lane === undefined || changes.length === 0) return []
    const end = this.#lanes[index + 1]?.from ?? Number.POSITIVE_INFINITY
    const inRange = changes.filter(({ revision }) => revision < end)
    const isComplete = !isFragment || inRange.length < changes.length
    const last = inRange.at(-1)?.revision
    if (last === undefined) lane.next = end
    else {
      lane.next = isComplete ? last + 1 : last
      lane.buffered.push({ changes: inRange, isComplete })
      this.#bufferedBytes += changesSizeBytes(inRange)
    }
    return this.#drain()
  }

  /** The watches that are to be begun, now that the cluster is known to be at this revision. */
  addLanes(revision: number): { id: number; from: number }[] {
    const added: Lane[] = []
    for (;;) {
      const last = this.#lanes.at(-1) ?? this.#lanes[0]
      const isLagging =
        revision - last.next >= (this.#lanes.length > 1 ? revisionsPerLane : minLagRevisions)
      const isFull = this.#lanes.length >= maxLanes || this.#bufferedBytes > maxBufferedBytes
      if (!isLagging || isFull) return added
      const from = last.next + revisionsPerLane
      const lane = { id: ++this.#lastId, from, next: from, buffered: [] }
      this.#lanes.push(lane)
      added.push(lane)
    }
  }

  /** Those that have brought all they should, since the last call. */
  readonly finishedIds: number[] = []

  #drain(): ChangeBatch[] {
    const batches: ChangeBatch[] = []
    for (;;) {
      const [first, second, ...others] = this.#lanes
      for (const batch of first.buffered.splice(0)) {
        this.#bufferedBytes -= changesSizeBytes(batch.changes)
        batches.push(batch)
      }
      if (second === undefined || first.next < second.from) return batches
      this.finishedIds.push(first.id)
      this.#lanes = [second, ...others]
    }
  }
}

export const changesSizeBytes = (changes: readonly Change[]): number =>
  changes.reduce((sum, { pair }) => sum + pair.to - pair.from, 0)

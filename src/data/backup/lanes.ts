// lanes.ts: several watches that keep up together where one cannot. etcd gives a watch that is
// behind a thousand revisions every 100 ms and no more, so others begin further on, and each ends
// where the next one began:
//
//     lane 1   ├─ 1000 revisions ─┤
//     lane 2                      ├─ 1000 revisions ─┤
//     lane 3                                         ├──────────── as they come ────►
//
// What the first lane brings is handed on at once, the rest waits for its turn.
import type { Change } from '../../protocol/etcd/pair.js'

/** Of each lane: what etcd gives a watch in one round. */
const revisionsMax = 1000
/** Behind by less, a watch catches up by itself. */
const behindMin = 3000
const lanesMax = 33
/** What may wait for its turn: large values are better read one after the other. */
const waitingBytesMax = 64 * 1024 * 1024

export interface Batch {
  readonly changes: readonly Change[]
  /** No more changes of the last revision will come. */
  readonly isWhole: boolean
}

interface Lane {
  readonly id: number
  readonly from: number
  /** The first revision that it has not brought as a whole. */
  next: number
  waiting: Batch[]
}

export class Lanes {
  #lanes: [Lane, ...Lane[]]
  #lastId = 1
  #waitingBytes = 0

  /** The first lane has the ID 1. */
  constructor(from: number) {
    this.#lanes = [{ id: 1, from, next: from, waiting: [] }]
  }

  /** Takes what a watch has brought; gives what can be handed on, in order. */
  take(id: number, changes: readonly Change[], isFragment: boolean): Batch[] {
    const at = this.#lanes.findIndex((lane) => lane.id === id)
    const lane = this.#lanes[at]
    if (lane === undefined || changes.length === 0) return []
    const end = this.#lanes[at + 1]?.from ?? Number.POSITIVE_INFINITY
    const own = changes.filter(({ revision }) => revision < end)
    const isWhole = !isFragment || own.length < changes.length
    const last = own.at(-1)?.revision
    if (last === undefined) lane.next = end
    else {
      lane.next = isWhole ? last + 1 : last
      lane.waiting.push({ changes: own, isWhole })
      this.#waitingBytes += sizeOf(own)
    }
    return this.#handedOn()
  }

  /** The watches that are to be begun, now that the cluster is known to be at this revision. */
  begin(revision: number): { id: number; from: number }[] {
    const begun: Lane[] = []
    for (;;) {
      const last = this.#lanes.at(-1) ?? this.#lanes[0]
      const isFar = revision - last.next >= (this.#lanes.length > 1 ? revisionsMax : behindMin)
      const isFull = this.#lanes.length >= lanesMax || this.#waitingBytes > waitingBytesMax
      if (!isFar || isFull) return begun
      const from = last.next + revisionsMax
      const lane = { id: ++this.#lastId, from, next: from, waiting: [] }
      this.#lanes.push(lane)
      begun.push(lane)
    }
  }

  /** Those that have brought all they should, since the last call. */
  readonly ended: number[] = []

  #handedOn(): Batch[] {
    const batches: Batch[] = []
    for (;;) {
      const [first, second, ...others] = this.#lanes
      for (const batch of first.waiting.splice(0)) {
        this.#waitingBytes -= sizeOf(batch.changes)
        batches.push(batch)
      }
      if (second === undefined || first.next < second.from) return batches
      this.ended.push(first.id)
      this.#lanes = [second, ...others]
    }
  }
}

export const sizeOf = (changes: readonly Change[]): number =>
  changes.reduce((sum, { pair }) => sum + pair.to - pair.from, 0)

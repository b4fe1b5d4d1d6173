// `History` is the true series of revisions of a simulated cluster. A restore starts a second one,
// which shares the events of the snapshot with the first. Events are compared by identity.
import type { KeyRange } from '../../../src/protocol/etcd/key-range.js'

/** A put, or a deletion if there is no value. */
export interface Write {
  readonly key: string
  readonly value?: string | undefined
  /** The ID of the key's lease, or 0. */
  readonly lease?: number
}

export interface ModelEvent extends Write {
  readonly lease: number
  readonly revision: number
  /** Both are 0 in a deletion. */
  readonly createRevision: number
  readonly version: number
}

/** The last put of each key that exists. */
export type State = ReadonlyMap<string, ModelEvent>

export interface Revision {
  readonly state: State
  readonly events: readonly ModelEvent[]
  readonly timeMs: number
  /** Whether another client than the simulated commands has written it. */
  readonly isForeign?: boolean
}

export const isPut = ({ value }: Write): boolean => value !== undefined

export const describeEvent = ({ key, revision, value }: ModelEvent): string =>
  `${value === undefined ? `-${key}` : `${key}=${value}`}@${revision}`

function inRange({ key, range_end }: KeyRange): (event: ModelEvent) => boolean {
  const [from, end] = [key.toString(), range_end.toString()]
  return (it) => (end === '' ? it.key === from : it.key >= from && (end === '\0' || it.key < end))
}

const emptyRevision: Revision = { state: new Map(), events: [], timeMs: 0 }

export class History {
  clusterId = 1
  /** The applied index of the Raft log, minus the revision. */
  logOffset = 100_000
  /** The revision of the last compaction, or 0. */
  compactRevision = 0
  /** The index is the revision. */
  revisions = [emptyRevision, emptyRevision]

  get revision(): number {
    return this.revisions.length - 1
  }

  get state(): State {
    return this.revisions[this.revision].state
  }

  get events(): ModelEvent[] {
    return this.revisions.flatMap(({ events }) => events)
  }

  /** Applies the writes as one transaction. It creates no revision if it changes nothing. */
  commit(writes: readonly Write[], origin: Pick<Revision, 'timeMs' | 'isForeign'>): void {
    const state = new Map(this.state)
    const revision = this.revision + 1
    const events = writes.flatMap(({ key, value, lease = 0 }) => {
      const deletion = { key, value, revision, lease: 0, createRevision: 0, version: 0 }
      if (value === undefined) return state.delete(key) ? deletion : []
      const { createRevision = revision, version = 0 } = state.get(key) ?? {}
      const put = { ...deletion, lease, createRevision, version: version + 1 }
      state.set(key, put)
      return put
    })
    if (events.length > 0) this.revisions.push({ state, events, ...origin })
  }

  /** Raises the revision and compacts it, as `--bump-revision` with `--mark-compacted` does. */
  bump(count: number): void {
    this.revisions.push(...Array(count).fill({ ...this.revisions[this.revision], events: [] }))
    this.compactRevision = this.revision
  }

  /** Returns the events of the range in the revisions after `after`, up to and including `to`. */
  between(range: KeyRange, after: number, to: number): ModelEvent[] {
    const revisions = this.revisions.slice(after + 1, to + 1)
    return revisions.flatMap(({ events }) => events).filter(inRange(range))
  }

  /** Returns the last put of each key that exists at `revision`, in the order of the keys. */
  keysAt(range: KeyRange, revision: number): ModelEvent[] {
    const { state } = this.revisions[revision] ?? this
    return [...state.values()].filter(inRange(range)).sort((a, b) => (a.key < b.key ? -1 : 1))
  }

  /** Returns the history of a snapshot that was taken at `revision`. */
  copy(revision = this.revision): History {
    const compactRevision = Math.min(this.compactRevision, revision)
    const revisions = this.revisions.slice(0, revision + 1)
    return Object.assign(new History(), this, { compactRevision, revisions })
  }
}

export const areSame = (a: readonly ModelEvent[], b: readonly ModelEvent[]): boolean =>
  a.length === b.length && a.every((event, index) => event === b[index])

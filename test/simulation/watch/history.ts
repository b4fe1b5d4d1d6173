// `History` is the true series of revisions of a simulated cluster. A restore starts a second one,
// which shares the events of the snapshot with the first. Events are compared by identity.
import type { KeyRange } from '../../../src/protocol/etcd/key-range.js'

export interface ModelEvent {
  readonly key: string
  readonly revision: number
  /** No two puts have the same value. A deletion has none. */
  readonly value: string | undefined
  readonly lease: number
}

export type Write = Omit<ModelEvent, 'revision'>

export const isPut = (event: ModelEvent): boolean => event.value !== undefined

export const describeEvent = ({ key, revision, value }: ModelEvent): string =>
  `${value === undefined ? `-${key}` : `${key}=${value}`}@${revision}`

export function isInRange({ key, range_end }: KeyRange, name: string): boolean {
  const [from, end] = [key.toString(), range_end.toString()]
  return end === '' ? name === from : name >= from && (end === '\0' || name < end)
}

export class History {
  revision = 1
  compactRevision = 0
  events: ModelEvent[] = []

  /** Applies the writes as one transaction. */
  commit(writes: readonly Write[]): void {
    if (writes.length === 0) return
    const revision = ++this.revision
    this.events.push(...writes.map((write) => ({ ...write, revision })))
  }

  /** Returns the events of the range in the revisions after `after`, up to and including `to`. */
  between(range: KeyRange, after: number, to: number): ModelEvent[] {
    return this.events.filter(
      ({ key, revision }) => revision > after && revision <= to && isInRange(range, key),
    )
  }

  /** Returns the last put of each key that exists at `revision`, in the order of the keys. */
  keysAt(range: KeyRange, revision: number): ModelEvent[] {
    const last = new Map(this.between(range, 0, revision).map((event) => [event.key, event]))
    return [...last.values()].filter(isPut).sort((a, b) => (a.key < b.key ? -1 : 1))
  }

  copy(): History {
    return Object.assign(new History(), this, { events: [...this.events] })
  }
}

export const areSame = (a: readonly ModelEvent[], b: readonly ModelEvent[]): boolean =>
  a.length === b.length && a.every((event, index) => event === b[index])

// This module defines the changes that `Etcd.watch()` delivers, and computes for each one the
// position from which another watch can resume.
import { formatCheckpoint } from '../../connection/watch/live/watch-checkpoint.js'
import type { Event } from '../../protocol/etcd/gen/kv.js'
import type { KeyValueView, Change as StoredChange } from '../../protocol/etcd/key-value-view.js'
import { LazyEvent } from '../../protocol/etcd/watch-response.js'
import { Entry } from './entry.js'

/**
 * A change to one key, with the state of the key after the change. The value of a deleted key is
 * empty.
 */
export type Change = Entry & {
  readonly type: 'put' | 'delete'
  /** True if this is an existing key delivered because of the `initial` option. */
  readonly isInitial: boolean
  /**
   * The state of the key before the change, if the `previous` option is set and etcd still has that
   * state.
   */
  readonly previous: Entry | undefined
  /**
   * A text to store once the change has been handled. A watch of the same keys with this text as
   * `after` continues with the next change, even within a transaction or the initial keys.
   */
  readonly position: string
}

/**
 * The changes of one response. They are created one at a time, so that a garbage collection during
 * a large batch does not find thousands of live objects.
 */
export type ChangeBatch = Iterator<Change, void, undefined>

/** Yields existing keys, which were read at `revision`, as changes. */
export function* initialChanges(
  pairs: readonly KeyValueView[],
  { revision, prefixLength }: { revision: number; prefixLength: number },
): ChangeBatch {
  for (const pair of pairs) {
    yield new WatchChange({ isDeletion: false, pair }, prefixLength, revision, undefined)
  }
}

/** Yields the events of a response, which has all events of each of its revisions, as changes. */
export function* eventChanges(
  events: readonly Event[],
  { prefixLength, skip }: { prefixLength: number; skip: { revision: number; count: number } },
): ChangeBatch {
  let countInRevision = 0
  let next = parseEvent(events[0])
  // `revision` is decoded on each access, so it is read only once for each event.
  let nextRevision = next?.revision ?? 0
  for (let index = 1; next !== undefined; index++) {
    const change = next
    const revision = nextRevision
    next = parseEvent(events[index])
    nextRevision = next?.revision ?? 0
    const isHandled = revision === skip.revision && countInRevision < skip.count
    const isLast = nextRevision !== revision
    countInRevision = isLast ? 0 : countInRevision + 1
    if (isHandled) continue
    yield new WatchChange(change, prefixLength, isLast ? revision : revision - 1, countInRevision)
  }
}

function parseEvent(event: Event | undefined): StoredChange | undefined {
  if (event === undefined || event instanceof LazyEvent) return event?.change
  throw new Error('internal error: expected a lazily decoded watch event')
}

class WatchChange extends Entry implements Change {
  readonly type: 'put' | 'delete'
  readonly isInitial: boolean
  readonly previous: Entry | undefined
  readonly #pair: KeyValueView
  readonly #handledRevision: number
  readonly #extraEvents: number

  /**
   * `handledRevision` and `extraEvents` are the fields of a `Checkpoint`. `extraEvents` is
   * undefined for an initial key.
   */
  constructor(
    { isDeletion, pair, previous }: Omit<StoredChange, 'revision'>,
    prefixLength: number,
    handledRevision: number,
    extraEvents: number | undefined,
  ) {
    super(pair, prefixLength)
    this.type = isDeletion ? 'delete' : 'put'
    this.isInitial = extraEvents === undefined
    this.previous = previous && new Entry(previous, prefixLength)
    this.#pair = pair
    this.#handledRevision = handledRevision
    this.#extraEvents = extraEvents ?? 0
  }

  get position(): string {
    return formatCheckpoint({
      revision: BigInt(this.#handledRevision),
      extraEvents: this.#extraEvents,
      list: this.isInitial ? { since: 0n, after: this.#pair.key } : undefined,
    })
  }
}

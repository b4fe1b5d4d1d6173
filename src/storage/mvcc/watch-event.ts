// watch-event.ts: one change as watchers are told of it, and the batch in which it goes to one of
// them. An event has no bytes of its own: answers get those of the store.
//
// A write may concern a thousand watchers, so there are as many batches for it: they are all of one
// shape, and what is said of a watcher again and again is kept ready with it.
import {
  type EncodedMessage,
  fieldSize,
  numberFieldSize,
  writeMessageField,
  writeNumberField,
} from '../../protocol/etcd/field-writer.js'
import { writeVarint } from '../../protocol/etcd/varint.js'
import type { StoredRecord } from './key-index.js'
import type { Store } from './store.js'

const typeTag = 0x08
const kvTag = 0x12
const prevTag = 0x1a
/** Of the pair. */
const modRevisionTag = 0x18

/** An mvccpb.Event, which is written straight into the answers. */
export class WatchEvent implements EncodedMessage {
  readonly kv: StoredRecord
  /** The pair before the event; only for watchers that asked, and unless created or compacted. */
  readonly prev: StoredRecord | undefined
  readonly size: number

  constructor(kv: StoredRecord, prev: StoredRecord | undefined) {
    this.kv = kv
    this.prev = prev
    const kvSize = kv.tombstone ? kv.size + numberFieldSize(kv.main) : kv.size
    this.size =
      (kv.tombstone ? 2 : 0) + fieldSize(kvSize) + (prev === undefined ? 0 : fieldSize(prev.size))
  }

  get type(): 'put' | 'delete' {
    return this.kv.tombstone ? 'delete' : 'put'
  }

  copyTo(target: Buffer, start: number): number {
    const { kv, prev } = this
    let offset = start
    if (kv.tombstone) {
      // It is stored with its key alone, which the revision follows here.
      offset = writeNumberField(target, offset, typeTag, 1)
      target[offset] = kvTag
      offset = writeVarint(target, offset + 1, kv.size + numberFieldSize(kv.main))
      offset = writeNumberField(target, kv.copyTo(target, offset), modRevisionTag, kv.main)
    } else offset = writeMessageField(target, offset, kvTag, kv)
    return prev === undefined ? offset : writeMessageField(target, offset, prevTag, prev)
  }
}

/** A failed create and an answer to a progress request belong to no watcher. */
export const noWatchId = -1n

/** Whose events they are, as an answer says it. */
export interface WatcherRef {
  readonly id: bigint
  /** The id as the varint that stands for it in a message. */
  readonly idVarint: Uint8Array
  /** The client takes a large batch in several answers. */
  readonly fragment: boolean
}

/** One WatchResponse to be. */
export class WatchBatch {
  /** undefined: a failed create, or an answer to a progress request. */
  readonly watcher: WatcherRef | undefined
  /** For the header; 0 in a cancel because of compaction. */
  readonly revision: number
  /** Whole revisions in order; empty for created, canceled and progress. Shared: do not change. */
  readonly events: readonly WatchEvent[]
  readonly notice: WatcherNotice | undefined

  constructor(
    watcher: WatcherRef | undefined,
    revision: number,
    events: readonly WatchEvent[],
    notice?: WatcherNotice,
  ) {
    this.watcher = watcher
    this.revision = revision
    this.events = events
    this.notice = notice
  }

  get watchId(): bigint {
    return this.watcher === undefined ? noWatchId : this.watcher.id
  }
}

export const noEvents: readonly WatchEvent[] = []

/** What an answer says of the watcher itself. */
interface WatcherNotice {
  readonly created?: true
  readonly canceled?: true
  readonly cancelReason?: string
  /** The oldest revision that can still be watched, when that is why the watcher ended. */
  readonly compactRevision?: number
}

/**
 * The event of one change, made when the first watcher needs it and shared by all of them: in one
 * form for those who want the pair before it, in another for those who do not.
 */
export class SharedEvents {
  readonly #store: Store
  readonly #change: StoredRecord
  #withoutPrev: WatchEvent[] | undefined
  #withPrev: WatchEvent[] | undefined

  constructor(store: Store, change: StoredRecord) {
    this.#store = store
    this.#change = change
  }

  /** A list of the one event, to be shared as it is. */
  list(prevKv: boolean): WatchEvent[] {
    if (prevKv) {
      this.#withPrev ??= [new WatchEvent(this.#change, previousRecord(this.#store, this.#change))]
      return this.#withPrev
    }
    this.#withoutPrev ??= [new WatchEvent(this.#change, undefined)]
    return this.#withoutPrev
  }

  get(prevKv: boolean): WatchEvent {
    return this.list(prevKv)[0] as WatchEvent // every list has one
  }
}

/** The pair as it was one revision before; nothing for a create, nor below the compact revision. */
function previousRecord(store: Store, { index, main, tombstone, createRevision }: StoredRecord) {
  const isCreate = !tombstone && createRevision === main
  return isCreate || main - 1 < store.compactRevision ? undefined : index.at(main - 1)
}

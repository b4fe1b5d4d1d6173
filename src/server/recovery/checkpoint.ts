// This module captures the state of a member as the buckets of an etcd database, either in full or
// only the part that an existing database file lacks. Writing these buckets to disk is called a
// checkpoint.
//
// A capture is a view that later writes do not change, so it can be written to disk while requests
// are being served.

import { hexId } from '../../protocol/etcd/ids.js'
import type { AppliedState } from '../../storage/apply/state.js'
import type { Bucket, Item } from '../../storage/bbolt/writer.js'
import { encodeAuthBuckets, encodeLeaseBucket, sortByKey } from '../../storage/bucket-items.js'
import type { Store } from '../../storage/mvcc/store.js'
import type { WatchHub } from '../../storage/mvcc/watch-hub.js'
import * as schema from '../../storage/schema.js'
import type { Membership } from '../membership/membership.js'

/** The state of a member: everything that the buckets store, plus the watchers. */
export interface MemberState extends AppliedState {
  hub: WatchHub
  membership: Membership
}

/** The position of an entry in the Raft log. */
export interface LogPosition {
  index: number
  term: number
}

/** Describes the contents of an existing database file that is about to be appended to. */
export interface SavedRevisions {
  /**
   * The file has the records of all revisions up to this one, including records that have since
   * been compacted in memory.
   */
  readonly revision: number
  /**
   * The revision of the last compaction whose records were removed from the file. Appending cannot
   * remove records, so a later compaction is only marked in the file as scheduled. The next server
   * that opens the file executes that compaction.
   */
  readonly finishedCompactRevision: number
}

/**
 * Captures the current contents of all ten buckets. If `saved` is given, the key bucket contains
 * only the records that the file lacks. When `signal` is aborted, the capture releases its records,
 * and reading them throws the reason.
 */
export function captureBuckets(
  state: MemberState,
  position: LogPosition,
  saved?: SavedRevisions,
  signal?: AbortSignal,
): Bucket[] {
  const items: Record<(typeof schema.bucketNames)[number], Iterable<Item>> = {
    alarm: state.alarms
      .list()
      .map((alarm) => ({ key: schema.encodeAlarmKey(alarm), value: emptyBuffer })),
    ...encodeAuthBuckets(state.auth.records()),
    cluster: clusterItems(state.membership),
    key: keyItems(state.store, saved === undefined ? 0 : saved.revision + 1, signal),
    lease: encodeLeaseBucket(state.lessor.records()),
    members: memberItems(state.membership),
    members_removed: removedItems(state.membership),
    meta: metaItems(state, position, saved),
  }
  return schema.bucketNames.map((name) => ({ name, items: items[name] }))
}

const emptyBuffer = Buffer.alloc(0)

/**
 * Returns the key records from revision `from` on. The result can be iterated repeatedly and does
 * not change, because the list only grows at its end and a compaction replaces it with a new list.
 */
function keyItems(store: Store, from: number, signal: AbortSignal | undefined): Iterable<Item> {
  let { list, start } = store.recordsFrom(from)
  const { length } = list
  signal?.addEventListener('abort', () => {
    list = []
  })
  return {
    *[Symbol.iterator]() {
      for (let index = start; index < length; index++) {
        const record = list[index]
        if (record === undefined) throw signal?.reason
        const { main, sub, tombstone, encoded } = record
        yield { key: schema.encodeRevision(main, sub, tombstone), value: encoded }
      }
    },
  }
}

/**
 * Returns the items of the cluster bucket. The cluster version and the downgrade state are stored
 * only once they are set.
 */
function clusterItems({ agreedVersion, downgrade }: Membership): Item[] {
  const items: Item[] = []
  if (agreedVersion !== undefined) {
    items.push({ key: schema.clusterKey.clusterVersion, value: Buffer.from(agreedVersion) })
  }
  if (downgrade !== undefined) {
    items.push({ key: schema.clusterKey.downgrade, value: schema.encodeDowngrade(downgrade) })
  }
  return items
}

function memberItems(membership: Membership): Item[] {
  return sortByKey(
    membership.list().map((member) => ({
      key: Buffer.from(hexId(member.id)),
      value: Buffer.from(schema.encodeMember(member)),
    })),
  )
}

function removedItems(membership: Membership): Item[] {
  return sortByKey(
    membership.removedIds().map((id) => ({
      key: Buffer.from(hexId(id)),
      value: schema.removedMemberValue,
    })),
  )
}

function metaItems(
  { store }: MemberState,
  position: LogPosition,
  saved: SavedRevisions = store,
): Item[] {
  const items: Item[] = [
    { key: schema.metaKey.consistentIndex, value: schema.encodeUint64(position.index) },
    { key: schema.metaKey.term, value: schema.encodeUint64(position.term) },
  ]
  const { scheduledCompactRevision: scheduledRevision } = store
  const { finishedCompactRevision: finishedRevision } = saved
  if (scheduledRevision > 0) {
    items.push({
      key: schema.metaKey.scheduledCompactRevision,
      value: schema.encodeRevision(scheduledRevision, 0),
    })
  }
  if (finishedRevision > 0) {
    items.push({
      key: schema.metaKey.finishedCompactRevision,
      value: schema.encodeRevision(finishedRevision, 0),
    })
  }
  return sortByKey(items)
}

/**
 * Returns the members and the cluster version in the form that a .snap file stores (the tree of the
 * v2 store).
 */
export function toSnapTree(membership: Membership) {
  const { agreedVersion } = membership
  return {
    members: membership.list().map(({ id, peerUrls, isLearner, name, clientUrls }) => ({
      id,
      peerUrls,
      isLearner,
      ...(name === '' ? {} : { attributes: { name, clientUrls } }),
    })),
    removedIds: membership.removedIds(),
    ...(agreedVersion === undefined ? {} : { version: agreedVersion }),
  }
}

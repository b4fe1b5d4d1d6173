// checkpoint.ts: the whole state as the buckets of an etcd database, or what one lacks of it.
//
// What is captured is a view that later writes leave alone, so that it can be written while
// requests go on.
import type { AppliedState } from '../../storage/apply/state.js'
import type { AuthRecords } from '../../storage/auth/store.js'
import type { Bucket, Item } from '../../storage/bbolt/writer.js'
import type { Lessor } from '../../storage/lease/lessor.js'
import type { Store } from '../../storage/mvcc/store.js'
import type { WatchHub } from '../../storage/mvcc/watch-hub.js'
import * as schema from '../../storage/schema.js'
import type { Membership } from '../membership/membership.js'

/** Everything that the buckets hold, and who watches the keys. */
export interface MemberState extends AppliedState {
  hub: WatchHub
  membership: Membership
}

export interface LogPosition {
  index: number
  term: number
}

/** What a database on disk has, which is going to be added to. */
export interface SavedRevisions {
  /** It has the records of all revisions up to this one, even those that were removed since. */
  readonly revision: number
  /** The compaction whose removals it has seen; a later one is left to who opens it. */
  readonly finishedCompactRevision: number
}

/** The ten buckets by name, as they are now. Of the keys only what `saved` lacks. */
export function captureBuckets(
  state: MemberState,
  position: LogPosition,
  saved?: SavedRevisions,
): Bucket[] {
  const auth = state.auth.records()
  const items: Record<(typeof schema.bucketNames)[number], Iterable<Item>> = {
    alarm: state.alarms
      .list()
      .map((alarm) => ({ key: schema.alarmKey(alarm), value: emptyBuffer })),
    auth: authItems(auth),
    authRoles: auth.roles.map((role) => ({ key: role.name, value: schema.encodeRole(role) })),
    authUsers: auth.users.map((user) => ({ key: user.name, value: schema.encodeUser(user) })),
    cluster: clusterItems(state.membership),
    key: keyItems(state.store, saved === undefined ? 0 : saved.revision + 1),
    lease: leaseItems(state.lessor),
    members: memberItems(state.membership),
    members_removed: removedItems(state.membership),
    meta: metaItems(state, position, saved),
  }
  return schema.bucketNames.map((name) => ({ name, items: items[name] }))
}

const emptyBuffer = Buffer.alloc(0)

/**
 * Iterated anew each time, over a view taken once: the list only grows at its end, and a
 * compaction puts another in its place.
 */
function keyItems(store: Store, from: number): Iterable<Item> {
  const { list, start } = store.recordsFrom(from)
  const { length } = list
  return {
    *[Symbol.iterator]() {
      for (let index = start; index < length; index++) {
        const record = list[index]
        if (record === undefined) return
        const { main, sub, tombstone, encoded } = record
        yield { key: schema.encodeRevision(main, sub, tombstone), value: encoded }
      }
    },
  }
}

function leaseItems(lessor: Lessor): Item[] {
  return sortByKey(
    lessor
      .records()
      .map((lease) => ({ key: schema.leaseKey(lease.id), value: schema.encodeLease(lease) })),
  )
}

/** The flag appears once it was set, as in etcd. */
function authItems({ enabled, revision }: AuthRecords): Item[] {
  const flag =
    enabled === undefined
      ? []
      : [{ key: schema.authKey.enabled, value: schema.encodeFlag(enabled) }]
  return [...flag, { key: schema.authKey.revision, value: schema.encodeUint64(revision) }]
}

/** Each key appears once there is something to say. */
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
      key: Buffer.from(schema.formatMemberHex(member.id)),
      value: Buffer.from(schema.encodeMember(member)),
    })),
  )
}

function removedItems(membership: Membership): Item[] {
  return sortByKey(
    membership
      .removedIds()
      .map((id) => ({
        key: Buffer.from(schema.formatMemberHex(id)),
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

const sortByKey = (items: Item[]): Item[] => items.sort((a, b) => Buffer.compare(a.key, b.key))

/** The cluster as a .snap file describes it. */
export function snapTree(membership: Membership) {
  const { agreedVersion } = membership
  return {
    members: membership.list().map(({ id, peerUrls, isLearner, name, clientUrls }) => ({
      id,
      peerUrls,
      isLearner,
      ...(name === '' ? {} : { attributes: { name, clientUrls } }),
    })),
    removed: membership.removedIds(),
    ...(agreedVersion === undefined ? {} : { version: agreedVersion }),
  }
}

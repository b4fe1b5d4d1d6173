// This module derives the database of a `ModelCluster`, for its snapshots and its hash.
import { User } from '../../../src/protocol/etcd/gen/auth.js'
import { KeyValue } from '../../../src/protocol/etcd/gen/kv.js'
import type { Item } from '../../../src/storage/bbolt/writer.js'
import { crc32c } from '../../../src/storage/crc32c.js'
import * as schema from '../../../src/storage/schema.js'
import { snapshotOf } from '../../support/storage/snapshot-files.js'
import type { ModelCluster } from './cluster.js'
import { type History, isPut, type State } from './history.js'
import { encode, etcdStatus, toKeyValue } from './messages.js'

/** Returns the records up to the revision `to`. Of the compacted ones, only `kept` remain. */
const recordsOf = ({ revisions, compactRevision }: History, to: number, kept: State): Item[] =>
  revisions.slice(0, to + 1).flatMap(({ events }, revision) =>
    events.flatMap((event, sub) => {
      if (revision <= compactRevision && kept.get(event.key) !== event) return []
      const value = encode(
        KeyValue,
        isPut(event) ? toKeyValue(event) : { key: Buffer.from(event.key) },
      )
      return { key: schema.encodeRevision(revision, sub, !isPut(event)), value }
    }),
  )

/** Computes HashKV as etcd 3.4 does, which refuses the revision of the last compaction. */
export function hashKeys({ history }: ModelCluster, requested: number) {
  const { revisions, compactRevision } = history
  if (requested > history.revision) throw etcdStatus('futureRevision')
  if (requested > 0 && requested <= compactRevision) throw etcdStatus('compacted')
  const revision = requested || history.revision
  const { state } = revisions[revisions[revision].state.size > 0 ? revision : compactRevision]
  const hash = recordsOf(history, revision, state).reduce(
    (crc, { key, value }) => crc32c(value, crc32c(key, crc)),
    crc32c(Buffer.from('key')),
  )
  return { hash, compact_revision: String(compactRevision || -1) }
}

export function takeSnapshot(cluster: ModelCluster): Promise<Buffer> {
  const { history, leases, ttls, users, authRevision } = cluster
  const { metaKey, authKey } = schema
  const leaseItem = (lease: number): Item => {
    const ttlSeconds = ttls.get(lease)?.at(-1) ?? 0
    const record = { id: BigInt(lease), ttlSeconds, remainingTtlSeconds: 0 }
    return { key: schema.encodeLeaseKey(record.id), value: schema.encodeLease(record) }
  }
  const { revision, revisions, compactRevision } = history
  const compaction = compactRevision > 0 && schema.encodeRevision(compactRevision, 0)
  const name = Buffer.from(String(users))
  const buckets: Readonly<Record<string, Item[]>> = {
    key: recordsOf(history, revision, revisions[compactRevision].state),
    meta: compaction ? [{ key: metaKey.finishedCompactRevision, value: compaction }] : [],
    lease: leases.map(leaseItem),
    auth: [
      { key: authKey.enabled, value: schema.encodeFlag(users > 0) },
      { key: authKey.revision, value: schema.encodeUint64(authRevision) },
    ],
    authUsers: users > 0 ? [{ key: name, value: schema.encodeUser(User.create({ name })) }] : [],
  }
  return snapshotOf(schema.bucketNames.map((name) => ({ name, items: buckets[name] ?? [] })))
}

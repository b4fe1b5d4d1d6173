// This module serves the calls of a backup agent from a `ModelCluster`, with the delays and the
// transient errors of a real cluster.

import type { ChangeStream } from '../../../src/connection/contracts/watch.js'
import { CompactedError } from '../../../src/connection/errors.js'
import type { BackupConnection } from '../../../src/data/backup/cluster/cluster-queries.js'
import { User } from '../../../src/protocol/etcd/gen/auth.js'
import { KeyValue } from '../../../src/protocol/etcd/gen/kv.js'
import { RangeResponse, WatchResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import { type Change, KeyValueView } from '../../../src/protocol/etcd/key-value-view.js'
import { EtcdError } from '../../../src/protocol/etcd/rpc-errors.js'
import type { Item } from '../../../src/storage/bbolt/writer.js'
import { crc32c } from '../../../src/storage/crc32c.js'
import * as schema from '../../../src/storage/schema.js'
import { allAbilities } from '../../support/all-abilities.js'
import { blobsOf, snapshotOf } from '../../support/storage/snapshot-files.js'
import { liveWrites, type ModelCluster, type Write } from './model-cluster.js'
import type { SimulatedProcess } from './process.js'

/** A cluster that was restored is unreachable for this long. */
const downtimeMs = 500

/** Returns the connection of one process. It fails for a while after each restore. */
export function connectToModel(
  cluster: ModelCluster,
  process: SimulatedProcess,
  random: (limit: number) => number,
  isReachable = (): boolean => true,
): BackupConnection {
  const { clock } = process
  let known = { history: cluster.position.history, upAt: 0 }
  const call = async (): Promise<void> => {
    await process.delay()
    const { history } = cluster.position
    if (history !== known.history) known = { history, upAt: clock.now() + downtimeMs }
    if (clock.now() < known.upAt || !isReachable()) throw new Error('connection refused')
  }
  const sometimesWait = () => process.sleep(random(3) === 0 ? random(1500) : 0)
  const header = () => ({ cluster_id: `${cluster.id}`, revision: `${cluster.position.revision}` })
  const connection = {
    abilities: allAbilities,
    async rangeRaw({ revision }: { revision?: string }) {
      await call()
      if (Number(revision) < cluster.compactRevision) throw new EtcdError('compacted')
      return Buffer.from(RangeResponse.encode(RangeResponse.create({ header: header() })).finish())
    },
    kv: {
      async range() {
        await call()
        return { kvs: liveWrites(cluster.writes).map((it) => KeyValue.decode(toRecord(it).value)) }
      },
    },
    async *watch() {
      await call()
      yield { canceled: true, compact_revision: String(cluster.compactRevision) }
    },
    async changeStream({ signal }: { signal: AbortSignal }) {
      await call()
      // A change of a role has made the token invalid. etcd 3.4 reports that as a denial.
      if (cluster.users > 0 && random(8) === 0) {
        throw new EtcdError(random(2) === 0 ? 'authOldRevision' : 'permissionDenied')
      }
      return openStream(cluster, process, signal)
    },
    async *snapshot() {
      await call()
      const content = await takeSnapshot(cluster)
      await sometimesWait()
      for await (const blob of blobsOf(content)) {
        await call()
        yield blob
      }
    },
    maintenance: {
      async status() {
        await call()
        const appliedIndex = cluster.position.revision + cluster.appliedIndexOffset
        return { header: header(), raftAppliedIndex: String(appliedIndex) }
      },
      async hashKV({ revision }: { revision: string }) {
        await call()
        const hash = hashOf(cluster, Number(revision))
        return { header: header(), hash, compact_revision: String(cluster.compactRevision) }
      },
    },
    lease: {
      async leaseTimeToLive({ ID }: { ID: string }) {
        await sometimesWait()
        await call()
        if (random(6) === 0) throw new EtcdError('noLeader')
        const exists = cluster.leases.includes(Number(ID))
        return { grantedTTL: String(exists ? cluster.ttlsOf(Number(ID)).at(-1) : 0) }
      },
    },
    auth: {
      roleList: () => call().then(() => ({ roles: [] })),
      userList: () => call().then(() => ({ users: userNames(cluster) })),
      userGet: () => call().then(() => ({ roles: [] })),
      async authenticate() {
        await call()
        throw new EtcdError(cluster.users > 0 ? 'authFailed' : 'authNotEnabled')
      },
      async authStatus() {
        await call()
        return { enabled: cluster.users > 0, authRevision: String(cluster.authRevision) }
      },
    },
  }
  // The agent uses only these methods, and only these fields of their results.
  return connection as unknown as BackupConnection
}

function openStream(
  cluster: ModelCluster,
  process: SimulatedProcess,
  signal: AbortSignal,
): ChangeStream {
  const { history } = cluster.position
  let next = 0
  const waitForChange = (): Promise<void> =>
    new Promise((resolve) => {
      const wake = (): void => {
        cluster.listeners.delete(wake)
        signal.removeEventListener('abort', wake)
        resolve()
      }
      cluster.listeners.add(wake)
      signal.addEventListener('abort', wake)
    })
  return {
    watch(_id, from) {
      next = from
    },
    cancel() {},
    isGrpcProxy: false,
    async *answers() {
      yield { rest: WatchResponse.create({ watch_id: '1', created: true }), changes: [] }
      for (;;) {
        await process.delay()
        signal.throwIfAborted()
        if (cluster.position.history !== history) throw new Error('connection reset')
        if (next < cluster.compactRevision) throw new CompactedError(cluster.compactRevision)
        const writes = cluster.writes.filter(({ revision }) => revision >= next)
        if (writes.length === 0) await waitForChange()
        else {
          const { revision } = cluster.position
          next = revision + 1
          yield {
            rest: WatchResponse.create({ watch_id: '1', header: { revision: String(revision) } }),
            changes: writes.map(toChange),
          }
        }
      }
    },
  }
}

function toRecord({ revision, key, value, lease }: Write): Item {
  const fields = value !== undefined && {
    value: Buffer.from(value),
    version: '1',
    create_revision: `${revision}`,
    mod_revision: `${revision}`,
    lease: `${lease}`,
  }
  return {
    key: schema.encodeRevision(revision, 0, value === undefined),
    value: KeyValue.encode(KeyValue.create({ key: Buffer.from(key), ...fields })).finish(),
  }
}

export function toChange(write: Write): Change {
  const bytes = Buffer.from(toRecord(write).value)
  const pair = new KeyValueView(bytes, 0, bytes.length)
  return { revision: write.revision, isDeletion: write.value === undefined, pair }
}

/** Computes HashKV as etcd 3.4 does, which refuses the revision of the last compaction. */
function hashOf({ writes: all, compactRevision, position }: ModelCluster, requested: number) {
  if (requested > position.revision) throw new EtcdError('futureRevision')
  if (requested > 0 && requested <= compactRevision) throw new EtcdError('compacted')
  const writes = all.filter(({ revision }) => requested === 0 || revision <= requested)
  const compacted = writes.filter(({ revision }) => revision <= compactRevision)
  const live = liveWrites(writes)
  const kept = live.length > 0 ? live : liveWrites(compacted)
  return writes
    .filter((write) => write.revision > compactRevision || kept.includes(write))
    .map(toRecord)
    .reduce((crc, { key, value }) => crc32c(value, crc32c(key, crc)), crc32c(Buffer.from('key')))
}

/** The only user is named after `ModelCluster.users`. */
const userNames = ({ users }: ModelCluster): string[] => (users > 0 ? [String(users)] : [])

function takeSnapshot(cluster: ModelCluster): Promise<Buffer> {
  const { writes, compactRevision, leases, users, authRevision } = cluster
  const { metaKey, authKey } = schema
  const kept = [
    ...liveWrites(writes.filter(({ revision }) => revision <= compactRevision)),
    ...writes.filter(({ revision }) => revision > compactRevision),
  ].sort((a, b) => a.revision - b.revision)
  const leaseItem = (lease: number): Item => {
    const ttlSeconds = cluster.ttlsOf(lease).at(-1) ?? 0
    const record = { id: BigInt(lease), ttlSeconds, remainingTtlSeconds: 0 }
    return { key: schema.encodeLeaseKey(record.id), value: schema.encodeLease(record) }
  }
  const compaction = compactRevision > 0 && schema.encodeRevision(compactRevision, 0)
  const buckets: Readonly<Record<string, Item[]>> = {
    key: kept.map(toRecord),
    meta: compaction ? [{ key: metaKey.finishedCompactRevision, value: compaction }] : [],
    lease: leases.map(leaseItem),
    auth: [
      { key: authKey.enabled, value: schema.encodeFlag(users > 0) },
      { key: authKey.revision, value: schema.encodeUint64(authRevision) },
    ],
    authUsers: userNames(cluster).map((text) => {
      const name = Buffer.from(text)
      return { key: name, value: schema.encodeUser(User.create({ name })) }
    }),
  }
  return snapshotOf(schema.bucketNames.map((name) => ({ name, items: buckets[name] ?? [] })))
}

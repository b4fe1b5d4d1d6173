// Tests that a real etcd runs on a data directory that tsctl restored, with all the data of the
// original server, and that tsctl reads etcd's snapshots.
import path from 'node:path'
import { expect, test } from 'vitest'
import { snapshotHashKv } from '../../../src/data/snapshot/checks/hashkv.js'
import { snapshotStatus } from '../../../src/data/snapshot/checks/status.js'
import { verifySnapshot } from '../../../src/data/snapshot/checks/verify.js'
import { restoreDefaults, restoreSnapshot } from '../../../src/data/snapshot/member/restore.js'
import { systemFiles } from '../../../src/platform/files/files.js'
import { silentLog } from '../../../src/platform/log.js'
import { bytes } from '../../support/bytes.js'
import { connected } from '../../support/clients/connecting.js'
import { needsSnapshotTool, runSnapshotTool } from '../../support/servers/etcd-version.js'
import { describeWithEtcd, type RealEtcd, startRealEtcd } from '../../support/servers/real-etcd.js'

const deps = { files: systemFiles, log: silentLog }

/** Returns everything that a restore must preserve, as etcdctl reports it. */
async function stateOf(etcd: RealEtcd) {
  const sortedLines = (text: string): string[] => text.trim().split('\n').sort()
  const leases = sortedLines(await etcd.etcdctl(['lease', 'list'])).filter((id) =>
    /^[0-9a-f]+$/.test(id),
  )
  const attached: string[] = []
  for (const id of leases) {
    const output = await etcd.etcdctl(['lease', 'timetolive', id, '--keys'])
    attached.push(output.replace(/remaining\(\d+s\)/, ''))
  }
  const kvs = await etcd.etcdctl(['get', '', '--from-key', '-w', 'json'])
  const hash = await etcd.etcdctl(['endpoint', 'hashkv', '-w', 'json'])
  return {
    kvs: /"kvs":.*/.exec(kvs)?.[0],
    revision: /"revision":(\d+)/.exec(kvs)?.[1],
    hash: /"hash":\d+,"compact_revision":-?\d+/.exec(hash)?.[0],
    attached,
    users: sortedLines(await etcd.etcdctl(['user', 'list'])),
    role: await etcd.etcdctl(['role', 'get', 'reader']),
  }
}

async function fill(etcd: RealEtcd): Promise<void> {
  await using client = await connected(etcd.endpoint)
  const { kv, lease, auth } = client
  for (let turn = 0; turn < 8; turn++) {
    const success = Array.from({ length: 100 }, (_, at) => {
      const filler = 'x'.repeat((at * 37) % 1500)
      return {
        request_put: {
          key: bytes(`key/${at}/${turn % 3}`),
          value: bytes(`turn ${turn} ${filler}`),
        },
      }
    })
    await kv.txn({ success })
  }
  const { ID } = await lease.leaseGrant({ TTL: '3600' })
  await lease.leaseGrant({ TTL: '7200' })
  await kv.put({ key: bytes('leased'), value: bytes('value'), lease: ID })
  await kv.put({ key: bytes('big'), value: Buffer.alloc(1_000_000, 'B') })
  await kv.compact({ revision: '6' })
  await kv.deleteRange({ key: bytes('key/7'), range_end: bytes('key/8') })
  await auth.userAdd({ name: 'guest', options: { no_password: true } })
  await auth.roleAdd({ name: 'reader' })
  await etcd.etcdctl(['role', 'grant-permission', 'reader', 'read', 'key/', '--prefix=true'])
}

describeWithEtcd('etcd and snapshots', () => {
  test(
    'a restored directory has all the data, and survives a restart',
    needsSnapshotTool,
    async () => {
      await using etcd = await startRealEtcd()
      await fill(etcd)
      const state = await stateOf(etcd)
      const snapshot = path.join(etcd.dir, 'snapshot.db')
      await etcd.etcdctl(['snapshot', 'save', snapshot])
      await etcd.stop()

      const etcdStatus = JSON.parse(await runSnapshotTool(['status', snapshot, '-w', 'json']))
      const { hash, revision, totalSize } = await snapshotStatus(snapshot, deps)
      expect({ hash, revision, totalSize }).toEqual({
        hash: etcdStatus.hash,
        revision: etcdStatus.revision,
        totalSize: etcdStatus.totalSize,
      })
      expect((await verifySnapshot(snapshot, deps)).findings).toEqual([])
      const offline = await snapshotHashKv(snapshot, deps)
      expect(state.hash).toBe(
        `"hash":${offline.hash},"compact_revision":${offline.compactRevision}`,
      )

      const dataDir = path.join(etcd.dir, 'restored')
      await restoreSnapshot(snapshot, { ...restoreDefaults, dataDir }, deps)
      await using successor = await startRealEtcd({ flags: [`--data-dir=${dataDir}`] })
      expect(await stateOf(successor)).toEqual(state)
      expect(await successor.etcdctl(['member', 'list'])).toContain('8e9e05c52164694d')
      await successor.etcdctl(['put', 'new', 'value'])
      await successor.stop()
      await successor.start()
      expect(await successor.etcdctl(['get', 'new'])).toBe('new\nvalue\n')
    },
  )

  test('the restored cluster continues at a bumped revision, and older revisions are compacted', async () => {
    await using etcd = await startRealEtcd()
    await using client = await connected(etcd.endpoint)
    for (let at = 0; at < 5; at++)
      await client.kv.put({ key: bytes(`k${at}`), value: bytes(`${at}`) })
    const snapshot = path.join(etcd.dir, 'snapshot.db')
    await etcd.etcdctl(['snapshot', 'save', snapshot])
    await etcd.stop()
    const dataDir = path.join(etcd.dir, 'restored')
    const bump = { bumpRevision: 1_000_000, markCompacted: true }
    await restoreSnapshot(snapshot, { ...restoreDefaults, dataDir, ...bump }, deps)
    await using successor = await startRealEtcd({ flags: [`--data-dir=${dataDir}`] })
    const response = JSON.parse(await successor.etcdctl(['get', 'k', '--prefix', '-w', 'json']))
    expect(response.header.revision).toBe(1_000_006)
    expect(response.kvs.map(({ mod_revision }: { mod_revision: number }) => mod_revision)).toEqual([
      2, 3, 4, 5, 6,
    ])
    await expect(successor.etcdctl(['get', 'k1', '--rev=6'])).rejects.toThrow('has been compacted')
    await successor.etcdctl(['put', 'k1', 'again'])
    expect(await successor.etcdctl(['get', 'k1', '-w', 'fields'])).toContain(
      '"ModRevision" : 1000007',
    )
  })
})

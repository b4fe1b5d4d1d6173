// Tests snapshots of the bundled server, saved by tsctl and by etcdctl, including during concurrent
// writes. The real `etcdctl snapshot status` must read them and agree with our status and with the
// server.
import { execFile } from 'node:child_process'
import { createHash } from 'node:crypto'
import { readFile, rm } from 'node:fs/promises'
import { promisify } from 'node:util'
import { beforeAll, expect, test } from 'vitest'
import { snapshotHashKv } from '../../src/data/snapshot/checks/hashkv.js'
import { snapshotStatus } from '../../src/data/snapshot/checks/status.js'
import { restoreDefaults, restoreSnapshot } from '../../src/data/snapshot/member/restore.js'
import { systemFiles } from '../../src/platform/files/files.js'
import { silentLog } from '../../src/platform/log.js'
import { checkDatabase } from '../../src/storage/bbolt/check.js'
import { run } from '../support/cli/run.js'
import { connected } from '../support/clients/connecting.js'
import { suiteDir } from '../support/disks/test-dirs.js'
import { suiteResource } from '../support/runner/suite-resource.js'
import { startEmbedded } from '../support/servers/embedded.js'
import { isEtcdSince, needsSnapshotTool, runSnapshotTool } from '../support/servers/etcd-version.js'
import { describeWithEtcd, startRealEtcd } from '../support/servers/real-etcd.js'
import { suiteServer } from '../support/servers/suite-server.js'

const deps = { files: systemFiles, log: silentLog }
const keyCount = 500
const server = suiteServer({ storage: 'disk' })
const client = suiteResource(() => connected(server.endpoint))
const dir = suiteDir()

beforeAll(async () => {
  await client.lease.leaseGrant({ ID: '77', TTL: '6000' })
  const put = (at: number, round: number) => ({
    request_put: {
      key: Buffer.from(`key ${at}`),
      value: Buffer.alloc(at * 10, `${round}`),
      lease: at % 10 === 0 ? '77' : '0',
    },
  })
  for (const round of [1, 2]) {
    for (let first = 0; first < keyCount; first += 100) {
      await client.kv.txn({
        success: Array.from({ length: 100 }, (_, at) => put(first + at, round)),
      })
    }
  }
  await client.kv.put({ key: Buffer.from('large'), value: Buffer.alloc(1_000_000) })
  await client.kv.deleteRange({ key: Buffer.from('key 1'), range_end: Buffer.from('key 2') })
  await client.kv.compact({ revision: '8', physical: true })
})

const env = () => ({ ETCDCTL_ENDPOINTS: server.endpoint })

async function etcdctl(...args: string[]): Promise<string> {
  const options = {
    timeout: 60_000,
    env: { PATH: process.env.PATH, ETCDCTL_API: '3', ETCDCTL_COMMAND_TIMEOUT: '60s', ...env() },
  }
  return (await promisify(execFile)('etcdctl', args, options)).stdout
}

test('a snapshot is valid, ends with its digest, and has the same hash as the server', async () => {
  const file = `${dir}/own.db`
  expect((await run(['snapshot', 'save', file], { env: env(), connection: 'real' })).code).toBe(0)
  const all = await readFile(file)
  const digest = createHash('sha256').update(all.subarray(0, -32)).digest()
  expect(all.subarray(-32).equals(digest)).toBe(true)
  expect((await checkDatabase(file, { files: systemFiles })).findings).toEqual([])
  const { hash, compact_revision } = await client.maintenance.hashKV({})
  expect(await snapshotHashKv(file, deps)).toMatchObject({
    hash,
    compactRevision: Number(compact_revision),
  })
})

test('a snapshot is consistent despite writes while it is being sent', async () => {
  const file = `${dir}/busy.db`
  let isSaved = false
  const saving = run(['snapshot', 'save', file], { env: env(), connection: 'real' }).then(() => {
    isSaved = true
  })
  // Both keys change in one transaction, so the snapshot must contain both or neither part of each
  // change.
  for (let at = 0; !isSaved; at++) {
    const value = Buffer.from(String(at))
    const puts = ['left', 'right'].map((key) => ({ request_put: { key: Buffer.from(key), value } }))
    await client.kv.txn({ success: puts })
  }
  await saving
  const restored = `${dir}/busy.etcd`
  await restoreSnapshot(file, { ...restoreDefaults, dataDir: restored }, deps)
  const other = await startEmbedded({ dataDir: restored })
  await using connection = await connected(other.endpoint)
  const [left, right] = await Promise.all(
    ['left', 'right'].map((key) => connection.kv.range({ key: Buffer.from(key) })),
  )
  expect(left?.kvs[0]?.value).toEqual(right?.kvs[0]?.value)
  expect(left?.kvs[0]?.mod_revision).toBe(right?.kvs[0]?.mod_revision)
  expect((await connection.kv.range({ key: Buffer.from('key 499') })).count).toBe('1')
  await other.stop()
})

describeWithEtcd('etcdctl', () => {
  // Go's transport sends pings to measure bandwidth during a large response; the server must not
  // treat them as abuse.
  test('receives a response that spans many flow-control windows', async () => {
    const value = Buffer.alloc(1_400_000, 'x')
    await using own = await startEmbedded({ storage: 'memory' })
    await using connection = await connected(own.endpoint)
    for (let at = 0; at < 12; at++)
      await connection.kv.put({ key: Buffer.from(`huge ${at}`), value })
    const { stdout } = await promisify(execFile)(
      'etcdctl',
      ['get', 'huge', '--prefix', '--print-value-only', `--endpoints=${own.endpoint}`],
      {
        timeout: 60_000,
        maxBuffer: 2 ** 26,
        env: { PATH: process.env.PATH, ETCDCTL_API: '3', ETCDCTL_COMMAND_TIMEOUT: '60s' },
      },
    )
    expect(stdout.length).toBe(12 * (value.length + 1))
  })

  test.each(['tsctl', 'etcdctl'])(
    'reads a snapshot saved by %s and reports the same status',
    needsSnapshotTool,
    async (saver) => {
      const file = `${dir}/${saver}-saved.db`
      if (saver === 'etcdctl') await etcdctl('snapshot', 'save', file)
      else await run(['snapshot', 'save', file], { env: env(), connection: 'real' })
      const theirs = JSON.parse(await runSnapshotTool(['status', file, '-w', 'json']))
      const { hash, revision, totalKey, totalSize } = await snapshotStatus(file, deps)
      expect(theirs).toMatchObject({ hash, revision, totalSize })
      const { header, count } = await client.kv.range({
        key: Buffer.from([0]),
        range_end: Buffer.from([0]),
      })
      expect(String(revision)).toBe(header?.revision)
      // etcd 3.4 counts the items of all buckets, while 3.6 and later count the live keys.
      expect(String(totalKey)).toBe(count)
      if (isEtcdSince('3.6')) expect(theirs.totalKey).toBe(totalKey)
      else expect(theirs.totalKey).toBeGreaterThan(totalKey)
    },
  )

  test('restores a snapshot saved by tsctl, and etcd serves it', needsSnapshotTool, async () => {
    const file = `${dir}/for-etcd.db`
    await run(['snapshot', 'save', file], { env: env(), connection: 'real' })
    await using etcd = await startRealEtcd()
    await etcd.stop()
    await rm(`${etcd.dir}/data`, { recursive: true })
    await runSnapshotTool(['restore', file, `--data-dir=${etcd.dir}/data`])
    await etcd.start()
    await using connection = await connected(etcd.endpoint)
    const [ours, theirs] = await Promise.all(
      [client, connection].map(({ maintenance }) => maintenance.hashKV({})),
    )
    expect(theirs?.hash).toBe(ours?.hash)
    expect(await connection.lease.leaseTimeToLive({ ID: '77', keys: true })).toMatchObject({
      grantedTTL: '6000',
      keys: { length: 39 },
    })
  })
})

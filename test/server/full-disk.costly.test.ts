// Tests a single-member cluster with a full disk: the member rejects writes, can be stopped, and
// has all its data after a restart. The conformance tests cover a full disk in a multi-member
// cluster.
import { expect, test } from 'vitest'
import { type Files, systemFiles } from '../../src/platform/files/files.js'
import { systemClock } from '../../src/platform/time/clock.js'
import { AdvancingClock } from '../../src/sdk/test-server/clock.js'
import { connected, failure } from '../support/clients/connecting.js'
import { TokenClient } from '../support/clients/token-client.js'
import { fillingFiles } from '../support/disks/filling-files.js'
import { testDir } from '../support/disks/test-dirs.js'
import { eventually } from '../support/servers/cluster.js'
import { copyLiveDataDir, startEmbedded } from '../support/servers/embedded.js'

const put = async (endpoint: string, key: string, deadlineMs = 60_000) => {
  await using connection = await connected(endpoint)
  await connection.kv.put({ key: Buffer.from(key), value: Buffer.from('v') }, { deadlineMs })
}

const healthReason = async (endpoint: string): Promise<unknown> => {
  const response = await fetch(`http://${endpoint}/health`)
  return ((await response.json()) as { reason: string }).reason
}

const listKeys = async (endpoint: string, more = {}) => {
  await using connection = await connected(endpoint)
  const all = { key: Buffer.alloc(1), range_end: Buffer.alloc(1) }
  const { kvs } = await connection.kv.range({ ...all, ...more }, { deadlineMs: 60_000 })
  return kvs.map(({ key }) => key.toString())
}

test('a member that is stopped while its disk is full keeps all its data', async () => {
  const disk = fillingFiles(systemFiles)
  await using embedded = await startEmbedded({ files: disk })
  await put(embedded.endpoint, 'a')
  disk.isFull = true
  await embedded.stop()
  disk.isFull = false
  await embedded.restart()
  expect(await listKeys(embedded.endpoint)).toEqual(['a'])
})

test('a single member serves reads while its disk is full and accepts writes again afterwards', async () => {
  const disk = fillingFiles(systemFiles)
  await using embedded = await startEmbedded({ files: disk })
  await put(embedded.endpoint, 'a')
  disk.isFull = true
  // This put is in the member's log, which is waiting for free space, so its outcome is still
  // unknown.
  const pendingPut = failure(put(embedded.endpoint, 'unsure', 500))
  // Some of these reads arrive before the member detects the full disk, and some after.
  const reads = Array.from({ length: 20 }, () => listKeys(embedded.endpoint))
  for (const keyNames of await Promise.all(reads)) expect(keyNames).toEqual(['a'])
  await pendingPut
  const error = await failure(put(embedded.endpoint, 'refused'))
  expect(error.message).toBe('etcdserver: no space left on the disk of this member')
  expect(await healthReason(embedded.endpoint)).toBe('DISK FULL')
  expect(await listKeys(embedded.endpoint)).toEqual(['a'])
  disk.isFull = false
  await eventually('it takes writes again', () => put(embedded.endpoint, 'b').then(() => true))
  expect(await listKeys(embedded.endpoint)).toEqual(['a', 'b', 'unsure'])
  expect(await healthReason(embedded.endpoint)).toBe('')
})

test('a single member keeps its leader and its watches while its disk is full', async () => {
  const disk = fillingFiles(systemFiles)
  const clock = new AdvancingClock(systemClock)
  await using embedded = await startEmbedded({ files: disk, clock })
  await using connection = await connected(embedded.endpoint)
  const key = Buffer.from('a')
  const earlier = connection.watch({ key })[Symbol.asyncIterator]()
  await earlier.next()
  disk.isFull = true
  const pendingPut = put(embedded.endpoint, 'a').catch(() => {})
  const { node, config } = embedded.server.service
  await eventually('the log is stopped', async () => node.isDiskFull || undefined)
  for (let check = 0; check < 5; check++) {
    clock.shift(config.electionTimeoutMs)
    clock.runDueTimers()
  }
  const { leader, header } = await connection.maintenance.status()
  expect(leader).toBe(header?.member_id)
  await using other = await connected(embedded.endpoint)
  const later = other.watch({ key })[Symbol.asyncIterator]()
  expect((await later.next()).value).toMatchObject({ created: true, canceled: false })
  disk.isFull = false
  for (const watch of [earlier, later])
    expect((await watch.next()).value).toMatchObject({ events: [{ kv: { key } }] })
  await pendingPut
})

test('a single member that restarts on a full disk accepts logins, and serves its last write', async () => {
  const dataDir = testDir()
  const key = Buffer.from('last')
  await using first = await startEmbedded()
  await using admin = new TokenClient(first.port)
  await admin.call('UserAdd', { name: 'root', password: 'secret' })
  await admin.call('UserGrantRole', { user: 'root', role: 'root' })
  await admin.call('AuthEnable', {})
  const oldToken = await admin.logIn('root', 'secret')
  await admin.call('LeaseGrant', { ID: '7', TTL: '9000' }, oldToken)
  // The commit index of this write is not in the copy.
  await admin.call('Put', { key, lease: '7' }, oldToken)
  await copyLiveDataDir(first.dataDir, dataDir)

  const disk = Object.assign(fillingFiles(systemFiles), { isFull: true })
  // The copy has no lock file whose block could be reused.
  const open: Files['open'] = (file, mode) =>
    (file.endsWith('tsctl.lock') ? systemFiles : disk).open(file, mode)
  await using second = await startEmbedded({ dataDir, files: { ...disk, open } })
  await using client = new TokenClient(second.port)
  expect(await client.outcome('Range', { key }, oldToken)).toContain('invalid auth token')
  await expect(client.logIn('root', 'wrong')).rejects.toThrow('authentication failed')
  const token = await client.logIn('root', 'secret')
  expect((await client.call('Range', { key }, token)).count).toBe('1')
  expect((await client.call('LeaseTimeToLive', { ID: '7' }, token)).grantedTTL).toBe('9000')
  expect((await client.call('UserList', {}, token)).users).toEqual(['root'])
  expect(await client.outcome('UserList', {})).toContain('user name is empty')
  expect((await client.call('Alarm', {}, token)).alarms).toEqual([])
  expect(await client.outcome('DeleteRange', { key }, token)).toContain('no space left on the disk')

  disk.isFull = false
  await eventually('it accepts writes', () => client.call('Put', { key, lease: '7' }, token))
  // Opening the WAL checks that its commit index never decreases.
  await second.restart()
  await using later = new TokenClient(second.port)
  const { kvs } = await later.call('Range', { key }, await later.logIn('root', 'secret'))
  expect(kvs.map(({ version }) => version)).toEqual(['2'])
})

test('a login that is the first to find the disk full succeeds', async () => {
  const disk = fillingFiles(systemFiles)
  await using embedded = await startEmbedded({ files: disk })
  await using client = new TokenClient(embedded.port)
  await client.call('UserAdd', { name: 'root', password: 'secret' })
  await client.call('UserGrantRole', { user: 'root', role: 'root' })
  await client.call('AuthEnable', {})
  disk.isFull = true
  const token = await client.logIn('root', 'secret')
  expect(await client.outcome('Range', { key: Buffer.from('a') }, token)).toBe('ok')
  disk.isFull = false
  await eventually('it accepts writes', () => client.call('Put', { key: Buffer.from('a') }, token))
})

test('a full disk under the database alone is reported, and stops the growth of the log', async () => {
  const disk = fillingFiles(systemFiles)
  const open: Files['open'] = (file, mode) =>
    (file.includes('/member/snap/') ? disk : systemFiles).open(file, mode)
  const config = { snapshotCount: 10 }
  await using embedded = await startEmbedded({ files: { ...systemFiles, open }, config })
  await using client = new TokenClient(embedded.port)
  const { node } = embedded.server.service
  disk.isFull = true
  const writing = (async () => {
    while (disk.isFull) await client.outcome('Put', { key: Buffer.from('a') })
  })()
  await eventually('the log is stopped', async () => node.isDiskFull || undefined)
  expect(await healthReason(embedded.endpoint)).toBe('DISK FULL')
  expect(await client.outcome('Put', { key: Buffer.from('b') })).toContain('no space left')
  expect(await listKeys(embedded.endpoint)).toEqual(['a'])
  disk.isFull = false
  await embedded.restart()
  await writing
  await put(embedded.endpoint, 'b')
  expect(await healthReason(embedded.endpoint)).toBe('')
})

test('a member names the full disk although only its checkpoint has failed', async () => {
  const disk = fillingFiles(systemFiles)
  await using embedded = await startEmbedded({ files: disk })
  await using client = new TokenClient(embedded.port)
  await put(embedded.endpoint, 'a')
  disk.isFull = true
  const isReported = async () => (await healthReason(embedded.endpoint)) === 'DISK FULL'
  await eventually('the disk is reported', async () => (await isReported()) || undefined)
  expect(embedded.server.service.node.isDiskFull).toBe(false)
  expect((await client.call('Status', {})).errors[0]).toContain('no space left on the disk')
  disk.isFull = false
})

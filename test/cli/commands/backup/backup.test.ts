// backup.test.ts: the commands on a backup, as they are typed.
import { mkdtemp, readdir, rm } from 'node:fs/promises'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { followOptions } from '../../../../src/cli/commands/backup/follow.js'
import {
  createStatusProvider,
  parseMetricsAddress,
  serveMetrics,
} from '../../../../src/cli/commands/backup/metrics.js'
import type { Connection } from '../../../../src/connection/connect.js'
import { fileKindOf, indexedFileName } from '../../../../src/data/backup/file-names.js'
import { folderStore } from '../../../../src/data/backup/store.js'
import { type Clock, systemClock } from '../../../../src/platform/clock.js'
import { systemFiles as files } from '../../../../src/platform/files.js'
import { following } from '../../../data/backup/following.js'
import { open } from '../../../data/keyspace/stores.js'
import { type Embedded, startEmbedded } from '../../../support/embedded.js'
import { run } from '../../framework/run.js'

let server: Embedded
let connection: Connection
let folder: string

const cli = async (...words: string[]) => {
  const env = { ETCDCTL_ENDPOINTS: server.endpoint }
  const { code, stdout, stderr } = await run(words, { env, connection: 'real' })
  return { code, stdout: String(stdout), stderr: String(stderr) }
}

const put = async (value: string): Promise<number> => {
  const { header } = await connection.kv.put({ key: Buffer.from('k'), value: Buffer.from(value) })
  return Number(header?.revision)
}

const isIndex = (name: string): boolean => fileKindOf(name) === 'keys'

let onBeat = (): void => {}

/** The follower asks the cluster once a second where it is; on this clock ten times as often. */
const beating: Clock = {
  ...systemClock,
  after(delayMs, callback) {
    if (delayMs !== 1000) return systemClock.after(delayMs, callback)
    onBeat()
    return systemClock.after(100, callback)
  },
}

beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
  connection = await open(server.endpoint)
  folder = await mkdtemp(path.join(tmpdir(), 'backup-command-'))
  // Snapshots one after the other, as days would bring them.
  const store = folderStore(folder, files)
  const follower = following(store, connection, { snapshotEveryMs: 0, clock: beating })
  await follower.said('took a snapshot at revision 1')
  const first = await put('1')
  await follower.said(`took a snapshot at revision ${first}`)
  await follower.reached(await put('2'))
  // Between two beats it has heard how far the cluster is, and written that down.
  for (let beat = 0; beat < 2; beat++) await new Promise<void>((resolve) => (onBeat = resolve))
  // Other files go on appearing, and their indexes a beat later.
  while (!(await readdir(folder)).some(isIndex)) {
    await new Promise<void>((resolve) => (onBeat = resolve))
  }
  await follower.stop()
})

afterAll(async () => {
  await connection.close()
  await server[Symbol.asyncDispose]()
  await rm(folder, { recursive: true })
})

test(
  'verify proves the past against the snapshots, and the present against the ' + 'cluster',
  async () => {
    const { code, stdout } = await cli('backup', 'verify', folder, '--live')
    expect(stdout).toMatch(/^\d+ snapshots, [1-9]\d* made again from the changes, 0 problems\n/)
    expect(stdout).toContain('the cluster has the same hash at revision 3\n')
    expect(code).toBe(0)
    expect((await cli('backup', 'status', folder)).stdout).toMatch(/^compared .* revision 3$/m)
  },
)

test('doctor --from takes the folder for what it is', async () => {
  const { code, stdout } = await cli('doctor', '--from', folder)
  expect([code, stdout]).toEqual([0, expect.stringMatching(/^ok +database +sound, \d+ snapshots/)])
  expect(stdout).toMatch(/^ok +version /m)
})

test('status is a probe', async () => {
  expect((await cli('backup', 'status', folder, '--max-lag', '1h')).code).toBe(0)
  const clock = { ...systemClock, wall: () => Date.now() + 120_000 }
  const env = { ETCDCTL_ENDPOINTS: server.endpoint }
  const late = await run(['backup', 'status', folder, '--max-lag', '1m'], { env, clock })
  expect([late.code, String(late.stderr)]).toEqual([1, expect.stringContaining('ends at')])
  const none = await cli('backup', 'status', tmpdir())
  expect([none.code, none.stderr]).toEqual([1, expect.stringContaining('is not a folder of')])
})

test('Prometheus is told the same, and then what the follower knows', async () => {
  let reads = 0
  const store = folderStore(folder, files)
  const list = async () => {
    if (reads++ === 0) throw new Error('the disk is away')
    return store.list()
  }
  const heard = { time: 5000, revision: 9, compacted: 0 }
  const reach = { runAfter: 0, last: 3, sample: heard, reached: heard, snapshot: undefined }
  const now = createStatusProvider({ ...store, list }, { clock: systemClock, reach: () => reach })
  const answering = await serveMetrics(now, parseMetricsAddress('127.0.0.1:0'))
  try {
    const { port } = answering.address() as AddressInfo
    const scrape = async () => (await fetch(`http://127.0.0.1:${port}/metrics`)).text()
    expect(await scrape()).toBe('')
    const text = await scrape()
    expect(text).toMatch(/^# HELP tsctl_backup_reached_timestamp_seconds .*\n# TYPE .* gauge\n/)
    expect(text).toContain('\ntsctl_backup_revision 3\n')
    const readsOfFirst = reads
    reach.last = 7
    expect(await scrape()).toMatch(
      /\ntsctl_backup_revision 7\n(.*\n)*tsctl_backup_behind_revisions 2\n/,
    )
    expect(reads).toBe(readsOfFirst)
    expect((await fetch(`http://127.0.0.1:${port}/`)).status).toBe(404)
  } finally {
    answering.close()
    answering.closeAllConnections()
  }
  expect(() => parseMetricsAddress('9379')).toThrow('takes HOST:PORT')
})

test('prune takes the oldest away and leaves a backup', async () => {
  const before = await readdir(folder)
  const dry = await cli('backup', 'prune', folder, '--keep-for', '0s', '--dry-run')
  expect(dry.stdout).toMatch(/\.db .*\n[\s\S]* files would be removed/)
  expect(await readdir(folder)).toEqual(before)
  const { stdout } = await cli('backup', 'prune', folder, '--keep-for', '0s')
  expect(stdout.replace('removed', 'would be removed')).toBe(dry.stdout)
  const left = await readdir(folder)
  expect(left.length).toBeLessThan(before.length)
  expect(left).toEqual(expect.arrayContaining(left.filter(isIndex).map(indexedFileName)))
  expect((await cli('backup', 'verify', folder)).stdout).toContain(' 0 problems')
  expect((await cli('get', 'k', '--snapshot', folder)).stdout).toBe('k\n2\n')
  expect((await cli('backup', 'prune', folder)).stderr).toContain('--keep-for 14d')
})

test('a folder has one follower, and only files of its own', async () => {
  const { lockFolder } = await import('../../../../src/data/backup/lock.js')
  const { unlock } = await lockFolder(folder, files)
  const second = await cli('backup', 'follow', folder)
  expect([second.code, second.stderr]).toEqual([1, expect.stringContaining('is written by')])
  await unlock()
  const other = await cli('backup', 'follow', 'docs')
  expect([other.code, other.stderr]).toEqual([1, expect.stringContaining('has other files')])
})

test.each([
  [['x.db'], 'snapshot save'],
  [['restore', 'x.db'], 'snapshot restore'],
  [['--data-dir', 'a', '--backup-dir', 'b'], 'snapshot save'],
])('backup %j names the command that is meant', async (words, meant) => {
  const { code, stderr } = await cli('backup', ...words)
  expect([code, stderr]).toEqual([1, expect.stringContaining(meant)])
})

test('follow refuses what makes no sense', () => {
  expect(() => followOptions({ snapshotEvery: 1000 }, ['b'])).toThrow('at least 1m')
  expect(() => followOptions({ snapshotEvery: 1e9 }, [])).toThrow('takes one folder')
})

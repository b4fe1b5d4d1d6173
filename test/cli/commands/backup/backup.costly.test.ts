// Tests the `backup` commands through the command line, on a continuous backup of a running server.

import { cp, readdir, rm } from 'node:fs/promises'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { parseFollowOptions } from '../../../../src/cli/commands/backup/follow.js'
import { formatMetrics } from '../../../../src/cli/commands/backup/metrics.js'
import {
  parseMetricsAddress,
  serveMetrics,
} from '../../../../src/cli/runtime/agents/metrics-server.js'
import type { Connection } from '../../../../src/connection/connect.js'
import { readChain } from '../../../../src/data/backup/chain/chain.js'
import {
  type BackupStatus,
  summarizeChain,
} from '../../../../src/data/backup/maintenance/status.js'
import { fileKindOf, indexedFileName } from '../../../../src/data/backup/store/file-names.js'
import { createFolderStore } from '../../../../src/data/backup/store/store.js'
import { systemFiles as files } from '../../../../src/platform/files/files.js'
import { silentLog } from '../../../../src/platform/log.js'
import { type Clock, systemClock } from '../../../../src/platform/time/clock.js'
import { startTestAgent } from '../../../support/backups/test-agent.js'
import { run } from '../../../support/cli/run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { open } from '../../../support/clients/connecting.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()
let connection: Connection
const folder = suiteDir()

const tsctl = createTsctl({ server })

const put = async (value: string): Promise<number> => {
  const { header } = await connection.kv.put({ key: Buffer.from('k'), value: Buffer.from(value) })
  return Number(header?.revision)
}

const isIndex = (name: string): boolean => fileKindOf(name) === 'keys'

let onPoll = (): void => {}

/**
 * The backup agent polls the cluster's revision once a second. This clock makes it poll ten times
 * as often.
 */
const fastPollClock: Clock = {
  ...systemClock,
  after(delayMs, callback) {
    if (delayMs !== 1000) return systemClock.after(delayMs, callback)
    onPoll()
    return systemClock.after(100, callback)
  },
}

beforeAll(async () => {
  connection = await open(server.endpoint)
  // Take snapshots back to back, to get the series that would normally build up over days.
  const store = createFolderStore(folder, files)
  const backupAgent = startTestAgent(store, connection, {
    snapshotEveryMs: 0,
    clock: fastPollClock,
  })
  await backupAgent.waitForLog('took a snapshot revision=1 ')
  const first = await put('1')
  await backupAgent.waitForLog(`took a snapshot revision=${first} `)
  await backupAgent.waitForRevision(await put('2'))
  // Within two polls the agent has observed the cluster's revision and recorded it.
  for (let poll = 0; poll < 2; poll++) await new Promise<void>((resolve) => (onPoll = resolve))
  // New files keep appearing, and the index of each file appears one poll later.
  while (!(await readdir(folder)).some(isIndex)) {
    await new Promise<void>((resolve) => (onPoll = resolve))
  }
  await backupAgent.stop()
})

afterAll(() => connection.close())

test(
  'verify checks the history against the snapshots, and the latest state against the ' + 'cluster',
  async () => {
    const { code, stdout } = await tsctl('backup verify', folder, '--live')
    expect(stdout).toMatch(
      /^\d+ snapshots checked, [1-9]\d* compared with a replay of the change log, 0 problems\n/,
    )
    expect(stdout).toContain('the backup matches the cluster: same hash at revision 3\n')
    expect(code).toBe(0)
    expect((await tsctl('backup status', folder)).stdout).toMatch(/^compared .* revision 3$/m)
  },
)

test('verify says on a terminal that the backup is intact', async () => {
  const { stdout } = await run(['backup', 'verify', folder], { terminal: { columns: 120 } })
  expect(String(stdout)).toMatch(/^The backup is intact: \d+ snapshots checked, /)
})

test('verify --live passes if it may not record its result', async () => {
  const readOnly: typeof files = {
    ...files,
    open: (file, mode) =>
      mode === 'read' ? files.open(file, mode) : Promise.reject(new Error('EROFS')),
  }
  // Each second has its own record, and an existing one is not written again.
  const clock = { ...systemClock, wall: () => Date.now() + 5000 }
  const env = { ETCDCTL_ENDPOINTS: server.endpoint }
  const options = { env, clock, files: readOnly, connection: 'real' } as const
  const { code, stderr } = await run(['backup', 'verify', folder, '--live'], options)
  expect([code, stderr]).toEqual([0, expect.stringContaining('could not save the result')])
})

test('verify --live does not report missing snapshots as lag', async () => {
  const copy = `${folder}-copy`
  await cp(folder, copy, { recursive: true, filter: (file) => !file.endsWith('.db') })
  const { code, stderr } = await tsctl('backup verify', copy, '--live')
  await rm(copy, { recursive: true })
  expect([code, stderr]).toEqual([1, expect.stringContaining("restore the cluster's revision 3")])
})

test('doctor --from recognizes a backup folder', async () => {
  const { code, stdout } = await tsctl('doctor --from', folder)
  expect([code, stdout]).toEqual([0, expect.stringMatching(/^ok +database +intact, \d+ snapshot/)])
  expect(stdout).toMatch(/^ok +version /m)
})

test('status works as a probe: it fails if the backup lags or is missing', async () => {
  expect((await tsctl('backup status', folder, '--max-lag', '1h')).code).toBe(0)
  const clock = { ...systemClock, wall: () => Date.now() + 120_000 }
  const env = { ETCDCTL_ENDPOINTS: server.endpoint }
  const lagging = await run(['backup', 'status', folder, '--max-lag', '1m'], { env, clock })
  expect([lagging.code, lagging.stderr]).toEqual([1, expect.stringContaining('ends at')])
  const none = await tsctl('backup status', tmpdir())
  expect([none.code, none.stderr]).toEqual([
    1,
    expect.stringContaining('is not a backup created by'),
  ])
})

test('the metrics are healthy only while the newest state is restorable', async () => {
  let status: BackupStatus | undefined
  const metricsServer = await serveMetrics(
    () => formatMetrics(status),
    parseMetricsAddress('127.0.0.1:0'),
  )
  try {
    const { port } = metricsServer.address() as AddressInfo
    const scrape = async () => (await fetch(`http://127.0.0.1:${port}/metrics`)).text()
    expect(await scrape()).toBe('\n')
    const store = createFolderStore(folder, files)
    const options = { path: folder, now: Date.now(), verification: undefined }
    status = summarizeChain(await readChain(store), options)
    const text = await scrape()
    expect(text).toMatch(/^# HELP tsctl_backup_reached_timestamp_seconds .*\n# TYPE .* gauge\n/)
    expect(text).toMatch(/^tsctl_backup_reached_timestamp_seconds \d{10}/m)
    expect(text).toContain('\ntsctl_backup_restorable 1\n')
    expect(text).toContain('\ntsctl_backup_upload_interval_seconds 0\n')
    expect(text).toContain('\ntsctl_backup_revision 3\n')
    const list = async () => (await store.list()).filter(({ name }) => fileKindOf(name) !== 'db')
    status = summarizeChain(await readChain({ ...store, list }), options)
    expect(await scrape()).toMatch(/_reached_timestamp_seconds 0\n[\s\S]*_restorable 0\n/)
    expect((await fetch(`http://127.0.0.1:${port}/`)).status).toBe(404)
  } finally {
    metricsServer.close()
    metricsServer.closeAllConnections()
  }
  expect(() => parseMetricsAddress('9379')).toThrow('takes HOST:PORT')
})

test('prune removes the oldest files and leaves a valid backup', async () => {
  const before = await readdir(folder)
  const dry = await tsctl('backup prune', folder, '--keep-for', '0s', '--dry-run')
  expect(dry.stdout).toMatch(/\.db .*\n[\s\S]* files would be removed/)
  const onTerminal = await run(['backup', 'prune', folder, '--keep-for=0s', '--dry-run'], {
    terminal: { columns: 80 },
  })
  expect(`${onTerminal.stdout}`).toBe(`Files to remove:\n${dry.stdout}`)
  expect(await readdir(folder)).toEqual(before)
  const { stdout } = await tsctl('backup prune', folder, '--keep-for', '0s')
  expect(stdout.replace('removed', 'would be removed')).toBe(dry.stdout)
  const remaining = await readdir(folder)
  expect(remaining.length).toBeLessThan(before.length)
  expect(remaining).toEqual(expect.arrayContaining(remaining.filter(isIndex).map(indexedFileName)))
  expect((await tsctl('backup verify', folder)).stdout).toContain(' 0 problems')
  expect((await tsctl('get k --snapshot', folder)).stdout).toBe('k\n2\n')
  expect((await tsctl('backup prune', folder)).stderr).toContain('--keep-for 14d')
})

test('follow rejects a folder that is locked or contains other files', async () => {
  const { lockFolder } = await import('../../../../src/data/backup/store/lock.js')
  const { unlock } = await lockFolder(folder, files, {
    clock: systemClock,
    signal: new AbortController().signal,
    log: silentLog,
  })
  const second = await tsctl('backup follow', folder)
  expect([second.code, second.stderr]).toEqual([
    1,
    expect.stringMatching(/another `backup follow` \(process \d+\) is writing/),
  ])
  await unlock()
  const other = await tsctl('backup follow docs')
  expect([other.code, other.stderr]).toEqual([
    1,
    expect.stringContaining('contains unrelated files'),
  ])
})

test.each([
  [['x.db'], 'snapshot save'],
  [['restore', 'x.db'], 'snapshot restore'],
  [['--data-dir', 'a', '--backup-dir', 'b'], 'snapshot save'],
])('backup %j suggests the intended command', async (args, suggestion) => {
  const { code, stderr } = await tsctl('backup', ...args)
  expect([code, stderr]).toEqual([1, expect.stringContaining(suggestion)])
})

test('follow rejects a snapshot interval under a minute and a missing folder', () => {
  expect(() => parseFollowOptions({ snapshotEvery: 1000 }, ['b'])).toThrow('at least 1m')
  expect(() => parseFollowOptions({ snapshotEvery: 1e9 }, [])).toThrow('takes exactly one folder')
})

// Tests that a continuous backup can be read like any other source of keys, at any moment (a
// revision or a point in time).
import { existsSync } from 'node:fs'
import { rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { encodeFrame, frameKind } from '../../../src/data/backup/format/frames.js'
import { createFolderStore } from '../../../src/data/backup/store/store.js'
import { createClusterSource } from '../../../src/data/keyspace/sources/cluster-source.js'
import { systemFiles as files } from '../../../src/platform/files/files.js'
import { systemClock as clock } from '../../../src/platform/time/clock.js'
import { startTestAgent } from '../../support/backups/test-agent.js'
import { run } from '../../support/cli/run.js'
import { createTsctl } from '../../support/cli/tsctl.js'
import { open } from '../../support/clients/connecting.js'
import { suiteDir, testDir } from '../../support/disks/test-dirs.js'
import { startEmbedded } from '../../support/servers/embedded.js'
import { suiteServer } from '../../support/servers/suite-server.js'

const server = suiteServer()
const folder = suiteDir()
/**
 * `between` is a time between the first and the second change. `early` is a time before the backup
 * agent started.
 */
let between: string
const early = new Date(Date.now() - 3_600_000).toISOString()

const tsctl = createTsctl({ server })

beforeAll(async () => {
  const connection = await open(server.endpoint)
  const put = (value: string) =>
    connection.kv.put({ key: Buffer.from('/app/mode'), value: Buffer.from(value) })
  await put('old')
  const backupAgent = startTestAgent(createFolderStore(folder, files), connection)
  await backupAgent.waitForLog('took a snapshot')
  await put('live')
  await backupAgent.waitForRevision(3)
  between = new Date().toISOString()
  await connection.kv.deleteRange({ key: Buffer.from('/app/mode') })
  await connection.kv.compact({ revision: '4' })
  await backupAgent.waitForRevision(4)
  await backupAgent.stop()
  await connection.close()
})

test('ls, history and diff read a revision and a time that the cluster has compacted', async () => {
  expect((await tsctl('ls /app/ --from', `${folder}@${between}`)).stdout).toBe('mode\n')
  expect((await tsctl('ls /app/ --from', folder)).stdout).toBe('')
  const { stdout } = await tsctl('history /app/mode --from', folder)
  const times = /^ {9}2 {24}PUT .* old\n {9}3 {4}\d{4}-\d\d-\d\d \d\d:\d\d:\d\d PUT .* live\n {9}4/
  expect(stdout).toMatch(times)
  expect((await tsctl('diff /app/ --from', `${folder}@2`)).stdout).toContain('/app/mode')
})

test('rollback restores a deleted key from the backup', async () => {
  const { code, stderr } = await tsctl('rollback /app/ --from', `${folder}@3`, '--yes')
  expect([code, stderr]).toEqual([0, ''])
  expect((await tsctl('get /app/mode')).stdout).toBe('/app/mode\nlive\n')
})

test('a moment outside the backup is rejected with the available range', async () => {
  const from = async (moment: string) => (await tsctl('ls --from', `${folder}@${moment}`)).stderr
  expect(await from('99')).toContain('revision 99 does not exist yet; the newest is 4')
  expect(await from(early)).toContain('it begins at ')
  expect(await from('2999-01-01')).toContain('is in the future')
  expect((await tsctl('ls --from @20m')).stderr).toContain('context set NAME --backup FOLDER')
  expect((await tsctl('ls --from', `${folder}x@20m`)).stderr).toContain('no such file')
})

test('a moment can be saved as a snapshot file, restored to a data directory, and read by get', async () => {
  const saved = path.join(folder, '..', `${path.basename(folder)}.db`)
  const restored = `${saved}.etcd`
  try {
    const save = await tsctl('snapshot save', saved, '--from', `${folder}@3`)
    expect([save.code, save.stdout]).toEqual([0, `Snapshot saved at ${saved}\nRevision 3\n`])
    expect((await tsctl('snapshot verify', saved)).stdout).toBe('digest valid, 0 problems\n')
    const get = await tsctl('get /app/mode --snapshot', `${folder}@${between}`)
    expect(get.stdout).toBe('/app/mode\nlive\n')
    const args = [`${folder}@3`, '--data-dir', restored]
    expect((await tsctl('snapshot restore', ...args)).code).toBe(0)
    expect(existsSync(`${restored}.snapshot`)).toBe(false)
    await using restoredServer = await startEmbedded({ dataDir: restored })
    const connection = await open(restoredServer.endpoint)
    const { kvs, header } = await connection.kv.range({ key: Buffer.from('/app/mode') })
    expect([String(kvs[0]?.value), header?.revision]).toEqual(['live', '3'])
    await connection.close()
    expect((await tsctl('snapshot restore', ...args)).stderr).toContain('not empty')
  } finally {
    await Promise.all([saved, restored].map((file) => rm(file, { recursive: true, force: true })))
  }
})

test('a context with a backup serves compacted revisions and times from that backup', async () => {
  const home = testDir()
  const env = { XDG_CONFIG_HOME: home }
  const outputOf = async (...argv: string[]) => {
    const { stdout, stderr } = await run(argv, { env, connection: 'real' })
    return String(stdout) + stderr
  }
  const to = ['--endpoints', server.endpoint, '--backup', folder]
  expect(await outputOf('context', 'set', 'here', ...to)).toContain('context here saved')
  expect(await outputOf('context', 'show', 'here')).toContain(`backup: ${folder}\n`)
  // The cluster has compacted revision 3, and it does not record times.
  for (const from of ['here@3', `here@${between}`]) {
    expect(await outputOf('ls', '/app/', '--from', from)).toBe('mode\n')
  }
  await outputOf('context', 'use', 'here')
  expect(await outputOf('get', '/app/mode', '--print-value-only')).not.toBe('')
  expect(await outputOf('ls', '/app/', '--from', `@${between}`)).toBe('mode\n')
  expect(await outputOf('ls', '/app/', '--from', '3')).toBe('mode\n')
  // The cluster has compacted every change but the last, which was made after the backup agent
  // had stopped.
  const time = / \d{4}-\d\d-\d\d \d\d:\d\d:\d\d /.source
  const lines = [`2 {24}PUT .* old`, `3 {3}${time}PUT .* live`, `4 {3}${time}DELETE`]
  const history = new RegExp(`^${lines.map((line) => ` +${line}\n`).join('')} +5 {24}PUT .*\n$`)
  expect(await outputOf('history', '/app/mode')).toMatch(history)
  expect(await outputOf('history', '/app/', '--from', 'here')).toMatch(/ old\n.* live\n/)

  await using other = await startEmbedded({ storage: 'memory' })
  await outputOf('context', 'set', 'other', '--endpoints', other.endpoint, '--backup', folder)
  const foreignBackupOutput = await outputOf('history', '/app/mode', '--from', 'other')
  expect(foreignBackupOutput).toMatch(
    /^the backup in .* does not match this cluster \(the cluster.*\n$/,
  )

  // An unreadable backup must not hide the history that the cluster still has.
  const segmentHeader = Buffer.from(JSON.stringify({ format: 1000 }))
  const newerSegment = Buffer.concat(encodeFrame(frameKind.header, 0, [segmentHeader]))
  await writeFile(path.join(home, '00000001-20261223T090000Z.changes'), newerSegment)
  await outputOf('context', 'set', 'here', '--backup', home)
  const partialHistory = await outputOf('history', '/app/mode', '--from', 'here')
  expect(partialHistory).toMatch(
    / PUT .*\n.* newer tsctl.*; the context's backup is ignored, .* timestamps are not available\n$/,
  )
})

test('finding the oldest revision needs a watch only if the cluster has compacted', async () => {
  await using fresh = await startEmbedded({ storage: 'memory' })
  for (const [{ endpoint }, oldest, watches] of [[fresh, 1, 0] as const, [server, 4, 1] as const]) {
    const connection = await open(endpoint)
    const { pastEvents } = connection
    let count = 0
    const countingConnection = Object.assign(connection, {
      pastEvents(...args: Parameters<typeof pastEvents>) {
        count++
        return pastEvents(...args)
      },
    })
    const source = createClusterSource(
      { connection: countingConnection, clock, call: {} },
      { name: endpoint },
    )
    expect([await source.oldestRevision?.(), count]).toEqual([oldest, watches])
    await connection.close()
  }
})

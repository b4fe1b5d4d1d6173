// moments.test.ts: a backup that followed a cluster is a source like any other, at any moment.
import { existsSync } from 'node:fs'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { encodeFrame, frameKind } from '../../../src/data/backup/frames.js'
import { folderStore } from '../../../src/data/backup/store.js'
import { createClusterSource } from '../../../src/data/keyspace/cluster-source.js'
import { systemClock as clock } from '../../../src/platform/clock.js'
import { systemFiles as files } from '../../../src/platform/files.js'
import { following } from '../../data/backup/following.js'
import { open } from '../../data/keyspace/stores.js'
import { type Embedded, startEmbedded } from '../../support/embedded.js'
import { run } from '../framework/run.js'

let server: Embedded
let folder: string
/** A time between the first change and the second, and one before the follower began. */
let between: string
const early = new Date(Date.now() - 3_600_000).toISOString()

const cli = async (...words: string[]) => {
  const env = { ETCDCTL_ENDPOINTS: server.endpoint }
  const { code, stdout, stderr } = await run(words, { env, connection: 'real' })
  return { code, stdout: String(stdout), stderr: String(stderr) }
}

beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
  folder = await mkdtemp(path.join(tmpdir(), 'moments-'))
  const connection = await open(server.endpoint)
  const put = (value: string) =>
    connection.kv.put({ key: Buffer.from('/app/mode'), value: Buffer.from(value) })
  await put('old')
  const follower = following(folderStore(folder, files), connection)
  await follower.said('took a snapshot')
  await put('live')
  await follower.reached(3)
  between = new Date().toISOString()
  await connection.kv.deleteRange({ key: Buffer.from('/app/mode') })
  await connection.kv.compact({ revision: '4' })
  await follower.reached(4)
  await follower.stop()
  await connection.close()
})

afterAll(async () => {
  await server[Symbol.asyncDispose]()
  await rm(folder, { recursive: true })
})

test('ls, history and diff read a revision and a time that the cluster has forgotten', async () => {
  expect((await cli('ls', '/app/', '--from', `${folder}@${between}`)).stdout).toBe('mode\n')
  expect((await cli('ls', '/app/', '--from', folder)).stdout).toBe('')
  const { stdout } = await cli('history', '/app/mode', '--from', folder)
  const times = /^ {9}2 {24}PUT .* old\n {9}3 {4}\d{4}-\d\d-\d\d \d\d:\d\d:\d\d PUT .* live\n {9}4/
  expect(stdout).toMatch(times)
  expect((await cli('diff', '/app/', '--from', `${folder}@2`)).stdout).toContain('/app/mode')
})

test('rollback puts back what was deleted', async () => {
  const { code, stderr } = await cli('rollback', '/app/', '--from', `${folder}@3`, '--yes')
  expect([code, stderr]).toEqual([0, ''])
  expect((await cli('get', '/app/mode')).stdout).toBe('/app/mode\nlive\n')
})

test('a moment that it does not have is refused with those that it has', async () => {
  const from = async (moment: string) => (await cli('ls', '--from', `${folder}@${moment}`)).stderr
  expect(await from('99')).toContain('revision 99 does not exist yet; the newest is 4')
  expect(await from(early)).toContain('it begins at ')
  expect(await from('2999-01-01')).toContain('is in the future')
  expect((await cli('ls', '--from', '@20m')).stderr).toContain('context set NAME --backup FOLDER')
  expect((await cli('ls', '--from', `${folder}x@20m`)).stderr).toContain('no such file')
})

test('a moment becomes a snapshot file, a data directory, and the answer of get', async () => {
  const saved = path.join(folder, '..', `${path.basename(folder)}.db`)
  const restored = `${saved}.etcd`
  try {
    const save = await cli('snapshot', 'save', saved, '--from', `${folder}@3`)
    expect([save.code, save.stdout]).toEqual([0, `Snapshot saved at ${saved}\nRevision 3\n`])
    expect((await cli('snapshot', 'verify', saved)).stdout).toBe('digest valid, 0 problems\n')
    const get = await cli('get', '/app/mode', '--snapshot', `${folder}@${between}`)
    expect(get.stdout).toBe('/app/mode\nlive\n')
    const args = [`${folder}@3`, '--data-dir', restored]
    expect((await cli('snapshot', 'restore', ...args)).code).toBe(0)
    expect(existsSync(`${restored}.snapshot`)).toBe(false)
    await using again = await startEmbedded({ dataDir: restored })
    const connection = await open(again.endpoint)
    const { kvs, header } = await connection.kv.range({ key: Buffer.from('/app/mode') })
    expect([String(kvs[0]?.value), header?.revision]).toEqual(['live', '3'])
    await connection.close()
    expect((await cli('snapshot', 'restore', ...args)).stderr).toContain('not empty')
  } finally {
    await Promise.all([saved, restored].map((file) => rm(file, { recursive: true, force: true })))
  }
})

test('a context knows the backup of its cluster', async () => {
  const home = await mkdtemp(path.join(tmpdir(), 'contexts-'))
  const env = { XDG_CONFIG_HOME: home }
  const typed = async (...words: string[]) => {
    const { stdout, stderr } = await run(words, { env, connection: 'real' })
    return String(stdout) + String(stderr)
  }
  try {
    const to = ['--endpoints', server.endpoint, '--backup', folder]
    expect(await typed('context', 'set', 'here', ...to)).toContain('context here saved')
    expect(await typed('context', 'show', 'here')).toContain(`backup: ${folder}\n`)
    // The cluster has compacted revision 3, and knows no times.
    for (const from of ['here@3', `here@${between}`]) {
      expect(await typed('ls', '/app/', '--from', from)).toBe('mode\n')
    }
    await typed('context', 'use', 'here')
    expect(await typed('get', '/app/mode', '--print-value-only')).not.toBe('')
    expect(await typed('ls', '/app/', '--from', `@${between}`)).toBe('mode\n')
    expect(await typed('ls', '/app/', '--from', '3')).toBe('mode\n')
    // It has forgotten all but the last, which came when nobody followed.
    const time = / \d{4}-\d\d-\d\d \d\d:\d\d:\d\d /.source
    const lines = [`2 {24}PUT .* old`, `3 {3}${time}PUT .* live`, `4 {3}${time}DELETE`]
    const history = new RegExp(`^${lines.map((line) => ` +${line}\n`).join('')} +5 {24}PUT .*\n$`)
    expect(await typed('history', '/app/mode')).toMatch(history)
    expect(await typed('history', '/app/', '--from', 'here')).toMatch(/ old\n.* live\n/)

    await using other = await startEmbedded({ storage: 'memory' })
    await typed('context', 'set', 'other', '--endpoints', other.endpoint, '--backup', folder)
    const own = await typed('history', '/app/mode', '--from', 'other')
    expect(own).toMatch(
      /^the backup in .* belongs to another history, because (this is|the) cluster .*\n$/,
    )

    // What cannot be read takes nothing away from what the cluster knows.
    const begin = Buffer.from(JSON.stringify({ format: 1000 }))
    const later = Buffer.concat(encodeFrame(frameKind.header, 0, [begin]))
    await writeFile(path.join(home, '00000001-20261223T090000Z.changes'), later)
    await typed('context', 'set', 'here', '--backup', home)
    const left = await typed('history', '/app/mode', '--from', 'here')
    expect(left).toMatch(/ PUT .*\n.* newer tsctl.*: times and compacted changes are missing\n$/)
  } finally {
    await rm(home, { recursive: true })
  }
})

test('only a cluster that has compacted is asked by a watch for its oldest revision', async () => {
  await using fresh = await startEmbedded({ storage: 'memory' })
  for (const [{ endpoint }, oldest, watches] of [[fresh, 1, 0] as const, [server, 4, 1] as const]) {
    const connection = await open(endpoint)
    const { pastEvents } = connection
    let count = 0
    const counted = Object.assign(connection, {
      pastEvents(...args: Parameters<typeof pastEvents>) {
        count++
        return pastEvents(...args)
      },
    })
    const source = createClusterSource({ connection: counted, clock, call: {} }, { name: endpoint })
    expect([await source.oldestRevision?.(), count]).toEqual([oldest, watches])
    await connection.close()
  }
})

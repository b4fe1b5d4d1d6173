// These tests check how a session follows its source: a backup that is being written, the history
// of a cluster together with its backup, and the limit of a search.
import { copyFile, mkdir, rename, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import type { SearchBatch } from '../../../../../src/cli/ui/model/protocol.js'
import { connect } from '../../../../../src/connection/connect.js'
import { lockFileName } from '../../../../../src/data/backup/store/file-names.js'
import { startSyntheticBackup } from '../../../../support/backups/synthetic-backup.js'
import { liveRun } from '../../../../support/cli/live-run.js'
import { testDir } from '../../../../support/disks/test-dirs.js'
import { gate } from '../../../../support/grpc/harness.js'
import { type EmbeddedServer, startEmbedded } from '../../../../support/servers/embedded.js'
import { createWebUiCaller, startWebUiServer } from '../../../../support/servers/web-ui-server.js'
import { commandRunner, readStream, writeKeys } from '../../live-fixture.js'

let server: EmbeddedServer
let env: Record<string, string>
const run = (line: string) => commandRunner(env)(line)

beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
  env = { ETCDCTL_ENDPOINTS: server.endpoint }
})
afterAll(() => server[Symbol.asyncDispose]())

/** Runs a command that writes, and returns its revision. */
const write = async (line: string): Promise<number> =>
  JSON.parse(await run(`${line} -w json`)).header.revision

test('a reload shows the new changes of a backup that is being written', async () => {
  const folder = testDir()
  await run('put /growing old')
  await (await startSyntheticBackup(folder, server.endpoint)).follow(() => Date.now())
  // The lock file sorts last and never changes.
  await writeFile(path.join(folder, lockFileName), '')
  await using ui = await startWebUiServer(['ui', '--from', folder])
  const reload = async () => {
    await ui.call('start', {})
    return (await ui.call('value', { key: '/growing', at: undefined }))?.stored
  }
  expect(await reload()).toBe('old')
  const backup = await startSyntheticBackup(folder, server.endpoint)
  await run('put /growing new')
  await backup.follow(() => Date.now())
  expect(await reload()).toBe('new')
})

test.each([
  ['renamed', rename],
  ['copied', copyFile],
])('a snapshot over which another is %s is read again by a reload', async (_, replace) => {
  const folder = testDir()
  const [file, newer] = [path.join(folder, 'snap.db'), path.join(folder, 'newer.db')]
  const at = String(await write('put /replaced old'))
  await run(`snapshot save ${file}`)
  await run('put /replaced new')
  await run(`snapshot save ${newer}`)
  await using ui = await startWebUiServer(['ui', '--from', file])
  const key = '/replaced'
  await ui.call('start', {})
  expect((await ui.call('value', { key, at: undefined }))?.stored).toBe('old')
  await replace(newer, file)
  await expect(ui.call('value', { key, at })).rejects.toThrow('reload the page')
  await ui.call('start', {})
  expect((await ui.call('value', { key, at: undefined }))?.stored).toBe('new')
})

test('a file that is deleted, as by a rotation, stays readable', async () => {
  const file = path.join(testDir(), 'rotated.db')
  await run('put /rotated old')
  await run(`snapshot save ${file}`)
  await using ui = await startWebUiServer(['ui', '--from', file])
  await ui.call('start', {})
  await rm(file)
  expect((await ui.call('value', { key: '/rotated', at: undefined }))?.stored).toBe('old')
})

test('a new page gets current sizes, and leaves another page the copy that it measures', async () => {
  await using disk = await startEmbedded()
  await using ui = await startWebUiServer(['ui'], { ETCDCTL_ENDPOINTS: disk.endpoint })
  const isFromCopy = async (usesCopy: boolean) =>
    (await ui.call('space', { prefix: '', at: undefined, usesCopy })).isFromCopy
  await ui.call('start', {})
  await ui.call('oldRevisions', {})
  await ui.call('start', {})
  expect([await isFromCopy(false), await isFromCopy(true)]).toEqual([false, true])
})

test('a new page does not wait for the download of a copy', async () => {
  await using disk = await startEmbedded()
  const started = gate()
  const released = gate()
  const holdSnapshots: typeof connect = async (...args) => {
    const connection = await connect(...args)
    const snapshot = connection.snapshot.bind(connection)
    return Object.assign(connection, {
      async *snapshot(...options: Parameters<typeof snapshot>) {
        started.open()
        await released.opened
        yield* snapshot(...options)
      },
    })
  }
  const diskEnv = { ETCDCTL_ENDPOINTS: disk.endpoint }
  const ui = liveRun(['ui', '--no-open'], diskEnv, { connect: holdSnapshots })
  onTestFinished(async () => {
    released.open()
    ui.interrupt()
    await ui.code
  })
  await ui.waitForOutput(/#token=\S+/)
  const call = createWebUiCaller(ui.stdout().split('\n')[0] ?? '')
  const download = call('oldRevisions', {})
  await started.opened
  await call('start', {})
  expect(await call('space', { prefix: '', at: undefined })).toMatchObject({ isFromCopy: false })
  released.open()
  await download
})

test('the decoded form of JSON shows escapes as characters', async () => {
  const stored = '{"city":"\\u5317\\u4eac"}'
  await run(`put /city ${stored}`)
  await using ui = await startWebUiServer(['ui'], env)
  expect(await ui.call('value', { key: '/city', at: undefined })).toMatchObject({
    decoded: '{\n  "city": "北京"\n}\n',
    stored,
  })
})

test('steps stop at each change below a prefix, in the linked backup and in the cluster', async () => {
  const home = testDir()
  const folder = path.join(home, 'backup')
  await mkdir(folder)
  const backup = await startSyntheticBackup(folder, server.endpoint)
  const changes: number[] = []
  const change = async (line: string): Promise<void> => {
    changes.push(await write(line))
    await run('put /elsewhere x')
  }
  for (const line of ['put /steps/a 1', 'put /steps/a 2', 'put /steps/b 1', 'del /steps/b'])
    await change(line)
  await backup.follow(() => Date.now())
  await run(`compact ${(changes.at(-1) ?? 0) + 1}`)
  for (const line of ['put /steps/a 3', 'put /steps/a 4']) await change(line)
  const contexts = { XDG_CONFIG_HOME: home, XDG_STATE_HOME: home }
  await commandRunner(contexts)(
    `context set prod --endpoints ${server.endpoint} --backup ${folder}`,
  )
  await using ui = await startWebUiServer(['--context', 'prod', 'ui'], contexts)
  const { oldest, newest } = await ui.call('timeline', {})
  const walk = async (from: number, step: 1 | -1): Promise<number[]> => {
    const { revision } = await ui.call('adjacentChange', { prefix: '/steps/', at: `${from}`, step })
    return revision === from ? [] : [revision, ...(await walk(revision, step))]
  }
  expect(await walk(newest, -1)).toEqual([...changes.toReversed(), oldest])
  expect(await walk(oldest, 1)).toEqual([...changes, newest])
  const values = changes.map((at) => ui.call('value', { key: '/steps/a', at: `${at}` }))
  const stored = (await Promise.all(values)).map((value) => value?.stored)
  expect(stored).toEqual(['1', '2', '2', '2', '3', '4'])
})

test('a search says so if it omits existing or deleted keys, and only then', async () => {
  await using ui = await startWebUiServer(['ui'], env)
  const search = async () => {
    const batches: SearchBatch[] = []
    const query = { prefix: '/many/', text: 'key', at: undefined }
    for await (const batch of readStream(ui, 'find', query)) batches.push(batch)
    return [batches.flatMap(({ rows }) => rows).length, batches.at(-1)?.warning]
  }
  const cut = [500, expect.stringContaining('only the first 500 matches')]
  // The session learns of a write through its watch, a moment after the write has returned.
  const changed = async (revision: number) =>
    expect.poll(async () => (await ui.call('start', {})).revision).toBe(revision)
  await writeKeys(server.endpoint, '/many/key', 500)
  await changed(await write('put /elsewhere x'))
  expect(await search()).toEqual([500, undefined])
  await changed(await write('put /many/key500 v'))
  expect(await search()).toEqual(cut)
  await changed(await write('del /many/key500'))
  expect(await search()).toEqual(cut)
})

test('a search counts the matches that it omits because they had a lease', async () => {
  const lease = (await run('lease grant 600 --columns=id')).trim()
  for (const name of ['wanted', 'other']) await run(`put /leased/${name} v --lease ${lease}`)
  await run(`lease revoke ${lease}`)
  await using ui = await startWebUiServer(['ui'], env)
  let last: SearchBatch | undefined
  const query = { prefix: '/leased/', text: 'wanted', at: undefined }
  for await (const batch of readStream(ui, 'find', query)) last = batch
  expect(last?.warning).toMatch(/^1 deleted key that had a lease is not listed/)
})

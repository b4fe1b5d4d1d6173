// Tests `watch --state --initial` after the cluster was restored from a snapshot. The watch must
// fail, and with `--only put` report the keys that returned to older values, whether or not the
// revision was bumped, on the bundled server and on etcd.
import { copyFile, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { beforeAll, describe, expect, test } from 'vitest'
import { hexId } from '../../../../src/protocol/etcd/ids.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { describeWithEtcd, startRealEtcd } from '../../../support/servers/real-etcd.js'

const dir = suiteDir()
let state = ''
beforeAll(async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const { endpoint } = server
  // The log shows a restore only if the snapshot has more revisions than a start has entries.
  for (let count = 0; count < 10; count++) await tsctl.ok('put w/a old', { server: endpoint })
  await tsctl.ok('put w/b same', { server: endpoint })
  await tsctl.ok('snapshot save', path.join(dir, 'backup.db'), { server: endpoint })
  for (const value of ['1', '2', '3']) await tsctl.ok('put w/a', value, { server: endpoint })
  expect(await runWatch(endpoint, 'before', '2')).toEqual(['w/a=3', 'w/b=same'])
  state = await readFile(path.join(dir, 'before'), 'utf8')
})

const tsctl = createTsctl()

async function runWatch(endpoint: string, file: string, count: string): Promise<string[]> {
  const args = ['--prefix', '--initial', '--state', path.join(dir, file), '--count', count]
  const output = await tsctl.ok('watch w/', ...args, '--only=put', '-w=jsonl', { server: endpoint })
  const lines = output.trimEnd().split('\n')
  return lines.map((line) => JSON.parse(line)).map(({ key, value }) => `${key}=${value}`)
}

const bumpFlags = ['--bump-revision', '1000000000', '--mark-compacted']

/** Restores the snapshot and returns the new data directory. */
async function restoreSnapshot(name: string, flags: readonly string[]): Promise<string> {
  const dataDir = path.join(dir, name)
  const args = ['snapshot', 'restore', path.join(dir, 'backup.db'), '--data-dir', dataDir]
  await tsctl.ok(args, ...flags, { server: '' })
  await writeFile(path.join(dir, `${name}.state`), state)
  return dataDir
}

async function runFailing(endpoint: string, name: string): Promise<string> {
  const state = path.join(dir, `${name}.state`)
  const args = ['watch', 'w/', '--prefix', '--initial', '--state', state, '--count=1']
  const { code, stderr } = await tsctl(args, { server: endpoint })
  return `${code} ${stderr}`
}

async function expectRestoredValues(endpoint: string, name: string): Promise<void> {
  expect(await runFailing(endpoint, name)).toMatch(/^5 .*cannot be reported/s)
  expect(await runWatch(endpoint, `${name}.state`, '2')).toEqual(['w/a=old', 'w/b=same'])
  await tsctl.ok('put w/a new', { server: endpoint })
  expect(await runWatch(endpoint, `${name}.state`, '1')).toEqual(['w/a=new'])
}

const restoreModes: [string, readonly string[]][] = [
  ['as they were', []],
  ['raised', bumpFlags],
]

/** The first server has had a random peer URL, and so another ID than a restored one can get. */
async function giveOriginTheIdOf(endpoint: string): Promise<void> {
  const [, id = ''] =
    /"ClusterID" : (\d+)/.exec(await tsctl.ok('get k -w fields', { server: endpoint })) ?? []
  const file = path.join(dir, '.before.tsctl-origin')
  const origin = JSON.parse(await readFile(file, 'utf8'))
  await writeFile(file, JSON.stringify({ ...origin, clusterId: hexId(id), raftTerm: '0' }))
}

/** Writes until the restored cluster has passed the saved revision, and resumes with the origin. */
async function expectRestoreNoticed(endpoint: string, name: string): Promise<void> {
  await copyFile(
    path.join(dir, '.before.tsctl-origin'),
    path.join(dir, `.${name}.state.tsctl-origin`),
  )
  for (const value of ['1', '2', '3', '4']) await tsctl.ok('put w/c', value, { server: endpoint })
  expect(await runFailing(endpoint, name)).toMatch(/^5 .*the cluster was restored or repl/s)
  expect(await runWatch(endpoint, `${name}.state`, '1')).toEqual(['w/a=old'])
  expect(await runWatch(endpoint, `${name}.state`, '2')).toEqual(['w/b=same', 'w/c=4'])
}

describe('the bundled server', () => {
  test('is noticed at a higher revision by its ID', async () => {
    const dataDir = await restoreSnapshot('other', ['--initial-cluster-token', 'other'])
    await using server = await startEmbedded({ dataDir })
    await expectRestoreNoticed(server.endpoint, 'other')
  })

  test('is noticed at a higher revision by its log, if it has kept its ID', async () => {
    await using server = await startEmbedded({ dataDir: await restoreSnapshot('same', []) })
    await giveOriginTheIdOf(server.endpoint)
    await expectRestoreNoticed(server.endpoint, 'same')
  })

  test('is noticed by its raised revision, although the number of keys is the same', async () => {
    await using server = await startEmbedded({ dataDir: await restoreSnapshot('count', bumpFlags) })
    await giveOriginTheIdOf(server.endpoint)
    // A watch without --state knows no earlier length of the log, and its baseline may be silent.
    const {
      appliedIndexOffset: _offset,
      lastEvent: _event,
      ...origin
    } = JSON.parse(await readFile(path.join(dir, '.before.tsctl-origin'), 'utf8'))
    await writeFile(path.join(dir, '.count.state.tsctl-origin'), JSON.stringify(origin))
    expect(await runFailing(server.endpoint, 'count')).toMatch(/^5 .*the cluster was restored;/s)
  })

  test('continues after a compaction if the restore has preceded the watch', async () => {
    await using server = await startEmbedded({ dataDir: await restoreSnapshot('old', bumpFlags) })
    const { endpoint } = server
    const flags = ['--prefix', '--initial', '--state', path.join(dir, 'new'), '--columns=value']
    await tsctl.ok('watch w/', ...flags, '--count=2', { server: endpoint })
    await tsctl.ok('put w/a missed', { server: endpoint })
    const revision = await tsctl.ok('put w/a new --columns=revision', { server: endpoint })
    await tsctl.ok('compaction', revision.trim(), { server: endpoint })
    expect(await tsctl.ok('watch w/', ...flags, '--count=1', { server: endpoint })).toBe('new\n')
  })

  test.each(restoreModes)('reports restored values with revisions %s', async (name, flags) => {
    await using server = await startEmbedded({ dataDir: await restoreSnapshot(name, flags) })
    await expectRestoredValues(server.endpoint, name)
  })
})

describeWithEtcd('etcd', () => {
  test('is noticed at a higher revision by its log, if it has kept its ID', async () => {
    const dataDir = await restoreSnapshot('etcd same', [])
    await using etcd = await startRealEtcd({ flags: [`--data-dir=${dataDir}`] })
    await giveOriginTheIdOf(etcd.endpoint)
    await expectRestoreNoticed(etcd.endpoint, 'etcd same')
  })

  test.each(restoreModes)('reports restored values with revisions %s', async (name, flags) => {
    const dataDir = await restoreSnapshot(`etcd ${name}`, flags)
    await using etcd = await startRealEtcd({ flags: [`--data-dir=${dataDir}`] })
    await expectRestoredValues(etcd.endpoint, `etcd ${name}`)
  })
})

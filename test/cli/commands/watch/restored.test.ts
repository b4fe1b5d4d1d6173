// watch --state --initial beside a restore: keys that have older values again are told, too,
// whether the revisions were raised or not, by the bundled server and by etcd.
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { startEmbedded } from '../../../support/embedded.js'
import { describeWithEtcd, startRealEtcd } from '../../../support/real-etcd.js'
import { run } from '../../framework/run.js'

let dir = ''
let state = ''
beforeAll(async () => {
  dir = await mkdtemp(path.join(tmpdir(), 'restored-'))
  await using server = await startEmbedded({ storage: 'memory' })
  const { endpoint } = server
  await tsctl(endpoint, 'put', 'w/a', 'old')
  await tsctl(endpoint, 'put', 'w/b', 'same')
  await tsctl(endpoint, 'snapshot', 'save', path.join(dir, 'backup.db'))
  for (const value of ['1', '2', '3']) await tsctl(endpoint, 'put', 'w/a', value)
  expect(await watched(endpoint, 'before', '2')).toEqual(['w/a=3', 'w/b=same'])
  state = await readFile(path.join(dir, 'before'), 'utf8')
})
afterAll(() => rm(dir, { recursive: true, force: true }))

async function tsctl(endpoint: string, ...words: string[]): Promise<string> {
  const env = { ETCDCTL_ENDPOINTS: endpoint }
  const { code, stdout, stderr } = await run(words, { env, connection: 'real' })
  expect(code, stderr.toString()).toBe(0)
  return stdout.toString()
}

async function watched(endpoint: string, file: string, count: string): Promise<string[]> {
  const words = ['--prefix', '--initial', '--state', path.join(dir, file), '--count', count]
  const lines = (await tsctl(endpoint, 'watch', 'w/', ...words, '-w', 'jsonl'))
    .trimEnd()
    .split('\n')
  return lines.map((line) => JSON.parse(line)).map(({ key, value }) => `${key}=${value}`)
}

const raised = ['--bump-revision', '1000000000', '--mark-compacted']

/** The data directory of a cluster that was restored from the backup. */
async function restored(name: string, flags: readonly string[]): Promise<string> {
  const dataDir = path.join(dir, name)
  const words = ['snapshot', 'restore', path.join(dir, 'backup.db'), '--data-dir', dataDir]
  await tsctl('', ...words, ...flags)
  await writeFile(path.join(dir, `${name}.state`), state)
  return dataDir
}

async function expectAll(endpoint: string, name: string): Promise<void> {
  expect(await watched(endpoint, `${name}.state`, '2')).toEqual(['w/a=old', 'w/b=same'])
  await tsctl(endpoint, 'put', 'w/a', 'new')
  expect(await watched(endpoint, `${name}.state`, '1')).toEqual(['w/a=new'])
}

const ways: [string, readonly string[]][] = [
  ['as they were', []],
  ['raised', raised],
]

describe('the bundled server', () => {
  test.each(ways)('with revisions %s', async (name, flags) => {
    await using server = await startEmbedded({ dataDir: await restored(name, flags) })
    await expectAll(server.endpoint, name)
  })
})

describeWithEtcd('etcd', () => {
  test.each(ways)('with revisions %s', async (name, flags) => {
    const dataDir = await restored(`etcd ${name}`, flags)
    await using etcd = await startRealEtcd({ flags: [`--data-dir=${dataDir}`] })
    await expectAll(etcd.endpoint, `etcd ${name}`)
  })
})

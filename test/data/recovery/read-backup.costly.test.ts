// Tests how the histories of a continuous backup are compared with the writes of the members.
import { expect, test } from 'vitest'
import { createFolderStore } from '../../../src/data/backup/store/store.js'
import { systemFiles as files } from '../../../src/platform/files/files.js'
import { startTestAgent } from '../../support/backups/test-agent.js'
import { withContexts } from '../../support/cli/with-contexts.js'
import { connected } from '../../support/clients/connecting.js'
import { frozenClock, longTimeoutClock } from '../../support/clocks/timeout-clocks.js'
import { startEmbedded } from '../../support/servers/embedded.js'
import { createMember, type put, puts } from '../../support/storage/member-directory.js'

type Request = ReturnType<typeof put>

interface BackupOptions {
  /** The number of requests before the agent starts. */
  earlier?: number
  compacts?: boolean
}

/** Backs up a new cluster after `requests`, and returns its ID, which every such cluster has. */
async function backUp(folder: string, requests: Request[], options: BackupOptions = {}) {
  const { earlier = 0, compacts = false } = options
  await using server = await startEmbedded({ storage: 'memory', clock: longTimeoutClock })
  await using connection = await connected(server.endpoint, {}, { clock: frozenClock })
  for (const { put } of requests.slice(0, earlier)) await connection.kv.put(put)
  if (compacts) await connection.kv.compact({ revision: `${earlier + 1}`, physical: true })
  await files.makeDir(folder)
  const store = createFolderStore(folder, files)
  const agent = startTestAgent(store, connection, { clock: longTimeoutClock })
  await agent.waitForLog('took a snapshot')
  for (const { put } of requests.slice(earlier)) await connection.kv.put(put)
  await agent.waitForRevision(requests.length + 1)
  await agent.stop()
  const { header } = await connection.kv.range({ key: Buffer.from('k') })
  return BigInt(header?.cluster_id ?? 0)
}

type BackedUp = [Request[], BackupOptions?]

/** Plans the recovery of a member that stopped at revision 20, with a backup of these clusters. */
const planWith = (...histories: BackedUp[]) => planFor(puts(20), histories)

async function planFor(requests: Request[], histories: BackedUp[]): Promise<string> {
  using contexts = await withContexts()
  const folder = `${contexts.folder}/backup`
  let clusterId = 0n
  for (const history of histories) clusterId = await backUp(folder, ...history)
  const { dir } = await createMember(requests, { voters: 3, clusterId })
  await contexts.run(['context', 'set', 'prod', '--endpoints=127.0.0.1:2', `--backup=${folder}`])
  const args = ['doctor', '--from', dir, '--context=prod', '--lost=m2', '--lost=m3']
  const { stdout } = await contexts.run([...args, '--timeout=60s'], { connection: 'real' })
  return `${stdout}`.replaceAll(folder, 'BACKUP').replace(/\s+/g, ' ')
}

const otherKeys = puts(140, 102)
const otherValues = puts(40).map(({ put }) => ({ put: { ...put, value: Buffer.from('new') } }))

test.for<[string, BackupOptions]>([
  ['its changes', {}],
  ['its snapshot', { earlier: 30 }],
  ['a compacted snapshot', { earlier: 30, compacts: true }],
])('a backup that continues the member in %s is chosen', async ([, options]) => {
  expect(await planWith([puts(40), options])).toContain('--from BACKUP@h1:40')
})

test.for<[string, Request[], BackupOptions]>([
  ['other keys in its changes', otherKeys, {}],
  ['other keys in its snapshot', otherKeys, { earlier: 30 }],
  ['other values in a compacted snapshot', otherValues, { earlier: 30, compacts: true }],
])('a backup with %s is not said to continue the member', async ([, requests, options]) => {
  const steps = await planWith([requests, options])
  expect(steps).toContain('restore the cluster from the files of m1')
  expect(steps).toContain('if it is the right one, save BACKUP@h1:40 in step 2')
})

test('the history before the cluster started again without its data is chosen', async () => {
  const steps = await planWith([puts(30)], [otherKeys, { earlier: 5 }])
  expect(steps).toContain('--from BACKUP@h1:30')
  expect(steps).toContain('save BACKUP@h2:40 in step 2')
})

test.for([
  ['the old keys', puts(20)],
  ['no keys', []],
] as const)('the history before an empty one is chosen for a member with %s', async ([, own]) => {
  expect(await planFor([...own], [[puts(30)], [[]]])).toContain('--from BACKUP@h1:30')
})

// Tests the command line of `snapshot save --keep`, and how it treats members.
// test/simulation/rotation/ checks which files it removes.

import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import { openSnapshotFolder } from '../../../../src/cli/commands/snapshot/keep/folder.js'
import { ContextError } from '../../../../src/platform/abort/context-error.js'
import { systemFiles } from '../../../../src/platform/files/files.js'
import { type DeepPartial, StatusResponse } from '../../../../src/protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../../../src/protocol/etcd/rpc-errors.js'
import {
  type ConnectionStub,
  failing,
  lastLine,
  type RunOptions,
  run,
} from '../../../support/cli/run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { createManualClock } from '../../../support/clocks/manual-clock.js'
import { testDir } from '../../../support/disks/test-dirs.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { blobsOf, database, record, snapshotOf } from '../../../support/storage/snapshot-files.js'

const oldName = 'etcd-ab-20200101T000000Z-r5.db'
const newName = 'etcd-ab-19700101T000000Z-r9.db'
const content = await snapshotOf(database([record(9, 'k', 'v')]))

let dir: string
beforeEach(async () => {
  dir = testDir()
  await writeFile(path.join(dir, oldName), '')
})

/** Returns a member whose status lags behind the cluster's revision, which is 9. */
function member(status: DeepPartial<StatusResponse> = {}): ConnectionStub {
  const header = { cluster_id: '171', member_id: '1', revision: '3' }
  const range = async ({ serializable = false }, { deadlineMs = 0 } = {}) => {
    expect(deadlineMs).toBeGreaterThan(0)
    return { header: serializable ? header : { ...header, revision: '9' } }
  }
  return {
    maintenance: {
      status: async () => StatusResponse.fromPartial({ header, leader: '1', ...status }),
    },
    cluster: { memberList: async () => ({ members: [] }) },
    kv: { range },
    snapshot: () => blobsOf(content),
  }
}

const save = (stub: ConnectionStub, options: RunOptions = {}) =>
  run(['snapshot', 'save', dir, '--keep', '1'], {
    connection: () => ({ ...member(), ...stub }),
    clock: createManualClock(),
    ...options,
  })

async function expectNothingSaved(running: ReturnType<typeof run>, message: string) {
  const result = await running
  expect(lastLine(result)).toContain(message)
  expect(result.code).toBe(5)
  expect(await readdir(dir)).toEqual([oldName])
}

test.each([
  ['DIR --keep 0', 128, 'at least 1'],
  ['DIR --keep -1', 128, 'at least 1'],
  ['- --keep 1', 128, 'needs a folder'],
  ['DIR --keep 1 --from a.db', 128, '--from'],
  ['DIR --keep 1 --if-absent', 128, '--if-absent'],
  ['DIR/missing --keep 1', 5, 'existing folder'],
  [`DIR/${oldName} --keep 1`, 5, 'existing folder'],
])('refuses %s', async (line, code, message) => {
  const result = await run([
    'snapshot',
    'save',
    ...line.split(' ').map((it) => it.replace('DIR', dir)),
  ])
  expect(result).toMatchObject({ code, dialled: [] })
  expect(lastLine(result)).toContain(message)
})

test('prints what it saves and removes, and leaves a folder with such a name alone', async () => {
  const folder = oldName.replace('r5', 'r1')
  await mkdir(path.join(dir, folder))
  const { code, shown } = await save({})
  expect(shown).toBe(
    `Snapshot saved at ${path.join(dir, newName)}\nRemoved ${path.join(dir, oldName)}\n`,
  )
  expect(code).toBe(0)
  expect((await readdir(dir)).sort()).toEqual([newName, folder])
})

test("names the cluster's revision after a deletion was compacted", async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const tsctl = createTsctl({ server })
  await tsctl('put k v')
  await tsctl('del k')
  await tsctl('snapshot save', dir, '--keep', '1')
  await tsctl('compaction 3 --physical')
  expect(await tsctl.summary('snapshot save', dir, '--keep', '1')).toMatch(
    /^0 .*-r3\.db\nRemoved .*db$/,
  )
})

test.each(['with', 'without'])('picks a healthy member among several, %s --keep', async (kind) => {
  const timeout = failing(new ContextError('deadlineExceeded'))
  const members: Record<string, ConnectionStub> = {
    'a:1': member({ leader: '0', raftAppliedIndex: '9' }),
    'b:1': { ...member({ raftAppliedIndex: '9' }), kv: { range: timeout } },
    'c:1': member(),
  }
  const env = { ETCDCTL_ENDPOINTS: 'a:1,b:1,c:1' }
  const options: RunOptions = { env, connection: (it) => members[`${it.endpoints}`] ?? {} }
  const file = path.join(dir, newName)
  const result = await (kind === 'with'
    ? save({}, options)
    : run(['snapshot', 'save', file], { clock: createManualClock(), ...options }))
  expect(await readFile(file)).toEqual(content)
  expect(result).toMatchObject({ code: 0, stderr: '' })
  expect(result.dialled.at(-1)?.endpoints).toEqual(['c:1'])
})

test('refuses a corrupt member, even if it is the only endpoint', () =>
  expectNothingSaved(save(member({ errors: ['memberID:1 alarm:CORRUPT '] })), 'CORRUPT'))

test('refuses the snapshot of a member that was wiped after its revision was read', async () => {
  const empty = await snapshotOf(database([]))
  await expectNothingSaved(save({ snapshot: () => blobsOf(empty) }), 'has revision 1')
})

/** Saves from a member that takes `delayOf(index)` ms for each chunk. */
function saveSlowly(delayOf: (index: number) => number) {
  const clock = createManualClock()
  async function* snapshot({ signal }: { signal: AbortSignal }) {
    let index = 0
    for await (const blob of blobsOf(content, 4096)) {
      clock.advance(delayOf(index++))
      signal.throwIfAborted()
      yield blob
    }
  }
  return save({ snapshot }, { clock })
}

test.each([0, 2])('fails if the member is silent after %i chunks', (count) =>
  expectNothingSaved(
    saveSlowly((index) => (index === count ? 60_000 : 0)),
    'no data for 60s',
  ),
)

test('waits for a member that is only slow', async () => {
  expect(await saveSlowly(() => 59_000)).toMatchObject({ code: 0, stderr: '' })
})

test('refuses a second run while the first one downloads', async () => {
  async function* snapshot() {
    expect(await save({})).toMatchObject({ code: 5, stderr: expect.stringContaining('is writing') })
    yield* blobsOf(content)
  }
  expect(await save({ snapshot })).toMatchObject({ code: 0, stderr: '' })
  expect(await readdir(dir)).toEqual([newName])
})

test('exits with 1 if an old file cannot be removed, after removing the others', async () => {
  await writeFile(path.join(dir, oldName.replace('r5', 'r6')), '')
  const remove = (file: string) =>
    file.endsWith(oldName) ? Promise.reject(new Error('denied')) : systemFiles.remove(file)
  const result = await save({}, { files: { ...systemFiles, remove } })
  expect(result.code).toBe(1)
  expect(lastLine(result)).toContain(`was saved, but ${oldName} could not be removed`)
  expect((await readdir(dir)).sort()).toEqual([newName, oldName])
})

test.each(['a:1', 'a:1,b:1'])('names kine at %s as the cause', (endpoints) => {
  const kine = member({ header: {}, leader: '0' })
  return expectNothingSaved(save(kine, { env: { ETCDCTL_ENDPOINTS: endpoints } }), 'is kine')
})

test('`status` lists the folder by time, and `restore` only names its files', async () => {
  const files = ['etcd-ff-20190101T000000Z-r70.db', oldName].map((name) => path.join(dir, name))
  for (const file of [...files, path.join(dir, 'other.db')]) await writeFile(file, content)
  const status = ['snapshot', 'status', dir]
  expect(await run(status)).toEqual(await run(['snapshot', 'status', ...files]))
  for (const program of ['etcdctl', 'etcdutl'])
    expect((await run(status, { program })).code).toBe(1)

  const { code, stderr } = await run(['snapshot', 'restore', dir, `--data-dir=${dir}/new`])
  expect([code, stderr]).toEqual([1, expect.stringContaining(files.join('\n  '))])
  expect(await readdir(dir)).not.toContain('new')

  await rm(files[0])
  expect(`${(await run(status)).stdout}`).toContain(files[1])
  await rm(files[1])
  expect((await run(status)).code).toBe(1)
})

test('a denied read names the role root, and no permission for a key', async () => {
  const range = () => Promise.reject(new EtcdError('permissionDenied'))
  await expectNothingSaved(save({ kv: { range } }), 'needs the role root')
})

test('a snapshot that an overlapping run has marked stays marked', async () => {
  const folder = await openSnapshotFolder({ files: systemFiles, clock: createManualClock() }, dir)
  await Promise.all([folder.mark('a.db'), folder.mark('a.db')])
  expect(await readdir(dir)).toContain('a.db.keep')
})

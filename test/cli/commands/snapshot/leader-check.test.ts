// Tests that `snapshot save` keeps the snapshot of a member without a leader, and exits with 7.
// test/conformance/cluster-full-disk.costly.test.ts has such a member of a real cluster.
import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, test } from 'vitest'
import { StatusResponse } from '../../../../src/protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../../../src/protocol/etcd/rpc-errors.js'
import { failing, lastLine, type RunOptions, run } from '../../../support/cli/run.js'
import { testDir } from '../../../support/disks/test-dirs.js'
import { blobsOf, database, record, snapshotOf } from '../../../support/storage/snapshot-files.js'

const content = await snapshotOf(database([record(9, 'k', 'v')]))

const memberWith = (status: () => Promise<StatusResponse>): RunOptions => ({
  connection: () => ({
    maintenance: { status },
    cluster: { memberList: async () => ({ members: [] }) },
    snapshot: () => blobsOf(content),
  }),
})

const reporting = (status: Partial<StatusResponse>): RunOptions =>
  memberWith(async () => StatusResponse.fromPartial({ header: { member_id: '1' }, ...status }))

const leaderless = reporting({ leader: '0' })

test.each<[string, number, string[], RunOptions]>([
  ['a member without a leader', 7, [], leaderless],
  ['that member with --consistency l', 7, ['--consistency=l'], leaderless],
  ['that member with --consistency s', 0, ['--consistency=s'], leaderless],
  ['that member under the name etcdctl', 0, [], { ...leaderless, program: 'etcdctl' }],
  ['a member with a leader', 0, [], reporting({ leader: '2' })],
  ['a learner', 0, [], reporting({ leader: '0', isLearner: true })],
  ['a member without a status', 0, [], memberWith(failing(new EtcdError('permissionDenied')))],
])('saves the snapshot of %s, and exits with %i', async (_what, code, flags, options) => {
  const file = path.join(testDir(), 'snap.db')
  const result = await run(['snapshot', 'save', file, ...flags], options)
  expect(result.code).toBe(code)
  expect(`${result.stdout}`).toContain(`Snapshot saved at ${file}\n`)
  expect(result.stderr).toMatch(code === 0 ? /^$/ : /--consistency s.*has no leader\n$/s)
  expect(await readFile(file)).toEqual(content)
})

test('writes the whole snapshot to standard output before it exits with 7', async () => {
  const { code, stdout } = await run(['snapshot', 'save', '-'], leaderless)
  expect([code, stdout]).toEqual([7, content])
})

test.each([
  [['--endpoints=a:1,b:1'], 'pass only its endpoint and add --consistency s'],
  [['--endpoints=a:1', '--keep=1'], 'save to a file with --consistency s'],
])('the refusal of %j names --consistency s', async (flags, advice) => {
  const target = flags.includes('--keep=1') ? testDir() : path.join(testDir(), 'snap.db')
  const result = await run(['snapshot', 'save', target, ...flags], leaderless)
  expect([result.code, lastLine(result)]).toEqual([5, expect.stringContaining(advice)])
})

test.each([
  [['--consistency=s', '--keep=1'], '--keep'],
  [['--consistency=s', '--from=a.db'], '--from'],
])('refuses %j', async (flags, text) => {
  const result = await run(['snapshot', 'save', testDir(), ...flags])
  expect(result).toMatchObject({ code: 128, dialled: [], stderr: expect.stringContaining(text) })
})

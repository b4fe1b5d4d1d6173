// Tests the recovery that `doctor --from` plans from the directories of several members.
// test/simulation/recovery/ follows such plans on a real etcd.
import { mkdir, rm, writeFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { Member as Listed, StatusResponse } from '../../../../src/protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../../../src/protocol/etcd/rpc-errors.js'
import { lastLine, run } from '../../../support/cli/run.js'
import { withContexts } from '../../../support/cli/with-contexts.js'
import {
  createMember,
  del,
  grant,
  type Member,
  put,
  puts,
} from '../../../support/storage/member-directory.js'

const voter = (position: number, revision: number, options = {}) =>
  createMember(puts(revision), { voters: 3, position, ...options })

async function damaged(revision: number, options = {}): Promise<Member> {
  const member = await voter(0, revision, options)
  await rm(member.db)
  return member
}

async function runDoctor({ dir }: Member, ...flags: string[]) {
  const result = await run(['doctor', '--from', dir, '-w', 'json', '--timeout=60s', ...flags], {
    connection: 'real',
  })
  const rows: { remedy?: string }[] = JSON.parse(`${result.stdout}` || '[]')
  return { ...result, steps: rows.find(({ remedy }) => remedy)?.remedy ?? '' }
}

const copy = (name: string, { dir }: { dir: string }) => `--member-dir=${name}=${dir}`

const restoredNames = (steps: string) =>
  [...steps.matchAll(/snapshot restore .*--name (\w+)/g)].map(([, name]) => name)

test('no restore is printed until every member is compared or given up', async () => {
  const member = await damaged(9)
  for (const flags of [[], ['--lost=m2']]) {
    const { code, steps } = await runDoctor(member, ...flags)
    expect([code, restoredNames(steps)]).toEqual([1, []])
    expect(steps).toMatch(/doctor --from .*--member-dir "?m3=/)
  }
  expect(restoredNames((await runDoctor(member, '--lost=m2', '--lost=m3')).steps)).toEqual(['m1'])
})

test('all members are restored from the one with the most data, as one cluster', async () => {
  const empty = { dir: `${(await voter(2, 2)).parent}/empty` }
  await mkdir(empty.dir)
  const flags = [copy('m2', await voter(1, 20)), copy('m3', empty)]
  const { steps } = await runDoctor(await damaged(9), ...flags)
  expect(steps).toContain('restore the cluster from the files of m2, which loses least')
  expect(steps).toContain('the files of m1: revision 9, 8 keys; it lacks revisions 10 to 20')
  expect(restoredNames(steps)).toEqual(['m1', 'm2', 'm3'])
  expect(new Set(steps.match(/--start-revision \d+/g)).size).toBe(1)
})

test.for([
  [2, 'the files of m1: revision 30'],
  [3, 'the files of m1: revision 9'],
] as const)('the uncommitted end of a log, if another has term %i', async ([term, expected]) => {
  const member = await damaged(30, { stored: 8, committed: 8 })
  const { steps } = await runDoctor(member, copy('m2', await voter(1, 12, { term })), '--lost=m3')
  expect(steps).toContain(expected)
  expect(steps.includes('--include-uncommitted')).toBe(term === 2)
})

test('the newest WAL continues the database of another member', async () => {
  const member = await damaged(30, { purged: 10 })
  const { steps } = await runDoctor(member, copy('m2', await voter(1, 15)), '--lost=m3')
  expect(steps).toContain(
    'the database of m2 and the WAL of m1: revision 30, 29 keys; it has every',
  )
})

test('between equal members, the undamaged one is chosen', async () => {
  const flags = [copy('m2', await damaged(9, { position: 1 })), copy('m3', await voter(2, 9))]
  const { steps } = await runDoctor(await damaged(9), ...flags)
  expect(steps).toContain('m1: revision 9, 8 keys; it has every write that was found')
  expect(steps).toContain('restore the cluster from the files of m3')
})

test('a change without a revision counts', async () => {
  const newer = await createMember([...puts(9), grant(7)], { voters: 3, position: 1 })
  const { steps } = await runDoctor(await damaged(9), copy('m2', newer), '--lost=m3')
  expect(steps).toContain('restore the cluster from the files of m2')
  expect(steps).toContain('m1: revision 9, 8 keys; it may lack later changes of users and leases')
})

test('a member that has lost all its files is planned from the others', async () => {
  const member = await voter(0, 9)
  await rm(`${member.dir}/member`, { recursive: true })
  expect((await runDoctor(member)).steps).toContain('these files do not name their cluster')
  const { steps } = await runDoctor(member, copy('m2', await voter(1, 9)), '--lost=m3')
  expect(restoredNames(steps)).toEqual(['m1', 'm2'])
})

test('a context gives its backup even if the endpoints are given too', async () => {
  using contexts = await withContexts()
  const endpoints = '--endpoints=127.0.0.1:2'
  await contexts.run(['context', 'set', 'prod', endpoints, `--backup=${contexts.folder}/none`])
  const args = ['doctor', '--from', (await damaged(9)).dir, '--context=prod', endpoints]
  const plan = async (...flags: string[]) =>
    `${(await contexts.run([...args, '--timeout=60s', ...flags], { connection: 'real' })).stdout}`
  expect(await plan()).toMatch(/--context prod .*doctor --from/)
  expect(await plan('--lost=m2', '--lost=m3')).toMatch(/the backup .*none: it /)
})

const putAt = (revision: number) => ({
  mod_revision: `${revision}`,
  value: Buffer.from(`<${revision}>`.padEnd(1000, '.')),
})

const lastPut = putAt(9)
const updated = { ...putAt(400), create_revision: '9' }

/** Returns connections to members with a leader, whose range requests get these responses. */
const serving =
  (
    responses: readonly ('compacted' | 'lost' | readonly object[])[],
    { members = [] as Listed[], clusterId = '1' } = {},
  ) =>
  ({ endpoints }: { endpoints: readonly string[] }) => {
    const memberId = `${0xa0 + Number(endpoints[0]?.at(-1))}`
    const header = { cluster_id: clusterId, member_id: memberId, revision: '500' }
    const pending = [...responses]
    const range = async () => {
      const kvs = pending.shift() ?? []
      if (kvs === 'lost') throw new EtcdError('timeout')
      if (kvs === 'compacted') throw new EtcdError('compacted')
      return { kvs }
    }
    return {
      kv: { range },
      cluster: { memberList: async () => ({ header: undefined, members }) },
      maintenance: { status: async () => StatusResponse.fromPartial({ header, leader: '162' }) },
    }
  }

test.for([
  ['its last put', [[lastPut]], 'so no write is lost'],
  ['another write at that revision', [[]], 'but may lack writes that this member has'],
  ['that put after a compaction', ['compacted', [lastPut]], 'so no write is lost'],
  [
    'an older value after a compaction',
    ['compacted', [{ mod_revision: '4' }]],
    'but may lack writes',
  ],
  ['overwritten it and compacted', ['compacted', [updated], [putAt(8)]], 'runs on m2 and m3\n'],
  [
    'only an earlier key after a compaction',
    ['compacted', [], [putAt(8)]],
    'newest keys, such as k9',
  ],
  [
    'created that key at another revision',
    ['compacted', [{ ...updated, create_revision: '40' }], [putAt(8)]],
    'newest keys, such as k9',
  ],
  ['lost the keys', ['compacted', [{ ...updated, create_revision: '2' }]], 'such as k8'],
  ['lost their responses', ['lost'], 'keys could not be read (etcdserver: request timed out'],
] as const)('the running members have %s', async ([, responses, expected]) => {
  const { dir } = await damaged(9)
  const { stdout } = await run(['doctor', '--from', dir], { connection: serving(responses) })
  expect(`${stdout}`).toContain(expected)
})

test.for([
  ['has its last put', [lastPut], 0],
  ['has started again without its data', [], 1],
] as const)('an intact member, if the named cluster %s', async ([, kvs, expectedCode]) => {
  const args = ['doctor', '--from', (await voter(0, 9)).dir]
  const options = { connection: serving([kvs]) }
  const { code, stdout } = await run([...args, '--endpoints=127.0.0.1:2'], options)
  expect(code).toBe(expectedCode)
  expect(`${stdout}`.includes('restore the cluster from the files of m1')).toBe(code === 1)
  const env = { ETCDCTL_ENDPOINTS: '127.0.0.1:2' }
  expect(await run(args, { ...options, env })).toMatchObject({ code: 0, dialled: [] })
})

test.for([
  ['lists it', { ids: [0xa1, 0xa2, 0xa3] }, [lastPut], undefined, ''],
  ['has replaced it', { ids: [0xb1, 0xa2, 0xa3] }, [lastPut], 'removedMember', 'replace b1'],
  ['has removed it', { ids: [0xa2, 0xa3] }, [lastPut], 'removedMember', 'replace a1'],
  [
    'was restored',
    { ids: [0xb1, 0xa2, 0xa3], clusterId: '2' },
    [lastPut],
    'removedMember',
    'was restored',
  ],
  [
    'was restored without its writes',
    { ids: [0xb1, 0xa2, 0xa3], clusterId: '2' },
    [],
    'otherHistory',
    '',
  ],
] as const)('an intact member of a cluster that %s', async ([, cluster, kvs, problem, text]) => {
  const { dir } = await voter(0, 9)
  const members = cluster.ids.map((id) =>
    Listed.fromPartial({
      ID: `${id}`,
      name: `m${id % 16}`,
      peerURLs: [`http://127.0.0.${id % 16}:2380`],
      clientURLs: [`http://127.0.0.1:${id % 16}`],
    }),
  )
  const args = ['doctor', '--from', dir, '--endpoints=127.0.0.1:2', '-w=json']
  const { code, stdout } = await run(args, { connection: serving([kvs], { ...cluster, members }) })
  const rows: { problem?: string }[] = JSON.parse(`${stdout}`)
  expect([code, rows.find((row) => row.problem)?.problem]).toEqual([problem ? 1 : 0, problem])
  expect(`${stdout}`).toContain(text)
})

test.for([
  ['was deleted', [put('lock', ''), del('lock')]],
  ['has a lease', [grant(7), put('lock', '', '7')]],
] as const)('a newer key that %s need not be in the cluster', async ([, requests]) => {
  const { dir } = await createMember([...puts(9), ...requests], { voters: 3 })
  const args = ['doctor', '--from', dir, '--endpoints=127.0.0.1:2']
  const { code, stdout } = await run(args, { connection: serving(['compacted', [lastPut]]) })
  expect([code, `${stdout}`]).toEqual([0, expect.stringContaining('start this member')])
})

test.for([
  ['otherHistory', ['compacted']],
  ['notCompared', ['lost']],
] as const)('an intact member that is not verified fails with %s', async ([problem, responses]) => {
  const args = ['doctor', '--from', (await voter(0, 9)).dir, '--endpoints=127.0.0.1:2', '-w=json']
  const { code, stdout } = await run(args, { connection: serving(responses) })
  expect([code, `${stdout}`]).toEqual([1, expect.stringContaining(`"${problem}"`)])
})

test('a copy without its WAL is refused until the loss is confirmed', async () => {
  const [member, other] = [await voter(0, 9), await voter(1, 20)]
  for (const file of [other.db, `${other.dir}/member/wal`]) await rm(file, { recursive: true })
  await writeFile(other.db, 'damaged')
  const flags = [copy('m2', other), '--lost=m3']
  expect(lastLine(await runDoctor(member, ...flags))).toContain('if m2 runs with --wal-dir')
  await mkdir(`${other.dir}/member/wal`)
  const { steps } = await runDoctor(member, ...flags)
  expect(steps).toContain('the files of m2: no key could be read')
  expect(steps).toMatch(/--wal-dir \S*DATA_DIR\S*\/member\/wal\S* --name m2/)
})

test('a command for the running members does not name only the failed one', async () => {
  const args = ['doctor', '--from', (await damaged(9)).dir, '--endpoints=127.0.0.1:1']
  const { stdout } = await run(args, {
    connection: (options) =>
      options.endpoints[0]?.endsWith(':1')
        ? Promise.reject(new EtcdError('timeout'))
        : serving([[lastPut]])(options),
  })
  expect(`${stdout}`).toMatch(/--endpoints \S+:2,\S+:3 member replace/)
})

test('a missing WAL is confirmed before the plan, whose commands then have that flag', async () => {
  const member = await voter(0, 9)
  const walDir = `${member.dir}/member/wal`
  await rm(walDir, { recursive: true })
  const flags = [copy('m2', await voter(1, 9)), '--lost=m3']
  const { steps: first } = await runDoctor(member, ...flags)
  expect(restoredNames(first)).toEqual([])
  expect(first).toContain(`--wal-dir ${walDir} --member-dir`)
  const { steps } = await runDoctor(member, ...flags, `--wal-dir=${walDir}`)
  expect(steps).toContain(`--wal-dir ${walDir} --name m1`)
  expect(steps).toContain('the files of m1: revision 9')
  expect(steps).not.toContain('WAL_DIR')
  const alone = await runDoctor(member, '--lost=m2', '--lost=m3', `--wal-dir=${walDir}`)
  expect(alone.steps).toContain(`--from ${member.dir} --salvage`)
})

test('a member that has started without its files and has received nothing fails', async () => {
  const { code, stdout } = await runDoctor(await createMember([], { voters: 0 }))
  expect([code, JSON.parse(`${stdout}`)]).toEqual([
    1,
    expect.arrayContaining([expect.objectContaining({ problem: 'emptyLog' })]),
  ])
})

test('a wrong copy or name is refused', async () => {
  const member = await damaged(9)
  const rewritten = Array.from({ length: 30 }, (_, i) => put(`other${i}`, ''))
  const refusals = [
    [copy('m2', await voter(2, 9)), 'is the data directory of m3, not of m2'],
    [copy('m2', await voter(1, 9, { clusterId: 2n })), 'belongs to another cluster'],
    [copy('m2', { dir: `${member.parent}/absent` }), 'is not a directory'],
    [copy('m2', await createMember(rewritten, { voters: 3, position: 1 })), 'different writes'],
    ['--lost=m4', 'the cluster has no member m4; it has m1, m2, m3'],
  ] as const
  for (const [flag, message] of refusals) {
    const result = await runDoctor(member, flag)
    expect([result.code === 0, lastLine(result)]).toEqual([false, expect.stringContaining(message)])
  }
})

test('the URLs in the files get no password, even if they ask for a login', async () => {
  const { dir } = await damaged(9)
  const { dialled, stdout } = await run(['doctor', '--from', dir, '--user=root:secret'], {
    connection: () => Promise.reject(new EtcdError('userEmpty')),
  })
  expect(`${stdout}`).toContain('m2 and m3 respond, but their keys could not be read')
  expect(dialled.flatMap(({ user }) => user ?? [])).toEqual([])
})

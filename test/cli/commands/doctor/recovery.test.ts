// Tests the recovery that `doctor --from` plans from the directories of several members.
// test/simulation/recovery/ follows such plans on a real etcd.
import { mkdir, rm } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { EtcdError } from '../../../../src/protocol/etcd/rpc-errors.js'
import { createMember, type Member, puts } from '../../../data/salvage/member.js'
import { lastLine, run } from '../../framework/run.js'

const voter = (position: number, revision: number, options = {}) =>
  createMember(puts(revision), { voters: 3, position, ...options })

async function damaged(revision: number, options = {}): Promise<Member> {
  const member = await voter(0, revision, options)
  await rm(member.db)
  return member
}

async function runDoctor({ dir }: Member, ...flags: string[]) {
  const result = await run(['doctor', '--from', dir, '-w', 'json', ...flags], {
    connection: 'real',
  })
  const rows: { remedy?: string }[] = JSON.parse(`${result.stdout}` || '[]')
  return { ...result, steps: rows.flatMap(({ remedy }) => remedy ?? []).join('\n') }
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
  expect(new Set(steps.match(/--initial-cluster-token .*/g)).size).toBe(1)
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

test('a wrong copy or name is refused', async () => {
  const member = await damaged(9)
  const refusals = [
    [copy('m2', await voter(2, 9)), 'is the data directory of m3, not of m2'],
    [copy('m2', await voter(1, 9, { clusterId: 2n })), 'belongs to another cluster'],
    [copy('m2', { dir: `${member.parent}/absent` }), 'is not a directory'],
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
  expect(`${stdout}`).toContain('the cluster runs on m2 and m3')
  expect(dialled.flatMap(({ user }) => user ?? [])).toEqual([])
})

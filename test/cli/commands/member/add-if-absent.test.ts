// Tests which member lists `member add --if-absent` accepts. `test/docs/join-script.costly.test.ts`
// runs it on real clusters.
import { expect, test } from 'vitest'
import { ContextError } from '../../../../src/platform/abort/context-error.js'
import { systemClock } from '../../../../src/platform/time/clock.js'
import { Member, MemberListResponse } from '../../../../src/protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../../../src/protocol/etcd/rpc-errors.js'
import { lastLine, type RunOptions, run } from '../../../support/cli/run.js'

const urlsOf = (hosts: string) => [...hosts].map((host) => `http://${host}:2380`)

/** Each letter of `hosts` stands for one peer URL. */
const member = (name: string, hosts: string, ID = '2') =>
  Member.fromPartial({ ID, name, peerURLs: urlsOf(hosts) })

interface Setting extends RunOptions {
  hasQuorum?: boolean | 'untilRead'
  /** The members that the endpoint learns of only through a linearizable read. */
  lagging?: Member[]
  failure?: { error: Error; concurrent: Member[] }
}

/** Adds the learner m2 at the hosts b and c to a cluster of m1 and `others`. */
async function add(others: Member[], setting: Setting = {}) {
  const { hasQuorum = true, lagging = [], failure } = setting
  const members = [member('m1', 'a', '1'), ...others]
  const list = () => MemberListResponse.fromPartial({ header: { cluster_id: '255' }, members })
  let addCount = 0
  async function range() {
    if (!hasQuorum) throw new ContextError('deadlineExceeded')
    members.push(...lagging.splice(0))
  }
  async function memberAdd() {
    addCount++
    members.push(...(failure?.concurrent ?? [member('', 'bc')]))
    if (failure) throw failure.error
    return { ...list(), member: members.at(-1) }
  }
  async function memberList({ linearizable }: { linearizable: boolean }) {
    if (linearizable && hasQuorum !== true) throw new ContextError('deadlineExceeded')
    return list()
  }
  const cluster = { memberList, memberAdd }
  const line = `member add m2 --learner --if-absent --peer-urls ${urlsOf('bc')}`
  const result = await run([...line.split(' '), '--endpoints=127.0.0.1:1'], {
    ...setting,
    connection: () => ({ clock: systemClock, kv: { range }, cluster }),
  })
  return { ...result, addCount }
}

test.each([
  ['has not started', [member('', 'bc')], {}],
  ['has started and was promoted', [member('m2', 'bc')], {}],
  ['has not started, and has cost the quorum', [member('', 'bc')], { hasQuorum: false }],
  ['costs the quorum meanwhile', [], { lagging: [member('', 'bc')], hasQuorum: 'untilRead' }],
  ['the endpoint has not applied yet', [], { lagging: [member('', 'bc')] }],
])('prints the settings of a member that %s', async (_name, members, setting) => {
  const first = await add([])
  expect(first).toMatchObject({ code: 0, addCount: 1 })
  const again = await add(members, setting)
  expect(again).toMatchObject({ code: 0, addCount: 0, stderr: '' })
  expect(`${again.stdout}`).toBe(`${first.stdout}`.replace('added', 'already added'))
})

test('the order of the URLs does not matter', async () => {
  expect(await add([member('m2', 'cb')])).toMatchObject({ code: 0, addCount: 0 })
})

test.each([
  ['the name and other URLs', [member('m2', 'd')]],
  ['the URLs and another name', [member('m3', 'bc')]],
  ['fewer URLs', [member('', 'b')]],
  ['more URLs', [member('m2', 'bcd')]],
  ['the name, while an unstarted one has the URLs', [member('', 'bc'), member('m2', 'd', '3')]],
])('refuses if a member has %s', async (_name, members) => {
  const result = await add(members)
  expect([result.code, result.addCount, `${result.stdout}`]).toEqual([1, 0, ''])
  expect(lastLine(result)).toMatch(/member update.*member replace/)
})

test.each([
  ['has started', [member('m2', 'bc')]],
  ['is absent', []],
])('without a quorum, refuses a member that %s', async (_name, members) => {
  const result = await add(members, { hasQuorum: false })
  expect([result.code, result.addCount, `${result.stdout}`]).toEqual([1, 0, ''])
  expect(lastLine(result)).toContain('quorum')
})

test.each([
  new EtcdError('peerUrlExists'),
  new EtcdError('tooManyLearners'),
  new EtcdError('unhealthy'),
  new EtcdError('timeout'),
])('after "$message", succeeds only if a concurrent run has added the member', async (error) => {
  expect((await add([], { failure: { error, concurrent: [member('', 'bc')] } })).code).toBe(0)
  const result = await add([], { failure: { error, concurrent: [member('', 'd')] } })
  expect([result.code, lastLine(result)]).toEqual([1, `Error: ${error.message}`])
})

test('a terminal is told that a member that has started needs its data directory', async () => {
  const terminal = { columns: 200 }
  expect((await add([member('m2', 'bc')], { terminal })).stderr).toContain('its data directory')
  expect((await add([member('', 'bc')], { terminal })).stderr).not.toContain('data directory')
})

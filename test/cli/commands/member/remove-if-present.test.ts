// Tests which member `member remove` selects by a host, and when --if-present accepts that there is
// none. `remove.costly.test.ts` runs both on real clusters.
import { describe, expect, test } from 'vitest'
import { ContextError } from '../../../../src/platform/abort/context-error.js'
import { systemClock } from '../../../../src/platform/time/clock.js'
import { Member, MemberListResponse } from '../../../../src/protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../../../src/protocol/etcd/rpc-errors.js'
import { lastLine, type RunOptions, run } from '../../../support/cli/run.js'

const member = (hexId: string, name: string, peer: string, client = peer) =>
  Member.fromPartial({
    ID: String(BigInt(`0x${hexId}`)),
    name,
    peerURLs: [`http://${peer}:2380`],
    clientURLs: name === '' ? [] : [`http://${client}:2379`],
  })

const m1 = member('8e9e05c52164694d', 'm1', '10.0.0.1')
const m2 = member('91bc3c398fb3c146', 'm2', '10.0.0.22', 'node2.example.com')
const m3 = member('fd422379fda50e48', 'm3', '[2001:db8::3]')
const unstarted = member('a8266ecf031671f3', '', '10.0.0.4')

interface Setting extends RunOptions {
  members?: Member[]
  /** The list of an endpoint that lags, until it serves a linearizable read. */
  stale?: Member[]
  hasQuorum?: boolean
  /** The error of the removal, and the members that the cluster has afterwards. */
  failure?: { error: Error; members: Member[] }
}

async function remove(args: readonly string[], setting: Setting = {}) {
  const { hasQuorum = true, failure } = setting
  let { members = [m1, m2, m3], stale } = setting
  const removed: Member[] = []
  const memberList = async () =>
    MemberListResponse.fromPartial({ header: { cluster_id: '255' }, members: stale ?? members })
  async function range() {
    if (!hasQuorum) throw new ContextError('deadlineExceeded')
    stale = undefined
  }
  async function memberRemove({ ID }: { ID: string }) {
    if (failure !== undefined) {
      members = failure.members
      throw failure.error
    }
    const target = members.find((it) => it.ID === ID)
    if (target === undefined) throw new EtcdError('memberNotFound')
    removed.push(target)
    members = members.filter((it) => it !== target)
    return memberList()
  }
  const cluster = { memberList, memberRemove }
  const result = await run(['member', 'remove', ...args, '--endpoints=127.0.0.1:1'], {
    ...setting,
    connection: () => ({ clock: systemClock, kv: { range }, cluster }),
  })
  return { ...result, removed }
}

describe.each([[[]], [['--if-present']]])('with the flags %j', (flags: string[]) => {
  test.each([
    ['10.0.0.1', m1],
    ['10.0.0.22', m2],
    ['node2.example.com', m2],
    ['NODE2.example.com.', m2],
    ['2001:db8::3', m3],
    ['[2001:DB8:0::3]', m3],
    ['10.0.0.4', unstarted],
    ['m2', m2],
    ['91bc3c398fb3c146', m2],
    ['http://10.0.0.22:2380', m2],
  ])('%s selects its member', async (argument, expected) => {
    const result = await remove([argument, ...flags], { members: [m1, m2, m3, unstarted] })
    expect(result).toMatchObject({ code: 0, stderr: '', removed: [expected] })
    expect(`${result.stdout}`).toMatch(/^Member \w+ removed from cluster/)
  })

  test('a name or an ID takes precedence over a host', async () => {
    const members = [member('1', 'x', 'db'), member('2', 'y', 'node'), member('db', 'node', 'z')]
    for (const argument of ['db', 'node'])
      expect((await remove([argument, ...flags], { members })).removed).toEqual([members[2]])
  })

  test('a host of two members is refused, but their names are not', async () => {
    const members = [m1, member('2', 'm2', '10.0.0.2', '10.0.0.1')]
    const result = await remove(['10.0.0.1', ...flags], { members })
    expect(result).toMatchObject({ code: 1, removed: [] })
    expect(lastLine(result)).toMatch(/several members have the host 10.0.0.1: m1 .*, m2 /)
    expect((await remove(['m1', ...flags], { members })).removed).toEqual([m1])
  })

  test('a name of two members is refused', async () => {
    const members = [m1, member('2', 'm1', '10.0.0.2')]
    expect(await remove(['m1', ...flags], { members })).toMatchObject({ code: 1, removed: [] })
  })

  test('a host is looked up in a current list', async () => {
    const successor = member('5', 'm5', '10.0.0.1')
    const setting = { stale: [m1, m2], members: [m2, successor] }
    expect((await remove(['10.0.0.1', ...flags], setting)).removed).toEqual([successor])
    const isolated = await remove(['10.0.0.1', ...flags], { ...setting, hasQuorum: false })
    expect(isolated).toMatchObject({ code: 1, removed: [] })
  })
})

test('a line of etcdctl accepts an ID, but no host or name', async () => {
  const program = 'etcdctl'
  for (const argument of ['10.0.0.1', 'm1', '10.0.0.9']) {
    const result = await remove([argument], { program })
    expect(result).toMatchObject({ code: 128, removed: [] })
    expect(lastLine(result)).toContain('bad member ID arg')
  }
  const members = [m1, member('2', 'm2', 'db')]
  expect((await remove(['db'], { program, members })).removed).toEqual([])
  expect((await remove(['8e9e05c52164694d'], { program })).removed).toEqual([m1])
})

test.each(['--if-present', '--yes'])('with %s, etcdctl accepts a name too', async (flag) => {
  expect((await remove(['m1', flag], { program: 'etcdctl' })).removed).toEqual([m1])
})

test('without --if-present, an unknown host fails', async () => {
  expect(await remove(['10.0.0.2'])).toMatchObject({ code: 128, removed: [] })
})

test.each([['update', '--peer-urls=http://a:1'], ['promote']])(
  'member %s accepts no host',
  async (...words) => {
    const memberList = async () => MemberListResponse.fromPartial({ members: [m1] })
    const result = await run(['member', ...words, '10.0.0.1', '--endpoints=127.0.0.1:1'], {
      connection: () => ({ clock: systemClock, cluster: { memberList } }),
    })
    expect([result.code, lastLine(result)]).toEqual([128, expect.stringContaining('bad member ID')])
  },
)

describe('--if-present', () => {
  const removeIfPresent = (argument: string, setting?: Setting) =>
    remove([argument, '--if-present', '--strict=all', '--yes'], setting)

  async function expectAbsent(argument: string, setting?: Setting) {
    const result = await removeIfPresent(argument, setting)
    expect(result, result.stderr).toMatchObject({ code: 0, removed: [], stdout: Buffer.alloc(0) })
    expect(result.stderr).toContain(`no member "${argument}"`)
  }

  test.each([
    ['a decimal ID', m2.ID, '10501334649042878000000'],
    ['an ID that jq has rounded', String(Number(m2.ID)), '10501334649042000000'],
    ['an ID with 0x', '0x91bc3c398fb3c146', '0x81bc3c398fb3c146'],
    ['an abbreviated ID', '91bc3c39', '91bc3c38'],
    ['an ID with the comma of `member list`', '91bc3c398fb3c146,', '81bc3c398fb3c146,'],
    ['a name with a carriage return', 'm2\r', 'm22'],
    ['a name in capitals', 'M2', 'M4'],
    ['two names', 'm4 m2', 'm4 m5'],
    ['a client URL', 'http://node2.example.com:2379', 'http://node4.example.com:2379'],
    ['a peer URL with another scheme', 'https://10.0.0.22:2380', 'https://10.0.0.22:2381'],
    ['a host with a port', '10.0.0.22:2380', '10.0.0.2:2380'],
    ['the short form of a host', 'node2', 'node'],
    ['the long form of a name', 'm2.example.com', 'node2.example.org'],
  ])('refuses %s of a member, but not of an absent one', async (_name, present, absent) => {
    const result = await removeIfPresent(present)
    expect(result).toMatchObject({ code: 1, removed: [] })
    expect(lastLine(result)).toContain('may mean m2 (91bc3c398fb3c146)')
    await expectAbsent(absent)
  })

  test.each(['', ' ', '""'])('refuses the empty argument %j', async (argument) => {
    const result = await removeIfPresent(argument)
    expect(result).toMatchObject({ code: 128, dialled: [] })
    expect(result.stderr).toContain('is empty')
  })

  test('accepts an absent ID under the name etcdctl', () =>
    expectAbsent('81bc3c398fb3c146', { program: 'etcdctl' }))

  test('refuses only a name while a member has not started', async () => {
    const members = [m1, unstarted]
    const result = await removeIfPresent('m4', { members })
    expect([result.code, lastLine(result)]).toEqual([1, expect.stringContaining('unstarted')])
    for (const argument of ['10.0.0.5', 'http://m4:2380', '81bc3c398fb3c146'])
      await expectAbsent(argument, { members })
  })

  test('does not take a stale list for evidence', async () => {
    expect((await removeIfPresent('m2', { stale: [m1] })).removed).toEqual([m2])
    const result = await removeIfPresent('m2', { stale: [m1], hasQuorum: false })
    expect([result.code, lastLine(result)]).toEqual([1, expect.stringContaining('out of date')])
  })

  test('accepts that a concurrent run has removed the member', () =>
    expectAbsent('m2', { failure: { error: new EtcdError('memberNotFound'), members: [m1] } }))

  test.each([
    ['is still there', [m1, m2]],
    ['was replaced by one with its name', [m1, member('5', 'm2', '10.0.0.5')]],
  ])('reports a failed removal if the member %s', async (_name, members) => {
    const error = new EtcdError('memberNotFound')
    const result = await removeIfPresent('m2', { failure: { error, members } })
    expect([result.code, lastLine(result)]).toEqual([1, `Error: ${error.message}`])
  })

  test.each([
    ['jsonl', /^$/],
    ['csv', /^id\s*$/],
    ['json', /^{"header":.*"name":"m1"/],
  ])('prints no removed member in %s', async (format, expected) => {
    const { code, stdout } = await remove(['m4', '--if-present', '-w', format])
    expect([code, `${stdout}`]).toEqual([0, expect.stringMatching(expected)])
  })
})

describe('without --if-present', () => {
  test.each(['m9', 'e1', '10.0.0.9', 'http://10.0.0.9:2380', 'a8266ecf031671f3'])(
    'the error for the absent %s names the flag, with which the command succeeds',
    async (argument) => {
      const result = await remove([argument])
      const [, flag = ''] = /already gone, add (\S+)\nError: .*\n$/.exec(result.stderr) ?? []
      expect([result.code === 0, flag]).toEqual([false, '--if-present'])
      expect(await remove([argument, flag])).toMatchObject({ code: 0, removed: [] })
    },
  )

  test.each([
    ['M1', [m1]],
    ['node2', [m2]],
    ['8e9e05c5', [m1]],
    [' ', [m1]],
    ['m4', [m1, unstarted]],
  ])('the error for %j does not name the flag, which refuses it', async (argument, members) => {
    const { code, stderr } = await remove([argument], { members })
    expect([code === 0, stderr.includes('--if-present')]).toEqual([false, false])
    expect((await remove([argument, '--if-present'], { members })).code).not.toBe(0)
  })
})

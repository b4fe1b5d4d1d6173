// Tests `status`, the overview of a cluster: which members it queries, with which timeouts, and how
// it summarizes the responses.
import { describe, expect, test } from 'vitest'
import { ContextError } from '../../../src/platform/abort/context-error.js'
import { pause, waitAtMost } from '../../../src/platform/time/pause.js'
import { MemberListResponse, StatusResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import { startCluster } from '../../../src/sdk/test-server/cluster.js'
import { liveRun } from '../../support/cli/live-run.js'
import { type Run, run } from '../../support/cli/run.js'
import { skippingClock } from '../../support/clocks/skipping-clock.js'
import { ignoreStalls } from '../../support/clocks/stalls.js'
import { suiteResource } from '../../support/runner/suite-resource.js'
import { describeWithEtcd, freePorts, startRealEtcd } from '../../support/servers/real-etcd.js'

ignoreStalls()

const members = ['1', '2', '3'].map((ID) => {
  return { ID, name: `m${ID}`, clientURLs: [`http://10.0.0.${ID}:2379`] }
})

const statusResponse = (ID: string, more: Parameters<typeof StatusResponse.fromPartial>[0] = {}) =>
  StatusResponse.fromPartial({
    header: { member_id: ID },
    version: '3.7.1',
    leader: '1',
    raftIndex: '100',
    raftAppliedIndex: '100',
    dbSize: '20480',
    dbSizeInUse: '10240',
    dbSizeQuota: '2147483648',
    ...more,
  })

/**
 * Runs `status` against a fake cluster of `members`. The `status` callback responds for the member
 * with the given ID.
 */
function runStatus(
  args: readonly string[],
  status: (ID: string, options: { deadlineMs: number }) => Promise<StatusResponse>,
  {
    onMemberList = (_ID: string) => {},
    read = (_ID: string, _deadlineMs: number) => {},
    list = members,
    clock = skippingClock(),
    endpoints = ['http://10.0.0.1:2379', 'http://10.0.0.2:2379'],
  } = {},
): Promise<Run> {
  return run([`--endpoints=${endpoints}`, 'status', ...args], {
    clock,
    connection({ endpoints, user }) {
      if (user !== undefined) throw new Error('etcdserver: no leader')
      const ID = /\.(\d):/.exec(endpoints[0] ?? '')?.[1] ?? ''
      return {
        kv: {
          range: async (_: unknown, { deadlineMs }: { deadlineMs: number }) => read(ID, deadlineMs),
        },
        cluster: {
          async memberList() {
            onMemberList(ID)
            return MemberListResponse.fromPartial({ members: list })
          },
        },
        maintenance: {
          status: (options: { deadlineMs: number }) => status(ID, options),
        },
      }
    },
  })
}

test('queries all members concurrently, each with its own timeout', async () => {
  const events: string[] = []
  const limits: number[] = []
  let onAllQueried = (): void => undefined
  const allQueried = new Promise<void>((resolve) => {
    onAllQueried = resolve
  })
  const onMemberList = (ID: string): void => {
    if (ID === '3') throw new ContextError('deadlineExceeded')
  }
  const status = async (ID: string, { deadlineMs }: { deadlineMs: number }) => {
    if (ID === '3') limits.push(deadlineMs)
    if (!events.includes(`ask ${ID}`)) events.push(`ask ${ID}`)
    if (events.length === members.length) onAllQueried()
    await allQueried // No member responds until all have been queried.
    if (ID === '3') throw new ContextError('deadlineExceeded')
    return statusResponse(ID)
  }
  const { code, stdout } = await runStatus([], status, { onMemberList })
  expect(events).toEqual(['ask 1', 'ask 2', 'ask 3'])
  // Including startup, the command must take less than 1.5 seconds.
  expect(Math.max(...limits)).toBeLessThanOrEqual(800)
  expect(code).toBe(1)
  expect(`${stdout}`).toMatch(/^m3 .*no answer .*no response within 0\.8s\n2 of 3 /m)
})

test('sends one member list, and another with a status and a read to each member, if all is well', async () => {
  const counts = { statuses: 0, lists: 0, reads: 0 }
  const status = async (ID: string) => {
    counts.statuses++
    return statusResponse(ID)
  }
  await runStatus([], status, { onMemberList: () => counts.lists++, read: () => counts.reads++ })
  expect(counts).toEqual({ statuses: 3, lists: 4, reads: 3 })
})

test('reports a member that serves no read, after a brief and a full attempt', async () => {
  const limits: number[] = []
  const read = (ID: string, deadlineMs: number) => {
    if (ID !== '3') return
    limits.push(deadlineMs)
    throw new ContextError('deadlineExceeded')
  }
  const { code, stdout } = await runStatus([], async (ID) => statusResponse(ID), { read })
  expect(`${stdout}`).toMatch(/^m3 .*not serving .*\n2 of 3 members healthy, tolerates no failure/m)
  expect({ code, limits }).toEqual({ code: 1, limits: [800, 5000] })
})

test.each([
  ['all members advertise one URL', ['1', '1', '1']],
  ['a member advertises another address of a load balancer', ['1', '2', '9']],
])('does not call a member down if %s', async (_name, hosts) => {
  const list = members.map((it, index) => ({
    ...it,
    clientURLs: [`http://10.0.0.${hosts[index]}:2379`],
  }))
  const status = async (ID: string) => statusResponse(ID === '9' ? '1' : ID)
  const { code, stdout } = await runStatus([], status, { list })
  expect(`${stdout}`).toMatch(/^m3 .*not checked .* in --endpoints\n2 of 3 .* not all be checked/m)
  expect(code).toBe(1)
})

test('claims nothing about the quorum if no member responds, and suggests --timeout', async () => {
  const timeOut = () => Promise.reject(new ContextError('deadlineExceeded'))
  const { code, stdout, stderr } = await runStatus([], timeOut)
  expect(`${stdout}`).toMatch(/^0 of 3 members healthy, no member responds .* not known$/m)
  expect({ code, stderr }).toEqual({ code: 1, stderr: expect.stringContaining('--timeout=5s') })
})

test('allows for the time to connect through a proxy', async () => {
  const { code } = await runStatus(['--proxy-url=socks5://127.0.0.1:1'], async (ID, options) => {
    if (options.deadlineMs < 1200) throw new ContextError('deadlineExceeded')
    return statusResponse(ID)
  })
  expect(code).toBe(0)
})

test.each([
  ['332', '2 of 3 members healthy, tolerates no failure'],
  ['33', '0 of 3 members healthy, no quorum: the cluster cannot accept writes'],
])(
  'finds the running members behind a balancer that chooses %s1 in turn',
  async (order, summary) => {
    const choices = `${order}1`
    const leader = choices.includes('2') ? '1' : '0'
    let count = 0
    const { stdout } = await run(['--endpoints=http://10.0.0.9:2379', 'status'], {
      clock: skippingClock(),
      connection({ endpoints: [endpoint] }) {
        const ID = endpoint?.includes('.9:') ? choices.charAt(count++ % choices.length) : '3'
        const status = async () => {
          if (ID === '3') throw new ContextError('deadlineExceeded')
          return statusResponse(ID, { leader })
        }
        return {
          kv: { range: async () => ({}) },
          cluster: { memberList: async () => MemberListResponse.fromPartial({ members }) },
          maintenance: { status },
        }
      },
    })
    expect(`${stdout}`.trimEnd().split('\n').at(-1)).toBe(summary)
  },
)

test('does not log in unless the server requires it, because a login needs a leader', async () => {
  const { code, stderr } = await runStatus(['--user=root:pw'], async (ID) => statusResponse(ID))
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
})

test.each([
  ['3 of 3 members healthy, tolerates 1 failure', '', {}],
  [
    '2 of 3 members healthy, tolerates no failure',
    '1 of 3 members unhealthy: m3',
    { '3': undefined },
  ],
  [
    '0 of 3 members healthy, no quorum: the cluster cannot accept writes',
    'the cluster has no quorum and cannot accept writes; 3 of 3 members unhealthy: m1, m2, m3',
    { '1': undefined, '2': { leader: '0' }, '3': undefined },
  ],
  [
    '2 of 3 members healthy, tolerates no failure',
    '1 of 3 members unhealthy: m2',
    { '2': { leader: '0', errors: ['etcdserver: no leader'] } },
  ],
  [
    'writes are refused (quota reached: m2); 3 of 3 members healthy, tolerates 1 failure',
    'writes are refused (quota reached: m2)',
    { '2': { dbSizeQuota: '20480' } },
  ],
  [
    'writes are refused (alarm: NOSPACE); 3 of 3 members healthy, tolerates 1 failure',
    'writes are refused (alarm: NOSPACE)',
    { '2': { errors: ['memberID:3  alarm:NOSPACE '] } },
  ],
] as const)(
  'prints the summary "%s"',
  async (verdict, problem, overrides: Record<string, object | undefined>) => {
    const code = problem === '' ? 0 : 1
    const status = async (ID: string) => {
      if (ID in overrides && overrides[ID] === undefined) throw new Error('refused')
      return statusResponse(ID, overrides[ID])
    }
    const textResult = await runStatus([], status)
    expect([textResult.code, `${textResult.stdout}`.trimEnd().split('\n').at(-1)]).toEqual([
      code,
      verdict,
    ])
    const jsonResult = await runStatus(['-w', 'json'], status)
    expect([jsonResult.code, jsonResult.stderr]).toEqual([
      code,
      code === 0 ? '' : `Error: ${problem}\n`,
    ])
    expect(JSON.parse(`${jsonResult.stdout}`)).toHaveLength(3)
  },
)

test('prints rows in every format and honors --columns', async () => {
  const status = async (ID: string) =>
    statusResponse(ID, ID === '2' ? { raftAppliedIndex: '93' } : {})
  const stdoutOf = async (...args: string[]) => `${(await runStatus(args, status)).stdout}`
  const columns = '--columns=name,role,quota,raftLag'
  expect(await stdoutOf('-w=csv', columns)).toBe(
    'name,role,quota,raftLag\n"m1","leader",2147483648,0\n"m2","follower",2147483648,7\n"m3","follower",2147483648,0\n',
  )
  expect(await stdoutOf('-w=markdown', columns)).toContain(
    '| `m2` | follower | 2.1 GB | 7 |\n| `m3` | follower | 2.1 GB | 0 |\n\n3 of 3 members',
  )
  expect(await stdoutOf('-w=table', columns)).toContain('| m2   | follower | 2.1 GB |        7 |')
  expect(await stdoutOf('-w=jsonl')).toMatch(/^{"name":"m1","id":"1","role":"leader","health":"hea/)
  expect(await stdoutOf('-w=yaml', columns)).toContain('raftLag: 7')
})

test('says that the quota is not reported if neither the status nor the metrics have it', async () => {
  const endpoint = 'unix:missing.sock'
  const list = MemberListResponse.fromPartial({
    members: [{ ID: '1', name: 'm1', clientURLs: [endpoint] }],
  })
  const connection = () => ({
    cluster: { memberList: async () => list },
    maintenance: { status: async () => statusResponse('1', { dbSizeQuota: '0' }) },
  })
  const { code, stdout, stderr } = await run(['status', '--endpoints', endpoint], { connection })
  expect(`${stdout}`).toMatch(/^m1 .* not reported /m)
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
})

describe('a three-member cluster', () => {
  const cluster = suiteResource(() => startCluster())

  const status = (endpoint: string | undefined, ...args: string[]) =>
    run(['status', '--timeout=60s', `--endpoints=${endpoint}`, ...args], { connection: 'real' })

  test('is reported from any member, even when one member is down', async () => {
    const [first, second, third] = cluster.members
    const whole = await status(third?.endpoint)
    expect(`${whole.stdout}`).toMatch(
      /^member-1 .*\nmember-2 .*\nmember-3 .*\n3 of 3 members .* 1 failure\n$/m,
    )
    expect(whole.code).toBe(0)
    await first?.kill()
    // The timeout is a minute, so a prompt result shows that a closed port is reported immediately.
    const rest = await status(`${first?.endpoint},${second?.endpoint}`, '-w=jsonl')
    const rows = `${rest.stdout}`.trimEnd().split('\n')
    expect(rows.map((row) => JSON.parse(row).problem)).toEqual([
      expect.stringContaining('connection refused'),
      undefined,
      undefined,
    ])
    expect(rest.code).toBe(1)
  })

  test('is polled by --watch until Ctrl-C', async () => {
    const [, second] = cluster.members
    const watching = liveRun(['status', '--watch', `--endpoints=${second?.endpoint}`])
    await watching.waitForOutput(/^NAME[\s\S]*2 of 3 members healthy.*\n\nNAME[\s\S]*2 of 3/)
    watching.interrupt()
    expect(await watching.code).toBe(0)
  })
})

describeWithEtcd('a real etcd', () => {
  test('has the quota of its metrics, which its status lacks before 3.6', async () => {
    await using etcd = await startRealEtcd({ flags: ['--quota-backend-bytes=5000000'] })
    const args = ['status', '--timeout=60s', `--endpoints=${etcd.endpoint}`, '-w=jsonl']
    const { stdout } = await run(args, { connection: 'real' })
    expect(JSON.parse(`${stdout}`).quota).toBe(5_000_000)
  })

  test('is reported healthy at an address that it does not advertise', async () => {
    const [elsewhere] = await freePorts(1)
    const flags = [`--advertise-client-urls=http://127.0.0.1:${elsewhere}`]
    await using etcd = await startRealEtcd({ flags })
    const args = ['status', '--timeout=60s', `--endpoints=${etcd.endpoint}`]
    const { code, stdout } = await run(args, { connection: 'real' })
    expect(`${stdout}`).toMatch(/^default +leader +healthy +3\.[\s\S]*\n1 of 1 members healthy, /m)
    expect(code).toBe(0)
  })
})

describe('--wait and --where', () => {
  const leaderless = async (ID: string) => statusResponse(ID, { leader: '0' })

  test('--wait returns as soon as the cluster is healthy, and prints only that state', async () => {
    let listCount = 0
    const onMemberList = () => {
      if (++listCount < 3) throw new ContextError('deadlineExceeded')
    }
    const status = async (ID: string) => (listCount < 20 ? leaderless(ID) : statusResponse(ID))
    const result = await runStatus(['--wait=1h', '--columns=health'], status, { onMemberList })
    expect([result.code, result.shown]).toEqual([0, 'healthy\n'.repeat(3)])
  })

  test('--wait exits with 7 and the cause at its limit', async () => {
    const { code, stderr } = await runStatus(['--wait=10s'], leaderless)
    expect([code, stderr]).toEqual([7, expect.stringMatching(/not healthy after 10s: .*no quorum/)])
  })

  test('--wait reports the last cause, not that of an earlier survey', async () => {
    let listCount = 0
    const onMemberList = () => {
      if (++listCount > 10) throw new ContextError('deadlineExceeded')
    }
    const { code, stderr } = await runStatus(['--wait=1m'], leaderless, { onMemberList })
    expect([code, stderr]).toEqual([7, expect.stringContaining('no member has responded within')])
  })

  test('--wait ends at its limit during a survey, and prints the last finished one', async () => {
    let surveyCount = 0
    const status = async (ID: string) => {
      if (ID !== '3') return statusResponse(ID)
      // The member freezes during the third survey, and responds only after the limit.
      if (++surveyCount < 3) throw new Error('refused')
      await pause({ clock }, 60_000)
      return statusResponse(ID)
    }
    const clock = skippingClock()
    const args = ['--wait=4s', '--command-timeout=10m', '--columns=name,health']
    const { code, stdout, stderr } = await runStatus(args, status, { clock })
    expect([code, `${stdout}`]).toEqual([7, 'm1\thealthy\nm2\thealthy\nm3\tno answer\n'])
    expect(stderr).toContain('not healthy after 4s')
  })

  test('--wait lets its first survey finish after the limit', async () => {
    const clock = skippingClock()
    const status = (ID: string) => pause({ clock }, 3000).then(() => statusResponse(ID))
    const args = ['--wait=1s', '--command-timeout=10m', '--columns=health']
    const { code, shown } = await runStatus(args, status, { clock })
    expect([code, shown]).toEqual([0, 'healthy\n'.repeat(3)])
  })

  test('--wait ends the login of the survey that it abandons', async () => {
    const clock = skippingClock()
    const { code, stderr } = await run(['status', '--wait=1m', '--endpoints=a:1'], {
      clock,
      async connection({ loginSignal }) {
        // In the second half of the wait, only its signal ends a login.
        const never = new Promise(() => {})
        const isSecondHalf = clock.now() > 30_000 && clock.now() < 60_000
        if (isSecondHalf) await waitAtMost(never, { clock, ms: undefined, signal: loginSignal })
        throw new ContextError('deadlineExceeded')
      },
    })
    expect([code, stderr]).toEqual([7, expect.stringContaining('no member has responded within')])
  })

  test('--wait exits with 7 if nothing listens', async () => {
    const args = ['status', '--wait=10ms', '--timeout=10ms', '--endpoints=127.0.0.1:1']
    const { code, stderr } = await run(args, { connection: 'real' })
    expect([code, stderr]).toEqual([7, expect.stringContaining('no member has responded within')])
  })

  test('--where does not change the verdict', async () => {
    const status = async (ID: string) => {
      if (ID === '3') throw new ContextError('deadlineExceeded')
      return statusResponse(ID)
    }
    const { code, stdout } = await runStatus(['--where=role=leader', '--columns=name'], status)
    expect([code, `${stdout}`]).toEqual([1, 'm1\n'])
  })
})

describe('--quorum', () => {
  const statusWith = (overrides: Record<string, object | undefined>) => async (ID: string) => {
    if (ID in overrides && overrides[ID] === undefined) throw new Error('refused')
    return statusResponse(ID, overrides[ID])
  }
  const oneDown = statusWith({ '3': undefined })

  test.each([
    ['a member is down', { '3': undefined }, 0, /^$/],
    ['a member has no leader', { '2': { leader: '0' } }, 0, /^$/],
    ['two are down', { '1': undefined, '2': { leader: '0' }, '3': undefined }, 1, /no quorum/],
    ['an alarm is active', { '2': { errors: ['memberID:3 alarm:CORRUPT'] } }, 1, /CORRUPT/],
    ['a database is full', { '2': { dbSizeQuota: '20480' } }, 1, /quota reached/],
  ])('if %s', async (_, overrides, code, stderr) => {
    const result = await runStatus(['--quorum'], statusWith(overrides))
    expect([result.code, result.stderr]).toEqual([code, expect.stringMatching(stderr)])
  })

  test.each([
    ['times out', new ContextError('deadlineExceeded'), /no quorum/],
    ['is rejected', new Error('rejected'), /has served a read/],
  ])('fails if the members name a leader, but every read %s', async (_, error, stderr) => {
    const read = () => Promise.reject(error)
    const result = await runStatus(['--quorum'], statusWith({}), { read })
    expect([result.code, result.stderr]).toEqual([1, expect.stringMatching(stderr)])
  })

  test('fails if only members outside --endpoints serve a read', async () => {
    const read = (ID: string) => {
      if (ID === '1') throw new ContextError('deadlineExceeded')
    }
    const status = async (ID: string) => statusResponse(ID, { leader: ID === '1' ? '0' : '2' })
    const codeAt = async (ID: string, ...args: string[]) => {
      const endpoints = [`http://10.0.0.${ID}:2379`]
      return (await runStatus(['--quorum', ...args], status, { read, endpoints })).code
    }
    expect([await codeAt('1'), await codeAt('1', '--wait=5s'), await codeAt('2')]).toEqual([
      1, 7, 0,
    ])
  })

  test('combines with --wait and --require', async () => {
    const codeOf = async (...args: string[]) => (await runStatus(args, oneDown)).code
    const healthy = ['--quorum', '--wait=10s', '--where=health=healthy']
    expect(await codeOf('--wait=10s')).toBe(7)
    expect(await codeOf(...healthy, '--require=version=3.7.1')).toBe(0)
    expect(await codeOf(...healthy, '--count=3')).toBe(7)
    expect(await codeOf('--quorum', '--wait=10s', '--require=health=healthy')).toBe(7)
  })
})

describe('--count', () => {
  const healthy = async (ID: string) => statusResponse(ID)
  const list = members.map((member) => ({ ...member, isLearner: member.ID === '3' }))

  test.each([
    ['--count=2', 0, ''],
    ['--count=3', 0, ''],
    ['--count=4', 7, '--count requires 4, but the cluster has 3 members'],
    ['--count=4 --wait=10s', 7, '--count requires 4, but the cluster has 3 members after 10s'],
    ['--count=3 --where=role!=learner', 7, '--count requires 3, but 2 members match --where'],
    ['--count=3 --where=name!="m3"', 4, 'm3'],
    ['--count=0', 128, '--count must be at least 1'],
    ['--count=1 --watch', 128, '--watch cannot be used with --count'],
  ])('%s exits with %i', async (flags, expected, message) => {
    const { code, stderr } = await runStatus(flags.split(' '), healthy, { list })
    expect([code, stderr]).toEqual([expected, expect.stringContaining(message)])
  })

  test('needs a healthy cluster too', async () => {
    const leaderless = async (ID: string) => statusResponse(ID, { leader: '0' })
    expect((await runStatus(['--count=1'], leaderless)).code).toBe(1)
  })

  test('with --wait, does not return while the first member is healthy alone', async () => {
    const list = members.slice(0, 1)
    let listCount = 0
    const onMemberList = () => void (++listCount === 20 && list.push(...members.slice(1)))
    const args = ['--wait=1h', '--count=3', '--columns=name']
    const { code, shown } = await runStatus(args, healthy, { list, onMemberList })
    expect([code, shown]).toEqual([0, 'm1\nm2\nm3\n'])
  })

  test('does not count a proxy as a member', async () => {
    const list = [{ ID: '0', name: 'proxy', clientURLs: ['http://10.0.0.1:2379'] }]
    const { code, stderr } = await runStatus(['--count=3', '--wait=1h'], healthy, { list })
    expect([code, stderr]).toEqual([1, expect.stringContaining('needs the address of a member')])
  })
})

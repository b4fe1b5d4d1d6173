// status: the cluster on one screen. Whom it asks, how soon, and what it makes of the answers.
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { ContextError } from '../../../src/connection/errors.js'
import { MemberListResponse, StatusResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import { type ProcessCluster, startProcessCluster } from '../../support/cluster.js'
import { describeWithEtcd, freePorts, startRealEtcd } from '../../support/real-etcd.js'
import { liveRun } from '../framework/live-run.js'
import { type Run, run } from '../framework/run.js'

const members = ['1', '2', '3'].map((ID) => {
  return { ID, name: `m${ID}`, clientURLs: [`http://10.0.0.${ID}:2379`] }
})

const answer = (ID: string, more: Parameters<typeof StatusResponse.fromPartial>[0] = {}) =>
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

/** The cluster above, where `status` answers for the member with that ID. */
function asked(
  words: readonly string[],
  status: (ID: string, options: { deadlineMs: number }) => Promise<StatusResponse>,
): Promise<Run> {
  return run(['--endpoints=http://10.0.0.1:2379,http://10.0.0.2:2379', 'status', ...words], {
    connection({ endpoints, user }) {
      if (user !== undefined) throw new Error('etcdserver: no leader')
      return {
        cluster: { memberList: async () => MemberListResponse.fromPartial({ members }) },
        maintenance: {
          status: (options: { deadlineMs: number }) =>
            status(/\.(\d):/.exec(endpoints[0] ?? '')?.[1] ?? '', options),
        },
      }
    },
  })
}

test('members are asked together, each within a limit of its own', async () => {
  const events: string[] = []
  const limits: number[] = []
  let askedAll = (): void => undefined
  const everybody = new Promise<void>((resolve) => {
    askedAll = resolve
  })
  const { code, stdout } = await asked([], async (ID, { deadlineMs }) => {
    limits.push(deadlineMs)
    if (!events.includes(`ask ${ID}`)) events.push(`ask ${ID}`)
    if (events.length === members.length) askedAll()
    await everybody // nobody answers before all were asked
    if (ID === '3') throw new ContextError('deadlineExceeded')
    return answer(ID)
  })
  expect(events).toEqual(['ask 1', 'ask 2', 'ask 3'])
  // Together with the start of the command: less than 1.5 seconds.
  expect(Math.max(...limits)).toBeLessThanOrEqual(800)
  expect(code).toBe(1)
  expect(`${stdout}`).toMatch(/^m3 .*no answer .*no answer within 0\.8s\n2 of 3 /m)
})

test('nobody logs in where that is not asked for: it takes a leader', async () => {
  const { code, stderr } = await asked(['--user=root:pw'], async (ID) => answer(ID))
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
})

test.each([
  ['3 of 3 members healthy, tolerates 1 failure', 0, {}],
  ['2 of 3 members healthy, tolerates no failure', 1, { '3': undefined }],
  [
    '1 of 3 members healthy, no majority: the cluster takes no writes',
    1,
    { '1': undefined, '3': undefined },
  ],
  [
    '2 of 3 members healthy, tolerates no failure',
    1,
    { '2': { leader: '0', errors: ['etcdserver: no leader'] } },
  ],
  [
    '3 of 3 members healthy, tolerates 1 failure; alarm: NOSPACE',
    1,
    { '2': { errors: ['memberID:3  alarm:NOSPACE '] } },
  ],
] as const)('%s', async (verdict, code, answers: Record<string, object | undefined>) => {
  const status = async (ID: string) => {
    if (ID in answers && answers[ID] === undefined) throw new Error('refused')
    return answer(ID, answers[ID])
  }
  const people = await asked([], status)
  expect([people.code, `${people.stdout}`.trimEnd().split('\n').at(-1)]).toEqual([code, verdict])
  const script = await asked(['-w', 'json'], status)
  expect([script.code, script.stderr]).toEqual([code, code === 0 ? '' : `Error: ${verdict}\n`])
  expect(JSON.parse(`${script.stdout}`)).toHaveLength(3)
})

test('rows in every format, with columns', async () => {
  const status = async (ID: string) =>
    answer(ID, ID === '2' ? { raftAppliedIndex: '93', dbSizeQuota: '0' } : {})
  const shown = async (...words: string[]) => `${(await asked(words, status)).stdout}`
  const columns = '--columns=name,role,quota,raftLag'
  expect(await shown('-w=csv', columns)).toBe(
    'name,role,quota,raftLag\n"m1","leader",2147483648,0\n"m2","follower",,7\n"m3","follower",2147483648,0\n',
  )
  expect(await shown('-w=markdown', columns)).toContain(
    '| `m2` | follower | `needs 3.6` | 7 |\n| `m3` | follower | 2.1 GB | 0 |\n\n3 of 3 members',
  )
  expect(await shown('-w=table', columns)).toContain('| m2   | follower | needs 3.6 |        7 |')
  expect(await shown('-w=jsonl')).toMatch(/^{"name":"m1","id":"1","role":"leader","health":"hea/)
  expect(await shown('-w=yaml', columns)).toContain('raftLag: 7')
})

describe('a cluster of three', () => {
  let cluster: ProcessCluster
  beforeAll(async () => {
    cluster = await startProcessCluster({ programs: ['tsctl', 'tsctl', 'tsctl'] })
  })
  afterAll(() => cluster?.[Symbol.asyncDispose]())

  const status = (endpoint: string | undefined, ...words: string[]) =>
    run(['status', '--timeout=60s', `--endpoints=${endpoint}`, ...words], { connection: 'real' })

  test('is seen from any member, also when one is dead', async () => {
    const [first, second, third] = cluster.members
    const whole = await status(third?.endpoint)
    expect(`${whole.stdout}`).toMatch(/^m1 .*\nm2 .*\nm3 .*\n3 of 3 members .* 1 failure\n$/m)
    expect(whole.code).toBe(0)
    await first?.stop('SIGKILL')
    // The limit is a minute: a port that is closed is the answer.
    const rest = await status(`${first?.endpoint},${second?.endpoint}`, '-w=jsonl')
    const rows = `${rest.stdout}`.trimEnd().split('\n')
    expect(rows.map((row) => JSON.parse(row).problem)).toEqual([
      expect.stringContaining('connection refused'),
      undefined,
      undefined,
    ])
    expect(rest.code).toBe(1)
  })

  test('is looked at again and again until Ctrl-C', async () => {
    const [, second] = cluster.members
    const watching = liveRun(['status', '--watch', `--endpoints=${second?.endpoint}`])
    await watching.shows(/^NAME[\s\S]*2 of 3 members healthy.*\n\nNAME[\s\S]*2 of 3/)
    watching.interrupt()
    expect(await watching.code).toBe(0)
  })
})

describeWithEtcd('a real etcd', () => {
  test('at an address that it does not advertise', async () => {
    const [elsewhere] = await freePorts(1)
    const flags = [`--advertise-client-urls=http://127.0.0.1:${elsewhere}`]
    await using etcd = await startRealEtcd({ flags })
    const words = ['status', '--timeout=60s', `--endpoints=${etcd.endpoint}`]
    const { code, stdout } = await run(words, { connection: 'real' })
    expect(`${stdout}`).toMatch(/^default +leader +healthy +3\.[\s\S]*\n1 of 1 members healthy, /m)
    expect(code).toBe(0)
  })
})

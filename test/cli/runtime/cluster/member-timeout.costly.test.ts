// Tests that the time which a member has to respond suits the distance and the flags. The distance
// is simulated without waiting: a call fails if its deadline is shorter than its round trips.
import { describe, expect, test } from 'vitest'
import { type ConnectOptions, connect } from '../../../../src/connection/connect.js'
import { ConnectionError } from '../../../../src/connection/errors.js'
import { ContextError } from '../../../../src/platform/abort/context-error.js'
import { MemberListResponse, StatusResponse } from '../../../../src/protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../../../src/protocol/etcd/rpc-errors.js'
import { longTimeoutEnv, type RunOptions, run } from '../../../support/cli/run.js'
import { skippingClock } from '../../../support/clocks/skipping-clock.js'
import { ignoreStalls } from '../../../support/clocks/stalls.js'
import { startEmbedded } from '../../../support/servers/embedded.js'

ignoreStalls()

type Deadline = { deadlineMs: number }

const members = ['1', '2', '3'].map((ID) => {
  return { ID, name: `m${ID}`, clientURLs: [`http://m${ID}.invalid:2379`] }
})
const endpointsFlag = `--endpoints=${members.flatMap(({ clientURLs }) => clientURLs)}`

interface Setting {
  readonly roundTripMs: number
  /** The ID of a member that never responds. */
  readonly deadId?: string
  readonly hasSeveralClusters?: boolean
  readonly env?: Record<string, string>
}

/** Runs a command on stubs of `members`, whose first response takes three round trips. */
async function runAt(args: readonly string[], setting: Setting) {
  const { roundTripMs, deadId, hasSeveralClusters, env = {} } = setting
  const deadlinesOfDead: number[] = []
  const needsUser = args.includes('--user=root:pw')
  function connection({ endpoints, user, dialTimeoutMs }: ConnectOptions) {
    const ID = /m(\d)/.exec(endpoints[0] ?? '')?.[1] ?? ''
    if (user !== undefined && dialTimeoutMs < 4 * roundTripMs)
      throw new ConnectionError('no login', { cause: new ContextError('deadlineExceeded') })
    let connectingMs = user === undefined ? 3 * roundTripMs : 0
    async function respond<T>({ deadlineMs }: Deadline, response: T): Promise<T> {
      const neededMs = ID === deadId ? Number.POSITIVE_INFINITY : connectingMs || roundTripMs
      connectingMs = Math.max(0, connectingMs - deadlineMs)
      if (deadlineMs < neededMs) throw new ContextError('deadlineExceeded')
      if (needsUser && user === undefined) throw new EtcdError('userEmpty')
      return response
    }
    const header = { member_id: ID, cluster_id: hasSeveralClusters ? ID : '7' }
    const status = StatusResponse.fromPartial({ header, leader: '1', dbSizeQuota: '1000' })
    return {
      get roundTripMs() {
        return connectingMs === 0 && ID !== deadId ? roundTripMs : undefined
      },
      kv: { range: (_: unknown, call: Deadline) => respond(call, {}) },
      cluster: {
        memberList: (_: unknown, call: Deadline) =>
          respond(call, MemberListResponse.fromPartial({ members })),
      },
      maintenance: {
        status(call: Deadline) {
          if (ID === deadId) deadlinesOfDead.push(call.deadlineMs)
          return respond(call, status)
        },
      },
    }
  }
  const result = await run([endpointsFlag, ...args], { clock: skippingClock(), connection, env })
  return { ...result, deadlinesOfDead }
}

describe.each([300, 600, 900])('at a round trip of %i ms', (roundTripMs) => {
  test.each([[[]], [['--user=root:pw']], [['--wait=10s']]])('status %j succeeds', async (flags) => {
    const { code, stdout } = await runAt(['status', ...flags], { roundTripMs })
    expect(`${stdout}`).toContain('3 of 3 members healthy')
    expect(code).toBe(0)
  })

  test('endpoints of several clusters are rejected', async () => {
    const { stderr } = await runAt(['role', 'add', 'r'], { roundTripMs, hasSeveralClusters: true })
    expect(stderr).toContain('nothing was changed: the endpoints belong to 3 clusters')
  })
})

test.each<[string, string[], Setting, string]>([
  ['a near cluster', [], { roundTripMs: 50 }, '0.8s'],
  ['a distant cluster', [], { roundTripMs: 300 }, '2.4s'],
  ['--command-timeout', ['--command-timeout=9s'], { roundTripMs: 300 }, '9s'],
  ['only its variable', [], { roundTripMs: 50, env: longTimeoutEnv }, '0.8s'],
  ['--timeout', ['--timeout=1s', '--command-timeout=9s'], { roundTripMs: 300 }, '1s'],
])('the limit of a dead member with %s', async (_, flags, setting, limit) => {
  const { stdout } = await runAt(['status', ...flags], { ...setting, deadId: '3' })
  expect(`${stdout}`).toContain(`no response within ${limit}\n2 of 3 members healthy`)
})

test('a dead member of a near cluster is queried once', async () => {
  const { deadlinesOfDead } = await runAt(['status'], { roundTripMs: 110, deadId: '3' })
  expect(deadlinesOfDead).toEqual([800])
})

/** Opens a real connection that reports a round trip of 900 ms, and needs three for a status. */
const connectFromAfar: RunOptions['connection'] = async (options, deps) => {
  const connection = await connect(options, deps)
  const maintenance = Object.create(connection.maintenance, {
    status: {
      value: (call: Deadline) =>
        call?.deadlineMs < 2700
          ? Promise.reject(new ContextError('deadlineExceeded'))
          : connection.maintenance.status(call),
    },
  })
  return { ...connection, maintenance, roundTripMs: 900 }
}

test.each([[['doctor']], [['top', '--for=1ms']]])(
  '%j finds no fault in a distant member',
  async (args) => {
    await using server = await startEmbedded({ storage: 'memory' })
    const { code, stdout } = await run([`--endpoints=${server.endpoint}`, ...args, '-w', 'json'], {
      connection: connectFromAfar,
    })
    expect(`${stdout}`).not.toMatch(/noMajority|memberDown/)
    expect(code).toBe(0)
  },
)

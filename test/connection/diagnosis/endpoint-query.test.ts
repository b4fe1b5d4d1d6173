// These tests query one member on a manual clock. A member that has responded is waited for and
// gets one login. A member that is silent or has no leader is reported early.
import { expect, onTestFinished, test } from 'vitest'
// The connection loads these lazily, which would take an unknown number of turns of the event loop.
import '../../../src/connection/codecs/auth.js'
import '../../../src/connection/codecs/cluster.js'
import '../../../src/connection/codecs/maintenance.js'
import '../../../src/connection/auth/token-check.js'
import {
  identifyEndpoint,
  queryEndpoint,
} from '../../../src/connection/diagnosis/endpoint-query.js'
import * as rpc from '../../../src/protocol/etcd/gen/rpc.js'
import { connected } from '../../support/clients/connecting.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'
import { startFakeServer, status } from '../../support/servers/fake-server.js'
import { timeUntil } from '../pass-time.js'

const never = 1e9

/** A member with `loginMs` needs a user. */
async function startMember({ loginMs = 0, listMs = 0, statusMs = 0, hasLeader = true, ID = '1' }) {
  const clock = createManualClock()
  const method =
    (codec, delayMs: number, response: object, { needsUser = loginMs > 0 } = {}) =>
    async (_request, { metadata }) => {
      if (metadata.hasleader && !hasLeader) throw status('unavailable', 'etcdserver: no leader')
      if (needsUser && !metadata.token)
        throw status('invalidArgument', 'etcdserver: user name is empty')
      if (delayMs > 0)
        await new Promise<void>((end) => delayMs < never && clock.after(delayMs, end))
      return codec.encode(codec.fromPartial({ header: { cluster_id: '7' }, ...response })).finish()
    }
  const open = { needsUser: false }
  const server = await startFakeServer({
    clock: createManualClock(),
    unary: {
      'Auth/Authenticate': method(rpc.AuthenticateResponse, loginMs, { token: 'a.b.c' }, open),
      'KV/Txn': method(rpc.TxnResponse, 0, {}, open),
      'Cluster/MemberList': method(rpc.MemberListResponse, listMs, { members: [{ ID }] }),
      'Maintenance/Status': method(rpc.StatusResponse, statusMs, { leader: '1' }),
    },
  })
  onTestFinished(() => server[Symbol.asyncDispose]())
  const { endpoint } = server
  const user = { name: 'root', password: 'secret' }
  const deps = {
    open: (overrides) => connected(endpoint, { user, keepaliveTimeMs: 0, ...overrides }, { clock }),
    clock,
    timeoutMs: 800,
    slowTimeoutMs: 5000,
  }
  return {
    query: () => timeUntil(clock, queryEndpoint(endpoint, deps)),
    identify: () => timeUntil(clock, identifyEndpoint(endpoint, deps)),
    countLogins: () => server.calls.filter(({ path }) => path.endsWith('/Authenticate')).length,
  }
}

test.each([
  [{ statusMs: 3000 }, 0],
  [{ listMs: 600, statusMs: 3000 }, 0],
  [{ loginMs: 3000 }, 1],
  [{ loginMs: 3000, statusMs: 3000 }, 1],
])('waits for a member with %j', async (setting, loginCount) => {
  const { query, countLogins } = await startMember(setting)
  expect((await query()).value.result?.status.leader).toBe('1')
  expect(countLogins()).toBe(loginCount)
})

test.each([
  ['a silent member', { listMs: never, statusMs: never }, 800],
  ['a proxy that lists itself', { ID: '0', statusMs: never }, 800],
  ['a member whose status hangs', { statusMs: never }, 5000],
])('gives up on %s', async (_, setting, elapsedMs) => {
  const { query } = await startMember(setting)
  expect(await query()).toMatchObject({ elapsedMs, value: { error: { code: 'deadlineExceeded' } } })
})

test.each([
  [true, 5000],
  [false, 1600],
])('gives up on a login (with a leader: %s) within %i ms', async (hasLeader, limitMs) => {
  const { query, countLogins } = await startMember({ loginMs: never, hasLeader })
  const { value, elapsedMs } = await query()
  expect(value.error).toMatchObject({ code: 'loginTimeout', hasLeader })
  expect(Math.round(elapsedMs)).toBeLessThanOrEqual(limitMs)
  expect(countLogins()).toBe(1)
})

test('finds the cluster without a login', async () => {
  const { identify, countLogins } = await startMember({ loginMs: 3000 })
  expect([(await identify()).value.clusterId, countLogins()]).toEqual(['7', 0])
})

test('does not wait long for the cluster of a member without a leader', async () => {
  const { identify } = await startMember({ loginMs: never, hasLeader: false })
  expect(Math.round((await identify()).elapsedMs)).toBeLessThanOrEqual(1600)
})

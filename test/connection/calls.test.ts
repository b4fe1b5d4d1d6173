// Tests unary calls of the connection layer against a scripted server: retries, deadlines,
// authentication and size limits.

import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { expect, test } from 'vitest'
import { connect } from '../../src/connection/connect.js'
import { systemRandom } from '../../src/platform/random.js'
import { Secret } from '../../src/platform/secret.js'
import {
  AuthenticateResponse,
  LeaseGrantResponse,
  MemberUpdateRequest,
  MemberUpdateResponse,
  PutResponse,
  RangeRequest,
  RangeResponse,
} from '../../src/protocol/etcd/gen/rpc.js'
import { MemberUrlError } from '../../src/protocol/etcd/member-url.js'
import { toClientError } from '../../src/sdk/client/errors.js'
import {
  connected,
  defaults,
  failure,
  onManualClock,
  untilUnreachable,
} from '../support/clients/connecting.js'
import { createManualClock } from '../support/clocks/manual-clock.js'
import { frozenClock } from '../support/clocks/timeout-clocks.js'
import { freePorts } from '../support/network/free-ports.js'
import { loopbackTurn } from '../support/network/loopback-turn.js'
import { respondInOrder, startFakeServer, status } from '../support/servers/fake-server.js'
import { timeUntil } from './pass-time.js'

const key = Buffer.from('k')
const empty = RangeResponse.encode(RangeResponse.fromPartial({ count: '7' })).finish()
const put = PutResponse.encode(PutResponse.fromPartial({})).finish()
const unavailable = status('unavailable', 'etcdserver: request timed out')
const noLeader = status('unavailable', 'etcdserver: no leader')

/** A login or a call that is slow would otherwise be sent again, and counted twice. */
const withoutTimeouts = { clock: frozenClock }

const tokenResponse = (token: string) =>
  AuthenticateResponse.encode(AuthenticateResponse.fromPartial({ token })).finish()

test('a call sends the API version and its own metadata', async () => {
  await using server = await startFakeServer({ unary: { 'KV/Range': respondInOrder(empty) } })
  await using connection = await connected(server.endpoint)
  expect((await connection.kv.range({ key }, { metadata: { own: 'mine' } })).count).toBe('7')
  expect(server.calls[0]?.metadata).toMatchObject({ 'client-api-version': '3.7', own: 'mine' })
})

test('a malformed member URL is never sent, and a valid one is trimmed', async () => {
  const updated = MemberUpdateResponse.encode(MemberUpdateResponse.fromPartial({})).finish()
  const requests: MemberUpdateRequest[] = []
  await using server = await startFakeServer({
    unary: {
      'Cluster/MemberUpdate': (request) => {
        requests.push(MemberUpdateRequest.decode(request))
        return updated
      },
    },
  })
  await using connection = await connected(server.endpoint)
  const { cluster } = connection
  for (const peerURLs of [['http://127.0.0.1:238O'], ['http://a:1', 'http://a b:1'], []]) {
    await expect(cluster.memberUpdate({ ID: '1', peerURLs })).rejects.toThrow(MemberUrlError)
    await expect(cluster.memberAdd({ peerURLs })).rejects.toThrow(MemberUrlError)
  }
  await cluster.memberUpdate({ ID: '1', peerURLs: ['http://a:1', ' http://b:1'] })
  expect(requests).toEqual([{ ID: '1', peerURLs: ['http://a:1', 'http://b:1'] }])
  expect(server.calls).toHaveLength(1)
})

test('a read is retried while the server is briefly unavailable', async () => {
  const handler = respondInOrder(unavailable, unavailable, empty)
  await using server = await startFakeServer({ unary: { 'KV/Range': handler } })
  await using connection = await connected(server.endpoint)
  expect((await connection.kv.range({ key })).count).toBe('7')
  expect(server.calls).toHaveLength(3)
})

test('a write that the server may have processed is not retried', async () => {
  await using server = await startFakeServer({
    unary: { 'KV/Put': respondInOrder(unavailable, put) },
  })
  await using connection = await connected(server.endpoint)
  const error = await failure(connection.kv.put({ key }))
  expect(error.message).toBe('etcdserver: request timed out')
  expect(server.calls).toHaveLength(1)
})

test('a write that is rejected for lack of a leader is retried until its deadline', async () => {
  const rejections = Array(200).fill(noLeader)
  await using server = await startFakeServer({
    unary: { 'KV/Put': respondInOrder(...rejections, put) },
  })
  const { connection, clock } = await onManualClock(server.endpoint)
  await using _closing = connection
  const [long, short] = [3_600_000, 1000].map((deadlineMs) => {
    return connection.kv.put({ key }, { deadlineMs }).catch((error: Error) => error)
  })
  let isSettled = false
  void long?.finally(() => {
    isSettled = true
  })
  while (!isSettled) {
    await loopbackTurn()
    if (clock.pending().some((ms) => ms <= 500)) clock.advance(100)
  }
  expect(await long).not.toBeInstanceOf(Error)
  const reason = expect.objectContaining({ message: 'etcdserver: no leader' })
  expect(await short).toMatchObject({ message: 'context deadline exceeded', cause: reason })
  expect(server.calls.every(({ metadata }) => metadata.hasleader === 'true')).toBe(true)
})

test('defragmentation and reads need no leader', async () => {
  const unary = {
    'KV/Range': respondInOrder(empty),
    'Maintenance/Defragment': respondInOrder(Buffer.alloc(0)),
  }
  await using server = await startFakeServer({ unary })
  await using connection = await connected(server.endpoint)
  await connection.kv.range({ key })
  await connection.maintenance.defragment()
  expect(server.calls.map(({ metadata }) => metadata.hasleader)).toEqual([undefined, undefined])
})

const oldRevision = status('invalidArgument', 'etcdserver: revision of auth store is old')

test('a stale auth revision is retried without a token, but not with a user-supplied token', async () => {
  await using server = await startFakeServer({
    unary: { 'KV/Put': respondInOrder(oldRevision, put) },
  })
  await using connection = await connected(server.endpoint)
  await connection.kv.put({ key })
  expect(server.calls).toHaveLength(2)
  await using other = await startFakeServer({
    unary: { 'KV/Put': respondInOrder(oldRevision, put) },
  })
  await using withToken = await connected(other.endpoint, { token: 'made.elsewhere' })
  expect((await failure(withToken.kv.put({ key }))).message).toBe(oldRevision.details)
})

test('a lease grant is retried like a read, as in etcdctl', async () => {
  const granted = LeaseGrantResponse.encode(LeaseGrantResponse.fromPartial({ ID: '5' })).finish()
  const handler = respondInOrder(unavailable, granted)
  await using server = await startFakeServer({ unary: { 'Lease/LeaseGrant': handler } })
  await using connection = await connected(server.endpoint)
  expect((await connection.lease.leaseGrant({ TTL: '60' })).ID).toBe('5')
})

test('retries stop at the deadline of the call', async () => {
  await using server = await startFakeServer({ unary: { 'KV/Range': respondInOrder(unavailable) } })
  const { connection, clock } = await onManualClock(server.endpoint)
  await using _closing = connection
  let isSettled = false
  const failed = failure(connection.kv.range({ key }, { deadlineMs: 1_000 })).finally(() => {
    isSettled = true
  })
  // The retry delay is 25 ms with 10% jitter.
  while (!isSettled) {
    if (clock.pending().some((ms) => ms < 28)) clock.advance(28)
    await new Promise(setImmediate)
  }
  expect((await failed).message).toBe('context deadline exceeded')
  expect(server.calls.length).toBeGreaterThan(1)
  expect(server.calls.length).toBeLessThan(1_000 / 28 + 2)
})

test('a deadline of 0 expires before anything is sent', async () => {
  await using server = await startFakeServer({ unary: { 'KV/Range': respondInOrder(empty) } })
  await using connection = await connected(server.endpoint)
  const error = await failure(connection.kv.range({ key }, { deadlineMs: 0 }))
  expect(error.message).toBe('context deadline exceeded')
  expect(server.calls).toHaveLength(0)
})

test('an unreachable server yields a deadline error with the connect error as its cause', async () => {
  const [port] = await freePorts(1)
  const { connection, clock } = await onManualClock(`127.0.0.1:${port}`)
  await using _closing = connection
  const failed = failure(connection.kv.range({ key }, { deadlineMs: 5_000 }))
  await untilUnreachable(clock)
  clock.advance(5_000)
  const error = await failed
  expect(error.message).toBe('context deadline exceeded')
  expect(String(error.cause)).toContain('connection refused')
})

test('an invalid endpoint fails immediately with the deadline error message', async () => {
  await using connection = await connected('localhost')
  const error = await failure(connection.kv.range({ key }))
  expect(error.message).toBe('context deadline exceeded')
  expect(String(error.cause)).toContain('endpoint "localhost" has no port')
})

test('an aborted call fails with "context canceled"', async () => {
  let reach = (): void => {}
  const reached = new Promise<void>((resolve) => {
    reach = resolve
  })
  await using server = await startFakeServer({
    unary: {
      'KV/Range': async () => {
        reach()
        return new Promise<never>(() => {})
      },
    },
  })
  await using connection = await connected(server.endpoint)
  const controller = new AbortController()
  const failed = failure(connection.kv.range({ key }, { signal: controller.signal }))
  await reached
  controller.abort()
  expect((await failed).message).toBe('context canceled')
})

test('a user name and password are exchanged for a token that later calls send', async () => {
  await using server = await startFakeServer({
    unary: {
      'Auth/Authenticate': respondInOrder(tokenResponse('t.1')),
      'KV/Range': respondInOrder(empty),
    },
  })
  const user = { name: 'root', password: 'secret' }
  await using connection = await connected(server.endpoint, { user }, withoutTimeouts)
  await connection.kv.range({ key })
  expect(server.calls.map((call) => [call.path, call.metadata.token])).toEqual([
    ['/etcdserverpb.Auth/Authenticate', undefined],
    ['/etcdserverpb.KV/Range', 't.1'],
  ])
})

test.each([
  ['unauthenticated', 'etcdserver: invalid auth token'],
  ['invalidArgument', 'etcdserver: revision of auth store is old'],
  ['invalidArgument', 'etcdserver: user name is empty'],
] as const)('%s %s: the token is renewed and even a write is retried', async (code, text) => {
  await using server = await startFakeServer({
    unary: {
      'Auth/Authenticate': respondInOrder(tokenResponse('old'), tokenResponse('new')),
      'KV/Put': respondInOrder(status(code, text), put),
    },
  })
  const user = { name: 'root', password: 'secret' }
  await using connection = await connected(server.endpoint, { user }, withoutTimeouts)
  await connection.kv.put({ key })
  expect(server.calls.map((call) => call.metadata.token)).toEqual([
    undefined,
    'old',
    undefined,
    'new',
  ])
})

test('concurrent calls with an expired token share one renewal', async () => {
  let valid = 'old'
  const checkToken = (_request: Buffer, { metadata }: { metadata: { token?: string } }) => {
    if (metadata.token !== valid) throw status('unauthenticated', 'etcdserver: invalid auth token')
    return empty
  }
  await using server = await startFakeServer({
    unary: {
      'Auth/Authenticate': respondInOrder(tokenResponse('old'), tokenResponse('new')),
      'KV/Range': checkToken,
    },
  })
  const user = { name: 'root', password: 'secret' }
  await using connection = await connected(server.endpoint, { user }, withoutTimeouts)
  valid = 'new'
  await Promise.all(Array.from({ length: 20 }, () => connection.kv.range({ key })))
  const logins = server.calls.filter(({ path }) => path.endsWith('Authenticate'))
  expect(logins).toHaveLength(2)
})

test('connections to members share a login, and log in again only where the token is rejected', async () => {
  const member = (token: string) =>
    startFakeServer({
      unary: {
        'Auth/Authenticate': respondInOrder(tokenResponse(token)),
        'KV/Put'(_request, { metadata }) {
          if (metadata.token === token) return put
          throw status('unauthenticated', 'etcdserver: invalid auth token')
        },
      },
    })
  await using first = await member('a')
  await using second = await member('a')
  await using other = await member('b')
  const user = { name: 'root', password: new Secret('secret') }
  const deps = { ...withoutTimeouts, sharedLogin: {} }
  const putAt = async ({ endpoint }: typeof first): Promise<void> => {
    await using connection = await connected(endpoint, { user, isPinned: true }, deps)
    await connection.kv.put({ key })
  }
  await Promise.all([first, second].map(putAt))
  await putAt(other)
  const logins = (server: typeof first) =>
    server.calls.filter(({ path }) => path.endsWith('Authenticate')).length
  expect(logins(first) + logins(second)).toBe(1)
  expect(logins(other)).toBe(1)
})

test('an expired token is renewed once for all connections of its user', async () => {
  let token = 'old'
  await using server = await startFakeServer({
    unary: {
      'Auth/Authenticate': () => tokenResponse(token),
      'KV/Range'(_request, { metadata }) {
        if (metadata.token === token) return empty
        throw status('unauthenticated', 'etcdserver: invalid auth token')
      },
    },
  })
  const user = { name: 'root', password: new Secret('secret') }
  const deps = { ...withoutTimeouts, sharedLogin: {} }
  await using first = await connected(server.endpoint, { user }, deps)
  await using second = await connected(server.endpoint, { user }, deps)
  token = 'new'
  await Promise.all([first, second].map(({ kv }) => kv.range({ key })))
  const logins = server.calls.filter(({ path }) => path.endsWith('Authenticate'))
  expect(logins).toHaveLength(2)
})

test('a new connection does not reuse an old shared login', async () => {
  await using server = await startFakeServer({
    unary: { 'Auth/Authenticate': () => tokenResponse('token') },
  })
  const clock = createManualClock()
  const user = { name: 'root', password: new Secret('secret') }
  const sharedLogin = {}
  const options = { ...defaults, endpoints: [server.endpoint], user }
  for (const elapsedMs of [0, 1000, 10_000]) {
    clock.advance(elapsedMs)
    await (await connect(options, { clock, random: systemRandom, sharedLogin })).close()
  }
  expect(server.calls).toHaveLength(2)
})

test('a slow login is shared for longer, and the next one is waited for', async () => {
  const clock = createManualClock()
  await using server = await startFakeServer({
    unary: {
      'Auth/Authenticate': () =>
        new Promise((resolve) => clock.after(3000, () => resolve(tokenResponse('token')))),
    },
  })
  const user = { name: 'root', password: new Secret('secret') }
  const deps = { clock, sharedLogin: {} }
  const logIn = async () => (await connected(server.endpoint, { user }, deps)).close()
  await timeUntil(clock, logIn())
  clock.advance(50_000)
  await timeUntil(clock, logIn())
  expect(server.calls).toHaveLength(1)
  clock.advance(10_000)
  await timeUntil(clock, Promise.all([logIn(), logIn(), logIn()]))
  expect(server.calls).toHaveLength(2)
})

test('a shared login that one member rejects is retried on another member', async () => {
  const refused = status('unavailable', 'etcdserver: rpc not supported for learner')
  await using learner = await startFakeServer({
    unary: { 'Auth/Authenticate': respondInOrder(refused) },
  })
  await using voter = await startFakeServer({
    unary: {
      'Auth/Authenticate': respondInOrder(tokenResponse('t')),
      'KV/Range': respondInOrder(empty),
    },
  })
  const user = { name: 'root', password: new Secret('secret') }
  const deps = { ...withoutTimeouts, sharedLogin: {} }
  const [failed, connection] = await Promise.all([
    failure(connected(learner.endpoint, { user }, deps)),
    connected(voter.endpoint, { user }, deps),
  ])
  await using _ = connection
  expect(failed.message).toBe('etcdserver: rpc not supported for learner')
  expect((await connection.kv.range({ key })).count).toBe('7')
})

test('a login that hangs on one member does not block other connections', async () => {
  await using silent = await startFakeServer({
    unary: { 'Auth/Authenticate': () => new Promise(() => {}) },
  })
  await using healthy = await startFakeServer({
    unary: {
      'Auth/Authenticate': respondInOrder(tokenResponse('t')),
      'KV/Range': respondInOrder(empty),
    },
  })
  const user = { name: 'root', password: new Secret('secret') }
  const sharedLogin = {}
  const controller = new AbortController()
  const clock = createManualClock()
  const open = ({ endpoint }: typeof healthy) =>
    connect(
      { ...defaults, endpoints: [endpoint], user, isPinned: true },
      { clock, random: systemRandom, signal: controller.signal, sharedLogin },
    )
  const stalledLogin = failure(open(silent))
  const opening = open(healthy)
  while (!clock.pending().some((ms) => ms <= 1000)) await new Promise(setImmediate)
  clock.advance(1000)
  const connection = await opening
  expect((await connection.kv.range({ key })).count).toBe('7')
  controller.abort()
  expect((await stalledLogin).message).toBe('context canceled')
  await connection.close()
})

test('credentials are ignored if authentication is not enabled', async () => {
  const off = status('failedPrecondition', 'etcdserver: authentication is not enabled')
  await using server = await startFakeServer({
    unary: { 'Auth/Authenticate': respondInOrder(off), 'KV/Range': respondInOrder(empty) },
  })
  const user = { name: 'root', password: 'secret' }
  await using connection = await connected(server.endpoint, { user }, withoutTimeouts)
  await connection.kv.range({ key })
  expect(server.calls.at(-1)?.metadata.token).toBeUndefined()
})

test.each([
  [{ name: 'root', password: '' }, undefined],
  [{ name: 'root', password: 'secret' }, 'ready'],
])('user %j with the token %j sends no Authenticate request', async (user, token) => {
  await using server = await startFakeServer({ unary: { 'KV/Range': respondInOrder(empty) } })
  await using connection = await connected(server.endpoint, { user, token })
  await connection.kv.range({ key })
  expect(server.calls.map(({ metadata }) => metadata.token)).toEqual([token])
})

test('a wrong password is a ConnectionError', async () => {
  const text = 'etcdserver: authentication failed, invalid user ID or password'
  const refused = status('invalidArgument', text)
  await using server = await startFakeServer({
    unary: { 'Auth/Authenticate': respondInOrder(refused) },
  })
  const user = { name: 'root', password: 'wrong' }
  const error = await failure(connected(server.endpoint, { user }, withoutTimeouts))
  expect(error).toMatchObject({ name: 'ConnectionError', exitCode: 2, message: text })
})

test('the dial timeout also limits authentication', async () => {
  const [port] = await freePorts(1)
  const user = { name: 'root', password: 'secret' }
  const error = await failure(connected(`127.0.0.1:${port}`, { user, dialTimeoutMs: 100 }))
  expect(error).toMatchObject({ exitCode: 2, message: 'context deadline exceeded' })
})

test('a receive limit below the send limit is a connection error', async () => {
  const limits = { maxSendBytes: 20, maxReceiveBytes: 10 }
  expect(await failure(connected('127.0.0.1:1', limits))).toMatchObject({
    exitCode: 2,
    message: 'gRPC message recv limit (10 bytes) must be greater than send limit (20 bytes)',
  })
})

test('a request over the send limit is rejected before it is sent', async () => {
  await using server = await startFakeServer({ unary: { 'KV/Put': respondInOrder(put) } })
  await using connection = await connected(server.endpoint, { maxSendBytes: 10 })
  const error = await failure(connection.kv.put({ key, value: Buffer.alloc(100) }))
  expect(error.message).toBe(
    'rpc error: code = ResourceExhausted desc = trying to send message larger than max (105 vs. 10)',
  )
  expect(server.calls).toHaveLength(0)
})

test('enum names are sent as numbers, whether spelled as in etcd3 or as in etcd', async () => {
  let request: RangeRequest | undefined
  await using server = await startFakeServer({
    unary: {
      'KV/Range': (bytes) => {
        request = RangeRequest.decode(bytes)
        return empty
      },
    },
  })
  await using connection = await connected(server.endpoint)
  // Users of the etcd3 package pass enum names. The cast is needed because our types accept only
  // numbers.
  const named = { key, sort_order: 'Descend', sort_target: 'MOD' } as unknown as { key: Buffer }
  await connection.kv.range(named)
  expect(request).toMatchObject({ sort_order: 2, sort_target: 3 })
})

test('rangeRaw() returns the response bytes unchanged', async () => {
  await using server = await startFakeServer({ unary: { 'KV/Range': respondInOrder(empty) } })
  await using connection = await connected(server.endpoint)
  expect((await connection.rangeRaw({ key })).equals(empty)).toBe(true)
})

test.each([
  ['a member without leader', noLeader, 'range'],
  ['a member without leader', noLeader, 'put'],
  ['a learner', status('unavailable', 'etcdserver: rpc not supported for learner'), 'put'],
] as const)('a call that %s rejects moves to another endpoint', async (_who, rejection, method) => {
  const rejectingHandler = respondInOrder(rejection)
  const handlers = { 'KV/Range': rejectingHandler, 'KV/Put': rejectingHandler }
  await using first = await startFakeServer({ unary: handlers })
  await using second = await startFakeServer({
    unary: { 'KV/Range': respondInOrder(empty), 'KV/Put': respondInOrder(put) },
  })
  await using connection = await connected([first.endpoint, second.endpoint], {}, withoutTimeouts)
  await connection.kv[method]({ key })
  await connection.kv[method]({ key })
  expect(first.calls.length).toBeLessThanOrEqual(1)
  expect(second.calls).toHaveLength(2)
})

test('a server that never responds yields a deadline error', async () => {
  await using silent = await startSilentServer()
  await using connection = await connected(silent.endpoint)
  for (const method of ['range', 'put'] as const) {
    const error = await failure(connection.kv[method]({ key }, { deadlineMs: 100 }))
    expect(error.message).toBe('context deadline exceeded')
  }
  const user = { name: 'root', password: 'secret' }
  const refused = await failure(connected(silent.endpoint, { user, dialTimeoutMs: 100 }))
  expect(refused).toMatchObject({ exitCode: 2, message: 'context deadline exceeded' })
})

test('TLS to a plaintext server yields a deadline error that explains the mismatch', async () => {
  await using server = await startFakeServer({ unary: { 'KV/Range': respondInOrder(empty) } })
  const { connection, clock } = await onManualClock(`https://${server.endpoint}`)
  await using _closing = connection
  const failed = failure(connection.kv.range({ key }, { deadlineMs: 5_000 }))
  await untilUnreachable(clock)
  clock.advance(5_000)
  const error = await failed
  expect(error.message).toBe('context deadline exceeded')
  expect(server.calls).toHaveLength(0)
  // This is the error that a program using the client library receives.
  const callInfo = { label: 'get "k"', endpoints: [server.endpoint], timeoutMs: 5_000 }
  expect(toClientError(error, callInfo)).toMatchObject({
    message: expect.stringMatching(/^get "k": no response from .* within 5 s: .*does not use TLS/),
  })
})

test('closing the connection fails the calls in flight', async () => {
  await using silent = await startSilentServer()
  await using connection = await connected(silent.endpoint)
  const failed = failure(connection.kv.range({ key }))
  await connection.close()
  expect((await failed).message).toContain('client connection is closing')
})

/** Starts a server that accepts connections and never responds. */
async function startSilentServer(): Promise<{ endpoint: string } & AsyncDisposable> {
  const sockets = new Set<Socket>()
  const server = createServer((socket) => void sockets.add(socket.on('error', () => {})))
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  return {
    endpoint: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    async [Symbol.asyncDispose]() {
      server.close()
      for (const socket of sockets) socket.destroy()
      await once(server, 'close')
    },
  }
}

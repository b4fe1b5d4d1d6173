// Tests, against a scripted server, that a login has the deadline and the retries of the call that
// needs it, and that a token which may be from before a restore is replaced.

import { expect, test } from 'vitest'
import { isAwaitingPassword, Login, waitForLogin } from '../../../src/connection/auth/login.js'
import type { ConnectDeps, Connection } from '../../../src/connection/connect.js'
// The connection loads this lazily, which would take an unknown number of turns of the event loop.
import '../../../src/connection/auth/token-check.js'
import { replaceCalls } from '../../../src/connection/channel/replace-calls.js'
import { Secret } from '../../../src/platform/secret.js'
import { AuthenticateResponse, WatchResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import type { Channel } from '../../../src/protocol/grpc/client/channel.js'
import { connected, failure } from '../../support/clients/connecting.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'
import { frozenClock } from '../../support/clocks/timeout-clocks.js'
import { startCuttingProxy } from '../../support/network/cutting-proxy.js'
import { freePorts } from '../../support/network/free-ports.js'
import {
  type FakeServer,
  startFakeServer,
  status,
  untilAborted,
} from '../../support/servers/fake-server.js'
import { passTime, timeUntil } from '../pass-time.js'

const key = Buffer.from('k')
const user = { name: 'root', password: 'secret' }
const noLeader = status('unavailable', 'etcdserver: no leader')
const timedOut = status('unavailable', 'etcdserver: request timed out')
const wrongPassword = status(
  'invalidArgument',
  'etcdserver: authentication failed, invalid user ID or password',
)
const never = new Promise<never>(() => {})

/**
 * Starts a server that gives these responses to logins, and then repeats the last. Like a restored
 * etcd, it never responds to a call whose token begins with `stale`.
 */
function startServer(...logins: readonly (string | Error | Promise<string>)[]) {
  let count = 0
  const respond = (_request: Buffer, { metadata }: FakeServer['calls'][number]) =>
    metadata.token?.startsWith('stale') ? never : Buffer.alloc(0)
  return startFakeServer({
    clock: createManualClock(),
    unary: {
      async 'Auth/Authenticate'() {
        const token = await logins[Math.min(count++, logins.length - 1)]
        if (token instanceof Error) throw token
        return AuthenticateResponse.encode({ header: undefined, token: token ?? '' }).finish()
      },
      'KV/Range': respond,
      'KV/Put': respond,
    },
    streams: {
      async 'Watch/Watch'(stream) {
        const created = WatchResponse.fromPartial({ created: true })
        if (!stream.metadata.token?.startsWith('stale'))
          await stream.write(WatchResponse.encode(created).finish())
        await untilAborted(stream)
      },
    },
  })
}

const connectLazily = ({ endpoint }: FakeServer, deps: Partial<ConnectDeps> = {}) =>
  connected(
    endpoint,
    { user, keepaliveTimeMs: 0 },
    { logsInLazily: true, clock: frozenClock, ...deps },
  )

/** Returns the method and the token of each call that the server has received. */
const callsOf = ({ calls }: FakeServer): string[] =>
  calls.map(({ path, metadata }) => `${path.split('/').at(-1)} ${metadata.token ?? ''}`.trim())

async function untilCalled(server: FakeServer, count: number): Promise<void> {
  while (server.calls.length < count) await new Promise(setImmediate)
}

test('a login that fails for a transient reason is retried, and the write is sent once', async () => {
  await using server = await startServer(noLeader, timedOut, 't')
  await using connection = await connectLazily(server)
  await connection.kv.put({ key })
  expect(callsOf(server)).toEqual(['Authenticate', 'Authenticate', 'Authenticate', 'Put t'])
})

test('a login without a response is retried only after a deadline has passed', async () => {
  await using server = await startServer(never, 't')
  const clock = createManualClock()
  await using connection = await connectLazily(server, { clock })
  const first = failure(connection.kv.put({ key }, { deadlineMs: 5000 }))
  await untilCalled(server, 1)
  const second = connection.kv.put({ key }, { deadlineMs: 60_000 })
  await passTime(clock, 4900)
  expect(callsOf(server)).toEqual(['Authenticate'])
  await timeUntil(clock, Promise.all([first, second]))
  expect(callsOf(server)).toEqual(['Authenticate', 'Authenticate', 'Put t'])
})

test('a call that times out during a login does not end the login of the others', async () => {
  let respond = (_token: string): void => {}
  await using server = await startServer(new Promise((resolve) => (respond = resolve)))
  const clock = createManualClock()
  await using connection = await connectLazily(server, { clock })
  const short = failure(connection.kv.put({ key }, { deadlineMs: 100 }))
  const long = connection.kv.range({ key })
  await untilCalled(server, 1)
  clock.advance(100)
  expect((await short).message).toBe('context deadline exceeded')
  respond('t')
  await long
  expect(callsOf(server)).toEqual(['Authenticate', 'Range t'])
})

test('a wrong password fails the call at once, and the next call logs in again', async () => {
  await using server = await startServer(wrongPassword, 't')
  await using connection = await connectLazily(server)
  expect(await failure(connection.kv.range({ key }))).toMatchObject({ code: 'authFailed' })
  await connection.kv.range({ key })
  expect(callsOf(server)).toEqual(['Authenticate', 'Authenticate', 'Range t'])
})

test('a token is replaced after a call with it got no response', async () => {
  await using server = await startServer('stale', 'new')
  const clock = createManualClock()
  await using connection = await connectLazily(server, { clock })
  const first = failure(connection.kv.put({ key }, { deadlineMs: 60_000 }))
  await untilCalled(server, 2)
  clock.advance(60_000)
  await first
  await connection.kv.put({ key })
  expect(callsOf(server)).toEqual(['Authenticate', 'Put stale', 'Authenticate', 'Put new'])
})

test('a given token is checked once, before the first call without a deadline', async () => {
  await using server = await startServer()
  const options = { token: 'abc.9', keepaliveTimeMs: 0 }
  await using connection = await connected(server.endpoint, options, { clock: frozenClock })
  await connection.kv.put({ key })
  await connection.kv.put({ key })
  expect(callsOf(server)).toEqual(['Range abc.9', 'Put abc.9', 'Put abc.9'])
})

test.each(['Range', 'Watch'])(
  'a %s without a deadline replaces a token that hangs',
  async (kind) => {
    await using server = await startServer('stale.9', 'new')
    const clock = createManualClock()
    await using connection = await connectLazily(server, { clock })
    const result: Promise<unknown> =
      kind === 'Range'
        ? connection.kv.range({ key })
        : connection.watch({ key })[Symbol.asyncIterator]().next()
    await untilCalled(server, 2)
    await timeUntil(clock, result)
    // The reads of the token check are left out.
    expect(callsOf(server).filter((_, at, all) => at < 2 || at >= all.length - 2)).toEqual([
      'Authenticate',
      `${kind} stale.9`,
      'Authenticate',
      `${kind} new`,
    ])
  },
)

/** Returns the calls that a read makes after the network connection was lost. */
async function readAfterReconnect(server: FakeServer): Promise<string[]> {
  const port = Number(server.endpoint.split(':')[1])
  await using proxy = await startCuttingProxy({ target: { host: '127.0.0.1', port } })
  let channel: Channel | undefined
  const deps = { clock: frozenClock, wrapChannel: (opened: Channel) => (channel = opened) }
  await using connection = await connected(`127.0.0.1:${proxy.port}`, { user }, deps)
  proxy.cut()
  // The client is idle when it notices the loss, so no call fails because of it.
  while (channel?.disconnectCount === 0) await new Promise(setImmediate)
  await connection.kv.range({ key })
  return callsOf(server).slice(1)
}

test('a token is replaced after a reconnect', async () => {
  await using server = await startServer('old', 'new')
  expect(await readAfterReconnect(server)).toEqual(['Authenticate', 'Range new'])
})

test('a password that has changed since the last login is reported as wrong', async () => {
  await using server = await startServer('old', wrongPassword)
  expect(await failure(readAfterReconnect(server))).toMatchObject({ code: 'authFailed' })
})

test('a password command has a minute to print the new password', async () => {
  const clock = createManualClock()
  const password = new Secret('old')
  let isChanged = false
  const login = new Login({
    endpoints: [],
    isPinned: false,
    user: { name: 'root', password, refreshPassword: async () => password },
    clock,
    shared: {},
    async send() {
      if (isChanged) throw status('invalidArgument', wrongPassword.details)
      return Buffer.from(AuthenticateResponse.encode({ header: undefined, token: 't' }).finish())
    },
    getLossCount: () => 0,
  })
  await login.attemptFor()
  isChanged = true
  const isAwaiting = async () => isAwaitingPassword(await failure(login.attemptFor()))
  expect(await isAwaiting()).toBe(true)
  clock.advance(59_999)
  expect(await isAwaiting()).toBe(true)
  clock.advance(1)
  expect(await isAwaiting()).toBe(false)
})

test('without a leader, a read after a reconnect uses the old token', async () => {
  await using server = await startServer('old', noLeader)
  expect(await readAfterReconnect(server)).toEqual(['Authenticate', 'Range old'])
})

test.each([
  ['outlasts a transient failure of its login', timedOut, ''],
  ['is canceled if the password is wrong', wrongPassword, wrongPassword.details],
])('a watch %s', async (_what, error, reason) => {
  await using server = await startServer(error, 't')
  await using connection = await connectLazily(server)
  const { value } = await connection.watch({ key })[Symbol.asyncIterator]().next()
  expect(value).toMatchObject({ created: reason === '', cancel_reason: reason })
})

const authOff = status('failedPrecondition', 'etcdserver: authentication is not enabled')
const denied = status('permissionDenied', 'etcdserver: permission denied')

/** Starts a server that denies calls and watches unless they have the token `good`. */
function startDenyingServer(...logins: readonly (string | Error)[]) {
  let count = 0
  return startFakeServer({
    unary: {
      'Auth/Authenticate'() {
        const token = logins[Math.min(count++, logins.length - 1)] ?? ''
        if (token instanceof Error) throw token
        return AuthenticateResponse.encode({ header: undefined, token }).finish()
      },
      'KV/Put'(_request, { metadata }) {
        if (metadata.token !== 'good') throw denied
        return Buffer.alloc(0)
      },
    },
    streams: {
      async 'Watch/Watch'(stream) {
        const rejection = { canceled: true, watch_id: '-1', cancel_reason: denied.details }
        const isDenied = stream.metadata.token !== 'good'
        const created = WatchResponse.fromPartial({ created: true, ...(isDenied && rejection) })
        await stream.write(WatchResponse.encode(created).finish())
        await untilAborted(stream)
      },
    },
  })
}

test.each([
  ['Put', 'authentication was off', [authOff, 'good'], ['Put', 'Authenticate', 'Put good']],
  ['Put', 'authentication stays off', [authOff], ['Put', 'Authenticate', 'Put']],
  ['Put', 'it has a token', ['bad'], ['Put bad']],
  ['Watch', 'its token expired', ['bad', 'good'], ['Watch bad', 'Authenticate', 'Watch good']],
  ['Watch', 'it lacks a permission', ['bad'], ['Watch bad', 'Authenticate', 'Watch bad']],
])('a denied %s logs in again at most once if %s', async (kind, _case, logins, calls) => {
  await using server = await startDenyingServer(...logins)
  await using connection = await connectLazily(server)
  if (kind === 'Put') await connection.kv.put({ key }).catch(() => {})
  else await connection.watch({ key })[Symbol.asyncIterator]().next()
  expect(callsOf(server).filter((call) => /^(Auth|Put|Watch)/.test(call))).toEqual([
    'Authenticate',
    ...calls,
  ])
})

test.each([
  status('failedPrecondition', 'etcdserver: user name not found'),
  status('unknown', 'auth: user not found'),
])('a certificate that names no user is replaced by a login after "$details"', async (error) => {
  let loginCount = 0
  await using server = await startFakeServer({
    unary: {
      'Auth/Authenticate'() {
        if (++loginCount === 1) throw authOff
        return AuthenticateResponse.encode({ header: undefined, token: 't' }).finish()
      },
      'Auth/RoleList'(_request, { metadata }) {
        if (metadata.token === undefined) throw error
        return Buffer.alloc(0)
      },
    },
  })
  await using connection = await connectLazily(server)
  await connection.auth.roleList()
  expect(callsOf(server)).toEqual(['Authenticate', 'RoleList', 'Authenticate', 'RoleList t'])
})

test.each([
  // The wait, the dial timeout and the duration of the login; its deadline, and the time left.
  [40_000, 2000, 8000, 40_000, 34_000],
  [100, 2000, 500, 2000, 100],
  [100, 0, 500, undefined, 100],
  [Infinity, 2000, 8000, undefined, Infinity],
])('a wait of %d ms includes its login', async (waitMs, dialTimeoutMs, loginMs, ...expected) => {
  const clock = createManualClock()
  let deadlineMs: number | undefined
  const login: Connection['login'] = async (options) => {
    deadlineMs = options?.deadlineMs
    clock.advance(loginMs)
  }
  const leftMs = await waitForLogin({ clock, login, userName: 'root' }, { waitMs, dialTimeoutMs })
  expect([deadlineMs, leftMs]).toEqual(expected)
})

test.each([
  ['https', true],
  ['http', false],
])(
  'a login over %s is sent before the server has confirmed HTTP/2: %s',
  async (scheme, isEager) => {
    const sent: unknown[] = []
    const wrapChannel = (channel: Channel): Channel =>
      replaceCalls(channel, {
        stream: (path, options) => channel.stream(path, options),
        async unary(_path, _request, options) {
          sent.push(options?.idempotent)
          return Buffer.alloc(0)
        },
      })
    const [port] = await freePorts(1)
    await using _ = await connected(`${scheme}://127.0.0.1:${port}`, { user }, { wrapChannel })
    expect(sent).toEqual([isEager])
  },
)

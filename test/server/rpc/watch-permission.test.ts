// Tests that a stream of watches ends when one of them loses its permission, and only then. The
// client here never resumes. `test/conformance/revoked-watch.costly.test.ts` has real clients.
import { readdir } from 'node:fs/promises'
import { describe, expect, onTestFinished, test } from 'vitest'
import { systemClock } from '../../../src/platform/time/clock.js'
import { Permission_Type as Type } from '../../../src/protocol/etcd/gen/auth.js'
import { LeaderRequest, LeaderResponse } from '../../../src/protocol/etcd/gen/election.js'
import { WatchRequest, WatchResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import { AdvancingClock } from '../../../src/sdk/test-server/clock.js'
import type { Server } from '../../../src/server/server.js'
import { bytes } from '../../support/bytes.js'
import {
  type Fields,
  type Method,
  outcomeOf,
  TokenClient,
} from '../../support/clients/token-client.js'
import { ignoreStalls } from '../../support/clocks/stalls.js'
import { open } from '../../support/grpc/harness.js'
import { startEmbedded } from '../../support/servers/embedded.js'
import { createInProcessMembers, dropMessages } from '../../support/servers/in-process-members.js'
import { openWebSocket } from '../http/websocket-client.js'

ignoreStalls()

const lostMessage =
  'permissions have changed; watch again from the next revision, as a user who may read the keys'
const lost = `Unavailable: ${lostMessage}`

const keys = (key: string, end = '') => ({ key: bytes(key), range_end: bytes(end) })
const appKeys = keys('app/', 'app0')
/** This range has no end, and its key is not ASCII. */
const lastKeys = keys('é', '\0')

/** Adds the users root and ann, whose role `app` may read `appKeys` and `lastKeys`. */
async function setUpUsers(port: number) {
  const client = new TokenClient(port)
  onTestFinished(() => client[Symbol.asyncDispose]())
  await client.call('RoleAdd', { name: 'app' })
  for (const range of [appKeys, lastKeys])
    await client.call('RoleGrantPermission', { name: 'app', perm: { ...range } })
  for (const [user, role] of Object.entries({ root: 'root', ann: 'app' })) {
    await client.call('UserAdd', { name: user, password: 'pw' })
    await client.call('UserGrantRole', { user, role })
  }
  const asRoot = async <M extends Method>(method: M, fields: Fields<M>) =>
    client.call(method, fields, await client.logIn('root', 'pw'))
  const put = (key: string, value: string) =>
    asRoot('Put', { key: bytes(key), value: bytes(value) })
  return { client, asRoot, put }
}

async function startServer({ enablesAuth = true } = {}) {
  const clock = new AdvancingClock(systemClock)
  const server = await startEmbedded({ storage: 'memory', clock })
  onTestFinished(() => server[Symbol.asyncDispose]())
  const users = await setUpUsers(server.port)
  if (enablesAuth) await users.client.call('AuthEnable', {})
  return { ...users, server, clock }
}

type Fixture = Awaited<ReturnType<typeof startServer>>

/** Creates a watch for each range on one stream, and waits for the responses. */
async function watch(client: TokenClient, token: string | undefined, ranges = [appKeys]) {
  const stream = client.stream('Watch/Watch', token)
  const responses = stream[Symbol.asyncIterator]()
  const next = async () => WatchResponse.decode((await responses.next()).value)
  const send = (request: Parameters<typeof WatchRequest.fromPartial>[0]) =>
    stream.write(WatchRequest.encode(WatchRequest.fromPartial(request)).finish())
  for (const range of ranges) {
    await send({ create_request: range })
    expect(await next()).toMatchObject({ created: true, canceled: false })
  }
  const nextValue = async () => (await next()).events[0]?.kv?.value.toString()
  return { send, next, nextValue }
}

const watchAsAnn = async ({ client }: Pick<Fixture, 'client'>, ranges = [appKeys]) =>
  watch(client, await client.logIn('ann', 'pw'), ranges)

const revokeRole = ({ asRoot }: Pick<Fixture, 'asRoot'>) =>
  asRoot('UserRevokeRole', { name: 'ann', role: 'app' })

describe('a stream ends before the next write', () => {
  test.each<[string, (fixture: Fixture) => Promise<unknown>]>([
    ['the role is revoked', revokeRole],
    ['the role is deleted', ({ asRoot }) => asRoot('RoleDelete', { role: 'app' })],
    ['the user is deleted', ({ asRoot }) => asRoot('UserDelete', { name: 'ann' })],
    [
      'the permission of its second watch is revoked',
      ({ asRoot }) => asRoot('RoleRevokePermission', { role: 'app', ...appKeys }),
    ],
    [
      'the permission becomes one to write',
      ({ asRoot }) =>
        asRoot('RoleGrantPermission', { name: 'app', perm: { ...appKeys, permType: Type.WRITE } }),
    ],
    [
      'only a part of the range remains permitted',
      async ({ asRoot }) => {
        await asRoot('RoleGrantPermission', { name: 'app', perm: keys('é', 'ü') })
        await asRoot('RoleRevokePermission', { role: 'app', ...lastKeys })
      },
    ],
    [
      'the role was revoked while authentication was disabled',
      async ({ asRoot, client }) => {
        await asRoot('AuthDisable', {})
        await client.call('UserRevokeRole', { name: 'ann', role: 'app' })
        await client.call('AuthEnable', {})
      },
    ],
  ])('if %s', async (_, change) => {
    const fixture = await startServer()
    const stream = await watchAsAnn(fixture, [lastKeys, appKeys])
    await change(fixture)
    await fixture.put('app/k', 'secret')
    expect(await outcomeOf(stream.next())).toBe(lost)
  })

  test('if its watch predates `auth enable`', async () => {
    const { client, put } = await startServer({ enablesAuth: false })
    const stream = await watch(client, undefined)
    await client.call('RoleAdd', { name: 'other' })
    await client.call('Put', { key: bytes('app/k'), value: bytes('public') })
    expect(await stream.nextValue()).toBe('public')
    await client.call('AuthEnable', {})
    await put('app/k', 'secret')
    expect(await outcomeOf(stream.next())).toBe(lost)
  })
})

describe('a stream continues', () => {
  test.each<[string, (fixture: Fixture) => Promise<unknown>]>([
    ['another user is added', ({ asRoot }) => asRoot('UserAdd', { name: 'bob', password: 'pw' })],
    [
      'the password changes',
      ({ asRoot }) => asRoot('UserChangePassword', { name: 'ann', password: 'new' }),
    ],
    [
      'roles change after its token has expired',
      async ({ asRoot, client, clock }) => {
        const token = await client.logIn('ann', 'pw')
        clock.shift(3_600_000)
        expect(await client.outcome('Range', appKeys, token)).toMatch(/invalid auth token/)
        await asRoot('RoleAdd', { name: 'other' })
      },
    ],
    [
      'another role has the permission',
      async (fixture) => {
        await fixture.asRoot('UserGrantRole', { user: 'ann', role: 'root' })
        await revokeRole(fixture)
      },
    ],
    [
      'authentication is disabled and enabled again',
      async ({ asRoot, client }) => {
        await asRoot('AuthDisable', {})
        await client.call('AuthEnable', {})
      },
    ],
  ])('if %s', async (_, change) => {
    const fixture = await startServer()
    const stream = await watchAsAnn(fixture, [lastKeys, keys('app/k')])
    await change(fixture)
    await fixture.put('app/k', 'next')
    expect(await stream.nextValue()).toBe('next')
  })

  test('if only a canceled watch needed the permission', async () => {
    const fixture = await startServer()
    const stream = await watchAsAnn(fixture, [lastKeys, appKeys])
    await stream.send({ cancel_request: { watch_id: '0' } })
    expect(await stream.next()).toMatchObject({ canceled: true })
    await fixture.asRoot('RoleRevokePermission', { role: 'app', ...lastKeys })
    await fixture.put('app/k', 'next')
    expect(await stream.nextValue()).toBe('next')
  })
})

test('a snapshot from the leader ends only the stream whose permission it lacks', async () => {
  await using members = await createInProcessMembers(3)
  const config = { snapshotCatchupEntries: 1, bcryptCost: 4 }
  const servers = await Promise.all([0, 1, 2].map((at) => members.start(at, config)))
  const portOf = ({ endpoints }: Server) => Number(new URL(endpoints[0] ?? '').port)
  const leader = servers.find(({ service, memberId }) => service.node.leader === memberId)
  const follower = servers.find((server) => server !== leader)
  if (leader === undefined || follower === undefined) throw new Error('there is no leader')
  const users = await setUpUsers(portOf(leader))
  await users.client.call('AuthEnable', {})
  await using client = new TokenClient(portOf(follower))
  const revoked = await watchAsAnn({ client })
  const permitted = await watch(client, await client.logIn('root', 'pw'))

  const partition = dropMessages(leader, follower)
  await revokeRole(users)
  for (let count = 0; count < 10; count++) await users.put('app/k', `secret ${count}`)
  partition.heal()

  expect(await permitted.nextValue()).toBe('secret 0')
  expect(await outcomeOf(revoked.next())).toBe(lost)
  const snapDir = `${members.dirOf(servers.indexOf(follower))}/member/snap`
  expect(await readdir(snapDir)).toContainEqual(expect.stringMatching(/\.snap$/))
})

describe('the JSON gateway', () => {
  const request = JSON.stringify({ create_request: { key: btoa('app/k') } })

  async function overHttp(endpoint: string, authorization: string) {
    const options = { method: 'POST', body: request, headers: { authorization } }
    const { body } = await fetch(`http://${endpoint}/v3/watch`, options)
    const reader = body?.pipeThrough(new TextDecoderStream()).getReader()
    return async () => (await reader?.read())?.value
  }

  async function overWebSocket(endpoint: string, token: string) {
    const socket = await openWebSocket(endpoint, '/v3/watch', [`Cookie: token=${token}`])
    socket.send(request)
    return () => socket.next()
  }

  test.each([overHttp, overWebSocket])('ends a revoked watch ($name)', async (start) => {
    const fixture = await startServer()
    const next = await start(fixture.server.endpoint, await fixture.client.logIn('ann', 'pw'))
    expect(await next()).toContain('"created":true')
    await fixture.asRoot('RoleAdd', { name: 'other' })
    await fixture.put('app/k', 'permitted')
    expect(await next()).toContain(btoa('permitted'))
    await revokeRole(fixture)
    await fixture.put('app/k', 'secret')
    expect(JSON.parse((await next()) ?? '')).toEqual({ error: { code: 14, message: lostMessage } })
    expect(await next()).toBeUndefined()
  })
})

test('Observe of the Election service ends as a watch does', async () => {
  const fixture = await startServer()
  const metadata = { token: await fixture.client.logIn('ann', 'pw') }
  const channel = open({ host: '127.0.0.1', port: fixture.server.port })
  const stream = channel.stream('/v3electionpb.Election/Observe', { metadata })
  const responses = stream[Symbol.asyncIterator]()
  const nextValue = async () =>
    LeaderResponse.decode((await responses.next()).value).kv?.value.toString()
  await fixture.put('app/leader', 'first')
  await stream.write(LeaderRequest.encode({ name: bytes('app') }).finish())
  expect(await nextValue()).toBe('first')
  await fixture.asRoot('RoleAdd', { name: 'other' })
  await fixture.put('app/leader', 'permitted')
  expect(await nextValue()).toBe('permitted')
  await revokeRole(fixture)
  await fixture.put('app/leader', 'secret')
  expect(await outcomeOf(nextValue())).toBe(lost)
})

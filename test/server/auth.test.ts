// Tests authentication over a real socket: which users may call which methods, the status and text
// of each rejection, and what tokens, certificates and roles permit. The expected behavior is that
// of etcd 3.7.
import { cp, rm } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { systemClock } from '../../src/platform/time/clock.js'
import { Permission_Type as Type } from '../../src/protocol/etcd/gen/auth.js'
import * as rpc from '../../src/protocol/etcd/gen/rpc.js'
import { AdvancingClock } from '../../src/sdk/test-server/clock.js'
import type { ServerConfig } from '../../src/server/config.js'
import { bytes } from '../support/bytes.js'
import {
  type Fields,
  type Method,
  outcomeOf,
  TokenClient,
} from '../support/clients/token-client.js'
import { type EmbeddedServer, startEmbedded } from '../support/servers/embedded.js'
import { suiteServer } from '../support/servers/suite-server.js'

const { READ, WRITE, READWRITE } = Type
const keys = (key: string, end = '') => ({ key: bytes(key), range_end: bytes(end) })

const userEmpty = 'InvalidArgument: etcdserver: user name is empty'
const invalidToken = 'Unauthenticated: etcdserver: invalid auth token'
const denied = 'PermissionDenied: etcdserver: permission denied'
const oldRevision = 'InvalidArgument: etcdserver: revision of auth store is old'

const clock = new AdvancingClock(systemClock)
const server = suiteServer({ clock })
let client: TokenClient
/**
 * Auth tokens. `root` may do everything, `ann` has the permissions of the role `some`, and `bob`
 * has none.
 */
let root: string
let ann: string
let bob: string

async function grant(role: string, permType: Type, key: string, end = ''): Promise<void> {
  const perm = { permType, ...keys(key, end) }
  await client.call('RoleGrantPermission', { name: role, perm }, root)
}

async function addUser(name: string, role?: string): Promise<string> {
  await client.call('UserAdd', { name, password: `${name}'s` }, root)
  if (role !== undefined) await client.call('UserGrantRole', { user: name, role }, root)
  return client.logIn(name, `${name}'s`)
}

beforeAll(async () => {
  client = new TokenClient(server.port)
  await client.call('UserAdd', { name: 'root', password: 'of all' })
  await client.call('UserGrantRole', { user: 'root', role: 'root' })
  await client.call('AuthEnable', {})
  root = await client.logIn('root', 'of all')
  await client.call('RoleAdd', { name: 'some' }, root)
  await grant('some', READ, 'r', 's')
  await grant('some', WRITE, 'w', 'x')
  await grant('some', READWRITE, 'b')
  ann = await addUser('ann', 'some')
  bob = await addUser('bob')
})
afterAll(() => client?.[Symbol.asyncDispose]())

type Call = { [M in Method]: readonly [method: M, fields: Fields<M>] }[Method]

const outcome = ([method, fields]: Call, token?: string) => client.outcome(method, fields, token)

/** Requests that change nothing, regardless of who sends them. */
const publicCalls: Call[] = [['AuthStatus', {}]]
const userCalls: Call[] = [
  ['Status', {}],
  ['MemberList', {}],
  ['Alarm', { action: 0 }],
  ['LeaseTimeToLive', { ID: '4711' }],
  ['LeaseLeases', {}],
]
const rootCalls: Call[] = [
  ['Compact', { revision: '999999' }],
  ['MemberAdd', { peerURLs: [] }],
  ['MemberRemove', { ID: '1' }],
  ['MemberUpdate', { ID: '1' }],
  ['MemberPromote', { ID: '1' }],
  ['Alarm', { action: 1, alarm: 0 }],
  ['Alarm', { action: 2, alarm: 1 }],
  ['Defragment', {}],
  ['Hash', {}],
  ['HashKV', {}],
  ['MoveLeader', { targetID: '1' }],
  ['AuthEnable', {}],
  ['UserAdd', { name: 'bob' }],
  ['UserDelete', { name: 'nobody' }],
  ['UserChangePassword', { name: 'nobody' }],
  ['UserGrantRole', { user: 'nobody', role: 'some' }],
  ['UserRevokeRole', { name: 'nobody', role: 'some' }],
  ['UserList', {}],
  ['RoleAdd', { name: '' }],
  ['RoleDelete', { role: 'nothing' }],
  ['RoleGrantPermission', { name: 'nothing' }],
  ['RoleRevokePermission', { role: 'nothing' }],
  ['RoleList', {}],
  ['UserGet', { name: 'root' }],
  ['RoleGet', { role: 'root' }],
]
const keyCalls: Call[] = [
  ['Range', keys('k')],
  ['Range', { ...keys('k'), serializable: true }],
  ['Put', { key: bytes('k') }],
  ['DeleteRange', keys('k')],
  ['Txn', { success: [{ request_range: keys('k') }] }],
  ['Txn', { success: [{ request_put: { key: bytes('k') } }] }],
]

/** A JSON replacer that prints buffers as text. */
const buffersAsText = (_: string, value: unknown) =>
  typeof value === 'object' && value !== null && 'data' in value
    ? Buffer.from(value.data as number[]).toString('latin1')
    : value
const withTitles = (calls: Call[]) =>
  calls.map((call) => [`${call[0]} ${JSON.stringify(call[1], buffersAsText)}`, call] as const)

describe('method authorization', () => {
  test.each(withTitles(publicCalls))('%s is open to all callers', async (_, call) => {
    expect(await outcome(call)).toBe('ok')
    expect(await outcome(call, bob)).toBe('ok')
  })

  test.each(withTitles(userCalls))('%s requires an authenticated user', async (_, call) => {
    expect(await outcome(call)).toBe(userEmpty)
    expect(await outcome(call, 'nonsense.1')).toBe(invalidToken)
    expect(await outcome(call, bob)).toBe('ok')
    expect(await outcome(call, root)).toBe('ok')
  })

  test.each(withTitles(rootCalls))('%s requires the root role', async (_, call) => {
    expect(await outcome(call)).toBe(userEmpty)
    expect(await outcome(call, 'nonsense.1')).toBe(invalidToken)
    expect(await outcome(call, bob)).toBe(denied)
    const allowed = await outcome(call, root)
    expect([userEmpty, invalidToken, denied]).not.toContain(allowed)
  })

  test.each(withTitles(keyCalls))('%s requires permission on the key', async (_, call) => {
    expect(await outcome(call)).toBe(userEmpty)
    expect(await outcome(call, 'nonsense.1')).toBe(invalidToken)
    expect(await outcome(call, ann)).toBe(denied)
    expect(await outcome(call, root)).toBe('ok')
  })

  test('UserGet is allowed for that user, and RoleGet for users with that role', async () => {
    expect((await client.call('UserGet', { name: 'ann' }, ann)).roles).toEqual(['some'])
    expect(await client.outcome('UserGet', { name: 'ann' }, bob)).toBe(denied)
    const { perm } = await client.call('RoleGet', { role: 'some' }, ann)
    expect(perm.map(({ permType, key }) => [permType, key.toString()])).toEqual([
      [READWRITE, 'b'],
      [READ, 'r'],
      [WRITE, 'w'],
    ])
    expect(await client.outcome('RoleGet', { role: 'some' }, bob)).toBe(denied)
  })

  test('Snapshot requires the root role', async () => {
    const run = async (token?: string) => {
      const stream = client.stream('Maintenance/Snapshot', token)
      await stream.write(rpc.SnapshotRequest.encode({}).finish())
      stream.end()
      for await (const _ of stream) break
    }
    expect(await outcomeOf(run())).toBe(userEmpty)
    expect(await outcomeOf(run(bob))).toBe(denied)
    expect(await outcomeOf(run(root))).toBe('ok')
  })
})

describe('key permissions', () => {
  test.each<[call: string, Call, allowed: boolean]>([
    ['read of a readable range', ['Range', keys('r', 's')], true],
    ['read beyond the readable range', ['Range', keys('r', 't')], false],
    ['read of all keys', ['Range', keys('\0', '\0')], false],
    ['read of a write-only key', ['Range', keys('w')], false],
    ['put of a writable key', ['Put', { key: bytes('w1') }], true],
    ['put of a read-only key', ['Put', { key: bytes('r1') }], false],
    ['put with prev_kv of a write-only key', ['Put', { key: bytes('w1'), prev_kv: true }], false],
    ['put with prev_kv of a read-write key', ['Put', { key: bytes('b'), prev_kv: true }], true],
    ['deletion of a writable range', ['DeleteRange', keys('w', 'x')], true],
    ['deletion beyond the writable range', ['DeleteRange', keys('w', 'y')], false],
    [
      'deletion with prev_kv of a write-only range',
      ['DeleteRange', { ...keys('w', 'x'), prev_kv: true }],
      false,
    ],
  ])('are checked for a %s', async (_, call, allowed) => {
    expect(await outcome(call, ann)).toBe(allowed ? 'ok' : denied)
  })

  const get = (key: string, end = '') => ({ request_range: keys(key, end) })
  const put = (key: string) => ({ request_put: { key: bytes(key) } })
  const nested = (...success: object[]) => ({ request_txn: { success } })
  const compare = (key: string, end = '') => ({
    ...keys(key, end),
    target: rpc.Compare_CompareTarget.VERSION,
  })
  test.each<[name: string, Fields<'Txn'>, allowed: boolean]>([
    ['only permitted operations', { compare: [compare('r')], success: [get('b'), put('b')] }, true],
    ['a compare of an unreadable key', { compare: [compare('w')], success: [get('b')] }, false],
    [
      'a compare of an unreadable range',
      { compare: [compare('r', 't')], success: [get('b')] },
      false,
    ],
    ['a forbidden read in the branch taken', { success: [get('b'), get('k')] }, false],
    ['a forbidden read in the other branch', { success: [put('b')], failure: [get('k')] }, false],
    ['a forbidden put in the other branch', { success: [get('b')], failure: [put('k')] }, false],
    ['a forbidden read in a nested transaction', { success: [nested(get('k'))] }, false],
    [
      'a forbidden put two transactions deep, never reached',
      { failure: [nested(nested(put('k')))] },
      false,
    ],
    ['a forbidden deletion', { success: [put('b'), { request_delete_range: keys('r') }] }, false],
    [
      'a deletion with prev_kv of a write-only key',
      { success: [{ request_delete_range: { ...keys('w'), prev_kv: true } }] },
      false,
    ],
  ])('are checked for a transaction with %s', async (_, request, allowed) => {
    expect(await client.outcome('Txn', request, ann)).toBe(allowed ? 'ok' : denied)
  })

  test('a rejected transaction changes nothing', async () => {
    const before = await client.call('Range', keys('b'), root)
    await client.outcome('Txn', { success: [put('b'), put('k')] }, ann)
    const after = await client.call('Range', keys('b'), root)
    expect(after.header?.revision).toBe(before.header?.revision)
  })

  test('RangeStream requires the same permissions as Range', async () => {
    const run = async (key: string, token?: string) => {
      const stream = client.stream('KV/RangeStream', token)
      await stream.write(rpc.RangeRequest.encode(rpc.RangeRequest.fromPartial(keys(key))).finish())
      stream.end()
      for await (const _ of stream);
    }
    expect(await outcomeOf(run('k'))).toBe(userEmpty)
    expect(await outcomeOf(run('k', ann))).toBe(denied)
    expect(await outcomeOf(run('r', ann))).toBe('ok')
  })
})

test('a RangeStream fails if roles change while it is open', async () => {
  const value = Buffer.alloc(64 * 1024)
  const put = (at: number) => client.call('Put', { key: bytes(`r${at}`), value }, root)
  await Promise.all(Array.from({ length: 100 }, (_, at) => put(at)))
  const stream = client.stream('KV/RangeStream', ann)
  const request = rpc.RangeRequest.fromPartial(keys('r', 's'))
  await stream.write(rpc.RangeRequest.encode(request).finish())
  stream.end()
  const responses = stream[Symbol.asyncIterator]()
  await responses.next()
  await client.call('RoleAdd', { name: 'meanwhile' }, root)
  const rest = async () => {
    while (!(await responses.next()).done);
  }
  expect(await outcomeOf(rest())).toBe(oldRevision)
  await client.call('DeleteRange', keys('r', 's'), root)
})

describe('leases', () => {
  const leaseWith = async (...attachedKeys: string[]) => {
    const { ID } = await client.call('LeaseGrant', { TTL: '600' }, ann)
    for (const key of attachedKeys) await client.call('Put', { key: bytes(key), lease: ID }, root)
    return ID
  }

  test('are granted to any user', async () => {
    expect(await client.outcome('LeaseGrant', { TTL: '600' })).toBe(userEmpty)
    expect(await client.outcome('LeaseGrant', { TTL: '600' }, bob)).toBe('ok')
  })

  test('can be revoked only by a user who may write all their keys', async () => {
    const mixed = await leaseWith('w1', 'k1')
    expect(await client.outcome('LeaseRevoke', { ID: mixed })).toBe(userEmpty)
    expect(await client.outcome('LeaseRevoke', { ID: mixed }, ann)).toBe(denied)
    expect(await client.outcome('LeaseRevoke', { ID: mixed }, root)).toBe('ok')
    const own = await leaseWith('w1', 'b')
    expect(await client.outcome('LeaseRevoke', { ID: own }, bob)).toBe(denied)
    expect(await client.outcome('LeaseRevoke', { ID: own }, ann)).toBe('ok')
    expect(await client.outcome('LeaseRevoke', { ID: await leaseWith() }, bob)).toBe('ok')
  })

  test('accept a new key only from a user who may write their existing keys', async () => {
    const lease = await leaseWith('k1')
    expect(await client.outcome('Put', { key: bytes('w1'), lease }, ann)).toBe(denied)
    const own = await leaseWith('w2')
    expect(await client.outcome('Put', { key: bytes('w1'), lease: own }, ann)).toBe('ok')
  })

  test('report their keys only to users who may read them, and their TTL to any user', async () => {
    const ID = await leaseWith('w1', 'r1')
    expect(await client.outcome('LeaseTimeToLive', { ID, keys: true })).toBe(userEmpty)
    expect(await client.outcome('LeaseTimeToLive', { ID, keys: true }, ann)).toBe(denied)
    expect(await client.outcome('LeaseTimeToLive', { ID }, bob)).toBe('ok')
    const seen = await leaseWith('r2')
    const { keys: names } = await client.call('LeaseTimeToLive', { ID: seen, keys: true }, ann)
    expect(names.map(String)).toEqual(['r2'])
  })

  test('can be listed only by a user who may read the keys of all leases', async () => {
    await leaseWith('k1')
    expect(await client.outcome('LeaseLeases', {}, ann)).toBe(denied)
    expect(await client.outcome('LeaseLeases', {}, root)).toBe('ok')
  })

  test('can be kept alive only by a user who may write their keys', async () => {
    const keepAlive = async (ID: string, token?: string) => {
      const stream = client.stream('Lease/LeaseKeepAlive', token)
      await stream.write(rpc.LeaseKeepAliveRequest.encode({ ID }).finish())
      stream.end()
      for await (const data of stream) {
        expect(rpc.LeaseKeepAliveResponse.decode(data).TTL).toBe('600')
      }
    }
    const ID = await leaseWith('w3')
    expect(await outcomeOf(keepAlive(ID))).toBe(userEmpty)
    expect(await outcomeOf(keepAlive(ID, 'nonsense.1'))).toBe(invalidToken)
    expect(await outcomeOf(keepAlive(ID, bob))).toBe(denied)
    expect(await outcomeOf(keepAlive(ID, ann))).toBe('ok')
  })

  test('expire while authentication is enabled', async () => {
    const { ID } = await client.call('LeaseGrant', { TTL: '60' }, ann)
    const { header } = await client.call('Put', { key: bytes('w9'), lease: ID }, ann)
    const watch = client.stream('Watch/Watch', root)
    const start_revision = String(Number(header?.revision) + 1)
    const create_request = { key: bytes('w9'), start_revision }
    await watch.write(
      rpc.WatchRequest.encode(rpc.WatchRequest.fromPartial({ create_request })).finish(),
    )
    // The tokens outlast this, and so do the other leases.
    clock.shift(61_000)
    clock.runDueTimers()
    for await (const data of watch) {
      const { events } = rpc.WatchResponse.decode(data)
      if (events[0] === undefined) continue
      expect(events[0].type).toBe(1)
      break
    }
    watch.cancel()
  })
})

describe('watches', () => {
  class Watch {
    readonly #stream
    readonly #responses
    constructor(token?: string) {
      this.#stream = client.stream('Watch/Watch', token)
      this.#responses = this.#stream[Symbol.asyncIterator]()
    }
    async create(key: string, end = ''): Promise<rpc.WatchResponse> {
      const create_request = keys(key, end)
      await this.#stream.write(
        rpc.WatchRequest.encode(rpc.WatchRequest.fromPartial({ create_request })).finish(),
      )
      return this.next()
    }
    async next(): Promise<rpc.WatchResponse> {
      const { value } = await this.#responses.next()
      return rpc.WatchResponse.decode(value as Buffer)
    }
    [Symbol.dispose](): void {
      this.#stream.cancel()
    }
  }
  const rejection = (cancel_reason: string) => ({
    watch_id: '-1',
    created: true,
    canceled: true,
    cancel_reason,
  })
  const reason = (text: string) => {
    const [status, ...messageParts] = text.split(': ')
    return `rpc error: code = ${status} desc = ${messageParts.join(': ')}`
  }

  test('are rejected with the same error as a range, and the stream stays open', async () => {
    using anonymous = new Watch()
    expect(await anonymous.create('r')).toMatchObject(rejection(reason(userEmpty)))
    using unknown = new Watch('nonsense.1')
    expect(await unknown.create('r')).toMatchObject(rejection(reason(invalidToken)))
    using anns = new Watch(ann)
    expect(await anns.create('k')).toMatchObject(rejection(reason(denied)))
    expect(await anns.create('r', 't')).toMatchObject(rejection(reason(denied)))
    expect(await anns.create('r', '\0')).toMatchObject(rejection(reason(denied)))
    expect(await anns.create('')).toMatchObject(rejection(reason(denied)))
    expect(await anns.create('r', 's')).toMatchObject({ created: true, canceled: false })
  })

  test('keep running after their token becomes invalid, but no new one starts', async () => {
    const carl = await addUser('carl', 'some')
    using watch = new Watch(carl)
    expect(await watch.create('r')).toMatchObject({ created: true, canceled: false })
    await client.call('UserChangePassword', { name: 'carl', password: 'new' }, root)
    await client.call('Put', { key: bytes('r'), value: bytes('seen') }, root)
    expect((await watch.next()).events[0]?.kv?.value.toString()).toBe('seen')
    expect(await watch.create('r')).toMatchObject(rejection(reason(invalidToken)))
    await client.call('UserDelete', { name: 'carl' }, root)
  })
})

describe('a token', () => {
  const range = (metadata: Record<string, string>) => client.outcome('Range', keys('r'), metadata)

  test('is read from the token or authorization header, with or without Bearer', async () => {
    expect(await range({ token: ann })).toBe('ok')
    expect(await range({ token: `Bearer ${ann}` })).toBe('ok')
    expect(await range({ authorization: ann })).toBe('ok')
    expect(await range({ authorization: `Bearer ${ann}` })).toBe('ok')
    expect(await range({ authorization: ann, token: 'nonsense.1' })).toBe(invalidToken)
    expect(await range({ token: `Basic ${ann}` })).toBe(invalidToken)
    expect(await range({ token: '' })).toBe(invalidToken)
  })

  test('contains the log index of its login and differs for each login', async () => {
    const again = await client.logIn('ann', "ann's")
    expect(again).toMatch(/^[A-Za-z]{16}\.\d+$/)
    expect(again).not.toBe(ann)
    expect(Number(again.split('.')[1])).toBeGreaterThan(Number(ann.split('.')[1]))
  })

  test('is invalid after the password changes', async () => {
    const dora = await addUser('dora', 'some')
    expect(await range({ token: dora })).toBe('ok')
    await client.call('UserChangePassword', { name: 'dora', password: 'new' }, root)
    expect(await range({ token: dora })).toBe(invalidToken)
    expect(await outcomeOf(client.logIn('dora', "dora's"))).toMatch(/authentication failed/)
    expect(await range({ token: await client.logIn('dora', 'new') })).toBe('ok')
  })

  test('uses the current roles of the user, not those at login', async () => {
    const emil = await addUser('emil')
    expect(await range({ token: emil })).toBe(denied)
    await client.call('UserGrantRole', { user: 'emil', role: 'some' }, root)
    expect(await range({ token: emil })).toBe('ok')
  })
})

describe('logging in', () => {
  const failed = 'InvalidArgument: etcdserver: authentication failed, invalid user ID or password'
  const logIn = (name: string, password: string) => outcomeOf(client.logIn(name, password))

  test('fails with the same error for a wrong password and an unknown user', async () => {
    expect(await logIn('ann', 'wrong')).toBe(failed)
    expect(await logIn('ann', '')).toBe(failed)
    expect(await logIn('zoe', "ann's")).toBe(failed)
    expect(await logIn('', '')).toBe(failed)
  })

  test('fails for a user without a password', async () => {
    const options = { no_password: true }
    await client.call('UserAdd', { name: 'certified', options }, root)
    const text = 'Unknown: auth: authentication failed, password was given for no password user'
    expect(await logIn('certified', 'x')).toBe(text)
  })

  test('accepts an empty password set at creation, but not one set by a password change', async () => {
    await client.call('UserAdd', { name: 'empty', password: '' }, root)
    expect(await logIn('empty', '')).toBe('ok')
    await client.call('UserChangePassword', { name: 'empty', password: '' }, root)
    expect(await logIn('empty', '')).toBe(failed)
  })

  test("requires a password within bcrypt's limit of 72 bytes", async () => {
    const text = 'Unknown: bcrypt: password length exceeds 72 bytes'
    const password = 'x'.repeat(73)
    expect(await client.outcome('UserAdd', { name: 'long', password }, root)).toBe(text)
    expect(await client.outcome('UserChangePassword', { name: 'ann', password }, root)).toBe(text)
  })

  test('never writes a password to the log', async () => {
    await client.call('UserAdd', { name: 'secretive', password: 'whisper it' }, root)
    await client.logIn('secretive', 'whisper it')
    expect(server.log.join('\n')).not.toContain('whisper it')
  })

  test('does not block a read when many logins run concurrently', async () => {
    const logins = Array.from({ length: 30 }, () => client.logIn('ann', "ann's"))
    const isFirst = await Promise.race([
      client.call('Range', keys('r'), ann).then(() => true),
      Promise.all(logins).then(() => false),
    ])
    expect(isFirst).toBe(true)
    await Promise.all(logins)
  })
})

describe('error texts', () => {
  test.each<[text: string, Call]>([
    ['FailedPrecondition: etcdserver: user name already exists', ['UserAdd', { name: 'ann' }]],
    [userEmpty, ['UserAdd', { name: '' }]],
    ['FailedPrecondition: etcdserver: user name not found', ['UserGet', { name: 'zoe' }]],
    ['FailedPrecondition: etcdserver: role name already exists', ['RoleAdd', { name: 'some' }]],
    ['InvalidArgument: etcdserver: role name is empty', ['RoleAdd', { name: '' }]],
    ['FailedPrecondition: etcdserver: role name not found', ['RoleGet', { role: 'none' }]],
    [
      'FailedPrecondition: etcdserver: role is not granted to the user',
      ['UserRevokeRole', { name: 'bob', role: 'some' }],
    ],
    [
      'FailedPrecondition: etcdserver: permission is not granted to the role',
      ['RoleRevokePermission', { role: 'some', ...keys('r') }],
    ],
    [
      'InvalidArgument: etcdserver: permission not given',
      ['RoleGrantPermission', { name: 'some' }],
    ],
    [
      'InvalidArgument: etcdserver: invalid auth management',
      ['RoleGrantPermission', { name: 'some', perm: keys('b', 'a') }],
    ],
    ['InvalidArgument: etcdserver: invalid auth management', ['UserDelete', { name: 'root' }]],
    ['InvalidArgument: etcdserver: invalid auth management', ['RoleDelete', { role: 'root' }]],
    [
      'InvalidArgument: etcdserver: invalid auth management',
      ['UserRevokeRole', { name: 'root', role: 'root' }],
    ],
  ])('%s', async (text, call) => {
    expect(await outcome(call, root)).toBe(text)
  })

  test('the token of a deleted administrator is reported as invalid', async () => {
    const gone = await addUser('gone', 'root')
    expect(await client.outcome('UserList', {}, gone)).toBe('ok')
    await client.call('UserDelete', { name: 'gone' }, root)
    expect(await client.outcome('UserList', {}, gone)).toBe(invalidToken)
  })
})

describe('headers and status', () => {
  test('every response header carries the store revision, which auth changes do not increase', async () => {
    const before = await client.call('Range', keys('r'), root)
    const { header } = await client.call('UserAdd', { name: 'header', password: 'p' }, root)
    expect(header).toEqual(before.header)
    const names: Call[] = [
      ['UserList', {}],
      ['RoleList', {}],
      ['UserGet', { name: 'ann' }],
      ['RoleGet', { role: 'some' }],
      ['AuthStatus', {}],
    ]
    for (const [method, fields] of names) {
      const response = await client.call(method, fields, root)
      expect((response as { header?: object }).header, method).toEqual(before.header)
    }
  })

  test('AuthStatus reports the auth revision, which each change increases by one', async () => {
    const before = await client.call('AuthStatus', {})
    expect(before.enabled).toBe(true)
    await client.call('RoleAdd', { name: 'counted' }, root)
    await client.outcome('RoleAdd', { name: 'counted' }, root)
    const { authRevision } = await client.call('AuthStatus', {})
    expect(Number(authRevision)).toBe(Number(before.authRevision) + 1)
  })
})

describe('a dedicated server', () => {
  const rootPassword = 'of all'
  async function startWithAuth(
    config: Partial<ServerConfig> = {},
  ): Promise<{ server: EmbeddedServer; client: TokenClient }> {
    const own = await startEmbedded({ config: { bcryptCost: 4, ...config } })
    const client = new TokenClient(own.port)
    await client.call('UserAdd', { name: 'root', password: rootPassword })
    await client.call('UserGrantRole', { user: 'root', role: 'root' })
    await client.call('AuthEnable', {})
    return { server: own, client }
  }

  test('requires a root user to enable auth, and is open before that and after auth is disabled', async () => {
    await using own = await startEmbedded({ storage: 'memory' })
    await using to = new TokenClient(own.port)
    const off = 'FailedPrecondition: etcdserver: authentication is not enabled'
    expect(await outcomeOf(to.logIn('root', rootPassword))).toBe(off)
    expect(await to.outcome('Put', { key: bytes('k') }, 'any token')).toBe('ok')
    const noUser = 'FailedPrecondition: etcdserver: root user does not exist'
    expect(await to.outcome('AuthEnable', {})).toBe(noUser)
    await to.call('UserAdd', { name: 'root', password: rootPassword })
    const noRole = 'FailedPrecondition: etcdserver: root user does not have root role'
    expect(await to.outcome('AuthEnable', {})).toBe(noRole)
    await to.call('UserGrantRole', { user: 'root', role: 'root' })
    await to.call('AuthEnable', {})
    const token = await to.logIn('root', rootPassword)
    expect(await to.outcome('AuthEnable', {}, token)).toBe('ok')
    expect(await to.outcome('Put', { key: bytes('k') })).toBe(userEmpty)
    expect(await to.outcome('AuthDisable', {}, token)).toBe('ok')
    expect(await to.outcome('Put', { key: bytes('k') }, token)).toBe('ok')
    await to.call('AuthEnable', {})
    expect(await to.outcome('Put', { key: bytes('k') }, token)).toBe(invalidToken)
  })

  test('keeps its users across a restart but invalidates tokens', async () => {
    const { server: own, client: first } = await startWithAuth()
    await using _ = own
    const token = await first.logIn('root', rootPassword)
    await first.call('RoleAdd', { name: 'r' }, token)
    const perm = { permType: READ, ...keys('a', 'c') }
    await first.call('RoleGrantPermission', { name: 'r', perm }, token)
    await first.call('UserAdd', { name: 'u', options: { no_password: true } }, token)
    await first.call('UserGrantRole', { user: 'u', role: 'r' }, token)
    const before = await first.call('AuthStatus', {})
    await first[Symbol.asyncDispose]()
    await own.restart()
    await using to = new TokenClient(own.port)
    expect(await to.outcome('UserList', {}, token)).toBe(invalidToken)
    const again = await to.logIn('root', rootPassword)
    expect((await to.call('UserList', {}, again)).users).toEqual(['root', 'u'])
    expect((await to.call('UserGet', { name: 'u' }, again)).roles).toEqual(['r'])
    expect((await to.call('RoleGet', { role: 'r' }, again)).perm).toEqual([perm])
    const { enabled: isOn, authRevision } = await to.call('AuthStatus', {})
    expect({ isOn, authRevision }).toEqual({ isOn: true, authRevision: before.authRevision })
  })

  test('rejects a password that is changed while it is being verified', async () => {
    const { server: own, client: to } = await startWithAuth()
    await using _ = own
    await using __ = to
    const token = await to.logIn('root', rootPassword)
    await to.call('UserAdd', { name: 'u', password: 'old' }, token)
    const { passwords } = own.server.service.auth
    const matches = passwords.matches.bind(passwords)
    passwords.matches = async (password, hash) => {
      passwords.matches = matches
      await to.call('UserChangePassword', { name: 'u', password: 'new' }, token)
      return matches(password, hash)
    }
    expect(await outcomeOf(to.logIn('u', 'old'))).toMatch(/authentication failed/)
    expect(await outcomeOf(to.logIn('u', 'new'))).toBe('ok')
  })

  test('keeps users and roles after a crash', async () => {
    const { server: own, client: to } = await startWithAuth()
    await using _ = own
    await using __ = to
    const token = await to.logIn('root', rootPassword)
    await to.call('UserAdd', { name: 'u', password: 'p' }, token)
    await to.call('UserGrantRole', { user: 'u', role: 'root' }, token)
    // Copy the live directory. The changes that a checkpoint would write exist only in the WAL.
    const dataDir = `${own.dataDir}-copy`
    await cp(own.dataDir, dataDir, { recursive: true })
    await rm(path.join(dataDir, 'member/tsctl.lock'))
    await using second = await startEmbedded({ dataDir })
    await using toSecond = new TokenClient(second.port)
    const us = await toSecond.logIn('u', 'p')
    expect((await toSecond.call('UserList', {}, us)).users).toEqual(['root', 'u'])
    expect(await toSecond.outcome('UserList', {})).toBe(userEmpty)
  })

  test('rejects a JWT after users or roles change, but only for key requests', async () => {
    const privateKeyFile = `${import.meta.dirname}/../../fixtures/tls/server.key`
    const authToken = { kind: 'jwt', signMethod: 'ES256', ttlMs: 300_000, privateKeyFile } as const
    const { server: own, client: to } = await startWithAuth({ authToken })
    await using _ = own
    await using __ = to
    const token = await to.logIn('root', rootPassword)
    expect(token.split('.')).toHaveLength(3)
    expect(await to.outcome('Put', { key: bytes('k') }, token)).toBe('ok')
    await to.call('RoleAdd', { name: 'r' }, token)
    expect(await to.outcome('Put', { key: bytes('k') }, token)).toBe(oldRevision)
    expect(await to.outcome('Range', keys('k'), token)).toBe(oldRevision)
    expect(await to.outcome('Txn', { success: [{ request_range: keys('k') }] }, token)).toBe(
      oldRevision,
    )
    expect(await to.outcome('RoleList', {}, token)).toBe('ok')
    const watch = to.stream('Watch/Watch', token)
    await watch.write(
      rpc.WatchRequest.encode(rpc.WatchRequest.fromPartial({ create_request: keys('k') })).finish(),
    )
    for await (const data of watch) {
      expect(rpc.WatchResponse.decode(data).cancel_reason).toBe(
        'rpc error: code = InvalidArgument desc = etcdserver: revision of auth store is old',
      )
      break
    }
    watch.cancel()
    const fresh = await to.logIn('root', rootPassword)
    expect(await to.outcome('Put', { key: bytes('k') }, fresh)).toBe('ok')
  })

  test('fails to start if the JWT signing key cannot be read', async () => {
    const privateKeyFile = '/nowhere'
    const authToken = { kind: 'jwt', signMethod: 'RS256', ttlMs: 1, privateKeyFile } as const
    await expect(startEmbedded({ config: { authToken } })).rejects.toThrow(
      /^--auth-token: open .nowhere: no such/,
    )
  })
})

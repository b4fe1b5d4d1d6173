// Tests the salvage of users, roles and leases.
import { describe, expect, test } from 'vitest'
import { encodeLease } from '../../../../src/storage/schema.js'
import {
  createMember,
  grant,
  noLosses,
  put,
  puts,
  zeroAround,
} from '../../../support/storage/member-directory.js'

const hashedPassword = Buffer.from('$2a$04$'.padEnd(60, 'h')).toString('base64')
const addUser = (name: string) => ({ auth_user_add: { name, hashedPassword } })
const users = Array.from({ length: 20 }, (_, i) => addUser(`user${i}`))
const enable = [
  addUser('root'),
  { auth_user_grant_role: { user: 'root', role: 'root' } },
  { auth_enable: {} },
]
const leases = Array.from({ length: 50 }, (_, i) => grant(i + 1))

test('users and leases that are only in the log are saved, and a denied write is not', async () => {
  const member = await createMember([...puts(9), grant(1), ...enable, put('denied', '1')], {
    purged: 2,
    stored: 8,
  })
  expect(await member.salvage()).toMatchObject({
    losses: noLosses,
    revision: 9,
    users: ['root'],
    isAuthEnabled: true,
    leases: [{ id: 1n }],
  })
})

test('authentication stays enabled if the users are lost', async () => {
  const member = await createMember([...puts(9), ...users, ...enable, grant(1)], { purged: 31 })
  await zeroAround(member.db, 'user7')
  expect(await member.salvage()).toMatchObject({
    losses: { auth: true },
    users: ['root'],
    isAuthEnabled: true,
  })
})

test.each([
  ['auth', [...users, { auth_user_delete: { name: 'user3' } }]],
  ['leases', [...leases, { lease_revoke: { ID: '3' } }]],
  ['leases', [...leases, grant(99)]],
])('a stale page is reported as a loss of %s', async (kind, changes) => {
  const requests = [...puts(9), ...changes]
  const member = await createMember(requests, { purged: 10, storedRequests: requests.slice(0, -1) })
  expect((await member.salvage()).losses).toEqual({ ...noLosses, [kind]: true })
})

test('a key whose lease is lost still expires', async () => {
  const member = await createMember([...leases, put('a', '1', '5'), ...puts(9)], { purged: 53 })
  await zeroAround(member.db, encodeLease({ id: 5n, ttlSeconds: 600, remainingTtlSeconds: 0 }))
  expect(await member.salvage()).toMatchObject({
    losses: { leases: true },
    leases: [{ id: 5n, ttlSeconds: 3600 }],
  })
})

describe('a nested put without permission, which only old releases apply', () => {
  const by = (username: string, request: object) => ({
    header: { username, auth_revision: '99' },
    ...request,
  })
  const nested = {
    txn: { success: [{ request_txn: { success: [{ request_put: put('a', '1').put }] } }] },
  }
  const history = (user: string) => [
    ...puts(9),
    addUser('app'),
    ...enable,
    by(user, nested),
    ...puts(30, 11).map((it) => by('root', it)),
  ]

  test('makes the result inexact if the database does not show its outcome', async () => {
    const member = await createMember(history('app'), { stored: 8 })
    expect((await member.salvage()).losses.revisions).toEqual([{ from: 10, to: Infinity }])
  })

  test.each([
    ['root', true],
    ['app', false],
  ])('is replayed as the later records require (%s)', async (user, isApplied) => {
    const member = await createMember(history('app'), { storedRequests: history(user) })
    await zeroAround(member.db, '<9>')
    const { losses, keys } = await member.salvage()
    expect([losses, keys.has('a')]).toEqual([noLosses, isApplied])
  })
})

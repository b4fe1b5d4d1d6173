// Tests that a lost write is found, and that no healthy history is taken for one.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { repetitions } from '../../../support/runner/repetitions.js'
import {
  alarm,
  compact,
  createMember,
  del,
  grant,
  put,
  puts,
} from '../../../support/storage/member-directory.js'
import { compare, from, noDifference } from '../compare.js'

const txn = (key: string, version: number, value: string) => ({
  txn: {
    compare: [{ key: Buffer.from(key), version: `${version}` }],
    success: [{ request_put: put(key, value).put }],
  },
})

const createWithLoss = (before: object[], lost: object, after: object[], options = {}) =>
  createMember([...before, lost, ...after], { ...options, storedRequests: [...before, ...after] })

test.each(
  Object.entries({ put: put('k3', 'new'), del: del('k3'), txn: txn('k3', 1, 'new') }).flatMap(
    ([name, lost]) => [
      [name, 'the whole WAL', lost, {}, {}] as const,
      [name, 'a purged WAL', lost, { purged: 10 }, {}] as const,
      [name, 'a WAL that is too large to replay', lost, {}, { scratchBytes: 50_000 }] as const,
    ],
  ),
)('a lost %s before later writes is found with %s', async (_, __, lost, options, deps) => {
  const member = await createWithLoss([...puts(20), compact(15)], lost, puts(30, 21), options)
  expect(await compare(member, deps)).toMatchObject(from(21))
})

test('a lost write below the compaction revision is found, or not claimed', async () => {
  const member = await createWithLoss(puts(20), del('k3'), [...puts(30, 21), compact(25)])
  expect(await compare(member)).toMatchObject(from(21))
  const limited = await compare(member, { scratchBytes: 50_000 })
  expect(limited).toMatchObject({ ...noDifference, completeFrom: 25 })
})

test('failed creations that match records from before the WAL are no damage', async () => {
  const creations = ['a', 'b', 'c', 'd'].map((key) => txn(key, 0, 'default'))
  const before = [...creations, put('x', 'before')]
  const requests = [...before, ...creations, del('none'), del('none'), ...puts(12, 7)]
  const member = await createMember(requests, { purged: before.length })
  expect(await compare(member)).toMatchObject({ wrong: [], divergence: undefined })
})

const by = (username: string, request: object, revision = 1000) => ({
  ...request,
  header: { username, auth_revision: `${revision}` },
})
const permit = (key: string) => ({
  auth_role_grant_permission: { name: 'guest', perm: { permType: 2, key: Buffer.from(key) } },
})
const enableAuth = [
  ...['root', 'guest'].flatMap((name) => [
    { auth_user_add: { name, options: { no_password: true } } },
    { auth_role_add: { name } },
    { auth_user_grant_role: { user: name, role: name } },
  ]),
  permit('open'),
  { auth_enable: {} },
]
const byRoot = (requests: object[], revision?: number) =>
  requests.map((request) => by('root', request, revision))

test.each([
  ['root', {}],
  ['guest', {}],
  ['root', { purged: 10 }],
  ['guest', { purged: 10 }],
])('a lost write of %s is certain despite a denied one, %o', async (user, options) => {
  const before = [...enableAuth, ...byRoot(puts(9)), by('guest', put('closed', 'x'))]
  const member = await createWithLoss(
    before,
    by(user, put('open', 'x')),
    byRoot(puts(12, 10)),
    options,
  )
  expect(await compare(member)).toMatchObject(from(10))
})

test('a lost write of root is certain although the users have changed since', async () => {
  const before = [...enableAuth, ...byRoot(puts(9))]
  const after = byRoot([...puts(12, 10), permit('other')])
  const member = await createWithLoss(before, by('root', del('k3')), after, { purged: 10 })
  expect(await compare(member)).toMatchObject(from(10))
})

test('a change of the users can explain a lost write that raced with it', async () => {
  const before = [...enableAuth, ...byRoot([...puts(9), permit('other')])]
  const member = await createWithLoss(before, by('root', del('k3')), byRoot(puts(12, 10), 1001))
  expect(await compare(member)).toMatchObject(from(10, false))
})

test('no healthy history differs, wherever its WAL begins', async () => {
  const key = fc.constantFrom('open', 'a', 'b', 'c')
  const value = fc.oneof(fc.constant('same'), fc.uuid())
  const lease = fc.integer({ min: 1, max: 3 })
  const write = fc.oneof(
    { weight: 6, arbitrary: fc.tuple(key, value).map(([k, v]) => put(k, v)) },
    { weight: 2, arbitrary: fc.tuple(key, value, lease).map(([k, v, id]) => put(k, v, `${id}`)) },
    { weight: 3, arbitrary: fc.tuple(key, fc.nat(2), value).map((args) => txn(...args)) },
    { weight: 2, arbitrary: key.map(del) },
    lease.map(grant),
    fc.nat(3).map((id) => ({ lease_revoke: { ID: `${id}` } })),
    fc.nat(20).map(compact),
    fc.oneof(key.map(permit), fc.constantFrom(alarm(1), alarm(2), alarm(2), alarm(2))),
  )
  const history = fc.array(fc.tuple(fc.constantFrom('root', 'root', 'guest'), write), {
    minLength: 40,
    maxLength: 80,
  })
  const property = fc.asyncProperty(history, fc.nat(40), async (writes, purged) => {
    const requests = [...enableAuth, ...writes.map(([user, request]) => by(user, request))]
    const member = await createMember(requests, purged < 8 ? {} : { purged })
    const result = await compare(member, { scratchBytes: purged < 4 ? 8_000 : 1e6 })
    expect([result?.wrong ?? [], result?.divergence]).toEqual([[], undefined])
  })
  await fc.assert(property, {
    seed: 1,
    numRuns: repetitions({ always: 6, all: 40 }),
    endOnFailure: true,
  })
})

test.each([
  ['the whole WAL', {}, puts(30, 21), 21],
  ['a purged WAL', { purged: 10 }, puts(30, 21), 21],
  ['entries that the database lacks', { purged: 10, stored: 25 }, puts(25, 21), 21],
  ['a compaction after it', {}, [...puts(30, 21), compact(25)], 2],
])('a salvage reports a lost write with %s', async (_, options, after, first) => {
  const requests = [...puts(20), del('k3'), ...after, ...('stored' in options ? puts(30, 26) : [])]
  const storedRequests = [...puts(20), ...after]
  const { losses } = await (await createMember(requests, { ...options, storedRequests })).salvage()
  expect(losses.revisions).toEqual([{ from: first, to: Number.POSITIVE_INFINITY }])
})

// Tests which differences between a database and its WAL count as wrong, and which do not.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { compareWithLog } from '../../../src/data/salvage/compare-with-log.js'
import { type Files, systemFiles } from '../../../src/platform/files.js'
import { systemRandom as random } from '../../../src/platform/random.js'
import {
  alarm,
  compact,
  createMember,
  del,
  grant,
  type Member,
  overwrite,
  put,
  puts,
} from './member.js'

const files: Files = {
  ...systemFiles,
  open: (file, mode) =>
    mode === 'read' ? systemFiles.open(file, mode) : Promise.reject(new Error('a write')),
}

async function compare({ db, dir }: Member, options: { scratchBytes?: number } = {}) {
  const paths = { file: db, walDir: `${dir}/member/wal` }
  const { records } = await compareWithLog(paths, { files, random, ...options })
  return records && { ...records, examples: records.examples.map(({ key }) => `${key}`) }
}

const only = (revision: number) => [{ from: revision, to: revision }]
const from = (revision: number, isCertain = true) => ({
  wrong: [],
  divergence: { revision, isCertain },
})
const noDifference = { wrong: [], doubtful: [], divergence: undefined }

test.each([
  ['the whole WAL', {}, 1],
  ['a purged WAL', { purged: 10 }, 12],
  ['entries that the database lacks', { stored: 20 }, 1],
  ['uncommitted entries', { voters: 3, stored: 20, committed: 25 }, 1],
])('a healthy member with %s has no difference', async (_, options, loggedFrom) => {
  const member = await createMember([...puts(30), del('k3'), compact(9)], options)
  expect(await compare(member)).toMatchObject({ ...noDifference, loggedFrom })
})

test.each([
  ['the whole WAL', {}, {}],
  ['a purged WAL', { purged: 10 }, {}],
  ['only two earlier puts in the WAL', { purged: 17 }, {}],
  ['a WAL that is too large to replay', {}, { scratchBytes: 50_000 }],
])('a changed value is found with %s', async (_, options, deps) => {
  const member = await createMember(puts(30), options)
  await overwrite(member.db, '<21>', '<00>')
  expect(await compare(member, deps)).toMatchObject({ wrong: only(21), examples: ['k21'] })
})

test('a changed value that is older than the WAL is not claimed to be verified', async () => {
  const member = await createMember(puts(30), { purged: 10 })
  await overwrite(member.db, '<5>', '<0>')
  expect(await compare(member)).toMatchObject({ ...noDifference, loggedFrom: 12 })
})

test('a value with a sector of zeros is only doubtful if the WAL no longer has it', async () => {
  const requests = [put('zeros', `a${'\0'.repeat(1500)}z`), ...puts(30, 3)]
  expect(await compare(await createMember(requests))).toMatchObject(noDifference)
  const purged = await createMember(requests, { purged: 10 })
  expect(await compare(purged)).toMatchObject({ wrong: [], doubtful: only(2) })
})

test('a failed transaction at the start of the WAL contradicts no older value', async () => {
  const failed = {
    txn: {
      compare: [{ key: Buffer.from('k'), version: '9' }],
      success: [{ request_put: put('k', 'new').put }],
    },
  }
  const member = await createMember([put('k', 'old'), failed, ...puts(9, 3)], { purged: 1 })
  expect((await compare(member))?.wrong).toEqual([])
})

test.each([
  ['the whole WAL', {}],
  ['a purged WAL', { purged: 5 }],
])('a write that the database claims but lacks is found with %s', async (_, options) => {
  const member = await createMember(puts(20), { ...options, storedRequests: puts(18) })
  expect(await compare(member)).toMatchObject(from(19))
})

test('records that etcd would write a second time are found', async () => {
  const member = await createMember(puts(20), { stored: 15, storedRequests: puts(20) })
  expect(await compare(member)).toMatchObject(from(17))
})

test('a value that a compaction should have kept is found missing', async () => {
  const requests = [...puts(9), put('k3', 'new'), put('k4', 'new'), compact(11)]
  const storedRequests = [...puts(9), put('k2', 'new'), put('k4', 'new'), compact(11)]
  const result = await compare(await createMember(requests, { storedRequests }))
  expect(result?.examples).toContain('k2')
})

test('an alarm can explain an additional write', async () => {
  const requests = [...puts(9), alarm(1), put('rejected', 'x'), alarm(2)]
  const storedRequests = [...puts(9), put('rejected', 'x')]
  const result = await compare(await createMember(requests, { storedRequests }))
  expect(result).toMatchObject(from(10, false))
})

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
    lease.map((id) => ({ lease_revoke: { ID: `${id}` } })),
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
    numRuns: Number(process.env.RUNS ?? 40),
    endOnFailure: true,
  })
})

test('the memory for a replay does not grow with the WAL', async () => {
  const deps = { scratchBytes: 20_000 }
  const unique = await createMember(puts(500), { stored: 300 })
  expect(await compare(unique, deps)).toMatchObject({ ...noDifference, loggedFrom: 1 })
  const repeated = await createMember(Array(500).fill(put('k', 'x'.repeat(1000))))
  expect(await compare(repeated, deps)).toBeUndefined()
})

// Tests which differences between a database and its WAL count as wrong, and which do not.
import { expect, test } from 'vitest'
import {
  addFreePages,
  alarm,
  compact,
  createMember,
  del,
  overwrite,
  put,
  puts,
} from '../../support/storage/member-directory.js'
import { compare, from, noDifference, only } from './compare.js'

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

test.each([
  ['before the WAL', { purged: 10 }, [{ from: 6, to: 30 }]],
  ['inside the WAL', { purged: 2 }, [{ from: 6, to: 30 }]],
  ['at its consistent index', { purged: 2, stored: 4 }, []],
])('free pages show whether a tree that ends %s is cut off', async (_, options, wrong) => {
  const member = await createMember(puts(30), { ...options, storedRequests: puts(5) })
  await addFreePages(member.db, (await createMember(puts(30))).db)
  expect((await compare(member))?.wrong).toEqual(wrong)
})

test('free pages from before a restore may have a put that the member has repeated', async () => {
  const member = await createMember([...puts(5), ...puts(30, 30)], { purged: 2 })
  await addFreePages(member.db, (await createMember(puts(30))).db, (page) => page.includes('<30>'))
  expect(await compare(member)).toMatchObject(noDifference)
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

test('the memory for a replay does not grow with the WAL', async () => {
  const deps = { scratchBytes: 20_000 }
  const unique = await createMember(puts(500), { stored: 300 })
  expect(await compare(unique, deps)).toMatchObject({ ...noDifference, loggedFrom: 1 })
  const repeated = await createMember(Array(500).fill(put('k', 'x'.repeat(1000))))
  expect(await compare(repeated, deps)).toBeUndefined()
})

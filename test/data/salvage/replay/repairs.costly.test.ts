// Tests how the salvage repairs a database from a log, and when it refuses to call that exact.
import { rm } from 'node:fs/promises'
import { expect, test } from 'vitest'
import {
  compact,
  createMember,
  del,
  grant,
  noLosses,
  overwrite,
  put,
  puts,
  zeroAround,
} from '../../../support/storage/member-directory.js'

const key = Buffer.from('k9')
const ifValue = {
  txn: {
    compare: [{ key, target: 3, result: 1, value: Buffer.from('<8') }],
    success: [{ request_put: put('branch', 'success').put }],
    failure: [{ request_put: put('branch', 'failure').put }],
  },
}
const mixed = [
  ...[...puts(20), grant(7), put('leased', 'x', '7'), ...puts(30, 22), ifValue, del('k3')],
  { delete_range: { key: Buffer.from('k10'), range_end: Buffer.from('k14') } },
  ...[{ put: { key, ignore_value: true } }, { lease_revoke: { ID: '7' } }, ...puts(50, 36)],
]

test.each(['success', '<36>', '<50>'])(
  'a purged log restores the leaf that had %s',
  async (text) => {
    const member = await createMember(mixed, { purged: 22 })
    await zeroAround(member.db, text)
    const { losses, keys } = await member.salvage()
    expect([losses, keys]).toEqual([noLosses, member.keys])
  },
)

test('a complete log of several chunks replaces a missing database', async () => {
  const member = await createMember([
    ...mixed.slice(0, 22),
    ...puts(700, 100),
    ...mixed.slice(22),
    compact(640),
  ])
  await rm(member.db)
  const { losses, keys, base } = await member.salvage()
  expect([losses, keys, base]).toEqual([noLosses, member.keys, 'emptyStore'])
})

test.each([0, 38])('a damaged value is repaired, with a compaction at %d', async (revision) => {
  const member = await createMember([...puts(40), compact(revision)], { purged: 10 })
  await overwrite(member.db, '<30>', '<99>')
  const { losses, keys } = await member.salvage()
  expect([losses, keys]).toEqual([noLosses, member.keys])
})

test('a stale last leaf is completed, although the consistent index is newer', async () => {
  const member = await createMember(puts(40), { purged: 10, storedRequests: puts(38) })
  const { losses, keys } = await member.salvage()
  expect([losses, keys]).toEqual([noLosses, member.keys])
})

test('a transaction that is replayed after a loss is named as unverified', async () => {
  const member = await createMember([...puts(40), ifValue], { purged: 30, stored: 39 })
  await zeroAround(member.db, '<9>')
  expect((await member.salvage()).losses.revisions).toEqual([
    { from: 8, to: 10 },
    { from: 41, to: Infinity },
  ])
})

test('puts that repeat older ones do not misalign the log', async () => {
  const member = await createMember([...puts(20), ...puts(20), del('k5')], {
    purged: 19,
    stored: 37,
  })
  const { losses, keys } = await member.salvage()
  expect([losses, keys]).toEqual([noLosses, member.keys])
})

test('a log that begins at index 1 does not replace a database that was there before it', async () => {
  const logged = [put('a', '1'), put('b', '2')]
  const member = await createMember(logged, {
    storedRequests: [...puts(20), compact(10), ...logged],
  })
  expect((await member.salvage()).keyCount).toBe(21)
})

test('a complete log corrects a deletion whose key is damaged', async () => {
  const member = await createMember([...puts(9), del('k4'), ...puts(20, 11)])
  await overwrite(member.db, 't\n\x02k4', 't\n\x02k5')
  expect((await member.salvage()).keys).toEqual(member.keys)
})

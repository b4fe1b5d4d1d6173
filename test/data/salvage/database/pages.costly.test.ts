// Tests what the salvage takes from the pages of a database when the log no longer covers them.
import { expect, test } from 'vitest'
import {
  addFreePages,
  compact,
  createMember,
  del,
  editFile,
  noLosses,
  overwrite,
  pageBytes,
  put,
  puts,
  zeroAround,
  zeroBranches,
} from '../../../support/storage/member-directory.js'

test('a lost leaf is reported as exactly its revisions', async () => {
  const member = await createMember(puts(40), { purged: 30 })
  await zeroAround(member.db, '<9>')
  const { losses, keys } = await member.salvage()
  expect(losses).toEqual({ ...noLosses, revisions: [{ from: 8, to: 10 }] })
  expect([...member.keys.keys()].filter((key) => !keys.has(key))).toEqual(['k10', 'k8', 'k9'])
})

test('the root of the last commit is found without a meta page', async () => {
  const member = await createMember(puts(40), { purged: 30, stored: 35 })
  await editFile(member.db, (content) => content.fill(0, 0, 2 * pageBytes))
  const { losses, keys, base } = await member.salvage()
  expect([losses, keys, base]).toEqual([noLosses, member.keys, 'pages'])
})

test('the leaves of a lost branch are kept, but a compacted range stays unverified', async () => {
  const member = await createMember([...puts(40), compact(30)], { purged: 35 })
  await zeroBranches(member.db)
  const { losses, keys } = await member.salvage()
  expect([losses.revisions[0], keys]).toEqual([{ from: 2, to: 31 }, member.keys])
})

const guardedDeletion = (name: string, revision: number) => {
  const key = Buffer.from(name)
  const compare = [{ key, target: 2, result: 0, mod_revision: `${revision}` }]
  return { txn: { compare, success: [{ request_delete_range: { key } }] } }
}

test.each([
  ['a newer leaf omits it', del('k9'), { purged: 42, oldCount: 39 }],
  ['a free page has its deletion', del('k8'), { purged: 42, oldCount: 40 }],
  ['the log has its deletion', del('k8'), { purged: 38, oldCount: 39 }],
  ['the log has its conditional deletion', guardedDeletion('k8', 8), { purged: 38, oldCount: 39 }],
])(
  'a free page does not bring back a compacted key if %s',
  async (_, deletion, { purged, oldCount }) => {
    const requests = [...puts(40), deletion, put('a', '1'), compact(42), put('b', '2')]
    const member = await createMember(requests, { purged })
    await zeroBranches(member.db)
    await addFreePages(member.db, (await createMember(requests.slice(0, oldCount))).db)
    expect((await member.salvage()).keys).toEqual(member.keys)
  },
)

test.each([
  ['<40>', { from: 2, to: 37 }],
  ['<2>', { from: 4, to: 38 }],
])('the leaf with %s in the place of the root does not pass for all keys', async (text, range) => {
  const member = await createMember([...puts(40), compact(38)], { purged: 36 })
  await editFile(member.db, (content) => {
    const leaf = Math.floor(content.indexOf(text) / pageBytes) * pageBytes
    let branch = 0
    while (content.readUInt16LE(branch + 8) !== 1) branch += pageBytes
    content.copy(content, branch + 8, leaf + 8, leaf + pageBytes)
    return content
  })
  const { losses, keys } = await member.salvage()
  expect([losses.revisions[0], keys]).toEqual([range, member.keys])
})

test('a free page with newer revisions than the log shows that writes are lost', async () => {
  const member = await createMember(puts(20))
  await addFreePages(member.db, (await createMember(puts(30))).db, (page) => page.includes('<30>'))
  expect((await member.salvage()).losses.revisions).toEqual([{ from: 21, to: Infinity }])
})

test('a zeroed page inside a value is reported with its key', async () => {
  const large = put('large', `${'.'.repeat(9000)}middle${'.'.repeat(9000)}`)
  const member = await createMember([large, put('zeros', '\0'.repeat(9000)), ...puts(20, 4)], {
    purged: 10,
  })
  await zeroAround(member.db, 'middle')
  expect(await member.salvage()).toMatchObject({
    losses: { revisions: [{ from: 2, to: 2 }] },
    damagedValues: [{ key: Buffer.from('large'), revision: 2 }],
  })
})

test('a malformed record does not take the others of its leaf with it', async () => {
  const member = await createMember(puts(40), { purged: 30 })
  await overwrite(member.db, 'k9', '\0\0\0')
  const { losses, keys } = await member.salvage()
  expect([losses.revisions[0]?.from, keys.size, keys.has('k9')]).toEqual([8, 38, false])
})

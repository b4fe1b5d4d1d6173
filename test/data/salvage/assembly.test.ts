// Tests the worked example in the first comment of assembly.ts.
import { expect, test } from 'vitest'
import {
  createMember,
  del,
  noLosses,
  puts,
  zeroAround,
} from '../../support/storage/member-directory.js'

async function createExample() {
  // These entries write no revision, so entry 102 writes revision 2.
  const withoutWrites = Array.from({ length: 100 }, () => del('missing'))
  const member = await createMember([...withoutWrites, ...puts(22)], { purged: 105, stored: 118 })
  await zeroAround(member.db, '<12>')
  return member
}

test('a replay fills the lost page, and another adds the entries after the commit', async () => {
  const member = await createExample()
  const { revision, replayedEntryCount, losses, keys } = await member.salvage()
  expect([revision, replayedEntryCount, losses, keys]).toEqual([22, 4 + 3, noLosses, member.keys])
})

test('after a page that the WAL cannot replace, both replays count as unverified', async () => {
  const member = await createExample()
  await zeroAround(member.db, '<3>')
  const { losses, keys } = await member.salvage()
  expect(losses.revisions).toEqual([
    { from: 2, to: 4 },
    { from: 11, to: 13 },
    { from: 20, to: Infinity },
  ])
  expect([...member.keys.keys()].filter((key) => !keys.has(key))).toEqual(['k2', 'k3', 'k4'])
})

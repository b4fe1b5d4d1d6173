// Tests the salvage of members whose log is damaged, ends early or is not known to be committed.
import { rm, writeFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import {
  createMember,
  editFile,
  noLosses,
  overwrite,
  puts,
  zeroAround,
} from '../../../support/storage/member-directory.js'

const lostAfter = (revision: number) => ({
  revisions: [{ from: revision + 1, to: Infinity }],
  auth: true,
  leases: true,
})

test.each([
  ['a changed byte', (wal: string) => overwrite(wal, '<9>', '<0>')],
  ['a zeroed block', (wal: string) => zeroAround(wal, '<9>')],
  ['a zeroed start', (wal: string) => zeroAround(wal, '<2>')],
])('the entries after %s are replayed if the database has the lost ones', async (_, damage) => {
  const member = await createMember(puts(40), { stored: 30 })
  await damage(member.wal)
  const { losses, keys } = await member.salvage()
  expect([losses, keys]).toEqual([noLosses, member.keys])
})

test('the entries after a lost one are applied, and named as unverified', async () => {
  const member = await createMember(puts(40), { stored: 20 })
  await overwrite(member.wal, '<30>', '<00>')
  const { losses, keys } = await member.salvage()
  expect([losses, keys.has('k30'), keys.has('k40')]).toEqual([lostAfter(29), false, true])
})

test('a torn last write is ignored, but a damaged last entry is a loss', async () => {
  const torn = await createMember(puts(40), { stored: 20, committed: 38 })
  await editFile(torn.wal, (content) => content.fill(0, content.indexOf('<40>')))
  expect(await torn.salvage()).toMatchObject({ revision: 39, losses: noLosses })
  const damaged = await createMember(puts(40), { stored: 20, committed: 38 })
  await overwrite(damaged.wal, '<40>', '<00>')
  expect((await damaged.salvage()).losses).toEqual(lostAfter(39))
})

test.each([
  ['is missing', (wal: string) => rm(wal)],
  ['ends before the database', (wal: string) => editFile(wal, (it) => it.subarray(0, 5000))],
])('the result is not exact if the log %s', async (_, damage) => {
  const member = await createMember(puts(40), { stored: 30 })
  await damage(member.wal)
  expect(await member.salvage()).toMatchObject({ revision: 31, losses: lostAfter(31) })
})

test.each([
  [1, 40, noLosses],
  [3, 36, lostAfter(36)],
])('with %d voters, the replay ends at revision %d', async (voters, revision, losses) => {
  const member = await createMember(puts(40), { stored: 30, committed: 35, voters })
  expect(await member.salvage()).toMatchObject({ revision, losses })
})

test('a log without its preallocated end may have had more entries', async () => {
  const member = await createMember(puts(40), { stored: 10 })
  await editFile(member.wal, (content) => content.subarray(0, content.indexOf('<30>')))
  expect((await member.salvage()).losses).toEqual(lostAfter(29))
})

test('keys of the v2 API are reported as lost', async () => {
  const member = await createMember(puts(4))
  await writeFile(
    `${member.dir}/member/snap/0000000000000002-0000000000000002.snap`,
    '{"Path":"/1/coreos.com"}',
  )
  expect((await member.salvage()).losses).toEqual({ ...noLosses, v2Keys: true })
})

test('the log of a restored cluster begins at index 1, but does not replace the database', async () => {
  const member = await createMember(puts(4))
  await writeFile(`${member.dir}/member/snap/0000000000000001-0000000000000001.snap`, '')
  await rm(member.db)
  expect((await member.salvage()).losses).toEqual(lostAfter(1))
})

// Tests what `snapshot restore --replace` takes from the member that it replaces: the members of
// its cluster, and the revision that the restored cluster must exceed.
import { mkdir, readdir, rm, writeFile } from 'node:fs/promises'
import { describe, expect, test } from 'vitest'
import { readOldMember } from '../../../../src/data/recovery/replace/old-member.js'
import { Replacement } from '../../../../src/data/recovery/replace/replacement.js'
import { systemFiles as files } from '../../../../src/platform/files/files.js'
import { systemClock } from '../../../../src/platform/time/clock.js'
import { lastLine, run } from '../../../support/cli/run.js'
import { testDir } from '../../../support/disks/test-dirs.js'
import {
  createMember,
  editFile,
  loseRecord,
  type Member,
  put,
  puts,
} from '../../../support/storage/member-directory.js'
import { recordedFile } from '../../../support/storage/snapshot-files.js'

const clock = { ...systemClock, wall: () => Date.parse('2026-12-23T14:00:00.500Z') }
const clockRevision = 17_980_344_000_000
const start = '--start-revision=900'
const urlOf = (number: number): string => `http://127.0.0.${number}:2380`
const all = [1, 2, 3].map((number) => `m${number}=${urlOf(number)}`)

const restore = (dir: string, ...flags: string[]) =>
  run(['snapshot', 'restore', recordedFile, '--replace', '--data-dir', dir, ...flags], { clock })

const oneOfThree = (options: Parameters<typeof createMember>[1] = {}) =>
  createMember([put('a', '1')], { voters: 3, ...options })

/** Returns the flags that a message has printed, without the quotes of a shell. */
const printedFlags = (text: string): string[] =>
  /--name \S+ --initial-cluster .*/.exec(text)?.[0].replace(/['"]/g, '').split(' ') ?? []

async function read(dir: string) {
  const dirs = { snapDir: `${dir}/member/snap`, walDir: `${dir}/member/wal` }
  const { cluster, revision } = await readOldMember(dirs, files)
  return {
    revision,
    name: cluster?.local?.name,
    members: cluster?.members.map(({ name, peerUrls }) => `${name}=${peerUrls}`).sort(),
    ids: cluster?.members.map(({ id }) => id),
  }
}

async function expectRefusal(dir: string, flags: string[], message: string): Promise<string> {
  const before = await readdir(dir, { recursive: true })
  const result = await restore(dir, ...flags)
  expect(lastLine(result)).toContain(message)
  expect(result.code).not.toBe(0)
  expect(await readdir(dir, { recursive: true })).toEqual(before)
  return lastLine(result)
}

describe('the members', () => {
  test('of three directories form one new cluster, which an empty one can join', async () => {
    const first = await oneOfThree()
    const second = await oneOfThree({ position: 1 })
    const old = await read(first.dir)
    await restore(first.dir, start)
    const { stderr } = await restore(second.dir, start)
    expect(printedFlags(stderr).join(' ')).toBe(
      `--name m2 --initial-cluster ${all} --initial-advertise-peer-urls ${urlOf(2)}`,
    )
    const empty = testDir()
    const own = ['--name=m3', `--initial-advertise-peer-urls=${urlOf(3)}`]
    await restore(empty, start, ...own, `--initial-cluster=${all}`)
    const { ids } = await read(first.dir)
    expect(ids).not.toEqual(old.ids)
    for (const [name, dir] of Object.entries({ m1: first.dir, m2: second.dir, m3: empty }))
      expect(await read(dir)).toEqual({ name, members: all, ids, revision: 900 })
  })

  test.each<[string, (member: Member) => Promise<unknown>]>([
    ['a lost database', ({ db }) => rm(db)],
    ['the same restore', ({ dir }) => restore(dir, start)],
    [
      'an interrupted restore',
      ({ dir }) => new Replacement({ dataDir: dir }, { files, clock }).setAside(),
    ],
  ])('are kept after %s', async (_, prepare) => {
    const member = await oneOfThree({ position: 2 })
    await prepare(member)
    expect((await restore(member.dir, start)).code).toBe(0)
    expect(await read(member.dir)).toMatchObject({ name: 'm3', members: all, revision: 900 })
  })

  test('are replaced by --initial-cluster', async () => {
    const { dir } = await oneOfThree()
    const { stderr } = await restore(dir, '--initial-cluster=default=http://localhost:2380')
    expect(printedFlags(stderr)).toEqual([])
    expect((await read(dir)).members).toEqual(['default=http://localhost:2380'])
  })

  test.each([
    ['--name', 'm2', 'm1'],
    ['--initial-advertise-peer-urls', urlOf(2), urlOf(1)],
  ])('must agree with %s', async (flag, other, own) => {
    const { dir } = await oneOfThree()
    await expectRefusal(dir, [start, flag, other], `omit ${flag}`)
    await restore(dir, start, flag, own)
    expect(await read(dir)).toMatchObject({ name: 'm1', members: all, revision: 900 })
  })

  test.each([
    ['a learner (m3)', { isLearner: true }],
    [`a member that has never started (${urlOf(3)})`, { name: '' }],
  ])('are refused with %s, and the printed flags leave it out', async (message, record) => {
    const records = [{}, {}, record]
    const { dir } = await oneOfThree({ records })
    const flags = printedFlags(await expectRefusal(dir, [start], message))
    await restore(dir, start, ...flags)
    expect(await read(dir)).toMatchObject({ members: all.slice(0, 2), revision: 900 })
    const own = await oneOfThree({ records, position: 2 })
    expect(printedFlags(await expectRefusal(own.dir, [start], message))).toEqual([])
  })

  test.each([
    ['equal names', { records: [{ name: 'default' }, { name: 'default' }] }, 'names are equal'],
    ['a comma in a name', { records: [{ name: 'a,b' }] }, 'names are equal'],
    ['a lost peer URL', { records: [{}, { peerUrls: [] }] }, 'may be incomplete'],
    ['a directory of none of them', { position: 3 }, 'does not belong to any member'],
  ])('are refused with %s', async (_, options, message) => {
    await expectRefusal((await oneOfThree(options)).dir, [start], message)
  })

  test.each<[string, (member: Member) => Promise<unknown>, string]>([
    ['is empty', ({ dir }) => rm(dir, { recursive: true }).then(() => mkdir(dir)), 'is empty'],
    [
      'has only garbage',
      ({ db, wal }) => Promise.all([db, wal].map((file) => writeFile(file, 'garbage'))),
      'cannot be read',
    ],
    [
      'has a log that ends after the first member',
      ({ wal }) => editFile(wal, (bytes) => bytes.subarray(0, bytes.indexOf(urlOf(2)))),
      'may be incomplete',
    ],
    ['has a gap in its log', ({ wal }) => loseRecord(wal, urlOf(2)), 'may be incomplete'],
  ])('are needed as flags if the directory %s', async (_, damage, message) => {
    const member = await createMember(puts(5), { voters: 3 })
    await damage(member)
    await expectRefusal(member.dir, [start], message)
    const own = ['--name=m1', `--initial-advertise-peer-urls=${urlOf(1)}`]
    await restore(member.dir, start, ...own, `--initial-cluster=${all}`)
    expect(await read(member.dir)).toMatchObject({ name: 'm1', members: all, revision: 900 })
  })
})

describe('the start revision', () => {
  const bump = ['--bump-revision=1000', '--mark-compacted']

  test.each([
    [[], clockRevision],
    [['--start-revision=clock'], clockRevision],
    [bump, 1117],
  ])('of one member with %j is %d', async (flags, revision) => {
    const { dir } = await createMember([])
    await restore(dir, ...flags)
    expect(await read(dir)).toMatchObject({ name: 'm1', revision })
  })

  test('is a billion above a member or a snapshot that is ahead of the clock', async () => {
    const { dir, db } = await createMember([])
    await restore(dir, `--start-revision=${1.8e15}`)
    await restore(dir)
    expect((await read(dir)).revision).toBe(1.8e15 + 1e9)
    const newDir = `${testDir()}/new`
    const flags = ['--skip-hash-check', '--start-revision=clock', '--data-dir', newDir]
    await run(['snapshot', 'restore', db, ...flags], { clock })
    expect((await read(newDir)).revision).toBe(1.8e15 + 2e9)
  })

  test.each([
    [[]],
    [['--start-revision=clock']],
    [['--name=m1', `--initial-advertise-peer-urls=${urlOf(1)}`, `--initial-cluster=${all}`]],
  ])('of several members is required with %j', async (flags) => {
    const { dir } = await oneOfThree()
    await expectRefusal(dir, flags, 'run `date +%s0000` once')
  })

  test('of several members can come from a bump', async () => {
    const { dir } = await oneOfThree()
    await restore(dir, ...bump)
    expect(await read(dir)).toMatchObject({ members: all, revision: 1117 })
  })
})

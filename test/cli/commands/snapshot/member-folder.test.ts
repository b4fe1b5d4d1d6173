// Tests `snapshot restore --replace` with a --data-dir that is, or only looks like, DATA/member.
import { cp, mkdir, readdir, readFile, realpath, rename, rm } from 'node:fs/promises'
import path from 'node:path'
import { beforeEach, expect, type TestContext, test } from 'vitest'
import { quoteForLocalShell } from '../../../../src/cli/runtime/suggested/suggested-command.js'
import { lockDataDir } from '../../../../src/data/snapshot/member/stopped-member.js'
import { systemFiles } from '../../../../src/platform/files/files.js'
import { systemClock } from '../../../../src/platform/time/clock.js'
import { lastLine, run } from '../../../support/cli/run.js'
import { testDir } from '../../../support/disks/test-dirs.js'
import { symlinkOrSkip, usePlatform } from '../../../support/programs/other-systems.js'
import { recordedFile } from '../../../support/storage/snapshot-files.js'

let root: string
let data: string
let member: string
beforeEach(async () => {
  root = await realpath(testDir())
  data = path.join(root, 'data')
  member = path.join(data, 'member')
})

const restore = (dataDir: string, ...flags: string[]) =>
  run(['snapshot', 'restore', recordedFile, '--data-dir', dataDir, '--strict=all', ...flags])

const soleMember = '--initial-cluster=default=http://localhost:2380'

/** Makes DATA/member a data directory too, as a server that was started there does. */
async function addInnerMember(): Promise<void> {
  await restore(`${root}/new`)
  await rename(`${root}/new/member`, `${member}/member`)
}

const link = (target: string, name: string, { skip }: TestContext) =>
  symlinkOrSkip(target, name, skip).then(() => name)

test.for<[string, (context: TestContext) => Promise<unknown> | string]>([
  ['its plain path', () => member],
  ['a trailing slash', () => `${member}/`],
  ['a final dot', () => `${member}/.`],
  ['two final dots', () => `${member}/snap/..`],
  ['a relative path', () => path.relative('.', member)],
  ['a link to it', (context) => link(member, path.join(root, 'link'), context)],
  [
    'a link in its place',
    (context) => rename(member, `${root}/disk`).then(() => link(`${root}/disk`, member, context)),
  ],
  ['a lost database', () => rm(`${member}/snap`, { recursive: true }).then(() => member)],
  ['a lost WAL', () => rm(`${member}/wal`, { recursive: true }).then(() => member)],
  ['an empty member/member', () => mkdir(`${member}/member`).then(() => member)],
  [
    'a member/member that has no database',
    () => addInnerMember().then(() => rm(`${member}/member/snap/db`).then(() => member)),
  ],
])('DATA/member is refused with %s, and DATA is named', async ([, prepare], context) => {
  await restore(data)
  const dataDir = String(await prepare(context))
  const listFiles = () => readdir(root, { recursive: true })
  const before = await listFiles()
  const result = await restore(dataDir, '--replace', '--force')
  expect([result.code, lastLine(result)]).toEqual([
    1,
    expect.stringContaining(`--data-dir ${quoteForLocalShell(data)}`),
  ])
  expect(lastLine(result)).not.toContain(`--data-dir ${quoteForLocalShell(member)}`)
  expect(await listFiles()).toEqual(before)
})

test('DATA/member is replaced with a warning if it has a member of its own', async () => {
  await restore(data)
  await addInnerMember()
  const readDatabases = () =>
    Promise.all([member, `${member}/member`].map((it) => readFile(`${it}/snap/db`, 'base64')))
  const [outer, inner] = await readDatabases()
  const result = await restore(member, '--replace', '--start-revision', '1000')
  expect(result.code).toBe(0)
  expect(result.stderr).toContain(`a server that uses ${data} will not see the restored data`)
  const [newOuter, newInner] = await readDatabases()
  expect([newOuter === outer, newInner === inner]).toEqual([true, false])
})

test('DATA/member is refused while a server uses DATA, even with a member of its own', async () => {
  await restore(data)
  await addInnerMember()
  const unlock = await lockDataDir(data, { files: systemFiles, clock: systemClock })
  const result = await restore(member, '--replace', '--start-revision', '1000').finally(unlock)
  expect([result.code, lastLine(result)]).toEqual([
    1,
    expect.stringContaining('nothing was restored'),
  ])
})

test('DATA is replaced without --force, even if DATA/member has a member of its own', async () => {
  await restore(data)
  await addInnerMember()
  expect((await restore(data, '--replace')).code).toBe(0)
})

test('on Windows, DATA is quoted for PowerShell', async () => {
  const spaced = path.join(root, 'my data')
  await restore(spaced)
  usePlatform('win32')
  const result = await restore(path.join(spaced, 'member'), '--replace')
  expect(lastLine(result)).toContain(`--data-dir "${spaced}"`)
})

test.each<[string, () => Promise<unknown>, boolean]>([
  ['is empty', () => mkdir(member, { recursive: true }), false],
  ['has a member', () => restore(member), false],
  [
    'has its --wal-dir inside',
    () => restore(member).then(() => rename(`${member}/member/wal`, `${member}/wal`)),
    true,
  ],
])('a data directory that is called member and %s is replaced', async (_, prepare, hasWalDir) => {
  expect((await restore(path.join(root, 'new', 'member'))).code).toBe(0)
  await prepare()
  const flags = hasWalDir ? ['--wal-dir', `${member}/wal`] : []
  const { code, stderr } = await restore(member, '--replace', soleMember, ...flags)
  expect([code, stderr]).toEqual([0, expect.not.stringContaining('Warning')])
  expect(await readdir(`${member}/member/snap`)).toContain('db')
})

test('a data directory that is called member is not refused for a forgotten --wal-dir', async () => {
  await restore(member, '--wal-dir', `${member}/wal`)
  expect(lastLine(await restore(member, '--replace'))).toContain('if etcd runs with --wal-dir')
})

test('a folder of another name may hold a copy of the files of a member', async () => {
  await restore(data)
  await cp(member, `${root}/copy`, { recursive: true })
  expect((await restore(`${root}/copy`, '--replace', soleMember)).code).toBe(0)
})

// Tests `snapshot restore --replace` with a --data-dir that is the parent of a data directory.
import { mkdir, readdir, rename, symlink, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import { lastLine, run } from '../../../support/cli/run.js'
import { testDir } from '../../../support/disks/test-dirs.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { describeWithEtcd, startRealEtcd } from '../../../support/servers/real-etcd.js'
import { recordedFile } from '../../../support/storage/snapshot-files.js'

let parent: string
let nested: string
beforeEach(() => {
  parent = testDir()
  nested = path.join(parent, 'default')
})

const restore = (dataDir: string, ...flags: string[]) =>
  run(['snapshot', 'restore', recordedFile, '--data-dir', dataDir, '--strict=all', ...flags])

const quiet = { code: 0, stderr: expect.not.stringContaining('Warning') }

async function expectWarning(dataDir: string, subfolders: string[], ...flags: string[]) {
  const { code, stderr } = await restore(dataDir, '--replace', ...flags)
  expect([code, stderr.match(/^Warning: .*/gm)?.length]).toEqual([0, 1])
  for (const subfolder of subfolders) expect(stderr).toContain(subfolder)
  expect(await readdir(path.join(dataDir, 'member/snap'))).toContain('db')
}

async function expectRefusal(dataDir: string, subfolder: string, ...flags: string[]) {
  const entries = await readdir(dataDir)
  const result = await restore(dataDir, '--replace', ...flags)
  expect(result.code).toBe(1)
  expect(lastLine(result)).toMatch(/in use.*--force/)
  expect(lastLine(result)).toContain(`--data-dir ${subfolder}`)
  expect(await readdir(dataDir)).toEqual(entries)
}

test('one warning names the stopped members in subfolders, which stay as they are', async () => {
  const other = path.join(parent, 'other')
  for (const dataDir of [nested, other]) await restore(dataDir)
  const listFiles = () => readdir(nested, { recursive: true })
  const files = await listFiles()
  await expectWarning(parent, [nested, other])
  expect(await listFiles()).toEqual(files)
})

test('an empty folder `member` is no member', async () => {
  await restore(nested)
  await mkdir(path.join(parent, 'member'))
  await expectWarning(parent, [nested])
})

test('a running member in a subfolder is refused, unless --force is given', async () => {
  await restore(path.join(parent, 'a-stale'))
  await using _server = await startEmbedded({ dataDir: nested })
  await expectRefusal(parent, nested)
  await expectRefusal(parent, nested, '--yes')
  await expectWarning(parent, [nested], '--force')
})

test('--force does not replace a running member, and needs --replace', async () => {
  await using _server = await startEmbedded({ dataDir: nested })
  expect(lastLine(await restore(nested, '--replace', '--force'))).toContain('is in use by')
  expect((await restore(path.join(parent, 'new'), '--force')).code).toBe(128)
})

test('a directory with a member of its own gets a warning only of a running member', async () => {
  await restore(nested)
  await expectWarning(parent, [nested])
  for (let count = 0; count < 2; count++)
    expect(await restore(parent, '--replace')).toMatchObject(quiet)
  const running = path.join(parent, 'running')
  await using _server = await startEmbedded({ dataDir: running })
  await expectWarning(parent, [`--data-dir ${running}`])
})

test('a member that was moved aside, and other entries, get no warning', async () => {
  await restore(parent)
  await rename(path.join(parent, 'member'), path.join(parent, 'member.old'))
  await mkdir(path.join(parent, 'empty/member'), { recursive: true })
  await writeFile(path.join(parent, 'notes'), '')
  await symlink('loop', path.join(parent, 'loop'))
  expect(await restore(parent, '--replace')).toMatchObject(quiet)
})

test('a member that was moved into a subfolder does not stop the restore', async () => {
  await restore(parent)
  await mkdir(nested)
  await rename(path.join(parent, 'member'), path.join(nested, 'member'))
  await expectWarning(parent, [nested])
})

describeWithEtcd('etcd in a subfolder', () => {
  test('is refused only while it runs', async () => {
    await using etcd = await startRealEtcd()
    const dataDir = path.join(etcd.dir, 'data')
    await expectRefusal(etcd.dir, dataDir)
    await etcd.stop()
    await expectWarning(etcd.dir, [dataDir])
  })
})

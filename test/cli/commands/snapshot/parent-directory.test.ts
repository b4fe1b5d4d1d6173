// Tests `snapshot restore --replace` with a --data-dir that is the parent of a data directory.
import { mkdir, readdir, rename, symlink, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import { quoteForLocalShell } from '../../../../src/cli/runtime/suggested/suggested-command.js'
import { snapshotStatus } from '../../../../src/data/snapshot/checks/status.js'
import { systemFiles } from '../../../../src/platform/files/files.js'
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

const soleMember = '--initial-cluster=default=http://localhost:2380'

const revisionIn = async (dataDir: string): Promise<number> =>
  (await snapshotStatus(`${dataDir}/member/snap/db`, { files: systemFiles })).revision

async function expectRestored(dataDir: string, ...flags: string[]) {
  const { code, stderr } = await restore(dataDir, '--replace', '--start-revision=900', ...flags)
  expect([code, stderr]).toEqual([0, expect.not.stringContaining('Warning')])
  expect(await revisionIn(dataDir)).toBe(900)
}

async function expectRefusal(dataDir: string, subfolders: string[], ...flags: string[]) {
  const entries = await readdir(dataDir)
  const result = await restore(dataDir, '--replace', soleMember, ...flags)
  expect(result.code).toBe(1)
  expect(lastLine(result)).toContain('add --force')
  for (const subfolder of subfolders)
    expect(lastLine(result)).toContain(`--data-dir ${quoteForLocalShell(subfolder)}`)
  expect(await readdir(dataDir)).toEqual(entries)
}

test('the refusal names the members in subfolders, each of which can be replaced', async () => {
  const other = path.join(parent, 'other')
  for (const dataDir of [nested, other]) await restore(dataDir)
  await expectRefusal(parent, [nested, other])
  await expectRefusal(parent, [nested, other], '--yes')
  await expectRestored(nested)
})

test('--force restores into the parent, and leaves the subfolder as it is', async () => {
  await restore(nested)
  await expectRestored(parent, soleMember, '--force')
  expect(await revisionIn(nested)).toBe(117)
})

test('a member from an earlier restore into the parent does not end the refusal', async () => {
  await restore(parent)
  await restore(nested)
  await expectRefusal(parent, [nested])
  await expectRestored(parent, '--force')
})

test('a data directory that is called member counts as a subfolder', async () => {
  await restore(path.join(parent, 'member'))
  await expectRefusal(parent, [path.join(parent, 'member')])
})

test('--force does not replace a running member, and needs --replace', async () => {
  await using _server = await startEmbedded({ dataDir: nested })
  expect(lastLine(await restore(nested, '--replace', '--force'))).toContain('is in use by')
  expect((await restore(path.join(parent, 'new'), '--force')).code).toBe(128)
})

test('a member that was moved aside, and other entries, need no --force', async () => {
  await restore(parent)
  await rename(path.join(parent, 'member'), path.join(parent, 'member.old'))
  await mkdir(path.join(parent, 'empty/member'), { recursive: true })
  await writeFile(path.join(parent, 'notes'), '')
  await symlink('loop', path.join(parent, 'loop'))
  await expectRestored(parent, soleMember)
})

describeWithEtcd('etcd in a subfolder', () => {
  test('is refused whether or not it runs', async () => {
    await using etcd = await startRealEtcd()
    const dataDir = path.join(etcd.dir, 'data')
    await expectRefusal(etcd.dir, [dataDir])
    await etcd.stop()
    await expectRefusal(etcd.dir, [dataDir])
    await expectRestored(dataDir)
  })
})

// Tests which files a repeated `export --to-dir` leaves alone, and that they are on disk all the
// same.
import fs from 'node:fs/promises'
import path from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import { type Files, systemFiles } from '../../../../src/platform/files/files.js'
import { Etcd } from '../../../../src/sdk/client/client.js'
import { run } from '../../../support/cli/run.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { isWindows } from '../../../support/programs/other-systems.js'
import { suiteResource } from '../../../support/runner/suite-resource.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()
const etcd = suiteResource(() => new Etcd(server.endpoint))
const dir = suiteDir()
let folder = ''
beforeEach(async () => {
  await etcd.deletePrefix({ from: '' })
  for (const key of ['a', 'db', 'db-2', 'db/host', 'db/port']) await etcd.put(key, 'old')
  folder = path.join(await fs.mkdtemp(path.join(dir, 'run-')), 'out')
  await exportKeys()
})

const inFolder = (name: string): string => path.join(folder, name)
const keyFiles = ['a', 'db-2', 'db/%value', 'db/host', 'db/port']

/** Exports, and returns the key files that were written and the old entries that were synced. */
async function exportKeys(base: Files = systemFiles) {
  const created: string[] = []
  const synced: string[] = []
  const record = (list: string[], entry: string): void =>
    void list.push(path.relative(folder, entry).replaceAll(path.sep, '/'))
  const files: Files = {
    ...base,
    async open(file, mode) {
      const handle = await base.open(file, mode)
      if (mode === 'create') record(created, file)
      return { ...handle, sync: async () => record(synced, file) }
    },
    syncDir: async (entry) => record(synced, entry),
  }
  const args = ['--endpoints', server.endpoint, 'export', '--to-dir', folder]
  const { code } = await run(args, { connection: 'real', files })
  const unsynced = created.filter((name) => !synced.includes(name) && !name.endsWith('-lock'))
  if (code === 0) expect(unsynced).toEqual([])
  const select = (names: string[]) => [...new Set(names.filter((it) => /^[a-z]/.test(it)))].sort()
  const written = select(created.map((name) => name.replace('%new/', '')))
  return { code, written, synced: select(synced) }
}

const nothing = { code: 0, written: [], synced: [] }

test('an export of unchanged keys neither writes nor syncs their files', async () => {
  const identify = () =>
    Promise.all(keyFiles.map(async (name) => (await fs.stat(inFolder(name))).ctimeMs))
  const before = await identify()
  expect(await exportKeys()).toEqual(nothing)
  expect(await identify()).toEqual(before)
})

test('only changed keys are written, and a removal in a kept folder is synced', async () => {
  await etcd.put('a', 'new')
  await etcd.put('db-2/x', 'old')
  await etcd.delete('db/port')
  const written = ['a', 'db-2/%value', 'db-2/x']
  expect(await exportKeys()).toEqual({ code: 0, written, synced: ['db'] })
  expect(await fs.readFile(inFolder('a'), 'utf8')).toBe('new')
  expect((await fs.readdir(inFolder('db'))).sort()).toEqual(['%value', 'host'])
  expect(await exportKeys()).toEqual(nothing)
})

async function replaceWithLink(name: string): Promise<void> {
  await fs.rename(inFolder(name), inFolder('../abc'))
  await fs.symlink(inFolder('../abc'), inFolder(name))
}

test.for<[string, () => Promise<void>, string[]]>([
  ['other content', () => fs.writeFile(inFolder('a'), 'odd'), ['a']],
  ['another mode', () => fs.chmod(inFolder('a'), 0o644), ['a']],
  ['a setuid mode', () => fs.chmod(inFolder('a'), 0o4600), ['a']],
  ['another owner', () => fs.chown(inFolder('a'), 1234, -1), ['a']],
  ['another group', () => fs.chown(inFolder('a'), -1, 1234), ['a']],
  ['a second name', () => fs.link(inFolder('a'), inFolder('../copy')), ['a']],
  ['a folder of another mode', () => fs.chmod(inFolder('db'), 0o755), keyFiles.slice(2)],
  ['no entry in the list', () => fs.writeFile(inFolder('.tsctl-files'), ''), keyFiles],
])('a file with %s is replaced', async ([title, change, written], { skip }) => {
  skip(isWindows && /mode|link/.test(title), 'Windows has no modes, and restricts links')
  skip(/owner|group/.test(title) && process.geteuid?.() !== 0, 'only root can give files away')
  await change()
  expect(await exportKeys()).toMatchObject({ code: 0, written })
  expect(await exportKeys()).toEqual(nothing)
})

test.for([
  ['a', ['a']],
  ['db', keyFiles.slice(2)],
] as const)('no file is kept behind a link in place of %s', async ([name, written], { skip }) => {
  skip(isWindows, 'Windows restricts links')
  await replaceWithLink(name)
  expect(await exportKeys()).toMatchObject({ code: 1, written })
})

const allSynced = { code: 0, written: [], synced: [...keyFiles, 'db'].sort() }

test('entries that have changed since the last export are synced where they are', async () => {
  // A copy that preserves times has this state too.
  await fs.utimes(inFolder('%export.jsonl'), 1, 1)
  expect(await exportKeys()).toEqual(allSynced)
  expect(await exportKeys()).toEqual(nothing)
})

test('an export after an unfinished one syncs all that it keeps', async () => {
  await etcd.put('db/port', 'new')
  const rename: Files['rename'] = async (from, to) => {
    await systemFiles.rename(from, to)
    if (to === inFolder('db/port')) throw new Error('stopped before the folder is synced')
  }
  expect((await exportKeys({ ...systemFiles, rename })).code).not.toBe(0)
  expect(await exportKeys()).toEqual(allSynced)
})

// Tests `export --to-dir` and the import of that folder: the round trip, the edits that users may
// make to the folder, and folders that must be rejected.

import { execFileSync } from 'node:child_process'
import { chmod, mkdir, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises'
import path from 'node:path'
import fc from 'fast-check'
import { beforeEach, describe, expect, test } from 'vitest'
import { CommandError } from '../../../../src/cli/errors.js'
import { type Files, systemFiles } from '../../../../src/platform/files/files.js'
import { Etcd } from '../../../../src/sdk/client/client.js'
import { run } from '../../../support/cli/run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { storedPairs } from '../../../support/clients/stored-pairs.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { suiteResource } from '../../../support/runner/suite-resource.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()
const etcd = suiteResource(() => new Etcd(server.endpoint))
const dir = suiteDir()
let folder = ''
let count = 0
beforeEach(async () => {
  await etcd.deletePrefix({ from: '' })
  folder = path.join(dir, String(++count))
})

const tsctl = createTsctl({ server })

const allKeys = (prefix?: string) => storedPairs(etcd, prefix)

const put = async (entries: Record<string, string>): Promise<void> => {
  for (const [key, value] of Object.entries(entries)) await etcd.put(key, value)
}
const inFolder = (...names: string[]): string => path.join(folder, ...names)

test('arbitrary keys and values survive export and import byte for byte', async () => {
  const bytes = fc.uint8Array({ minLength: 1, maxLength: 200 })
  const text = fc.string({ minLength: 1, maxLength: 6, unit: fc.constantFrom(...'aAbB/.~%é\n') })
  const value = fc.oneof(fc.uint8Array({ maxLength: 20 }), fc.constantFrom('', '\n', 'a', 'a\n'))
  await fc.assert(
    fc.asyncProperty(
      fc.array(fc.tuple(fc.oneof(bytes, text), value), { minLength: 1, maxLength: 12 }),
      async (entries) => {
        await etcd.deletePrefix({ from: '' })
        for (const [key, one] of entries) await etcd.put(key, one)
        const before = await allKeys()
        expect(await tsctl.summary('export --to-dir', folder)).toBe(
          `0 | ${before.length} keys in ${folder}`,
        )
        await etcd.deletePrefix({ from: '' })
        expect(await tsctl.summary('import', folder)).toBe(
          `0 | ${before.length} written, 0 deleted`,
        )
        expect(await allKeys()).toEqual(before)
        expect(await tsctl.summary('import', folder)).toBe('0 | nothing to change')
      },
    ),
    { numRuns: repetitions({ always: 4, all: 25 }), seed: 14 },
  )
})

test('keys that differ only in case get distinct files on a case-insensitive file system', async () => {
  await put({ 'App/x': '1', App: '2', 'app/x': '3', app: '4', aPP: '5' })
  await tsctl('export --to-dir', folder)
  const names = execFileSync('find', [folder, '-type', 'f'], { encoding: 'utf8' })
  const lowercaseNames = names.toLowerCase().trimEnd().split('\n')
  expect(new Set(lowercaseNames).size).toBe(7)
})

describe('an exported folder', () => {
  beforeEach(async () => {
    await put({ 'app/a': '1', 'app/b/c': '2', 'app/pem': 'x\n', application: '9' })
    await tsctl('export app --to-dir', folder)
  })

  test('imports edited values without the final newline that an editor adds', async () => {
    await writeFile(inFolder('a'), '7\n')
    await writeFile(inFolder('b', 'c'), '8\r\n')
    await writeFile(inFolder('pem'), 'y\n')
    expect(await tsctl.summary('import', folder)).toBe('0 | 3 written, 0 deleted')
    expect(await allKeys()).toEqual(['app/a=7', 'app/b/c=8', 'app/pem=y\n', 'application=9'])
  })

  test('imports added and removed files, and ignores editor backups and .git', async () => {
    await mkdir(inFolder('.git'))
    await writeFile(inFolder('.git', 'HEAD'), 'x')
    await writeFile(inFolder('a~'), 'x')
    await writeFile(inFolder('my key'), 'new')
    await rm(inFolder('b'), { recursive: true })
    expect(await tsctl.summary('import', folder)).toBe('0 | 1 written, 0 deleted')
    const index = await readFile(inFolder('%export.jsonl'), 'utf8')
    await writeFile(inFolder('%export.jsonl'), index.replace('"count":3', '"count":2'))
    expect(await tsctl.summary('import', folder, '--prune', '--yes')).toBe(
      '0 | 0 written, 1 deleted',
    )
    expect(await allKeys()).toEqual(['app/a=1', 'app/my key=new', 'app/pem=x\n', 'application=9'])
  })

  test('is replaced by a later export, which keeps .git', async () => {
    await mkdir(inFolder('.git'))
    await etcd.delete('app/a')
    expect(await tsctl.summary('export app --to-dir', folder)).toMatch(/^0 /)
    expect((await readdir(folder)).sort()).toEqual([
      '%export.jsonl',
      '.git',
      '.tsctl-files',
      'b',
      'pem',
    ])
  })

  const exportAgain = (): Promise<string> => tsctl.summary('export app --to-dir', folder)
  const listFiles = (): string =>
    execFileSync(
      'find',
      ['.', '-mindepth', '1', '!', '-name', '%export.jsonl', '!', '-name', '.tsctl-files'],
      { cwd: folder, encoding: 'utf8' },
    )
      .trimEnd()
      .replaceAll('./', '')
      .split('\n')
      .sort()
      .join(' ')

  test('keeps the files that no export wrote, names them, and exits with 7', async () => {
    await mkdir(inFolder('scripts'))
    for (const name of ['README.md', 'scripts/deploy.sh', 'b/notes', 'b/.keep'])
      await writeFile(inFolder(name), 'x')
    await etcd.delete('app/b/c')
    await put({ 'app/b/d': '4' })
    expect(await exportAgain()).toMatch(
      /^7 .*`import` would read .*: README.md, b\/notes, scripts\/deploy.sh; .*--prune/s,
    )
    expect(listFiles()).toBe('README.md a b b/.keep b/d b/notes pem scripts scripts/deploy.sh')
  })

  test('changes files into folders and back without a warning', async () => {
    await etcd.delete('app/b/c')
    await put({ 'app/b': '1', 'app/a/é': '2' })
    expect(await exportAgain()).toBe(`0 | 4 keys in ${folder}`)
    expect(listFiles().normalize()).toBe('a a/%value a/é b pem')
    await etcd.deletePrefix('app/a')
    expect(await exportAgain()).toBe(`0 | 2 keys in ${folder}`)
    expect(listFiles()).toBe('b pem')
  })

  test('is unchanged if a link has taken the place of one of its files', async () => {
    await writeFile(inFolder('.real'), 'mine')
    await rm(inFolder('a'))
    await symlink('.real', inFolder('a'))
    expect(await exportAgain()).toMatch(/^1 .*would be lost.*: a; move them/)
  })

  test.each([
    ['scripts/deploy.sh', 'app/scripts'],
    ['scripts', 'app/scripts/x'],
  ])('is unchanged if its file %s is in the way of %s', async (file, key) => {
    await mkdir(path.dirname(inFolder(file)), { recursive: true })
    await writeFile(inFolder(file), 'mine')
    await put({ [key]: '1' })
    const before = listFiles()
    expect(await exportAgain()).toMatch(/^1 .*is in the way of a key/)
    expect(listFiles()).toBe(before)
  })

  test('without a list is accepted if each file has the value of its key', async () => {
    await rm(inFolder('.tsctl-files'))
    expect(await exportAgain()).toBe(`0 | 3 keys in ${folder}`)
  })

  test('loses nothing outside it or in .git through its list or a link', async () => {
    const outside = `${folder}-outside`
    await mkdir(outside)
    await mkdir(inFolder('.git'))
    await writeFile(path.join(outside, 'c'), 'mine')
    await symlink(outside, inFolder('link'))
    const listed = ['a', 'b/c', 'pem', '.git', 'link/c', `../${path.basename(outside)}/c`]
    await writeFile(inFolder('.tsctl-files'), listed.join('\r\n'))
    expect(await exportAgain()).toMatch(/^7 .*as keys: link; /)
    expect(listFiles()).toBe('.git a b b/c link pem')
    expect(await readdir(outside)).toEqual(['c'])
  })

  test.each(['.git', '.hg', '%export.jsonl', '.tsctl-files', 'HEAD objects refs'])(
    'keeps the unlisted files of a subfolder with %s, also with --prune',
    async (markers) => {
      for (const name of ['b/empty', 'b/deep']) await mkdir(inFolder(name))
      for (const name of [...markers.split(' '), 'deep/draft', '../stray'])
        await writeFile(inFolder('b', name), 'mine')
      const expected = listFiles().replace(' b/c', '').replace(' stray', '')
      await etcd.delete('app/b/c')
      expect(await tsctl.summary('export app --to-dir', folder, '--prune')).toMatch(
        /^7 .*`import` would read .*b\/deep\/draft.*belong to a repository/s,
      )
      expect(listFiles()).toBe(expected)
    },
  )

  test('has only the keys and the ignored files after --prune, which names the others', async () => {
    const outside = `${folder}-outside`
    for (const name of [outside, inFolder('.git'), inFolder('empty'), inFolder('old')])
      await mkdir(name)
    for (const file of [path.join(outside, 'c'), inFolder('old/x'), inFolder('b/.keep')])
      await writeFile(file, 'mine')
    await symlink(outside, inFolder('link'))
    const args = ['export', 'app', '--to-dir', folder, '--strict']
    expect(await tsctl.summary(args)).toMatch(/^7 .*add --prune/)
    const { code, stderr } = await tsctl(args, '--prune')
    expect([code, stderr]).toEqual([
      0,
      `removed ${inFolder('link')}\nremoved ${inFolder('old/x')}\n`,
    ])
    expect([listFiles(), await readdir(outside)]).toEqual(['.git a b b/.keep b/c pem', ['c']])
  })

  test('is not pruned by an export of another prefix, or of no keys', async () => {
    await writeFile(inFolder('README.md'), 'x')
    const prune = (prefix: string) => tsctl.summary('export', prefix, '--to-dir', folder, '--prune')
    expect(await prune('app/b')).toMatch(/^1 .*no complete export of this prefix/)
    await etcd.deletePrefix({ from: '' })
    expect(await prune('app')).toMatch(/^1 .*there are no keys/)
    expect(listFiles()).toBe('README.md a b b/c pem')
  })

  test('is completed by the next export, whichever rename has failed', async () => {
    await writeFile(inFolder('README.md'), 'x')
    for (let failing = 1, code = 1; code !== 7; failing++) {
      await put({ 'app/gone': '1' })
      let renameCount = 0
      const rename: Files['rename'] = (from, to) =>
        ++renameCount === failing ? Promise.reject(new Error('EIO')) : systemFiles.rename(from, to)
      const env = { ETCDCTL_ENDPOINTS: server.endpoint }
      const options = { env, connection: 'real', files: { ...systemFiles, rename } } as const
      code = (await run(['export', 'app', '--to-dir', folder], options)).code
      if (code !== 7 && failing > 1)
        expect(await tsctl.summary('ls --from', folder)).toMatch(/interrupted/)
      await etcd.delete('app/gone')
      expect(await exportAgain()).toMatch(/^7 .*as keys: README.md; /)
      expect(listFiles()).toBe('README.md a b b/c pem')
    }
  })
})

describe('import fails and changes nothing, given', () => {
  beforeEach(async () => {
    await put({ 'app/a': '1', 'app/b': '2', 'app/c': '3' })
    await tsctl('export app --to-dir', folder)
    await put({ 'app/a': 'old', 'app/z': 'old' })
  })

  const editIndex = (change: (text: string) => string) => async () => {
    await writeFile(
      inFolder('%export.jsonl'),
      change(await readFile(inFolder('%export.jsonl'), 'utf8')),
    )
  }
  test.each<[string, () => Promise<unknown>, RegExp]>([
    ['an interrupted export', () => rm(inFolder('%export.jsonl')), /or the export was interrupted/],
    ['a truncated index file', editIndex((text) => text.replace(/\{"end.*\n/, '')), /not complete/],
    ['an empty index file', editIndex(() => ''), /not complete/],
    [
      'an index file of a newer version',
      editIndex((text) => text.replace('1', '9')),
      /newer tsctl/,
    ],
    [
      'a copy that lost its files',
      () => rm(inFolder('a')).then(() => rm(inFolder('b'))),
      /1 of the 3 keys.*set "count" to 1 in/,
    ],
    [
      'a copy that lost a file, and has another one',
      () => rm(inFolder('a')).then(() => writeFile(inFolder('notes'), '')),
      /files are missing in .*: a; .*correct their lines in .*tsctl-files/,
    ],
    [
      'a link out of the folder',
      () => symlink('/etc/hostname', inFolder('link')),
      /a link to .*; links must lead to files in /,
    ],
    ['a link to a folder', () => symlink('.', inFolder('link')), /a link to a folder/],
    ['a link to nothing', () => symlink('nothing', inFolder('link')), /is a broken symbolic link/],
    ['a pipe', async () => execFileSync('mkfifo', [inFolder('pipe')]), /is not a regular file/],
    [
      'a file name that export would not produce',
      () => writeFile(inFolder('50%'), ''),
      /a % in a file name/,
    ],
    [
      'two files for one key',
      () => writeFile(inFolder('%61'), ''),
      /(%61 and .*a|a and .*%61) are two file names for the same key/,
    ],
  ])('%s', async (_what, damage, expectedError) => {
    await damage()
    expect(await tsctl.summary('import', folder, '--prune', '--yes')).toMatch(expectedError)
    expect(await allKeys()).toEqual(['app/a=old', 'app/b=2', 'app/c=3', 'app/z=old'])
  })

  test('an unreadable file', async () => {
    await chmod(inFolder('c'), 0)
    // The superuser can read the file regardless of its mode, so the test injects the error.
    const open: typeof systemFiles.open = async (file, mode) => {
      if (file === inFolder('c'))
        throw Object.assign(new Error(`EACCES: ${file}`), { code: 'EACCES' })
      return systemFiles.open(file, mode)
    }
    const { code, stderr } = await tsctl('import', folder, { files: { ...systemFiles, open } })
    expect(`${code} ${stderr}`).toBe(`1 Error: EACCES: ${inFolder('c')}\n`)
    expect((await allKeys())[0]).toBe('app/a=old')
  })
})

test.each([
  ['its line is corrected', '.tsctl-files', (text) => `\ufeff${text.replace('a\n', 'new\n')}`],
  ['the count is lowered', '%export.jsonl', (text) => text.replace('"count":3', '"count":2')],
])('import --prune takes a renamed file if %s', async (_what, name, edit) => {
  await put({ 'app/a': '1', 'app/x:y/B': '2', 'app/x:y/b': '3' })
  await tsctl('export app --to-dir', folder)
  await rm(inFolder('a'))
  await writeFile(inFolder('new'), '1')
  await writeFile(inFolder(name), edit(await readFile(inFolder(name), 'utf8')))
  expect(await tsctl.summary('import', folder, '--prune', '--yes')).toMatch(/^0 /)
  expect(await allKeys()).toEqual(['app/new=1', 'app/x:y/B=2', 'app/x:y/b=3'])
})

test('a folder with too many files is rejected without reading them', async () => {
  await put({ 'app/a': '1' })
  await tsctl('export app --to-dir', folder)
  const statCalls: string[] = []
  const { code, stderr } = await run(['ls', '--from', folder], {
    files: {
      ...systemFiles,
      list: async () => Array.from({ length: 100_001 }, (_, one) => String(one)),
      async stat(file) {
        statCalls.push(file)
        return systemFiles.stat(file)
      },
    },
  })
  expect(`${code} ${stderr}`).toMatch(/^1 Error: .* has more files than the limit of 100000/)
  expect(statCalls.length).toBeLessThan(10)
})

describe('an export into a folder', () => {
  test('rejects too many keys before creating any file', async () => {
    const rows = Array.from({ length: 100_001 }, (_, one) => {
      return `{"key":"${String(one).padStart(6, '0')}","value":""}\n`
    })
    const from = path.join(dir, 'many.jsonl')
    const header = `{"tsctlExport":1,"prefix":"","revision":1,"count":${rows.length}}\n`
    await writeFile(from, `${header}${rows.join('')}{"end":${rows.length}}\n`)
    const { code, stderr } = await run(['export', '--from', from, '--to-dir', folder])
    expect([code, stderr]).toEqual([
      1,
      'Error: there are 100001 keys, but --to-dir supports at most 100000: export them to a single file\n',
    ])
    expect(await systemFiles.exists(folder)).toBe(false)
  })

  test('reports the first error if a full disk also makes closing the file fail', async () => {
    await put({ a: '1' })
    const files: Files = {
      ...systemFiles,
      async open(file, mode) {
        const handle = await systemFiles.open(file, mode)
        const full = new CommandError('disk full', { code: 'ioFailure', hint: 'make room' })
        const close = async (): Promise<void> => {
          await handle.close()
          throw new Error('not closed')
        }
        return { ...handle, write: () => Promise.reject(full), close }
      },
    }
    const { code, stderr } = await tsctl('export --to-dir', folder, { files })
    expect([code, stderr]).toEqual([6, 'make room\nError: disk full\n'])
  })

  test('does not touch a folder that is not an earlier export', async () => {
    await mkdir(folder)
    await writeFile(inFolder('mine'), 'x')
    expect(await tsctl.summary('export --to-dir', folder)).toMatch(
      /^1 .*not empty and is not an earlier export/,
    )
    expect(await tsctl.summary('export --to-dir', inFolder('mine'))).toMatch(/^1 .*is not a folder/)
    expect(await readdir(folder)).toEqual(['mine'])
  })

  test('leaves the earlier export intact if it fails', async () => {
    await put({ a: '1', b: '2' })
    await tsctl('export --to-dir', folder)
    await put({ a: '7', b: '8' })
    const open: typeof systemFiles.open = async (file, mode) => {
      if (path.basename(file) === 'b') throw new Error('the disk is full')
      return systemFiles.open(file, mode)
    }
    const { code } = await tsctl('export --to-dir', folder, { files: { ...systemFiles, open } })
    expect(code).toBe(1)
    expect(await tsctl.summary('import', folder)).toBe('0 | 2 written, 0 deleted')
    expect(await allKeys()).toEqual(['a=1', 'b=2'])
  })
})

test('a key whose path no system accepts is refused before its folders are planned', async () => {
  await put({ 'app/a': '1', [`app/${'b/'.repeat(200_000)}c`]: '2' })
  expect(await tsctl.summary('export app --to-dir', folder)).toBe(
    `1 | Error: the key that starts with app/${'b/'.repeat(28)} needs a path of 400001 bytes, ` +
      'but --to-dir supports at most 4096: export the keys to a single file',
  )
  expect(await systemFiles.exists(folder)).toBe(false)
})

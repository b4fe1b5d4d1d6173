// export --to-dir and import of that folder: what comes back, what people may change in it, and
// folders that must not be taken.
import { execFileSync } from 'node:child_process'
import { chmod, mkdir, mkdtemp, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import fc from 'fast-check'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { type Files, systemFiles } from '../../../../src/platform/files.js'
import { Etcd } from '../../../../src/sdk/client/client.js'
import { type Embedded, startEmbedded } from '../../../support/embedded.js'
import { liveTsctl } from '../../framework/live-tsctl.js'
import { run } from '../../framework/run.js'

let server: Embedded
let etcd: Etcd
let dir = ''
let folder = ''
let count = 0
beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
  etcd = new Etcd(server.endpoint)
  dir = await mkdtemp(path.join(tmpdir(), 'folder-'))
})
afterAll(async () => {
  await etcd.close()
  await server[Symbol.asyncDispose]()
  await rm(dir, { recursive: true, force: true })
})
beforeEach(async () => {
  await etcd.deletePrefix('')
  folder = path.join(dir, String(++count))
})

const tsctl = liveTsctl(() => server)

async function state(): Promise<string[]> {
  const keys: string[] = []
  for await (const { keyBytes, valueBytes } of etcd.list('')) {
    keys.push(`${keyBytes.toString('latin1')}=${valueBytes.toString('latin1')}`)
  }
  return keys
}

const put = async (pairs: Record<string, string>): Promise<void> => {
  for (const [key, value] of Object.entries(pairs)) await etcd.put(key, value)
}
const at = (...names: string[]): string => path.join(folder, ...names)

test('any keys and values come back, byte for byte', async () => {
  const bytes = fc.uint8Array({ minLength: 1, maxLength: 200 })
  const text = fc.string({ minLength: 1, maxLength: 6, unit: fc.constantFrom(...'aAbB/.~%é\n') })
  const value = fc.oneof(fc.uint8Array({ maxLength: 20 }), fc.constantFrom('', '\n', 'a', 'a\n'))
  await fc.assert(
    fc.asyncProperty(
      fc.array(fc.tuple(fc.oneof(bytes, text), value), { minLength: 1, maxLength: 12 }),
      async (pairs) => {
        await etcd.deletePrefix('')
        for (const [key, one] of pairs) await etcd.put(key, one)
        const before = await state()
        expect(await tsctl('export', '--to-dir', folder)).toBe(
          `0 | ${before.length} keys in ${folder}`,
        )
        await etcd.deletePrefix('')
        expect(await tsctl('import', folder)).toBe(`0 | ${before.length} written, 0 deleted`)
        expect(await state()).toEqual(before)
        expect(await tsctl('import', folder)).toBe('0 | nothing to change')
      },
    ),
    { numRuns: 25, seed: 14 },
  )
})

test('names that a disk could take for one stay apart', async () => {
  await put({ 'App/x': '1', App: '2', 'app/x': '3', app: '4', aPP: '5' })
  await tsctl('export', '--to-dir', folder)
  const names = execFileSync('find', [folder, '-type', 'f'], { encoding: 'utf8' })
  const small = names.toLowerCase().trimEnd().split('\n')
  expect(new Set(small).size).toBe(6)
})

describe('people change', () => {
  beforeEach(async () => {
    await put({ 'app/a': '1', 'app/b/c': '2', 'app/pem': 'x\n', application: '9' })
    await tsctl('export', 'app', '--to-dir', folder)
  })

  test('a value, whose last line their editor ends', async () => {
    await writeFile(at('a'), '7\n')
    await writeFile(at('b', 'c'), '8\r\n')
    await writeFile(at('pem'), 'y\n')
    expect(await tsctl('import', folder)).toBe('0 | 3 written, 0 deleted')
    expect(await state()).toEqual(['app/a=7', 'app/b/c=8', 'app/pem=y\n', 'application=9'])
  })

  test('which files there are; what editors and git leave is no key', async () => {
    await mkdir(at('.git'))
    await writeFile(at('.git', 'HEAD'), 'x')
    await writeFile(at('a~'), 'x')
    await writeFile(at('my key'), 'new')
    await rm(at('b'), { recursive: true })
    expect(await tsctl('import', folder)).toBe('0 | 1 written, 0 deleted')
    expect(await tsctl('import', folder, '--prune', '--yes')).toBe('0 | 0 written, 1 deleted')
    expect(await state()).toEqual(['app/a=1', 'app/my key=new', 'app/pem=x\n', 'application=9'])
  })

  test('their mind: a later export takes the place of the earlier one', async () => {
    await mkdir(at('.git'))
    await etcd.delete('app/a')
    expect(await tsctl('export', 'app', '--to-dir', folder)).toMatch(/^0 /)
    expect((await readdir(folder)).sort()).toEqual(['%export.jsonl', '.git', 'b', 'pem'])
  })
})

describe('nothing is changed by', () => {
  beforeEach(async () => {
    await put({ 'app/a': '1', 'app/b': '2', 'app/c': '3' })
    await tsctl('export', 'app', '--to-dir', folder)
    await put({ 'app/a': 'old', 'app/z': 'old' })
  })

  const list = (change: (text: string) => string) => async () => {
    await writeFile(at('%export.jsonl'), change(await readFile(at('%export.jsonl'), 'utf8')))
  }
  test.each<[string, () => Promise<unknown>, RegExp]>([
    ['an interrupted export', () => rm(at('%export.jsonl')), /or that was interrupted/],
    ['a list that is cut off', list((text) => text.replace(/\{"end.*\n/, '')), /not complete/],
    ['a list that is empty', list(() => ''), /not complete/],
    ['a list of a newer version', list((text) => text.replace('1', '9')), /newer tsctl/],
    ['a copy that lost its files', () => rm(at('a')).then(() => rm(at('b'))), /1 of the 3 keys/],
    ['a link out of the folder', () => symlink('/etc/hostname', at('link')), /a link to /],
    ['a link to a folder', () => symlink('.', at('link')), /a link to a folder/],
    ['a link to nothing', () => symlink('nothing', at('link')), /leads nowhere/],
    ['a pipe', async () => execFileSync('mkfifo', [at('pipe')]), /is not a file/],
    ['a name that export does not give', () => writeFile(at('50%'), ''), /a % in a name/],
    ['two files for one key', () => writeFile(at('%61'), ''), /another file has the same key/],
  ])('%s', async (_what, damage, why) => {
    await damage()
    expect(await tsctl('import', folder, '--prune', '--yes')).toMatch(why)
    expect(await state()).toEqual(['app/a=old', 'app/b=2', 'app/c=3', 'app/z=old'])
  })

  test('a file that cannot be read', async () => {
    await chmod(at('c'), 0)
    // The superuser may read it all the same, so the refusal comes from here.
    const open: typeof systemFiles.open = async (file, mode) => {
      if (file === at('c')) throw Object.assign(new Error(`EACCES: ${file}`), { code: 'EACCES' })
      return systemFiles.open(file, mode)
    }
    const { code, stderr } = await run(['import', folder], {
      env: { ETCDCTL_ENDPOINTS: server.endpoint },
      connection: 'real',
      files: { ...systemFiles, open },
    })
    expect(`${code} ${stderr}`).toBe(`1 Error: EACCES: ${at('c')}\n`)
    expect((await state())[0]).toBe('app/a=old')
  })
})

test('a folder with more files than there is room for is refused at once', async () => {
  await put({ 'app/a': '1' })
  await tsctl('export', 'app', '--to-dir', folder)
  const asked: string[] = []
  const { code, stderr } = await run(['ls', '--from', folder], {
    files: {
      ...systemFiles,
      list: async () => Array.from({ length: 100_001 }, (_, one) => String(one)),
      async stat(file) {
        asked.push(file)
        return systemFiles.stat(file)
      },
    },
  })
  expect(`${code} ${stderr}`).toMatch(/^1 Error: .* has over 100000 files/)
  expect(asked.length).toBeLessThan(10)
})

describe('an export into a folder', () => {
  test('refuses more keys than it has room for, before it makes any', async () => {
    const rows = Array.from({ length: 100_001 }, (_, one) => {
      return `{"key":"${String(one).padStart(6, '0')}","value":""}\n`
    })
    const from = path.join(dir, 'many.jsonl')
    const header = `{"tsctlExport":1,"prefix":"","revision":1,"count":${rows.length}}\n`
    await writeFile(from, `${header}${rows.join('')}{"end":${rows.length}}\n`)
    const { code, stderr } = await run(['export', '--from', from, '--to-dir', folder])
    expect([code, stderr]).toEqual([
      1,
      'Error: these are 100001 keys, and a folder has room for 100000: export them to a single file\n',
    ])
    expect(await systemFiles.exists(folder)).toBe(false)
  })

  test('says what went wrong first when a full disk fails the closing as well', async () => {
    await put({ a: '1' })
    const files: Files = {
      ...systemFiles,
      async open(file, mode) {
        const handle = await systemFiles.open(file, mode)
        const full = Object.assign(new Error('disk full'), { exitCode: 6, hint: 'make room' })
        const close = async (): Promise<void> => {
          await handle.close()
          throw new Error('not closed')
        }
        return { ...handle, write: () => Promise.reject(full), close }
      },
    }
    const { code, stderr } = await run(['export', '--to-dir', folder], {
      connection: 'real',
      env: { ETCDCTL_ENDPOINTS: server.endpoint },
      files,
    })
    expect([code, stderr]).toEqual([6, 'make room\nError: disk full\n'])
  })

  test('leaves other folders alone', async () => {
    await mkdir(folder)
    await writeFile(at('mine'), 'x')
    expect(await tsctl('export', '--to-dir', folder)).toMatch(
      /^1 .*not empty and is not an earlier export/,
    )
    expect(await tsctl('export', '--to-dir', at('mine'))).toMatch(/^1 .*is not a folder/)
    expect(await readdir(folder)).toEqual(['mine'])
  })

  test('that fails leaves the earlier one as it was', async () => {
    await put({ a: '1', b: '2' })
    await tsctl('export', '--to-dir', folder)
    await put({ a: '7', b: '8' })
    const open: typeof systemFiles.open = async (file, mode) => {
      if (path.basename(file) === 'b') throw new Error('the disk is full')
      return systemFiles.open(file, mode)
    }
    const { code } = await run(['export', '--to-dir', folder], {
      env: { ETCDCTL_ENDPOINTS: server.endpoint },
      connection: 'real',
      files: { ...systemFiles, open },
    })
    expect(code).toBe(1)
    expect(await tsctl('import', folder)).toBe('0 | 2 written, 0 deleted')
    expect(await state()).toEqual(['a=1', 'b=2'])
  })
})

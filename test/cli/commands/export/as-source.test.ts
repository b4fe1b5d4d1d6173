// Exports after --from: the commands that browse, compare and change keys read them like a backup,
// and take nothing for deleted that an export says nothing about.
import { execFileSync } from 'node:child_process'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { Etcd } from '../../../../src/sdk/client/client.js'
import { type Embedded, startEmbedded } from '../../../support/embedded.js'
import { liveTsctl } from '../../framework/live-tsctl.js'

let server: Embedded
let etcd: Etcd
let dir = ''
/** Three exports of `app`. */
const files: Record<string, string> = {}
beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
  etcd = new Etcd(server.endpoint)
  dir = await mkdtemp(path.join(tmpdir(), 'as-source-'))
  for (const [key, value] of Object.entries(before)) await etcd.put(key, value)
  for (const format of ['jsonl', 'yaml']) {
    const answer = await tsctl('export', 'app', '--format', format)
    files[format] = path.join(dir, format)
    await writeFile(files[format], `${answer.replace(/^0 \| /, '')}\n`)
  }
  files.folder = path.join(dir, 'folder')
  await tsctl('export', 'app', '--to-dir', files.folder)
  // As PowerShell writes what a command prints.
  files.wide = path.join(dir, 'wide')
  const text = await readFile(files.jsonl ?? '', 'utf8')
  await writeFile(files.wide, Buffer.from(`\ufeff${text.replaceAll('\n', '\r\n')}`, 'utf16le'))
})
afterAll(async () => {
  await etcd.close()
  await server[Symbol.asyncDispose]()
  await rm(dir, { recursive: true, force: true })
})

const tsctl = liveTsctl(() => server)

const before = { 'app/a': '1', 'app/b/c': 'two\nlines', 'app/b/d': '4', application: '9' }
const now = { 'app/a': '7', 'app/b/d': '4', 'app/z': 'new', application: '9', other: 'x' }
beforeEach(async () => {
  await etcd.deletePrefix('')
  for (const [key, value] of Object.entries(now)) await etcd.put(key, value)
})

async function state(): Promise<Record<string, string>> {
  const keys: Record<string, string> = {}
  for await (const { key, value } of etcd.list('')) keys[key] = value
  return keys
}

describe.each(['jsonl', 'yaml', 'folder', 'wide'])('an export as %s', (kind) => {
  const from = (): string[] => ['--from', files[kind] ?? '']

  test('is browsed', async () => {
    expect(await tsctl('ls', ...from())).toBe('0 | app/')
    expect(await tsctl('ls', 'app', '-l', ...from())).toBe('0 |        1 a\n       2 b/')
    expect(await tsctl('find', '--value', 'two', ...from(), '-w', 'jsonl')).toBe(
      '0 | {"key":"app/b/c"}',
    )
    expect(await tsctl('du', 'app/b', ...from())).toBe(
      '0 |     16 B        1  c\n     8 B        1  d',
    )
  })

  test('is compared, in the part that it knows', async () => {
    const differences = '0 | ~ app/a\n- app/b/c\n+ app/z'
    expect(await tsctl('diff', ...from(), '--keys-only')).toBe(differences)
    expect(await tsctl('diff', 'app', ...from(), '--keys-only')).toBe(differences)
    expect(await tsctl('diff', 'app/b', '--to', files[kind] ?? '')).toBe(
      '0 | + app/b/c\n    +two\n    +lines',
    )
  })

  test('is put back, and --prune deletes only what it knows of', async () => {
    const words = ['rollback', '', ...from()]
    expect(await tsctl(...words)).toMatch(/^0 \| 2 written, 0 deleted \| 1 key is not in/)
    expect(await tsctl(...words, '--prune', '--yes')).toBe('0 | 0 written, 1 deleted')
    expect(await state()).toEqual({ ...before, other: 'x' })
  })

  test('is copied, and --prune deletes only below what it knows of', async () => {
    await etcd.put('new/app/y', 'y')
    await etcd.put('new/other', 'y')
    expect(await tsctl('copy', '', 'new', ...from(), '--prune', '--yes')).toBe(
      '0 | 3 written, 1 deleted',
    )
    const copied = { 'new/app/a': '1', 'new/app/b/c': 'two\nlines', 'new/app/b/d': '4' }
    expect(await state()).toEqual({ ...now, ...copied, 'new/other': 'y' })
  })

  test('is exported again, as what it is', async () => {
    const [header = '', ...rest] = (await tsctl('export', ...from())).split('\n')
    expect(JSON.parse(header.replace(/^0 \| /, ''))).toMatchObject({ prefix: 'app', count: 3 })
    expect(rest).toHaveLength(4)
  })

  test('refuses what it cannot know', async () => {
    const unknown = /^1 \| Error: .* is an export of "app", and does not cover "other"$/
    expect(await tsctl('ls', 'other', ...from())).toMatch(unknown)
    expect(await tsctl('diff', 'other', ...from())).toMatch(unknown)
    expect(await tsctl('rollback', 'other', ...from(), '--prune', '--yes')).toMatch(unknown)
    expect(await tsctl('copy', 'other', 'app', ...from(), '--prune', '--yes')).toMatch(unknown)
    expect(await tsctl('find', '--newer-than', '3', ...from())).toMatch(/^1 .*has no revisions/)
    expect(await tsctl('history', 'app/a', ...from())).toMatch(/^1 .*it has no history$/)
    expect(await tsctl('ls', '--from', `${files[kind]}@3`)).toMatch(/^1 .*leave out @3$/)
    expect(await state()).toEqual(now)
  })
})

test('an export comes through a pipe, as from <(tsctl export app)', async () => {
  const pipe = path.join(dir, 'pipe')
  execFileSync('mkfifo', [pipe])
  const through = async (...words: string[]): Promise<string> => {
    const running = tsctl(...words, pipe)
    await writeFile(pipe, await readFile(files.jsonl ?? ''))
    return running
  }
  expect(await through('diff', '--keys-only', '--from')).toBe('0 | ~ app/a\n- app/b/c\n+ app/z')
  expect(await through('import')).toMatch(/^0 \| 2 written, 0 deleted/)
})

test('an export without its end changes nothing', async () => {
  const text = await readFile(files.jsonl ?? '', 'utf8')
  const broken = path.join(dir, 'broken')
  await writeFile(broken, text.replace(/\{"end.*/, ''))
  for (const words of [['rollback', 'app'], ['copy', 'app', 'new'], ['ls'], ['diff']]) {
    const flags = words.length > 1 ? ['--prune', '--yes'] : []
    expect(await tsctl(...words, '--from', broken, ...flags)).toMatch(/^1 .*is not complete/)
  }
  expect(await state()).toEqual(now)
})

test('a folder that lost a file is no source', async () => {
  const folder = path.join(dir, 'lost')
  await tsctl('export', 'app', '--to-dir', folder)
  await rm(path.join(folder, 'a'))
  expect(await tsctl('rollback', 'app', '--from', folder, '--prune', '--yes')).toMatch(
    /^1 .*has 2 of the 3 keys of the export/,
  )
  expect(await state()).toEqual(now)
})

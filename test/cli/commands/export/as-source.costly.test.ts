// Tests exports as the value of --from. The commands that browse, compare and change keys read an
// export like a backup, and never treat keys outside its prefix as deleted.
import { execFileSync } from 'node:child_process'
import { readFile, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { Etcd } from '../../../../src/sdk/client/client.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { suiteResource } from '../../../support/runner/suite-resource.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()
const etcd = suiteResource(() => new Etcd(server.endpoint))
const dir = suiteDir()
/** The paths of the exports of `app`, by format. */
const files: Record<string, string> = {}
beforeAll(async () => {
  for (const [key, value] of Object.entries(exportedKeys)) await etcd.put(key, value)
  for (const format of ['jsonl', 'yaml']) {
    const output = await tsctl.summary('export app --format', format)
    files[format] = path.join(dir, format)
    await writeFile(files[format], `${output.replace(/^0 \| /, '')}\n`)
  }
  files.folder = path.join(dir, 'folder')
  await tsctl('export app --to-dir', files.folder)
  // PowerShell writes redirected output as UTF-16 with a BOM and CRLF line endings.
  files.wide = path.join(dir, 'wide')
  const text = await readFile(files.jsonl ?? '', 'utf8')
  await writeFile(files.wide, Buffer.from(`\ufeff${text.replaceAll('\n', '\r\n')}`, 'utf16le'))
})

const tsctl = createTsctl({ server })

const exportedKeys = { 'app/a': '1', 'app/b/c': 'two\nlines', 'app/b/d': '4', application: '9' }
const currentKeys = { 'app/a': '7', 'app/b/d': '4', 'app/z': 'new', application: '9', other: 'x' }
beforeEach(async () => {
  await etcd.deletePrefix({ from: '' })
  for (const [key, value] of Object.entries(currentKeys)) await etcd.put(key, value)
})

async function allKeys(): Promise<Record<string, string>> {
  const keys: Record<string, string> = {}
  for await (const { key, value } of etcd.list('')) keys[key] = value
  return keys
}

describe.each(['jsonl', 'yaml', 'folder', 'wide'])('an export as %s', (kind) => {
  const from = (): string[] => ['--from', files[kind] ?? '']

  test('can be browsed', async () => {
    expect(await tsctl.summary('ls', ...from())).toBe('0 | app/')
    expect(await tsctl.summary('ls app -l', ...from())).toBe('0 |        1 a\n       2 b/')
    expect(await tsctl.summary('find --value two', ...from(), '-w', 'jsonl')).toBe(
      '0 | {"key":"app/b/c"}',
    )
    expect(await tsctl.summary('du app/b', ...from())).toBe(
      '0 |     16 B        1  c\n     8 B        1  d',
    )
  })

  test('is compared only within its prefix', async () => {
    const differences = '0 | ~ app/a\n- app/b/c\n+ app/z'
    expect(await tsctl.summary('diff', ...from(), '--keys-only')).toBe(differences)
    expect(await tsctl.summary('diff app', ...from(), '--keys-only')).toBe(differences)
    expect(await tsctl.summary('diff app/b --to', files[kind] ?? '')).toBe(
      '0 | + app/b/c\n    +two\n    +lines',
    )
  })

  if (!repetitions({ always: kind === 'jsonl' || kind === 'folder', all: true })) return

  test('can be rolled back to, and --prune deletes only within its prefix', async () => {
    const args = ['rollback', '', ...from()]
    expect(await tsctl.summary(args)).toMatch(/^0 \| 2 written, 0 deleted \| 1 key is not in/)
    expect(await tsctl.summary(args, '--prune', '--yes', '--force')).toBe(
      '0 | 0 written, 1 deleted',
    )
    expect(await allKeys()).toEqual({ ...exportedKeys, other: 'x' })
  })

  test('can be copied, and --prune deletes only within its prefix', async () => {
    await etcd.put('new/app/y', 'y')
    await etcd.put('new/other', 'y')
    expect(await tsctl.summary('copy', '', 'new', ...from(), '--prune', '--yes')).toBe(
      '0 | 3 written, 1 deleted',
    )
    const copied = { 'new/app/a': '1', 'new/app/b/c': 'two\nlines', 'new/app/b/d': '4' }
    expect(await allKeys()).toEqual({ ...currentKeys, ...copied, 'new/other': 'y' })
  })

  test('can be exported again with the same prefix', async () => {
    const [header = '', ...rest] = (await tsctl.summary('export', ...from())).split('\n')
    expect(JSON.parse(header.replace(/^0 \| /, ''))).toMatchObject({ prefix: 'app', count: 3 })
    expect(rest).toHaveLength(4)
  })

  test('rejects queries for other prefixes, revisions or history', async () => {
    const unknown = /^1 \| Error: .* is an export of "app", and does not cover "other"$/
    expect(await tsctl.summary('ls other', ...from())).toMatch(unknown)
    expect(await tsctl.summary('diff other', ...from())).toMatch(unknown)
    expect(await tsctl.summary('rollback other', ...from(), '--prune', '--yes')).toMatch(unknown)
    expect(await tsctl.summary('copy other app', ...from(), '--prune', '--yes')).toMatch(unknown)
    expect(await tsctl.summary('find --newer-than 3', ...from())).toMatch(/^1 .*has no revisions/)
    expect(await tsctl.summary('history app/a', ...from())).toMatch(/^1 .*it has no history$/)
    expect(await tsctl.summary('ls --from', `${files[kind]}@3`)).toMatch(/^1 .*leave out @3$/)
    expect(await allKeys()).toEqual(currentKeys)
  })
})

test('an export can be read from a pipe, as with <(tsctl export app)', async () => {
  const pipe = path.join(dir, 'pipe')
  execFileSync('mkfifo', [pipe])
  const runThroughPipe = async (...args: string[]): Promise<string> => {
    const running = tsctl.summary(args, pipe)
    await writeFile(pipe, await readFile(files.jsonl ?? ''))
    return running
  }
  expect(await runThroughPipe('diff', '--keys-only', '--from')).toBe(
    '0 | ~ app/a\n- app/b/c\n+ app/z',
  )
  expect(await runThroughPipe('import')).toMatch(/^0 \| 2 written, 0 deleted/)
})

test('an export without its end marker is rejected and changes nothing', async () => {
  const text = await readFile(files.jsonl ?? '', 'utf8')
  const broken = path.join(dir, 'broken')
  await writeFile(broken, text.replace(/\{"end.*/, ''))
  for (const args of [['rollback', 'app'], ['copy', 'app', 'new'], ['ls'], ['diff']]) {
    const flags = args.length > 1 ? ['--prune', '--yes'] : []
    expect(await tsctl.summary(args, '--from', broken, ...flags)).toMatch(/^1 .*is not complete/)
  }
  expect(await allKeys()).toEqual(currentKeys)
})

test('an export folder with a missing file is rejected', async () => {
  const folder = path.join(dir, 'lost')
  await tsctl('export app --to-dir', folder)
  await rm(path.join(folder, 'a'))
  expect(await tsctl.summary('rollback app --from', folder, '--prune', '--yes')).toMatch(
    /^1 .*has 2 of the 3 keys of the export/,
  )
  expect(await allKeys()).toEqual(currentKeys)
})

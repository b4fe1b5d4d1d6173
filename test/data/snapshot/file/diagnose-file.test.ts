// Tests the errors for files that are not valid snapshots: the message says what the file is and
// what to do. Each suggested remedy is applied as written, after which the file can be restored.
import { copyFile, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { systemFiles } from '../../../../src/platform/files/files.js'
import { createDatabase } from '../../../../src/storage/bbolt/writer.js'
import { run } from '../../../support/cli/run.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { recordedFile } from '../../../support/storage/snapshot-files.js'

const dir = suiteDir()
let snapshotBytes: Buffer
beforeAll(async () => {
  snapshotBytes = await readFile(recordedFile)
})

const restore = (file: string, ...extraArgs: readonly string[]) =>
  run([
    'snapshot',
    'restore',
    file,
    '--data-dir',
    path.join(dir, `of-${path.basename(file)}`),
    ...extraArgs,
  ])

test('a snapshot that is compressed with zstd is refused with the tool that unpacks it', async () => {
  const file = path.join(dir, 'packed.db.zst')
  await writeFile(file, Buffer.from('28b52ffd0000', 'hex'))
  const { code, stderr } = await restore(file)
  expect([code, stderr]).toEqual([1, expect.stringContaining('unpack it first, with unzstd')])
})

test('a copy of a database can be restored with the suggested flag', async () => {
  const file = path.join(dir, 'copy.db')
  await writeFile(file, snapshotBytes.subarray(0, -32))
  const { code, stderr } = await restore(file)
  expect([code, stderr]).toEqual([1, expect.stringContaining('has no SHA-256 digest')])
  const [flag = ''] = /--skip\S+/.exec(stderr) ?? []
  expect((await restore(file, flag)).code).toBe(0)
})

test('the error for a truncated or unrelated file does not suggest --skip-hash-check', async () => {
  const cut = path.join(dir, 'cut.db')
  await writeFile(cut, snapshotBytes.subarray(0, snapshotBytes.length / 2))
  const other = path.join(dir, 'package.json')
  await copyFile('package.json', other)
  for (const [file, reason] of [
    [cut, 'is truncated: .* use another snapshot'],
    [other, 'is not an etcd snapshot'],
  ] as const) {
    const { code, stderr } = await restore(file)
    expect([code, stderr]).toEqual([1, expect.stringMatching(reason)])
    expect(stderr.split('\n')[0]).not.toContain('--skip-hash-check')
  }
})

test('commands that read keys reject a truncated file and a database of another program', async () => {
  const cut = path.join(dir, 'half.db')
  await writeFile(cut, snapshotBytes.subarray(0, snapshotBytes.length / 2))
  const foreign = path.join(dir, 'containers.db')
  const buckets = [{ name: 'v1', items: [{ key: Buffer.from('a'), value: Buffer.from('b') }] }]
  await createDatabase(foreign, buckets, { files: systemFiles })
  for (const [file, reason] of [
    [cut, 'is truncated: .* use another snapshot'],
    [foreign, 'is a bbolt database, but not an etcd database'],
  ] as const) {
    for (const args of [
      ['export', '--manifest', '--from'],
      ['ls', '--from'],
      ['get', 'a', '--snapshot'],
    ]) {
      const { code, stdout, stderr } = await run([...args, file])
      expect([code, `${stdout}`, stderr], args[0]).toEqual([1, '', expect.stringMatching(reason)])
    }
  }
})

test('`snapshot status` does not suggest --skip-hash-check, a flag that it lacks', async () => {
  const file = path.join(dir, 'header.db')
  await writeFile(file, snapshotBytes.subarray(0, 20))
  const { code, stderr } = await run(['snapshot', 'status', file])
  expect([code, stderr]).toEqual([1, expect.not.stringContaining('--skip-hash-check')])
})

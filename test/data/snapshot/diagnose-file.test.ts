// A file that is no snapshot: the message says what it is and what to do. Each remedy is carried
// out as it stands there, and then the file can be restored.
import { execFile } from 'node:child_process'
import { copyFile, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { gzipSync } from 'node:zlib'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { systemFiles } from '../../../src/platform/files.js'
import { createDatabase } from '../../../src/storage/bbolt/writer.js'
import { run } from '../../cli/framework/run.js'
import { recordedFile } from './files.js'

let dir: string
let whole: Buffer
beforeAll(async () => {
  dir = await mkdtemp(path.join(tmpdir(), 'unfit-'))
  whole = await readFile(recordedFile)
})
afterAll(() => rm(dir, { recursive: true }))

const restore = (file: string, ...more: readonly string[]) =>
  run([
    'snapshot',
    'restore',
    file,
    '--data-dir',
    path.join(dir, `of-${path.basename(file)}`),
    ...more,
  ])

test('a compressed backup is unpacked', async () => {
  const file = path.join(dir, 'packed.db.gz')
  await writeFile(file, gzipSync(whole))
  const { code, stderr } = await restore(file)
  expect([code, stderr]).toEqual([1, expect.stringContaining('is compressed; unpack it first')])
  const [, tool = ''] = /with (\w+)/.exec(stderr) ?? []
  await promisify(execFile)(tool, [file])
  expect((await restore(file.replace('.gz', ''))).code).toBe(0)
})

test('the copy of a database is taken as it is', async () => {
  const file = path.join(dir, 'copy.db')
  await writeFile(file, whole.subarray(0, -32))
  const { code, stderr } = await restore(file)
  expect([code, stderr]).toEqual([1, expect.stringContaining('has no digest')])
  const [flag = ''] = /--skip\S+/.exec(stderr) ?? []
  expect((await restore(file, flag)).code).toBe(0)
})

test(
  'a file that was cut off, or is something else, cannot be mended, and is not said to ' + 'be',
  async () => {
    const cut = path.join(dir, 'cut.db')
    await writeFile(cut, whole.subarray(0, whole.length / 2))
    const other = path.join(dir, 'package.json')
    await copyFile('package.json', other)
    for (const [file, why] of [
      [cut, 'is cut off: .* take another backup'],
      [other, 'is not a snapshot of etcd'],
    ] as const) {
      const { code, stderr } = await restore(file)
      expect([code, stderr]).toEqual([1, expect.stringMatching(why)])
      expect(stderr.split('\n')[0]).not.toContain('--skip-hash-check')
    }
  },
)

test(
  'what reads the keys of a file says so, too, and takes no other database for an empty ' + 'one',
  async () => {
    const cut = path.join(dir, 'half.db')
    await writeFile(cut, whole.subarray(0, whole.length / 2))
    const foreign = path.join(dir, 'containers.db')
    const buckets = [{ name: 'v1', items: [{ key: Buffer.from('a'), value: Buffer.from('b') }] }]
    await createDatabase(foreign, buckets, { files: systemFiles })
    for (const [file, why] of [
      [cut, 'is cut off: .* take another backup'],
      [foreign, 'is a database of another program, not of etcd'],
    ] as const) {
      for (const words of [
        ['export', '--manifest', '--from'],
        ['ls', '--from'],
        ['get', 'a', '--snapshot'],
      ]) {
        const { code, stdout, stderr } = await run([...words, file])
        expect([code, `${stdout}`, stderr], words[0]).toEqual([1, '', expect.stringMatching(why)])
      }
    }
  },
)

// paths.test.ts: a folder where a file is wanted, a file where a folder is, and a bucket where only
// this machine will do: the message names the path and says what is wrong, and nothing is made.
import { mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { run } from '../framework/run.js'

let dir = ''
beforeAll(async () => {
  dir = await mkdtemp(path.join(tmpdir(), 'paths-'))
  await mkdir(path.join(dir, 'folder'))
  await writeFile(path.join(dir, 'file'), 'text')
})
afterAll(() => rm(dir, { recursive: true }))

/** No bucket has such a short name, so that none is asked even without the check. */
const bucket = 'must be a local path, not an S3 URL'

test.each([
  ['snapshot restore FOLDER --data-dir NEW', 'open FOLDER: is a directory'],
  ['snapshot verify FOLDER', 'open FOLDER: is a directory'],
  ['get a --decode --encryption-provider-config FOLDER', 'read FOLDER: is a directory'],
  ['defrag --data-dir FILE', 'stat FILE/member/snap/db: not a directory'],
  ['backup follow FILE', 'mkdir FILE: not a directory'],
  ['server --data-dir s3://b/x', bucket],
  ['server --wal-dir s3://b/x', bucket],
  ['server --cert-file s3://b/x', bucket],
  ['snapshot restore FILE --data-dir s3://b/x', bucket],
  ['snapshot restore FILE --wal-dir s3://b/x', bucket],
  ['user passwd root --data-dir s3://b/x', bucket],
  ['defrag --data-dir s3://b/x', bucket],
  ['export --to-dir s3://b/x', bucket],
])('%s', async (line, message) => {
  const real = (text: string): string =>
    text.replace(/FOLDER|FILE|NEW/, (name) => path.join(dir, name.toLowerCase()))
  const result = await run(line.split(' ').map(real))
  expect(result.code).toBeGreaterThan(0)
  expect(result.stderr).toContain(real(message))
  expect((await readdir(dir)).sort()).toEqual(['file', 'folder'])
})

// Tests paths of the wrong kind: a directory instead of a file, a file instead of a directory, and
// a bucket where only a local path works. The error must name the path and the problem, and nothing
// may be created.
import { mkdir, readdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { run } from '../../support/cli/run.js'
import { suiteDir } from '../../support/disks/test-dirs.js'
import { isWindows } from '../../support/programs/other-systems.js'

const dir = suiteDir()
beforeAll(async () => {
  await mkdir(path.join(dir, 'folder'))
  await writeFile(path.join(dir, 'file'), 'text')
})

/**
 * The bucket name `b` below is too short to be valid, so no bucket is contacted even if the check
 * is missing.
 */
const bucketError = 'must be a local path, not an S3 URL'

/** The system's error for a path that leads through a file. */
const belowFileError = isWindows ? 'no such file or directory' : 'not a directory'

test.each([
  ['snapshot restore FOLDER --data-dir NEW', 'open FOLDER: is a directory'],
  ['snapshot verify FOLDER', 'open FOLDER: is a directory'],
  ['get a --decode --encryption-provider-config FOLDER', 'read FOLDER: is a directory'],
  ['defrag --data-dir FILE', `stat FILE/member/snap/db: ${belowFileError}`],
  ['backup follow FILE', 'mkdir FILE: not a directory'],
  ['server --data-dir s3://b/x', bucketError],
  ['server --wal-dir s3://b/x', bucketError],
  ['server --cert-file s3://b/x', bucketError],
  ['snapshot restore FILE --data-dir s3://b/x', bucketError],
  ['snapshot restore FILE --wal-dir s3://b/x', bucketError],
  ['user passwd root --data-dir s3://b/x', bucketError],
  ['defrag --data-dir s3://b/x', bucketError],
  ['export --to-dir s3://b/x', bucketError],
])('rejects %s and creates nothing', async (line, message) => {
  const withRealPaths = (text: string): string =>
    text.replace(/FOLDER|FILE|NEW/, (name) => path.join(dir, name.toLowerCase()))
  const result = await run(line.split(' ').map(withRealPaths))
  expect(result.code).toBeGreaterThan(0)
  expect(result.stderr).toContain(withRealPaths(message))
  expect((await readdir(dir)).sort()).toEqual(['file', 'folder'])
})

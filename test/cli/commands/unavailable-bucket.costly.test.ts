// Tests that a command tries an unavailable bucket in one round of attempts, and then reports it.
import path from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { type Clock, systemClock } from '../../../src/platform/time/clock.js'
import { lastLine, run } from '../../support/cli/run.js'
import { suiteDir } from '../../support/disks/test-dirs.js'
import { suiteResource } from '../../support/runner/suite-resource.js'
import { s3Error, startScriptedS3 } from '../../support/s3/scripted-s3.js'
import { madeUpKeys } from '../../support/s3/test-settings.js'
import { recordedFile } from '../../support/storage/snapshot-files.js'

const attemptsPerRound = 6

const s3 = suiteResource(() => startScriptedS3())
const home = suiteDir()

beforeAll(async () => {
  s3.script = () => s3Error(503, 'SlowDown')
  await withS3('snapshot restore FILE --data-dir OLD')
})

/** Only the delays between attempts are shortened, so that no request times out. */
const clock: Clock = {
  ...systemClock,
  after: (delayMs, callback) => systemClock.after(delayMs < 15_000 ? 0 : delayMs, callback),
}

function withS3(line: string) {
  const paths = { FILE: recordedFile, NEW: path.join(home, 'new'), OLD: path.join(home, 'old') }
  const argv = line.split(' ').map((arg) => paths[arg] ?? arg.replace('URL', 's3://backups/prod'))
  s3.requests.length = 0
  return run(argv, { env: { ...madeUpKeys, AWS_ENDPOINT_URL: s3.endpoint, HOME: home }, clock })
}

test.each([
  'snapshot restore URL --data-dir NEW',
  'snapshot restore URL/ --data-dir NEW',
  'snapshot restore URL@20m --data-dir NEW',
  'snapshot restore URL --data-dir OLD --replace',
  'snapshot restore URL@20m --data-dir OLD --replace',
  'snapshot status URL',
  'snapshot verify URL',
  'snapshot hashkv URL',
  'snapshot save NEW --from URL',
  'backup status URL',
  'backup verify URL',
  'get k --snapshot URL',
  'get k --from URL',
  'ls --from URL@20m',
  'diff / --from URL --to FILE',
  'doctor --from URL',
])('%s', async (line) => {
  const result = await withS3(line)
  expect(`${result.stdout}${result.stderr}`).toContain('is unavailable for s3://backups: 503')
  expect([result.code, s3.requests.length]).toEqual([1, attemptsPerRound])
})

test('the other files of snapshot status still get their rows', async () => {
  const result = await withS3('snapshot status URL FILE')
  expect(result.stdout.toString()).toContain(recordedFile)
  expect(result.stderr).toContain('is unavailable for s3://backups: 503')
  expect(lastLine(result)).toBe('Error: damaged or unreadable: 1 of 2 files')
  expect(s3.requests).toHaveLength(attemptsPerRound)
})

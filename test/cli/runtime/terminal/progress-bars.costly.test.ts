// Tests which commands show a progress bar, and that none draws it into its own output.
import path from 'node:path'
import { Writable } from 'node:stream'
import { beforeAll, expect, test } from 'vitest'
import { showDelayMs } from '../../../../src/cli/runtime/terminal/progress-line.js'
import { type Files, systemFiles } from '../../../../src/platform/files/files.js'
import { type Clock, systemClock } from '../../../../src/platform/time/clock.js'
import { type RunOptions, run } from '../../../support/cli/run.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()
const dir = suiteDir()
beforeAll(async () => {
  await stderrOf('import - --to-prefix app', { stdin: 'a: 1\nb: 2' })
  await stderrOf('snapshot save DIR/first.db')
  await stderrOf('export app --to-dir DIR/first')
})

/** Returns a clock on which all work is long: a repeating timer fires once, just before its end. */
function createLongRunClock(): Clock {
  let skippedMs = 0
  return {
    ...systemClock,
    now: () => systemClock.now() + skippedMs,
    every: (_intervalMs, callback) => ({
      cancel() {
        skippedMs += showDelayMs
        callback()
      },
    }),
  }
}

async function stderrOf(line: string, options: RunOptions = {}): Promise<string> {
  const env = { ETCDCTL_ENDPOINTS: server.endpoint, XDG_STATE_HOME: dir }
  const args = line.split(' ').map((arg) => arg.replace('DIR', dir))
  const clock = createLongRunClock()
  const { code, stderr } = await run(args, { env, connection: 'real', clock, ...options })
  expect(code, stderr).toBe(0)
  return stderr
}

const terminal = { columns: 200 }

test.each([
  ['snapshot save DIR/second.db', /Saving a snapshot \[={20}\] \d+ kB of \d+ kB/],
  ['snapshot restore DIR/first.db --data-dir DIR/data', /Restoring \S+ \[[=> ]+\] .* of \d+ kB/],
  ['doctor --from DIR/data', /Checking \S+ \[[=> ]+\] [1-9].* of \d+ MB/],
  ['import DIR/first --to-prefix imported', /Applying \[={20}\] 2 of 2 keys/],
  ['copy app copied', /Planning: 2 changes.*Applying \[={20}\] 2 of 2 keys/s],
  ['export app --to-dir DIR/second', /Exporting \[={20}\] 2 of 2 keys/],
])('`%s` shows a bar on a terminal', async (line, bar) => {
  expect(await stderrOf(line, { terminal })).toMatch(bar)
})

test('nothing is drawn without a terminal', async () => {
  expect(await stderrOf('copy app piped')).toBe('')
})

test.each(['export app', 'snapshot save -'])('`%s` draws nothing into its output', async (line) => {
  expect(await stderrOf(line, { terminal })).not.toContain('[=')
})

test.each([
  ['a file', 'first.db', true],
  ['not a file', 'first', false],
])('an export whose output is %s (%s) shows a bar: %s', async (_kind, name, isShown) => {
  const stdout = new Writable({ write: (_chunk, _encoding, done) => done() })
  const files: Files = {
    ...systemFiles,
    stat: (file) => systemFiles.stat(file === '/dev/stdout' ? path.join(dir, name) : file),
  }
  const stderr = await stderrOf('export app', { terminal, stdout, files })
  expect(stderr.includes('2 of 2 keys')).toBe(isShown)
})

test.each([
  ['etcdctl', 'snapshot save DIR/third.db'],
  ['etcdutl', 'snapshot restore DIR/first.db --data-dir DIR/other'],
] as const)('`%s %s` shows no progress on a terminal', async (program, line) => {
  expect(await stderrOf(line, { terminal, program })).not.toContain('\x1b')
})

// Tests the commit that `--version` prints.
import { expect, onTestFinished, test, vi } from 'vitest'
import { run } from '../../support/cli/run.js'

test.each([
  ['1234abcd (2026-01-02)', 'Git commit: 1234abcd (2026-01-02)\n'],
  ['', ''],
])('only a terminal gets the commit "%s" of the build', async (commit, line) => {
  vi.stubGlobal('BUILT_COMMIT', commit)
  onTestFinished(() => void vi.unstubAllGlobals())
  const piped = `${(await run(['--version'])).stdout}`
  expect(piped).toMatch(/tsctl version: \S+\n$/)
  expect(`${(await run(['--version'], { terminal: { columns: 80 } })).stdout}`).toBe(piped + line)
})

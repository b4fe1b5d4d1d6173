// Tests the commands that depend on the current state of the cluster: `txn --if` and `wait`.
import { expect, test } from 'vitest'
import { lastLine, run } from '../../support/cli/run.js'
import { createTsctl } from '../../support/cli/tsctl.js'
import { suiteServer } from '../../support/servers/suite-server.js'

const server = suiteServer()

const tsctl = createTsctl({ server })

test('txn with flags does not read stdin, and exits with 7 if a comparison fails without --else', async () => {
  const absent = ['txn', '--if', 'create("t") = "0"', '--then', 'put t 1', '--then', 'put u 2']
  expect(await tsctl.summary(absent)).toBe('0 | SUCCESS\n\nOK\n\nOK')
  expect(await tsctl.summary(absent)).toBe('7 | FAILURE')
  expect(await tsctl.summary(absent, '--else', 'get t')).toBe('0 | FAILURE\n\nt\n1')
  expect(await tsctl.summary('txn --if', 'create("t") = "0"')).toMatch(/^128 .*--then/)
  expect(await tsctl.summary("txn --then 'put t 3 --if-absent'")).toMatch(/^3 /)
})

test('wait exits when the key meets the condition, or with 7 on timeout', async () => {
  const waiting = [
    tsctl.summary('wait w --timeout 60s'),
    tsctl.summary('wait w --value ready --timeout 60s'),
    tsctl.summary('wait a --deleted --timeout 60s'),
  ]
  expect(await tsctl.summary('wait never --timeout 1s')).toBe(
    '7 | Error: "never" does not exist after 1s',
  )
  await tsctl('put w soon')
  await tsctl('put w ready')
  await tsctl('del a')
  expect(await Promise.all(waiting)).toEqual(['0', '0', '0'])
})

test('wait exits with 2 if no server responds', async () => {
  const flags = ['--endpoints=127.0.0.1:1', '--command-timeout=50ms']
  const result = await run(['wait', 'k', '--timeout=50ms', ...flags], { connection: 'real' })
  expect([result.code, lastLine(result)]).toEqual([
    2,
    expect.stringContaining('before any server responded'),
  ])
})

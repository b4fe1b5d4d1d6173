// Tests the exit codes of a watch whose login or permission is refused. With --state, exit code 5
// means that changes are lost, and a refusal loses none.
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { liveRun } from '../../../support/cli/live-run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { testDir } from '../../../support/disks/test-dirs.js'
import { startEmbedded } from '../../../support/servers/embedded.js'

/** Starts a server on which the user ann may read the key k. */
async function startServer() {
  const server = await startEmbedded({ storage: 'memory' })
  onTestFinished(() => server[Symbol.asyncDispose]())
  const tsctl = createTsctl({ server })
  async function asRoot(...lines: string[]): Promise<void> {
    for (const line of lines) expect(await tsctl.summary(line, '--user=root:pw')).toMatch(/^0/)
  }
  await asRoot('put k first', 'role add app', 'role grant-permission app read k')
  await asRoot('user add ann:pw', 'user grant-role ann app')
  await asRoot('user add root:pw', 'user grant-role root root', 'auth enable')
  const watch = (...args: string[]) => liveRun([`--endpoints=${server.endpoint}`, 'watch', ...args])
  return { asRoot, watch, stateFile: path.join(testDir(), 'state') }
}

test.each([
  ['permission', 1, ['user revoke-role ann app']],
  ['password', 2, ['user delete ann', 'user add ann:new']],
])('a watch that loses its %s exits with %i, and its state resumes', async (_what, code, lines) => {
  const { asRoot, watch, stateFile } = await startServer()
  const line = ['k', '--initial', '--state', stateFile]
  const withState = watch(...line, '--user=ann:pw')
  const withoutState = watch('k', '--initial', '--user=ann:pw')
  await Promise.all([withState, withoutState].map((it) => it.waitForOutput(/first/)))
  await asRoot('put k second')
  await Promise.all([withState, withoutState].map((it) => it.waitForOutput(/second/)))
  await asRoot(...lines, 'put k third')
  expect([await withState.code, await withoutState.code]).toEqual([code, 5])
  expect(await watch(...line, '--user=ann:pw').code).toBe(code)
  const resumed = watch(...line, '--user=root:pw', '--count=1')
  expect([await resumed.code, resumed.stdout()]).toEqual([0, 'PUT\nk\nthird\n'])
})

test.each([
  ['a missing permission', 1, ['other', '--user=ann:pw']],
  ['no user', 1, ['k']],
  ['a wrong password', 2, ['k', '--user=ann:wrong']],
  ['a user without a password', 2, ['k', '--user=bob:pw']],
])('with %s, a watch with --state exits with %i at its start', async (_what, code, args) => {
  const { asRoot, watch, stateFile } = await startServer()
  await asRoot('user add bob --no-password')
  const line = [...args, '--state', stateFile]
  expect([await watch(...line).code, await watch(...line, '--initial').code]).toEqual([code, code])
  await writeFile(stateFile, '1\n')
  expect(await watch(...line).code).toBe(code)
})

test('a watch with --state still exits with 5 after a compaction', async () => {
  const { asRoot, watch, stateFile } = await startServer()
  await asRoot('put k second', 'put k third', 'compaction 4')
  await writeFile(stateFile, '2\n')
  expect(await watch('k', '--state', stateFile, '--user=ann:pw').code).toBe(5)
})

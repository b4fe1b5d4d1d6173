// These tests use contexts with the built program, because the single executable reads files with
// other code than Node does.
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { startServer } from '../../../../src/sdk/test-server/library.js'
import { longTimeoutEnv } from '../../../support/cli/run.js'
import { withContexts } from '../../../support/cli/with-contexts.js'
import { programArgv } from '../../../support/programs/program.js'

async function spawnTsctl(line: string, env: Record<string, string>): Promise<string> {
  const [program, ...args] = [...programArgv(), ...line.split(' ')]
  const running = promisify(execFile)(program, args, { env: { PATH: process.env.PATH, ...env } })
  running.child.stdin.end()
  return (await running).stdout
}

test('the built program uses the current context, and obeys its guard', async () => {
  await using server = await startServer()
  using contexts = await withContexts()
  await spawnTsctl(`context set a --endpoints=${server.endpoint}`, contexts.env)
  await spawnTsctl('context use a', contexts.env)
  expect(await spawnTsctl('put k v', contexts.env)).toBe('OK\n')
  await spawnTsctl('context set a --read-only', contexts.env)
  await expect(spawnTsctl('del k', contexts.env)).rejects.toThrow('read-only')
  expect(await spawnTsctl('get k', contexts.env)).toBe('k\nv\n')
})

test('the built program uses the token of `auth token` with a named context', async () => {
  await using server = await startServer({ auth: { rootPassword: 'pw' } })
  using contexts = await withContexts(
    `contexts: {a: {endpoints: '${server.endpoint}', user: root}}`,
  )
  const env = { ...contexts.env, ...longTimeoutEnv, XDG_STATE_HOME: contexts.folder }
  const token = await spawnTsctl('auth token --context=a --password=pw', env)
  const withToken = { ...env, ETCDCTL_AUTH_JWT_TOKEN: token.trim() }
  expect(await spawnTsctl('put k v --context=a', withToken)).toBe('OK\n')
})

// These tests cover `auth token`, and what commands do with a token that is no longer valid.
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { startServer } from '../../../../src/sdk/test-server/library.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { withContexts } from '../../../support/cli/with-contexts.js'
import { ignoreStalls } from '../../../support/clocks/stalls.js'

ignoreStalls()

const start = () => startServer({ auth: { rootPassword: 'pw' } })

let server: Awaited<ReturnType<typeof start>>
beforeAll(async () => {
  server = await start()
})
afterAll(() => server?.stop())

const tsctl = createTsctl()

/** Runs `export ETCDCTL_AUTH_JWT_TOKEN=$(tsctl auth token)`, and returns the new environment. */
async function exportToken(env: Record<string, string>, line = 'auth token') {
  const { code, stdout, stderr } = await tsctl(line, { env })
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
  expect(stdout).toMatch(/^\S+\n$/)
  return { ...env, ETCDCTL_AUTH_JWT_TOKEN: stdout.trim() }
}

test.each([
  ['a user in the environment', () => ({ ETCDCTL_ENDPOINTS: server.endpoint }), ''],
  ['the default context', () => ({}), ''],
  ['TSCTL_CONTEXT', () => ({ TSCTL_CONTEXT: 'prod' }), ''],
  ['--context', () => ({}), ' --context prod'],
])('with %s, each of two tokens replaces the login', async (_title, variables, flags) => {
  using contexts = await withContexts(
    `current: prod\ncontexts:\n  prod: {endpoints: '${server.endpoint}', user: root, ` +
      'passwordCommand: echo pw}',
  )
  const own: Record<string, string> = variables()
  const user = own.ETCDCTL_ENDPOINTS ? { ETCDCTL_USER: 'root:pw' } : {}
  const state = { XDG_STATE_HOME: contexts.folder, ETCDCTL_WRITE_OUT: 'yaml' }
  const first = await exportToken(
    { ...contexts.env, ...state, ...own, ...user },
    `auth token${flags}`,
  )
  const second = await exportToken(first, `auth token${flags}`)
  expect(second.ETCDCTL_AUTH_JWT_TOKEN).not.toBe(first.ETCDCTL_AUTH_JWT_TOKEN)
  for (const env of [first, second]) {
    const dialled = [{ user: undefined, token: env.ETCDCTL_AUTH_JWT_TOKEN }]
    expect(await tsctl(`put k v${flags}`, { env })).toMatchObject({ code: 0, dialled })
  }
})

test('a line end after a token is ignored, and one inside it is refused at once', async () => {
  const env = await exportToken({ ETCDCTL_ENDPOINTS: server.endpoint, ETCDCTL_USER: 'root:pw' })
  const token = env.ETCDCTL_AUTH_JWT_TOKEN
  const withToken = (line: string, text: string) =>
    tsctl(line, { env: { ETCDCTL_ENDPOINTS: server.endpoint, ETCDCTL_AUTH_JWT_TOKEN: text } })
  expect(await withToken('put k v', `${token}\r\n`)).toMatchObject({ code: 0, stderr: '' })
  const { code, stderr } = await withToken('watch k --debug', `${token}\n${token}`)
  expect([code, stderr]).toEqual([1, expect.stringContaining('the auth token has a line break')])
  expect(stderr).not.toContain(token)
})

test('a token is sent to no other cluster, and replaces no other user', async () => {
  await using other = await start()
  using contexts = await withContexts(
    `contexts:\n  prod: {endpoints: '${server.endpoint}', user: 'root:pw'}\n` +
      `  staging: {endpoints: '${other.endpoint}', user: 'root:pw'}\n` +
      `  guest: {endpoints: '${server.endpoint}', user: 'guest:pw'}`,
  )
  const state = { ...contexts.env, XDG_STATE_HOME: contexts.folder }
  const env = await exportToken(state, 'auth token --context prod')
  const rootAtUrl = `--endpoints ${server.endpoint} --user root:pw --from ${other.endpoint}`
  for (const flags of ['--context staging', '--context prod --auth-jwt-token=', rootAtUrl]) {
    const { code, dialled } = await tsctl(`get k ${flags}`, { env })
    expect({ code, dialled }, flags).toMatchObject({ code: 0, dialled: [{ token: undefined }] })
  }
  expect((await tsctl('get k --context guest', { env })).dialled[0]?.user?.name).toBe('guest')
})

test.each(['', 'old.1'])('prompts once, on standard error, with the token "%s"', async (token) => {
  const env = { ETCDCTL_ENDPOINTS: server.endpoint, ETCDCTL_AUTH_JWT_TOKEN: token }
  const result = await tsctl('auth token --user root', { env, stdin: 'pw\n' })
  expect(result.stdout).toMatch(/^\w+\.\d+\n$/)
  expect(result.stderr.trim()).toBe('Password:')
})

test.each([
  ['auth token', 128, 'needs a user'],
  ['auth token --user root:', 1, 'missing or empty'],
  ['auth token --user root:wrong', 2, 'password of user root is wrong'],
  ['auth token --user root:pw -w json', 4, 'supports -w simple'],
])('`%s` fails without output', async (line, code, text) => {
  const result = await tsctl(line, { env: { ETCDCTL_ENDPOINTS: server.endpoint } })
  expect(result).toMatchObject({ code, stdout: Buffer.alloc(0) })
  expect(result.stderr).toContain(text)
})

test('prints no token if authentication is disabled', async () => {
  await using open = await startServer()
  const result = await tsctl('auth token --user root:pw', {
    env: { ETCDCTL_ENDPOINTS: open.endpoint },
  })
  const shown = 'authentication is disabled, so there is no token\n'
  expect(result).toMatchObject({ code: 0, stderr: shown, shown })
})

// A server rejects the first token at once. It waits for the log index of the second one.
describe.concurrent.each(['expired.1', 'foreign.99999'])('the token %s', (token) => {
  test.concurrent.for([
    'get k --command-timeout 1s',
    'watch k',
    'lock name true',
    'lease keep-alive 1 --dial-timeout 1s',
    'doctor --command-timeout 1s',
  ])('ends `%s` with its cause', async (line, { expect }) => {
    const env = { ETCDCTL_ENDPOINTS: server.endpoint, ETCDCTL_AUTH_JWT_TOKEN: token }
    const { code, shown } = await tsctl(line, { env })
    expect(code).not.toBe(0)
    expect(shown).toMatch(/does not accept this token|canceled .*invalid auth token/)
  })
})

// Tests how commands wait for their login, and what they do with a token that they cannot renew.
import { beforeAll, expect, test } from 'vitest'
import { replaceCalls } from '../../../src/connection/channel/replace-calls.js'
import { connect } from '../../../src/connection/connect.js'
import { RpcError, Status } from '../../../src/protocol/grpc/status.js'
import { startServer } from '../../../src/sdk/test-server/library.js'
import { liveRun } from '../../support/cli/live-run.js'
import { withContexts } from '../../support/cli/with-contexts.js'
import { connected } from '../../support/clients/connecting.js'
import { suiteResource } from '../../support/runner/suite-resource.js'

const server = suiteResource(() => startServer({ auth: { rootPassword: 'pw' } }))
const tokens = { reader: '', expired: 'expired.1' }

beforeAll(async () => {
  await using root = await connected(server.endpoint, { user: { name: 'root', password: 'pw' } })
  await root.kv.put({ key: Buffer.from('/a/k') })
  await root.auth.userAdd({ name: 'reader', password: 'pw' })
  tokens.reader = (await root.auth.authenticate({ name: 'reader', password: 'pw' })).token
})

/** Starts a command whose first attempts to log in fail. The dial timeout ends before a retry. */
function startWithLateLogin(line: string, { password = 'pw', failureCount = 1 } = {}) {
  const args = line.replace('URL', server.endpoint).split(' ')
  const env = {
    ETCDCTL_ENDPOINTS: server.endpoint,
    ETCDCTL_USER: `root:${password}`,
    ETCDCTL_DIAL_TIMEOUT: '1ms',
  }
  return liveRun(args, env, {
    connect(options, deps) {
      let attemptCount = 0
      return connect(options, {
        ...deps,
        wrapChannel: (channel) =>
          replaceCalls(channel, {
            stream: (...args) => channel.stream(...args),
            async unary(...args) {
              if (++attemptCount > failureCount) return channel.unary(...args)
              throw new RpcError(Status.unavailable, 'refused', { unprocessed: true })
            },
          }),
      })
    },
  })
}

const waitingCommands = [
  ['wait /a/k --timeout=1m', undefined],
  ['lock /lock --wait=1m', /\/lock\//],
  ['watch /a/k --rev=1 --count=1', undefined],
  ['watch /a/k --rev=1 --count=1 --timeout=1m', undefined],
  ['backup follow DIR', /took a snapshot/],
  ['mirror follow /a/ /b/ --to=URL', /info/i],
] as const

test.each(waitingCommands)('%s waits for its login', async (line, started) => {
  using scratch = await withContexts()
  const command = startWithLateLogin(line.replace('DIR', scratch.folder))
  if (started !== undefined) {
    await command.waitForOutput(started)
    command.interrupt()
  }
  expect(await command.code, command.stderr()).toBe(0)
})

test.each(waitingCommands)('%s fails at once with a wrong password', async (line) => {
  using scratch = await withContexts()
  const command = startWithLateLogin(line.replace('DIR', scratch.folder), { password: 'wrong' })
  expect(await command.code).toBe(2)
  expect(command.stderr()).toContain('authentication failed')
})

test.each(['lock /lock', 'watch /a/k', 'elect /e p'])(
  '%s has only the dial timeout',
  async (line) => {
    // A timer can fire just before the deadline, and a retry could then succeed.
    const command = startWithLateLogin(line, { failureCount: Number.POSITIVE_INFINITY })
    expect(await command.code).toBe(2)
  },
)

test.each([
  ['watch /a/k', 'expired', 5, /get a new one with `auth token`.*\nError: watch is canceled by/],
  ['backup follow DIR', 'expired', 1, /get a new one with `auth token`/],
  ['backup follow DIR', 'reader', 1, /needs a user with the root role/],
  [
    'get /a/k --user=root:pw',
    'reader',
    1,
    /token has no .*\n--user was ignored, because ETCDCTL_AUTH/,
  ],
  ['user list --user=root:pw', 'expired', 1, /--user was ignored, because ETCDCTL_AUTH_JWT_TOKEN/],
] as const)('%s with the token of %s names the cause', async (line, token, code, cause) => {
  using scratch = await withContexts()
  const env = { ETCDCTL_ENDPOINTS: server.endpoint, ETCDCTL_AUTH_JWT_TOKEN: tokens[token] }
  const command = liveRun(line.replace('DIR', scratch.folder).split(' '), env)
  expect([await command.code, command.stderr()]).toEqual([code, expect.stringMatching(cause)])
})

test('endpoint health does not send the token of one cluster to another', async () => {
  await using other = await startServer({ auth: { rootPassword: 'pw' } })
  // The first server has the longer log, so the second would not respond to its token.
  const endpoints = `--endpoints=${server.endpoint},${other.endpoint}`
  const command = liveRun(['endpoint', 'health', endpoints, '--user=root:pw'])
  expect(await command.code, command.stderr()).toBe(0)
})

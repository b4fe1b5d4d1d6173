// Tests the commands that query each endpoint separately. They log in once for each given endpoint,
// and diagnose connection failures as every other command does.
import { expect, test } from 'vitest'
import { connect } from '../../../../src/connection/connect.js'
import { startCluster } from '../../../../src/sdk/test-server/cluster.js'
import { startServer } from '../../../../src/sdk/test-server/library.js'
import { longTimeoutEnv } from '../../../support/cli/run.js'
import { createTsctl, type TsctlOptions } from '../../../support/cli/tsctl.js'
import { connected } from '../../../support/clients/connecting.js'
import { ignoreStalls } from '../../../support/clocks/stalls.js'
import { startSocksProxy } from '../../../support/network/forward-proxies.js'
import { freePorts } from '../../../support/network/free-ports.js'
import { eventually } from '../../../support/servers/cluster.js'
import { startEmbedded } from '../../../support/servers/embedded.js'

const tsctl = createTsctl()

ignoreStalls()

/**
 * Makes a command give up on the `failing` endpoints after a second. Unlike with a short
 * --command-timeout, the other endpoints still have a minute.
 */
const withShortTimeoutAt = (...failing: string[]): TsctlOptions => ({
  env: longTimeoutEnv,
  async connection(options, deps) {
    const connection = await connect(options, deps)
    if (!options.endpoints.every((endpoint) => failing.includes(endpoint))) return connection
    // The first call at an endpoint is one of these two.
    const { kv, maintenance } = connection
    const deadlineMs = 1000
    const range = kv.range.bind(kv)
    const status = maintenance.status.bind(maintenance)
    kv.range = (request, call) => range(request, { ...call, deadlineMs })
    maintenance.status = (call) => status({ ...call, deadlineMs })
    // The original getters return a new client each time.
    const clients = { kv: { value: kv }, maintenance: { value: maintenance } }
    return Object.defineProperties(connection, clients)
  },
})

test.each([
  ['health', /^\S+ is unhealthy: /, 'Error: unhealthy cluster\n'],
  ['status', /^Failed to get the status of endpoint /, ''],
])(
  'endpoint %s gives a reason for each endpoint that fails',
  async (subcommand, failurePattern, end) => {
    await using server = await startServer()
    const [closedPort] = await freePorts(1)
    const endpoints = [`127.0.0.1:${closedPort}`, server.endpoint.replace('http:', 'https:')]
    const words = ['endpoint', subcommand, `--endpoints=${server.endpoint},${endpoints.join(',')}`]
    const { code, stdout, stderr } = await tsctl(words, withShortTimeoutAt(...endpoints))
    expect([code, stdout]).toEqual([1, expect.stringMatching(/^http:.*\n$/)])
    const lines = stderr.split('\n')
    expect(lines.slice(0, 2)).toEqual([
      expect.stringMatching(failurePattern),
      expect.stringMatching(failurePattern),
    ])
    expect(lines.slice(2, 4).sort()).toEqual([
      expect.stringMatching(/does not use TLS/),
      expect.stringMatching(/^nothing listens at/),
    ])
    expect(lines.slice(4).join('\n')).toBe(end)
  },
)

test('the members share a login, but the given endpoints do not', async () => {
  await using server = await startServer({ auth: { rootPassword: 'pw' } })
  const metrics = async (): Promise<string> => (await fetch(`${server.endpoint}/metrics`)).text()
  const loginCount = async (): Promise<number> =>
    Number(/^grpc_server_started_total{.*"Authenticate".*} (\d+)$/m.exec(await metrics())?.[1])
  const { port } = new URL(server.endpoint)
  const globalFlags = ['--user=root:pw', `--endpoints=127.0.0.1:${port},localhost:${port}`]
  const counts: Record<string, number> = {}
  for (const words of [
    'endpoint health',
    'endpoint status --cluster',
    'status',
    'doctor',
    'role add r',
    'import - --to-prefix a',
  ]) {
    const before = await loginCount()
    const { code, stderr } = await tsctl(globalFlags, ...words.split(' '), { stdin: '{"k": 1}' })
    expect({ words, code, stderr }).toEqual({ words, code: 0, stderr: '' })
    counts[words] = (await loginCount()) - before
  }
  expect(counts).toEqual({
    'endpoint health': 2,
    'endpoint status --cluster': 1,
    status: 2,
    doctor: 3,
    'role add r': 1,
    'import - --to-prefix a': 1,
  })
})

test('--cluster says that a member is down, and does not blame --endpoints', async () => {
  await using cluster = await startCluster()
  const leader = await cluster.leader()
  const stopped = cluster.members.find(({ name }) => name !== leader.name)
  await stopped?.stop()
  const runAt = (endpoint: string | undefined, line: string) =>
    tsctl(
      line,
      `--endpoints=${endpoint}`,
      '--command-timeout=1m',
      withShortTimeoutAt(stopped?.endpoint ?? ''),
    )
  const lines = ['endpoint status', 'endpoint health', 'endpoint hashkv', 'defrag']
  const results = await Promise.all(lines.map((it) => runAt(leader.endpoint, `${it} --cluster`)))
  for (const { code, stderr } of results) {
    expect(stderr).toMatch(/member list, so member \w+ is down or cannot be reached from here/)
    expect([code, stderr.includes('--endpoints')]).toEqual([1, false])
  }
  const given = await runAt(stopped?.endpoint, 'endpoint status')
  expect(given.stderr).toContain('correct the address: --endpoints=')
  expect(given.stderr).not.toContain('member list')

  await stopped?.start()
  const again = ['endpoint', 'status', '--cluster', `--endpoints=${leader.endpoint}`]
  expect(await tsctl(again)).toMatchObject({ code: 0, stderr: '' })
})

test('--cluster names the flag that reaches a running member at its listed address', async () => {
  const [firstUrl, secondUrl, listedUrl] = (await freePorts(3)).map(
    (it) => `http://127.0.0.1:${it}`,
  )
  const peerConfig = (url: string) => ({ listenPeerUrls: [url], initialAdvertisePeerUrls: [url] })
  await using first = await startEmbedded({ config: { name: 'a', ...peerConfig(firstUrl) } })
  await using client = await connected(first.endpoint)
  await client.cluster.memberAdd({ peerURLs: [secondUrl], isLearner: true })
  const join = { initialCluster: `a=${firstUrl},b=${secondUrl}`, initialClusterState: 'existing' }
  await using second = await startEmbedded({
    config: { name: 'b', ...peerConfig(secondUrl), ...join, advertiseClientUrls: [listedUrl] },
  })
  await eventually('the listed address', async () =>
    (await client.cluster.memberList({})).members.find((it) => it.clientURLs.includes(listedUrl)),
  )
  await using proxy = await startSocksProxy({
    hosts: { [new URL(listedUrl).host]: second.endpoint },
  })

  const args = ['endpoint', 'status', '--cluster', `--endpoints=${first.endpoint}`]
  const { stderr } = await tsctl(args, withShortTimeoutAt(listedUrl))
  const [, flag] = /reach it through (\S+)URL/.exec(stderr) ?? []
  const proxied = await tsctl(args, `${flag}${proxy.url}`)
  expect([proxied.code, proxied.stdout]).toEqual([0, expect.stringContaining(listedUrl)])
})

/** A member without a peer port refuses to add another one. */
async function startWithPeerPort() {
  const urls = (await freePorts(1)).map((port) => `http://127.0.0.1:${port}`)
  return startEmbedded({ config: { listenPeerUrls: urls, initialAdvertisePeerUrls: urls } })
}

test.each(['health', 'status', 'hashkv'])(
  'endpoint %s --cluster counts a member that has not started as down',
  async (subcommand) => {
    await using server = await startWithPeerPort()
    await using client = await connected(server.endpoint)
    const peerUrl = `http://127.0.0.1:${(await freePorts(1))[0]}`
    const { member } = await client.cluster.memberAdd({ peerURLs: [peerUrl], isLearner: true })
    const args = ['endpoint', subcommand, '--cluster', `--endpoints=${server.endpoint}`]
    const { code, stdout, stderr } = await tsctl(args)
    expect([code, stdout]).toEqual([1, expect.stringContaining(server.endpoint)])
    expect(stderr).toMatch(new RegExp(`${peerUrl}.*member \\w+ has not started`))
    const success = { code: 0, stderr: '' }
    expect(await tsctl(args, { program: 'etcdctl' })).toMatchObject(success)

    await client.cluster.memberRemove({ ID: member?.ID ?? '' })
    expect(await tsctl(args)).toMatchObject(success)
  },
)

test.each(['simple', 'table', 'markdown'])(
  'status -w %s gives the reason for its failure on standard error, unless a terminal shows it',
  async (format) => {
    await using server = await startWithPeerPort()
    await using client = await connected(server.endpoint)
    const peerURLs = [`http://127.0.0.1:${(await freePorts(1))[0]}`]
    await client.cluster.memberAdd({ peerURLs, isLearner: true })
    const args = ['status', '-w', format, '--timeout=1m', `--endpoints=${server.endpoint}`]
    expect(await tsctl(args)).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/^Error: 1 of 2 members unhealthy/),
    })
    const onTerminal = await tsctl(args, { terminal: { columns: 200 } })
    expect([onTerminal.code, onTerminal.stderr]).toEqual([1, expect.not.stringContaining('Error')])
    expect(onTerminal.stdout).toContain('1 of 2 members healthy')
  },
)

// These tests pass --endpoints that belong to two different clusters. Commands that modify a
// cluster must reject them, and diagnostic commands must report which endpoint belongs to which
// cluster.

import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { connect } from '../../../../src/connection/connect.js'
import type { Channel } from '../../../../src/protocol/grpc/client/channel.js'
import { longTimeoutEnv, type RunOptions, run } from '../../../support/cli/run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { frozenClock } from '../../../support/clocks/timeout-clocks.js'
import { openPlainChannel } from '../../../support/network/open-plain-channel.js'
import { type EmbeddedServer, startEmbedded } from '../../../support/servers/embedded.js'

const tsctl = createTsctl()

/** The probes that compare the clusters have a built-in timeout of one second. */
const probing = { connection: 'real', clock: frozenClock } as const

let one: EmbeddedServer
let other: EmbeddedServer
beforeAll(async () => {
  ;[one, other] = await Promise.all([
    startEmbedded({ storage: 'memory' }),
    startEmbedded({ storage: 'memory', config: { initialClusterToken: 'other' } }),
  ])
})
afterAll(async () => {
  await Promise.all([one[Symbol.asyncDispose](), other[Symbol.asyncDispose]()])
})

const runOnBothClusters = (args: string[]) => {
  const env = { ETCDCTL_ENDPOINTS: `${one.endpoint},${other.endpoint}` }
  return run(args, { env, ...probing })
}

const revisions = async () => {
  const results = await Promise.all(
    [one, other].map(({ endpoint }) => {
      return tsctl('get x -w json', { server: endpoint })
    }),
  )
  return results.map(({ stdout }) => JSON.parse(stdout).header.revision)
}

test.each([
  ['copy', 'app', 'new'],
  ['rollback', '--changes', '2'],
  ['member', 'add', 'm2', '--peer-urls=http://127.0.0.1:1'],
  ['user', 'add', 'ann', '--no-password'],
  ['role', 'add', 'reader'],
  ['auth', 'enable'],
  ['compaction', '2'],
  ['defrag', '--compact=0'],
  ['defrag', '--disarm', '--cluster'],
  ['alarm', 'disarm'],
  ['edit', 'app/a'],
])('%s %s rejects endpoints of two clusters', async (...args) => {
  for (const { endpoint } of [one, other]) {
    await tsctl('put app/a x', { server: endpoint })
  }
  const before = await revisions()
  const { code, stderr } = await runOnBothClusters(args)
  expect(stderr).toMatch(/^Error: nothing was changed: the endpoints belong to 2 clusters: /m)
  expect(stderr).toMatch(new RegExp(`${one.endpoint} \\(cluster \\w+\\); ${other.endpoint} \\(`))
  expect(code).toBe(1)
  expect(await revisions()).toEqual(before)
})

test('copy rejects a destination with endpoints of two clusters', async () => {
  const env = { ETCDCTL_ENDPOINTS: one.endpoint }
  const to = `http://${one.endpoint},http://${other.endpoint}`
  const { stderr } = await run(['copy', 'app', '--to', to], { env, ...probing })
  expect(stderr).toMatch(/^Error: nothing was changed: the endpoints belong to 2 clusters: /m)
})

test('endpoints with the same ID and different data stop a plan, but not a repair', async () => {
  const config = { advertiseClientUrls: ['http://localhost:1'] }
  await using first = await startEmbedded({ storage: 'memory', config })
  await using twin = await startEmbedded({ storage: 'memory', config })
  const runOn = (endpoints: string, line: string) =>
    run(line.split(' '), { env: { ETCDCTL_ENDPOINTS: endpoints }, ...probing })
  for (const { endpoint } of [first, twin]) await runOn(endpoint, `put app/a ${endpoint}`)
  const both = `${first.endpoint},${twin.endpoint}`
  expect((await runOn(both, 'copy app new')).stderr).toMatch(
    /^Error: nothing was changed: .* the same cluster ID, but different data/,
  )
  expect(await runOn(both, 'alarm disarm')).toMatchObject({ code: 0 })
})

test('a twin with a password is found, although it ignores the shared token', async () => {
  const config = { advertiseClientUrls: ['http://localhost:1'] }
  await using first = await startEmbedded({ storage: 'memory', config })
  await using twin = await startEmbedded({ storage: 'memory', config })
  const runOn = (endpoints: string, line: string) =>
    tsctl(line, `--endpoints=${endpoints}`, '--command-timeout=1m', '--user=root:pw')
  // The twin has a shorter log, so it waits for the index in the token instead of rejecting it.
  for (const key of 'abcdef') await runOn(first.endpoint, `put app/${key} x`)
  for (const { endpoint } of [first, twin])
    for (const line of ['user add root:pw', 'auth enable']) await runOn(endpoint, line)
  const { stderr } = await runOn(`${first.endpoint},${twin.endpoint}`, 'copy app new')
  expect(stderr).toMatch(/^Error: nothing was changed: .* the same cluster ID, but different data/)
})

test('two clusters are told apart although the password is valid in only one', async () => {
  await using first = await startEmbedded({ storage: 'memory' })
  await using second = await startEmbedded({
    storage: 'memory',
    config: { initialClusterToken: 'b' },
  })
  const runOn = (endpoints: string, line: string) =>
    run(line.split(' '), { env: { ...longTimeoutEnv, ETCDCTL_ENDPOINTS: endpoints }, ...probing })
  for (const [index, { endpoint }] of [first, second].entries()) {
    for (const line of [`user add root:${index}`, 'auth enable'])
      expect(await runOn(endpoint, line)).toMatchObject({ code: 0 })
  }
  const { stderr } = await runOn(`${first.endpoint},${second.endpoint}`, 'role add r --user=root:0')
  expect(stderr).toMatch(/^Error: nothing was changed: the endpoints belong to 2 clusters: /)
})

test('status reports the cluster of each endpoint', async () => {
  const { code, stdout, stderr } = await runOnBothClusters(['status', '--timeout=60s'])
  expect({ code, stdout: `${stdout}` }).toEqual({ code: 1, stdout: '' })
  expect(stderr).toMatch(/^Error: the endpoints belong to 2 clusters: .*; /m)
})

test('doctor reports the cluster of each endpoint', async () => {
  const { code, stdout } = await runOnBothClusters(['doctor', '--timeout=60s'])
  expect(`${stdout}`).toMatch(/FAILURE +quorum +the endpoints belong to 2 clusters: .*; /)
  expect(code).toBe(1)
})

test('a single put is allowed, because its one request reaches only one cluster', async () => {
  expect(await runOnBothClusters(['put', 'k', 'v'])).toMatchObject({ code: 0 })
})

test.each(['status', 'hashkv'])('endpoint %s warns, except as etcdctl', async (subcommand) => {
  const args = ['endpoint', subcommand]
  const warned = await runOnBothClusters(args)
  expect(warned).toMatchObject({ code: 0, stderr: expect.stringContaining('belong to 2 clusters') })
  expect(`${warned.stdout}`.trim().split('\n')).toHaveLength(2)
  const quiet = { code: 0, stderr: '' }
  const env = { ETCDCTL_ENDPOINTS: `${one.endpoint},${other.endpoint}` }
  expect(await run(args, { env, ...probing, program: 'etcdctl' })).toMatchObject(quiet)
  const sameCluster = { ETCDCTL_ENDPOINTS: `${one.endpoint},${one.endpoint}` }
  expect(await run(args, { env: sameCluster, ...probing })).toMatchObject(quiet)
})

describe('after a failover to another cluster', () => {
  beforeAll(async () => {
    const file = JSON.stringify(
      Object.fromEntries([...Array(3000).keys()].map((key) => [key, 'x'])),
    )
    for (const { endpoint } of [one, other]) {
      const options = { env: { ETCDCTL_ENDPOINTS: endpoint }, connection: 'real' } as const
      await run(['import', '-', '--to-prefix', 'many'], { ...options, stdin: file })
      for (const key of ['a', 'b', 'c']) await run(['put', `many/${key}`, 'x'], options)
    }
  })

  /** Sends the first `count` calls to one cluster, and all later calls to the other. */
  const failOverAfter =
    (count: number): RunOptions['connection'] =>
    (options, deps) => {
      const channels = [one, other].map(({ port }) => openPlainChannel(port))
      let callCount = 0
      const next = () => channels[callCount++ < count ? 0 : 1] ?? expect.unreachable()
      const wrapChannel = (unused: Channel): Channel => {
        const close = async () =>
          void (await Promise.all([unused, ...channels].map((each) => each.close())))
        const channel: Channel = {
          ...unused,
          unary: (...args) => next().unary(...args),
          stream: (...args) => next().stream(...args),
          close,
        }
        return deps.wrapChannel?.(channel) ?? channel
      }
      return connect(options, { ...deps, wrapChannel })
    }

  test.each(['ls many/', 'du many/', 'export many/', 'find many/', 'history many/'])(
    '%s fails instead of joining both',
    async (line) => {
      const env = { ...longTimeoutEnv, ETCDCTL_ENDPOINTS: `${one.endpoint},${other.endpoint}` }
      const { code, stderr } = await run(line.split(' '), { env, connection: failOverAfter(1) })
      expect(stderr).toMatch(/^Error: the endpoints belong to 2 clusters: .*\(cluster \w+\); /m)
      expect(code).toBe(1)
    },
  )
})

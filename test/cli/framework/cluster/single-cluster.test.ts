// These tests pass --endpoints that belong to two different clusters. Commands that modify a
// cluster must reject them, and diagnostic commands must report which endpoint belongs to which
// cluster.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { type EmbeddedServer, startEmbedded } from '../../../support/embedded.js'
import { run } from '../run.js'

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
  return run(args, { env, connection: 'real' })
}

const revisions = async () => {
  const results = await Promise.all(
    [one, other].map(({ endpoint }) => {
      const env = { ETCDCTL_ENDPOINTS: endpoint }
      return run(['get', 'x', '-w', 'json'], { env, connection: 'real' })
    }),
  )
  return results.map(({ stdout }) => JSON.parse(`${stdout}`).header.revision)
}

test.each([
  ['copy', 'app', 'new'],
  ['rollback', '--changes', '2'],
  ['member', 'add', 'm2', '--peer-urls=http://127.0.0.1:1'],
  ['user', 'add', 'ann', '--no-password'],
  ['role', 'add', 'reader'],
  ['auth', 'enable'],
  ['compaction', '2'],
])('%s %s rejects endpoints of two clusters', async (...args) => {
  for (const { endpoint } of [one, other]) {
    const env = { ETCDCTL_ENDPOINTS: endpoint }
    await run(['put', 'app/a', 'x'], { env, connection: 'real' })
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
  const { stderr } = await run(['copy', 'app', '--to', to], { env, connection: 'real' })
  expect(stderr).toMatch(/^Error: nothing was changed: the endpoints belong to 2 clusters: /m)
})

test('status reports the cluster of each endpoint', async () => {
  const { code, stdout, stderr } = await runOnBothClusters(['status'])
  expect({ code, stdout: `${stdout}` }).toEqual({ code: 1, stdout: '' })
  expect(stderr).toMatch(/^Error: the endpoints belong to 2 clusters: .*; /m)
})

test('doctor reports the cluster of each endpoint', async () => {
  const { code, stdout } = await runOnBothClusters(['doctor'])
  expect(`${stdout}`).toMatch(/FAILURE +quorum +the endpoints belong to 2 clusters: .*; /)
  expect(code).toBe(1)
})

test('a single put is allowed, because its one request reaches only one cluster', async () => {
  expect(await runOnBothClusters(['put', 'k', 'v'])).toMatchObject({ code: 0 })
})

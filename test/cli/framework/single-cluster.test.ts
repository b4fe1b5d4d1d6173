// --endpoints of two clusters: what changes a cluster refuses them, and what looks at one says
// which endpoint belongs to which.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { type Embedded, startEmbedded } from '../../support/embedded.js'
import { run } from './run.js'

let one: Embedded
let other: Embedded
beforeAll(async () => {
  ;[one, other] = await Promise.all([
    startEmbedded({ storage: 'memory' }),
    startEmbedded({ storage: 'memory', config: { initialClusterToken: 'other' } }),
  ])
})
afterAll(async () => {
  await Promise.all([one[Symbol.asyncDispose](), other[Symbol.asyncDispose]()])
})

const mixed = (words: string[]) => {
  const env = { ETCDCTL_ENDPOINTS: `${one.endpoint},${other.endpoint}` }
  return run(words, { env, connection: 'real' })
}

const revisions = async () => {
  const found = await Promise.all(
    [one, other].map(({ endpoint }) => {
      const env = { ETCDCTL_ENDPOINTS: endpoint }
      return run(['get', 'x', '-w', 'json'], { env, connection: 'real' })
    }),
  )
  return found.map(({ stdout }) => JSON.parse(`${stdout}`).header.revision)
}

test.each([
  ['copy', 'app', 'new'],
  ['rollback', '--changes', '2'],
  ['member', 'add', 'm2', '--peer-urls=http://127.0.0.1:1'],
  ['user', 'add', 'ann', '--no-password'],
  ['role', 'add', 'reader'],
  ['auth', 'enable'],
  ['compaction', '2'],
])('%s %s is refused', async (...words) => {
  for (const { endpoint } of [one, other]) {
    const env = { ETCDCTL_ENDPOINTS: endpoint }
    await run(['put', 'app/a', 'x'], { env, connection: 'real' })
  }
  const before = await revisions()
  const { code, stderr } = await mixed(words)
  expect(stderr).toMatch(/^Error: nothing was changed: the endpoints belong to 2 clusters: /m)
  expect(stderr).toMatch(new RegExp(`${one.endpoint} \\(cluster \\w+\\); ${other.endpoint} \\(`))
  expect(code).toBe(1)
  expect(await revisions()).toEqual(before)
})

test('so is a copy to them', async () => {
  const env = { ETCDCTL_ENDPOINTS: one.endpoint }
  const to = `http://${one.endpoint},http://${other.endpoint}`
  const { stderr } = await run(['copy', 'app', '--to', to], { env, connection: 'real' })
  expect(stderr).toMatch(/^Error: nothing was changed: the endpoints belong to 2 clusters: /m)
})

test('status says which endpoint is of which cluster', async () => {
  const { code, stdout, stderr } = await mixed(['status'])
  expect({ code, stdout: `${stdout}` }).toEqual({ code: 1, stdout: '' })
  expect(stderr).toMatch(/^Error: the endpoints belong to 2 clusters: .*; /m)
})

test('doctor says which endpoint is of which cluster', async () => {
  const { code, stdout } = await mixed(['doctor'])
  expect(`${stdout}`).toMatch(/FAILURE +quorum +the endpoints belong to 2 clusters: .*; /)
  expect(code).toBe(1)
})

test('a single put is one call, whichever cluster it reaches', async () => {
  expect(await mixed(['put', 'k', 'v'])).toMatchObject({ code: 0 })
})

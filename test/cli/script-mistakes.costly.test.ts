// Tests the mistakes of a script that would change or read other data than it named. Each is
// refused before anything changes, and the correct commands that resemble it still work.
import { afterEach, beforeEach, expect, test } from 'vitest'
import { createMistakeRunner, type Mistake } from '../support/cli/mistakes.js'
import { lastLine } from '../support/cli/run.js'
import { createTsctl } from '../support/cli/tsctl.js'
import { type ContextsFixture, withContexts } from '../support/cli/with-contexts.js'
import { freePorts } from '../support/network/free-ports.js'
import { type EmbeddedServer, startEmbedded } from '../support/servers/embedded.js'
import { startEmbeddedCluster } from '../support/servers/embedded-cluster.js'

let server: EmbeddedServer
let contexts: ContextsFixture

const tsctl = createTsctl(() => ({ env: contexts.env }))
const { runRefused, testMistakes } = createMistakeRunner({
  tsctl,
  scene: () => ({ server, contexts }),
})

async function expectRefusal(line: string, code: number, message: string) {
  const result = await runRefused(line)
  expect([result.code, result.stderr]).toEqual([code, expect.stringContaining(message)])
  return result
}

beforeEach(async () => {
  server = await startEmbedded({ storage: 'memory' })
  contexts = await withContexts()
  await tsctl.ok(`context set dev --endpoints ${server.endpoint}`)
  await tsctl.ok('context use dev')
  for (const key of ['/k', '/prod/billing/db', '/prod/shop/old', '/staging/shop/mode'])
    await tsctl.ok(`put ${key} old`)
})
afterEach(async () => {
  contexts[Symbol.dispose]()
  await server[Symbol.asyncDispose]()
})

const unset = 'is a shell variable unset?'

const refusals = [
  ...['--if-absent', '--if-rev=1', '--if-value x', '--ttl 5', '--context b', '--while -- true'].map(
    (flag) => [`put /k -- new ${flag}`, 'must come before the `--`'],
  ),
  ...[
    'put /k 1\nput /l 2',
    'put /k 1; put /l 2',
    'put /k {"a": 1}',
    'p /k a b',
    'del /a;del /z',
  ].map((request) => [`txn --then '${request}'`, 'its own --then']),
  ["txn --then 'put /k 1' --else 'put /k a b'", 'its own --else'],
  ['del /k --prev-kv --columns deleted, previous', 'before previous'],
  ['del /k --columns=deleted, Previous,revision', 'before Previous'],
  ['put /k --columns revision ,previous', 'before previous'],
  ['put /k --columns revision , previous', 'before previous'],
  ['get /k --columns key, value.host', 'before value'],
  ["get /k --snapshot ''", unset],
  ["member replace default --peer-urls ''", unset],
  ["snapshot restore missing.db --data-dir '' --replace", unset],
  ["context set dev --endpoints ''", unset],
  ['context set dev --endpoints ,', unset],
  ["context set new --endpoints ''", unset],
]

testMistakes(refusals.map(([line, advice]): Mistake => [line, 128, advice]))

test.each([
  ['put /k -- --if-absent', '--if-absent'],
  [`txn --then 'put /k "a; put b"'`, 'a; put b'],
  ["txn --then 'put /k\n  a;b\n'", 'a;b'],
  ['put --columns revision, /k previous', 'previous'],
  ['put /k --columns revision previous', 'previous'],
  ['put /k --columns revision, -- previous', 'previous'],
  ['put /k --columns revision, revision.txt', 'revision.txt'],
])('%j stores %j', async (line, value) => {
  await tsctl.ok(line)
  expect(await tsctl.ok('get /k --raw')).toBe(value)
})

test('an empty argument does not name the member that has not started', async () => {
  // A server without a peer listener refuses new members.
  await using cluster = await startEmbeddedCluster({
    programs: ['tsctl'],
    flags: ['--strict-reconfig-check=false'],
  })
  await tsctl.ok(`context set dev --endpoints ${cluster.endpoints}`)
  const [url, otherUrl] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`)
  await tsctl.ok(`member add two --learner --peer-urls ${url}`)
  for (const command of ['remove', 'promote', 'replace', `update --peer-urls ${otherUrl}`]) {
    const result = await expectRefusal(`member ${command} ''`, 128, unset)
    expect(lastLine(result)).toMatch(/^Error: bad member ID arg/)
  }
})

test('an empty --discovery-srv keeps the cluster of the context', async () => {
  await tsctl.ok('context set found --discovery-srv etcd.invalid --discovery-srv-name a')
  for (const flag of ['', '--context dev', '--context found']) {
    const show = async (more: string) =>
      (await tsctl.ok(`context show --effective ${flag} ${more}`)).match(/^.*\(context .*/gm)
    expect(await show("-d '' --discovery-srv-name ''")).toEqual([...(await show(''))])
  }
})

test('a context can exchange its endpoints for discovery, but cannot lose both', async () => {
  await tsctl.ok(`context set b --endpoints ${server.endpoint} --discovery-srv etcd.invalid`)
  await tsctl.ok("context set b --endpoints ''")
  await expectRefusal("context set b --discovery-srv ''", 128, unset)
})

test.each(['/staging/shop', '/staging/shop/'])(
  'copy --prune keeps other applications, from %s',
  async (from) => {
    await expectRefusal(`copy ${from} /prod/ --prune --yes`, 128, unset)
    await tsctl.ok(`copy ${from} /prod/shop --prune --yes`)
    expect(await tsctl.ok('find /prod')).toBe('/prod/billing/db\n/prod/shop/mode\n')
    await tsctl.ok(`copy ${from} /prod/ --prune --yes --force`)
    expect(await tsctl.ok('find /prod')).toBe('/prod/mode\n')
  },
)

// Tests the mistakes of a script that would change or read other data than it named. Each is
// refused before anything changes, and the correct commands that resemble it still work.
import { afterEach, beforeEach, expect, test } from 'vitest'
import { lastLine, type RunOptions } from '../support/cli/run.js'
import { type ContextsFixture, withContexts } from '../support/cli/with-contexts.js'
import { freePorts } from '../support/network/free-ports.js'
import { type EmbeddedServer, startEmbedded } from '../support/servers/embedded.js'
import { startEmbeddedCluster } from '../support/servers/embedded-cluster.js'
import { readStoredState } from '../support/servers/stored-state.js'

let server: EmbeddedServer
let contexts: ContextsFixture

/** Runs a command line whose only quotes are single ones around whole arguments. */
function tsctl(line: string, options: RunOptions = {}) {
  const args = [...line.matchAll(/'([^']*)'|\S+/g)].map(([arg, quoted]) => quoted ?? arg)
  return contexts.run(args, { connection: 'real', ...options })
}

async function outputOf(line: string, options?: RunOptions) {
  const result = await tsctl(line, options)
  expect(result.code, result.stderr).toBe(0)
  return `${result.stdout}`
}

async function expectRefusal(line: string, code: number, message: string) {
  const readState = () => [readStoredState(server), contexts.text()]
  const before = readState()
  const result = await tsctl(line)
  expect([result.code, result.stderr]).toEqual([code, expect.stringContaining(message)])
  expect(readState()).toEqual(before)
  return result
}

beforeEach(async () => {
  server = await startEmbedded({ storage: 'memory' })
  contexts = await withContexts()
  await outputOf(`context set dev --endpoints ${server.endpoint}`)
  await outputOf('context use dev')
  for (const key of ['/k', '/prod/billing/db', '/prod/shop/old', '/staging/shop/mode'])
    await outputOf(`put ${key} old`)
})
afterEach(async () => {
  contexts[Symbol.dispose]()
  await server[Symbol.asyncDispose]()
})

const unset = 'is a shell variable unset?'

test.each([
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
])('%j is refused', async (line, message) => {
  await expectRefusal(line, 128, message)
})

test.each([
  ['put /k -- --if-absent', '--if-absent'],
  [`txn --then 'put /k "a; put b"'`, 'a; put b'],
  ["txn --then 'put /k\n  a;b\n'", 'a;b'],
  ['put --columns revision, /k previous', 'previous'],
  ['put /k --columns revision previous', 'previous'],
  ['put /k --columns revision, -- previous', 'previous'],
  ['put /k --columns revision, revision.txt', 'revision.txt'],
])('%j stores %j', async (line, value) => {
  await outputOf(line)
  expect(await outputOf('get /k --raw')).toBe(value)
})

test('an empty argument does not name the member that has not started', async () => {
  // A server without a peer listener refuses new members.
  await using cluster = await startEmbeddedCluster({
    programs: ['tsctl'],
    flags: ['--strict-reconfig-check=false'],
  })
  await outputOf(`context set dev --endpoints ${cluster.endpoints}`)
  const [url, otherUrl] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`)
  await outputOf(`member add two --learner --peer-urls ${url}`)
  for (const command of ['remove', 'promote', 'replace', `update --peer-urls ${otherUrl}`]) {
    const result = await expectRefusal(`member ${command} ''`, 128, unset)
    expect(lastLine(result)).toMatch(/^Error: bad member ID arg/)
  }
})

test('an empty --discovery-srv keeps the cluster of the context', async () => {
  await outputOf('context set found --discovery-srv etcd.invalid --discovery-srv-name a')
  for (const flag of ['', '--context dev', '--context found']) {
    const show = async (more: string) =>
      (await outputOf(`context show --effective ${flag} ${more}`)).match(/^.*\(context .*/gm)
    expect(await show("-d '' --discovery-srv-name ''")).toEqual([...(await show(''))])
  }
})

test('a context can exchange its endpoints for discovery, but cannot lose both', async () => {
  await outputOf(`context set b --endpoints ${server.endpoint} --discovery-srv etcd.invalid`)
  await outputOf("context set b --endpoints ''")
  await expectRefusal("context set b --discovery-srv ''", 128, unset)
})

test.each(['/staging/shop', '/staging/shop/'])(
  'copy --prune keeps other applications, from %s',
  async (from) => {
    await expectRefusal(`copy ${from} /prod/ --prune --yes`, 128, unset)
    await outputOf(`copy ${from} /prod/shop --prune --yes`)
    expect(await outputOf('find /prod')).toBe('/prod/billing/db\n/prod/shop/mode\n')
    await outputOf(`copy ${from} /prod/ --prune --yes --force`)
    expect(await outputOf('find /prod')).toBe('/prod/mode\n')
  },
)

// Tests `endpoint health --local`, a liveness check that needs neither a login nor the other
// members.
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterAll, expect, test } from 'vitest'
import { run } from '../../../support/cli/run.js'
import { freePorts } from '../../../support/network/free-ports.js'
import { startProcessCluster } from '../../../support/servers/cluster.js'

const localHealthArgs = ['endpoint', 'health', '--local']

test('a member without a quorum is alive, and a stopped member is not', async () => {
  await using cluster = await startProcessCluster({ programs: ['tsctl', 'tsctl'] })
  const [first, second] = cluster.members
  await second?.stop('SIGKILL')
  const alive = await run([
    ...localHealthArgs,
    `--endpoints=${first?.endpoint}`,
    '--user=nobody:wrong',
  ])
  expect([alive.code, alive.stderr]).toEqual([0, ''])
  expect(`${alive.stdout}`).toMatch(/^127\.0\.0\.1:\d+ is alive: took = /)
  const both = await run([...localHealthArgs, `--endpoints=${cluster.endpoints}`, '-w', 'jsonl'])
  expect(both.code).toBe(1)
  const rows = `${both.stdout}`.trimEnd().split('\n')
  expect(rows.map((row) => JSON.parse(row).health)).toEqual([true, false])
  expect(both.stderr).toBe('Error: unhealthy member\n')
})

const requestedUrls: string[] = []
const oldServer = createServer(({ url = '' }, response) => {
  requestedUrls.push(url)
  response.statusCode = url.startsWith('/health') ? 503 : 404
  response.end('{"health":"false"}')
}).listen(0, '127.0.0.1')
afterAll(() => oldServer.close())

async function oldServerEndpoint(): Promise<string> {
  if (!oldServer.listening) await new Promise((resolve) => oldServer.once('listening', resolve))
  return `127.0.0.1:${(oldServer.address() as AddressInfo).port}`
}

test('falls back to /health on a server that lacks /livez', async () => {
  const endpoint = await oldServerEndpoint()
  const { code, stderr } = await run([...localHealthArgs, `--endpoints=${endpoint}`])
  expect(requestedUrls).toEqual(['/livez', '/health?serializable=true'])
  expect(code).toBe(1)
  expect(stderr).toBe(`${endpoint} is not alive: 503 {"health":"false"}\nError: unhealthy member\n`)
})

test('diagnoses connection failures with the same messages as other commands', async () => {
  const [closedPort] = await freePorts(1)
  const httpEndpoint = await oldServerEndpoint()
  const { stderr } = await run([
    ...localHealthArgs,
    `--endpoints=https://${httpEndpoint},127.0.0.1:${closedPort}`,
  ])
  expect(stderr.split('\n').sort()).toEqual([
    '',
    `127.0.0.1:${closedPort} is not alive: nothing listens at 127.0.0.1:${closedPort}`,
    'Error: unhealthy member',
    `https://${httpEndpoint} is not alive: ${httpEndpoint} does not use TLS`,
  ])
})

test('--local cannot be combined with --cluster', async () => {
  expect((await run([...localHealthArgs, '--cluster'])).code).toBe(128)
})

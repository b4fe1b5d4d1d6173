// endpoint health --local: alive without a user and without the other members.
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterAll, expect, test } from 'vitest'
import { startProcessCluster } from '../../../support/cluster.js'
import { freePorts } from '../../../support/free-ports.js'
import { run } from '../../framework/run.js'

const words = ['endpoint', 'health', '--local']

test('a member whose cluster has lost its majority is alive; one that has ended is not', async () => {
  await using cluster = await startProcessCluster({ programs: ['tsctl', 'tsctl'] })
  const [first, second] = cluster.members
  await second?.stop('SIGKILL')
  const alive = await run([...words, `--endpoints=${first?.endpoint}`, '--user=nobody:wrong'])
  expect([alive.code, alive.stderr]).toEqual([0, ''])
  expect(`${alive.stdout}`).toMatch(/^127\.0\.0\.1:\d+ is alive: took = /)
  const both = await run([...words, `--endpoints=${cluster.endpoints}`, '-w', 'jsonl'])
  expect(both.code).toBe(1)
  const rows = `${both.stdout}`.trimEnd().split('\n')
  expect(rows.map((row) => JSON.parse(row).health)).toEqual([true, false])
  expect(both.stderr).toBe('Error: unhealthy member\n')
})

const asked: string[] = []
const old = createServer(({ url = '' }, response) => {
  asked.push(url)
  response.statusCode = url.startsWith('/health') ? 503 : 404
  response.end('{"health":"false"}')
}).listen(0, '127.0.0.1')
afterAll(() => old.close())

async function listening(): Promise<string> {
  if (!old.listening) await new Promise((resolve) => old.once('listening', resolve))
  return `127.0.0.1:${(old.address() as AddressInfo).port}`
}

test('an older server is asked by the older question', async () => {
  const endpoint = await listening()
  const { code, stderr } = await run([...words, `--endpoints=${endpoint}`])
  expect(asked).toEqual(['/livez', '/health?serializable=true'])
  expect(code).toBe(1)
  expect(stderr).toBe(`${endpoint} is not alive: 503 {"health":"false"}\nError: unhealthy member\n`)
})

test('what is in the way is told in the words of other commands', async () => {
  const [dead] = await freePorts(1)
  const plain = await listening()
  const { stderr } = await run([...words, `--endpoints=https://${plain},127.0.0.1:${dead}`])
  expect(stderr.split('\n').sort()).toEqual([
    '',
    `127.0.0.1:${dead} is not alive: nothing listens at 127.0.0.1:${dead}`,
    'Error: unhealthy member',
    `https://${plain} is not alive: ${plain} speaks HTTP/1.1: it is not etcd`,
  ])
})

test('--cluster has to ask the cluster, and --local does not', async () => {
  expect((await run([...words, '--cluster'])).code).toBe(128)
})

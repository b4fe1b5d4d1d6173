// /metrics next to that of etcd 3.7.1, by the names that it had there: each family is here, of the
// same type, or stands in the manual with the reason why it is not. And what rates and dashboards
// expect to find before anything has happened.
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { methods } from '../../../src/protocol/etcd/gen/schema.js'
import { statusNames } from '../../../src/protocol/grpc/status.js'
import { connected } from '../../connection/connecting.js'
import { startEmbedded } from '../../support/embedded.js'

const root = path.join(import.meta.dirname, '../../..')
const textOf = (file: string): string => readFileSync(path.join(root, file), 'utf8')

/** Names in the first table about metrics, where a star stands for any end. */
function excepted(): RegExp[] {
  const [, section = ''] =
    /\n## Metrics\n(.*?)\nThese mean something else/s.exec(textOf('docs/server.md')) ?? []
  const firstCells = [...section.matchAll(/^\| (`.*?) \|/gm)].map(([, cell = '']) => cell)
  const names = firstCells.flatMap((cell) => [...cell.matchAll(/`(\w+\*?)`/g)])
  return names.map(([, name = '']) => new RegExp(`^${name.replace('*', '.*')}$`))
}

async function scrape(endpoint: string): Promise<string> {
  return (await fetch(`http://${endpoint}/metrics`)).text()
}

test('each family of etcd 3.7.1 is here or excepted in the manual, and never both', async () => {
  await using server = await startEmbedded()
  await using client = await connected(server.endpoint)
  await client.kv.put({ key: Buffer.from('k') })
  const found = (await scrape(server.endpoint)).matchAll(/^# TYPE (\S+ \S+)$/gm)
  const here = new Set([...found].map(([, family = '']) => family))
  const exceptions = excepted()
  expect(exceptions.length).toBeGreaterThan(15)
  const isExcepted = (family: string) =>
    exceptions.some((name) => name.test(family.split(' ')[0] ?? ''))
  const theirs = textOf('fixtures/metrics/etcd-3.7.1.txt').trimEnd().split('\n')
  expect(theirs.filter((family) => !here.has(family) && !isExcepted(family))).toEqual([])
  expect([...here].filter(isExcepted)).toEqual([])
})

test('each code of each method has a zero before the first call', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const text = await scrape(server.endpoint)
  for (const method of Object.keys(methods)) {
    const [, service, name] = method.split('/')
    const labels = `grpc_method="${name}",grpc_service="${service}"`
    const codes = statusNames.filter((code) =>
      new RegExp(`^grpc_server_handled_total{grpc_code="${code}",${labels},.* 0$`, 'm').test(text),
    )
    expect([method, codes]).toEqual([method, [...statusNames]])
  }
  expect(text).toContain('etcd_cluster_version{cluster_version="3.7"} 1\n')
})

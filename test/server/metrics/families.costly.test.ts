// Compares /metrics with the recorded family names of etcd 3.7.1. Each family must be exported with
// the same type, or be listed in the manual with the reason for its absence. Also checks the series
// that rate queries and dashboards expect before any activity.
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { methods } from '../../../src/protocol/etcd/gen/schema.js'
import { statusNames } from '../../../src/protocol/grpc/status.js'
import { connected } from '../../support/clients/connecting.js'
import { startEmbedded } from '../../support/servers/embedded.js'

const root = path.join(import.meta.dirname, '../../..')
const readRepoFile = (file: string): string => readFileSync(path.join(root, file), 'utf8')

/**
 * Returns patterns for the names in the manual's first metrics table, where `*` matches any suffix.
 */
function documentedExceptions(): RegExp[] {
  const [, section = ''] =
    /\n## Metrics\n(.*?)\nThese families have a different meaning/s.exec(
      readRepoFile('docs/reference/server.md'),
    ) ?? []
  const firstCells = [...section.matchAll(/^\| (`.*?) \|/gm)].map(([, cell = '']) => cell)
  const names = firstCells.flatMap((cell) => [...cell.matchAll(/`(\w+\*?)`/g)])
  return names.map(([, name = '']) => new RegExp(`^${name.replace('*', '.*')}$`))
}

async function scrape(endpoint: string): Promise<string> {
  return (await fetch(`http://${endpoint}/metrics`)).text()
}

test('each family of etcd 3.7.1 is either exported or listed as an exception in the manual', async () => {
  await using server = await startEmbedded()
  await using client = await connected(server.endpoint)
  await client.kv.put({ key: Buffer.from('k') })
  const typeLines = (await scrape(server.endpoint)).matchAll(/^# TYPE (\S+ \S+)$/gm)
  const exportedFamilies = new Set([...typeLines].map(([, family = '']) => family))
  const exceptions = documentedExceptions()
  expect(exceptions.length).toBeGreaterThan(15)
  const isExcepted = (family: string) =>
    exceptions.some((name) => name.test(family.split(' ')[0] ?? ''))
  const theirs = readRepoFile('fixtures/metrics/etcd-3.7.1.txt').trimEnd().split('\n')
  expect(theirs.filter((family) => !exportedFamilies.has(family) && !isExcepted(family))).toEqual(
    [],
  )
  expect([...exportedFamilies].filter(isExcepted)).toEqual([])
})

test('the counter for every method and status code is exported as zero before the first call', async () => {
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

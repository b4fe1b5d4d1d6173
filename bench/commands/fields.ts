// This benchmark prints three fields of many JSON values, with `get --stream --columns` and with
// the pipeline that it replaces. A tenth of the keys shows whether memory grows with their number.
import { readFileSync } from 'node:fs'
import path from 'node:path'
import type { BenchContext } from '../core-benchmarks.js'
import { compareSamples } from '../harness/comparison.js'
import { loadDataset } from '../harness/dataset.js'
import {
  clientEnv,
  isInstalled,
  measureRun,
  type Program,
  type RunMetrics,
  tsctl,
} from '../harness/processes.js'
import { bundledServer, startServer } from '../harness/servers.js'

const count = 300_000
const rounds = 9
const [allPrefix, tenthPrefix] = ['bench/all/', 'bench/tenth/'] as const

/** Returns a registration of a service, of about 200 bytes. */
export const serviceOf = (index: number): string =>
  JSON.stringify({
    name: `service-${index % 977}`,
    host: `10.${index >> 16}.${(index >> 8) & 255}.${index & 255}`,
    port: 8000 + (index % 1000),
    weight: 0.5,
    tags: ['blue', 'http'],
    meta: { zone: `eu-${index % 3}`, version: '1.14.2', owner: 'équipe paiement' },
    started: new Date(index * 1000).toISOString(),
  })

const jqFilter = '"\\(.host)\\t\\(.port)\\t\\(.meta.zone)"'
const timeoutFlag = '--command-timeout=60s'
const pipeline: Program = {
  name: 'etcdctl | jq',
  argv: [
    'sh',
    '-c',
    `etcdctl get "$0" --prefix --print-value-only ${timeoutFlag} | jq -r '${jqFilter}'`,
  ],
}

export async function benchFields({ dir, print }: BenchContext): Promise<void> {
  if (!isInstalled('jq')) return print('fields: SKIPPED, jq is not installed')
  await using server = await startServer(bundledServer)
  await loadDataset(server.port, { prefix: allPrefix, count, textOf: serviceOf })
  await loadDataset(server.port, { prefix: tenthPrefix, count: count / 10, textOf: serviceOf })
  const env = clientEnv(server.port)
  const files = { ours: path.join(dir, 'fields.txt'), theirs: path.join(dir, 'jq.txt') }
  const printFields = (prefix: string): Promise<RunMetrics> => {
    const columns = '--columns=value.host,value.port,value.meta.zone'
    const args = ['get', prefix, '--prefix', '--stream', timeoutFlag, columns]
    return measureRun(tsctl, args, { env, file: files.ours })
  }
  const runs: Record<'tenth' | 'ours' | 'theirs', RunMetrics[]> = {
    tenth: [],
    ours: [],
    theirs: [],
  }
  for (let round = 0; round < rounds; round++) {
    runs.tenth.push(await printFields(tenthPrefix))
    runs.ours.push(await printFields(allPrefix))
    runs.theirs.push(await measureRun(pipeline, [allPrefix], { env, file: files.theirs }))
  }
  if (!readFileSync(files.ours).equals(readFileSync(files.theirs)))
    throw new Error('the output differs from that of jq')
  const times = (list: RunMetrics[]): number[] => list.map(({ wallMs }) => wallMs)
  const peaks = (list: RunMetrics[]): number[] => list.map(({ peakBytes }) => peakBytes / 2 ** 20)
  print(
    compareSamples(
      'three fields of 300,000 JSON values',
      { name: tsctl.name, samples: times(runs.ours) },
      { name: pipeline.name, samples: times(runs.theirs) },
      { digits: 0, unit: 'ms', goal: { atMost: 0.5 } },
    ),
  )
  print(
    compareSamples(
      'three fields: memory',
      { name: 'all keys', samples: peaks(runs.ours) },
      { name: 'a tenth', samples: peaks(runs.tenth) },
      { digits: 0, unit: 'MiB' },
    ),
  )
}

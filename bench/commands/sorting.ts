// This benchmark prints the top ten of a million keys by a field of their values. The baseline is
// a --where on that field, which reads and decodes the same values.
import path from 'node:path'
import type { BenchContext } from '../core-benchmarks.js'
import { compareSamples } from '../harness/comparison.js'
import { loadDataset } from '../harness/dataset.js'
import { clientEnv, measureRun, type RunMetrics, tsctl } from '../harness/processes.js'
import { bundledServer, startServer } from '../harness/servers.js'
import { serviceOf } from './fields.js'

const count = 1_000_000
const rounds = 5
const prefix = 'bench/'

const commands = { find: ['find', prefix], get: ['get', prefix, '--prefix', '--stream'] }

/** `started` grows with the key, which is the worst case: each row displaces one of the top ten. */
const fields = {
  port: { condition: 'value.port>=8999' },
  started: { condition: 'value.started>=1970-01-12T13:46:30Z' },
}

export async function benchSorting({ dir, print }: BenchContext): Promise<void> {
  await using server = await startServer(bundledServer)
  await loadDataset(server.port, { prefix, count, textOf: serviceOf })
  const options = { env: clientEnv(server.port), file: path.join(dir, 'sorted.txt') }
  for (const [name, command] of Object.entries(commands)) {
    for (const [field, { condition }] of Object.entries(fields)) {
      const measure = (...flags: string[]): Promise<RunMetrics> =>
        measureRun(tsctl, [...command, '--command-timeout=5m', '--columns=key', ...flags], options)
      const sorted: RunMetrics[] = []
      const selected: RunMetrics[] = []
      for (let round = 0; round < rounds; round++) {
        sorted.push(await measure(`--sort-by=value.${field}`, '--order=descend', '--limit=10'))
        selected.push(await measure(`--where=${condition}`))
      }
      const sides = (figureOf: (run: RunMetrics) => number) =>
        [
          { name: '--sort-by', samples: sorted.map(figureOf) },
          { name: '--where', samples: selected.map(figureOf) },
        ] as const
      const label = `${name}: top ten of a million by ${field}`
      const time = { digits: 0, unit: 'ms', goal: { atMost: 1.2 } }
      print(compareSamples(label, ...sides(({ wallMs }) => wallMs), time))
      if (name !== 'find') continue
      const memory = { digits: 0, unit: 'MiB', goal: { atMost: 1.1 } }
      const peaks = sides(({ peakBytes }) => peakBytes / 2 ** 20)
      print(compareSamples(`${name}: memory for them`, ...peaks, memory))
    }
  }
}

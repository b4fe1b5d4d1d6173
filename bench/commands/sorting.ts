// This benchmark prints the top ten of a million keys by a field of their values. The baselines are
// the last release, and a --where on that field, which reads and decodes the same values.
import path from 'node:path'
import { budgets } from '../budgets.js'
import type { BenchContext } from '../core-benchmarks.js'
import { compareSamples } from '../harness/comparison.js'
import { loadDataset } from '../harness/dataset.js'
import { clientEnv, measureRun, type RunMetrics } from '../harness/processes.js'
import { bundledServer, startServer } from '../harness/servers.js'
import { findSides, takeTurns } from '../harness/turns.js'
import { serviceOf } from './fields.js'

const count = 1_000_000
const rounds = 5
const prefix = 'bench/'

const commands = { find: ['find', prefix], get: ['get', prefix, '--prefix', '--stream'] }

/** `started` grows with the key, which is the worst case: each row displaces one of the top ten. */
const fields = {
  port: { condition: 'value.port>=8999' },
  started: { condition: 'value.started>=1970-01-12T13:46:30Z' },
  // A text that begins with a digit is tested for every unit and spelling of a time.
  host: { condition: 'value.host=10.15.66.63' },
}

export async function benchSorting({ dir, print }: BenchContext): Promise<void> {
  await using server = await startServer(bundledServer)
  await loadDataset(server.port, { prefix, count, textOf: serviceOf })
  const options = { env: clientEnv(server.port), file: path.join(dir, 'sorted.txt') }
  const sides = findSides()
  for (const [name, command] of Object.entries(commands)) {
    for (const [field, { condition }] of Object.entries(fields)) {
      const sorted: RunMetrics[] = []
      const selected: RunMetrics[] = []
      const printRow = await takeTurns({ rounds, sides, print }, async (program) => {
        const measure = (...flags: string[]): Promise<RunMetrics> =>
          measureRun(
            program,
            [...command, '--command-timeout=5m', '--columns=key', ...flags],
            options,
          )
        const sort = await measure(`--sort-by=value.${field}`, '--order=descend', '--limit=10')
        const where = await measure(`--where=${condition}`)
        if (program === sides.ours) {
          sorted.push(sort)
          selected.push(where)
        }
        return { sort, where }
      })
      const held = { digits: 0, unit: 'ms', goal: 'held' } as const
      const releaseGoal = field === 'host' ? budgets.textSortTime : undefined
      printRow(`${name}: --sort-by ${field}`, ({ sort }) => sort.wallMs, { ...held, releaseGoal })
      printRow(`${name}: --where on ${field}`, ({ where }) => where.wallMs, held)
      const flags = (figureOf: (run: RunMetrics) => number) =>
        [
          { name: '--sort-by', samples: sorted.map(figureOf) },
          { name: '--where', samples: selected.map(figureOf) },
        ] as const
      const label = `${name}: top ten of a million by ${field}`
      const time = { digits: 0, unit: 'ms', goal: releaseGoal ?? { atMost: 1.2 } }
      print(compareSamples(label, ...flags(({ wallMs }) => wallMs), time))
      if (name !== 'find') continue
      const memory = { digits: 0, unit: 'MiB', goal: { atMost: 1.1 } }
      const peaks = flags(({ peakBytes }) => peakBytes / 2 ** 20)
      print(compareSamples(`${name}: memory for them`, ...peaks, memory))
    }
  }
}

// This script runs one simulated backup per seed and prints the seeds that violate an invariant.
//
//     npm run sim:backup -- --seed 42      runs one seed and prints every event
//     npm run sim:backup -- --seeds 2000   runs seeds 1 to 2000 without the events
import '../test/support/aws-isolation.mjs'
import { parseArgs } from 'node:util'
import { simulateBackup } from '../test/simulation/backup/simulation.js'

const { values } = parseArgs({
  options: { seed: { type: 'string', default: '1' }, seeds: { type: 'string' } },
})

const first = Number(values.seed)
const count = Number(values.seeds ?? 1)
const print = (line: string): void => void process.stdout.write(`${line}\n`)

const totals: Record<string, number> = {}
let failureCount = 0
for (let seed = first; seed < first + count; seed++) {
  const { failure, trace, statistics } = await simulateBackup(seed)
  if (values.seeds === undefined) print(trace.join('\n'))
  for (const [name, value] of Object.entries(statistics)) totals[name] = (totals[name] ?? 0) + value
  if (failure === undefined) continue
  failureCount++
  print(`seed ${seed} failed: ${failure}`)
}
print(`${count} seeds, ${failureCount} failed ${JSON.stringify(totals)}`)
if (failureCount > 0) process.exitCode = 1

// This script exhausts the heap, the disk and the file descriptors of a server with keys, leases
// and users, with and without authentication. It needs a build and Linux, and root for the disk. It
// exits with 1 if a case fails. test/support/workloads/resource-limits.ts has the steps of a case.
// The scenarios of test/support/workloads/limit-scenarios.ts follow, each with its own heap.
//
//     npx tsx scripts/check/limits.ts [--only heap|disk|descriptors|scenarios] [--heap-mb 48]
import '../../test/support/s3/aws-isolation.mjs'
import { parseArgs } from 'node:util'
import * as scenarios from '../../test/support/workloads/limit-scenarios.js'
import {
  resources,
  runLimitCase,
  stateKinds,
} from '../../test/support/workloads/resource-limits.js'

const { values } = parseArgs({
  options: { only: { type: 'string' }, 'heap-mb': { type: 'string', default: '48' } },
})
const selected = resources.filter((resource) => resource === (values.only ?? resource))
const runsScenarios = (values.only ?? 'scenarios') === 'scenarios'
if (selected.length === 0 && !runsScenarios)
  throw new Error(`--only must be one of ${resources.join(', ')}, scenarios`)

for (const resource of selected) {
  for (const state of stateKinds) {
    for (const hasAuth of [false, true]) {
      const name = `${resource}, ${state}, ${hasAuth ? 'with' : 'without'} authentication`
      try {
        const heapMb = Number(values['heap-mb'])
        const count = await runLimitCase({ resource, state, hasAuth, heapMb })
        console.log(`ok    ${name}: ${count} items remain`)
      } catch (error) {
        console.log(`FAIL  ${name}:`, error)
        process.exitCode = 1
      }
    }
  }
}

const scenariosByName = {
  'replay of deleted and compacted keys': scenarios.replayCompactedRounds,
  'short keys in too small a heap': () =>
    scenarios.startWithTooSmallHeap({ heapMb: 64, keyBytes: 10 }),
  'short keys in too small a large heap': () =>
    scenarios.startWithTooSmallHeap({ heapMb: 256, keyBytes: 10 }),
  'long keys in too small a heap': () =>
    scenarios.startWithTooSmallHeap({ heapMb: 64, keyBytes: 1000 }),
  'remedy for a heap full of short keys': () => scenarios.followMemoryRemedy(10),
  'remedy for a heap full of long keys': () => scenarios.followMemoryRemedy(10_000),
  'large calls that wait in the JSON gateway': scenarios.holdLargeGatewayCalls,
  'full database disk beside a separate WAL': scenarios.fillDatabaseDisk,
}
for (const [name, run] of runsScenarios ? Object.entries(scenariosByName) : []) {
  try {
    await run()
    console.log(`ok    ${name}`)
  } catch (error) {
    console.log(`FAIL  ${name}:`, error)
    process.exitCode = 1
  }
}

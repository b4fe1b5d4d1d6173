// This script exhausts the heap, the disk and the file descriptors of a server with keys, leases
// and users, with and without authentication. It needs a build and Linux, and root for the disk. It
// exits with 1 if a case fails. test/support/resource-limits.ts has the steps of a case.
//
//     npx tsx scripts/check/limits.ts [--only heap|disk|descriptors] [--heap-mb 48]
import '../../test/support/aws-isolation.mjs'
import { parseArgs } from 'node:util'
import { resources, runLimitCase, stateKinds } from '../../test/support/resource-limits.js'

const { values } = parseArgs({
  options: { only: { type: 'string' }, 'heap-mb': { type: 'string', default: '48' } },
})
const selected = resources.filter((resource) => resource === (values.only ?? resource))
if (selected.length === 0) throw new Error(`--only must be one of ${resources.join(', ')}`)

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

// Runs one case for each resource of scripts/check/limits.ts, which runs all of them.
import { test } from 'vitest'
import { canMountSmallDisk } from '../support/disks/small-disk.js'
import { binary } from '../support/programs/program.js'
import { startWithTooSmallHeap } from '../support/workloads/limit-scenarios.js'
import { runLimitCase } from '../support/workloads/resource-limits.js'

test('a server whose heap is full of leases restarts, serves reads and recovers', async ({
  skip,
}) => {
  skip(Boolean(binary), 'only Node has a configurable heap limit')
  await runLimitCase({ resource: 'heap', state: 'leases', hasAuth: false, heapMb: 34 })
})

test('a server whose data does not fit in its heap stops with the remedy', async ({ skip }) => {
  skip(Boolean(binary), 'only Node has a configurable heap limit')
  await startWithTooSmallHeap()
})

test('a server whose disk is full of users restarts, serves reads and recovers', async ({
  skip,
}) => {
  skip(!canMountSmallDisk(), 'only root may mount a small file system')
  await runLimitCase({ resource: 'disk', state: 'users', hasAuth: true })
})

test('a server without free descriptors restarts, serves reads and recovers', async () => {
  await runLimitCase({ resource: 'descriptors', state: 'keys', hasAuth: true })
})

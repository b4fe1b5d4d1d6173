// Runs the seeds of one workload. `npm run sim -- salvage --seeds 1000` runs many.
import { beforeAll, expect, test } from 'vitest'
import { repetitions } from '../../support/runner/repetitions.js'
import { describeWithEtcd } from '../../support/servers/real-etcd.js'
import { simulateSalvage, workloadOfSeed } from './simulation.js'
import { describeSeed } from './summary.js'
import { type Recording, recordWorkload } from './workload/record.js'

const program = 'etcd'
const firstSeed = 21
const seeds = Array.from({ length: repetitions({ always: 10, all: 20 }) }, (_, i) => firstSeed + i)

describeWithEtcd('salvage of a damaged data directory', () => {
  let recording: Recording
  beforeAll(async () => {
    recording = await recordWorkload(workloadOfSeed(firstSeed), program)
  })

  test.each(seeds)('seed %i loses only what it reports', async (seed) => {
    const options = { seed, program, checksDoctor: true, checksRestore: seed % 5 === 0 }
    const result = await simulateSalvage(recording, options)
    expect(result.failures, describeSeed(seed, result)).toEqual([])
  })
})

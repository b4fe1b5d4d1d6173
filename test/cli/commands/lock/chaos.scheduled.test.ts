// This test is a short run of scripts/chaos/lock.ts. `npm run check:install` repeats it with the
// single executable.
import { expect, test } from 'vitest'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { runLockChaos } from './chaos.js'

test('the built program never lets two jobs overlap under one lock', async ({ skip }) => {
  skip(process.platform !== 'linux', 'the jobs need the flock command')
  await using server = await startEmbedded({ storage: 'memory' })
  const findings = await runLockChaos({
    port: server.port,
    seed: Number(process.env.SEED ?? 1),
    laneCount: 3,
    ttlsSeconds: [4],
    outageToleranceSeconds: 0.5,
  })
  expect(findings).toEqual([])
})

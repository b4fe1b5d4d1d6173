// Tests how `npm run sim` selects a simulation.
import { spawnSync } from 'node:child_process'
import { expect, test } from 'vitest'

const runSim = (...args: string[]) =>
  spawnSync(process.execPath, ['--import=tsx', 'scripts/simulate/main.ts', ...args], {
    encoding: 'utf8',
  })

test('the named simulation receives the flags', () => {
  const stdout = expect.stringMatching(/^2 seeds, 0 failed/)
  expect(runSim('leases', '--seeds', '2')).toMatchObject({ status: 0, stdout })
})

test('an unknown name is refused with the list of names', () => {
  const stderr = expect.stringContaining('unknown simulation raft; choose from: backup, cluster, ')
  expect(runSim('raft')).toMatchObject({ status: 1, stderr })
})

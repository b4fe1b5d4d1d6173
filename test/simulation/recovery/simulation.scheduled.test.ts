// Runs one scenario of the recovery drill, and the guides that restore a snapshot.
// `npm run sim -- recovery` runs them all.
import { describe, expect, test } from 'vitest'
import { programArgv } from '../../support/programs/program.js'
import { needsBash } from '../../support/programs/system-programs.js'
import { describeWithEtcd } from '../../support/servers/real-etcd.js'
import { drillRecovery } from './drill.js'
import { drillGuide, procedures } from './guides.js'

const snapshotGuides = procedures.filter(({ name }) => name.endsWith('snapshot'))

describeWithEtcd('a recovery that is followed literally, twice', () => {
  test('two of three members on linked directories, with a stale backup', async () => {
    const scenario = { size: 3, damagedCount: 2, layout: 'linked', backup: 'stale' } as const
    const rounds = await drillRecovery(scenario, { seed: 1, server: ['etcd'] })
    expect(rounds).toEqual(Array(2).fill(expect.stringContaining('restore from')))
  })
})

describeWithEtcd('a guide that restores three members of etcd, twice', () => {
  testGuides(() => ['etcd'])
})

describe('a guide that restores three members of the bundled server, twice', needsBash, () => {
  testGuides(() => [...programArgv(), 'server'])
})

function testGuides(server: () => string[]): void {
  test.for(snapshotGuides)('$name', async (procedure) => {
    const drill = drillGuide(procedure, { seed: 1, server: server(), layout: 'plain' })
    await expect(drill).resolves.toEqual([])
  })
}

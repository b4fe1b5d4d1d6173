// Runs one scenario of the recovery drill, and one guide. `npm run sim -- recovery` runs them all.
import { expect, test } from 'vitest'
import { describeWithEtcd } from '../../support/servers/real-etcd.js'
import { drillRecovery } from './drill.js'
import { drillGuide, procedures } from './guides.js'

const server = ['etcd']

describeWithEtcd('a recovery that is followed literally, twice', () => {
  test('two of three members on linked directories, with a stale backup', async () => {
    const scenario = { size: 3, damagedCount: 2, layout: 'linked', backup: 'stale' } as const
    const rounds = await drillRecovery(scenario, { seed: 1, server })
    expect(rounds).toEqual(Array(2).fill(expect.stringContaining('restore from')))
  })

  test.for(procedures.filter(({ name }) => name.endsWith('snapshot')))(
    '$name',
    async (procedure) => {
      await expect(drillGuide(procedure, { seed: 1, server, layout: 'plain' })).resolves.toEqual([])
    },
  )
})

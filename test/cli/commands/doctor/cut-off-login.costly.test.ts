// Tests the reports about a cluster with a password, of which one member is cut off from its peers.
import { expect, test } from 'vitest'
import { startCluster } from '../../../../src/sdk/test-server/cluster.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { ignoreStalls } from '../../../support/clocks/stalls.js'
import { eventually } from '../../../support/servers/cluster.js'

ignoreStalls()

test('a failed login is blamed on the member that is cut off, not on the cluster', async () => {
  await using cluster = await startCluster({ config: { bcryptCost: 4 } })
  const tsctl = createTsctl({ server: `${cluster.endpoints}` })
  for (const line of ['user add root:pw', 'auth enable', 'endpoint health --user=root:pw'])
    expect((await tsctl(line)).code).toBe(0)
  const leader = await cluster.leader()
  const [victim, follower] = cluster.members.filter((member) => member !== leader)
  cluster.partition([victim], [leader, follower])
  await eventually('the loss of the leader', async () => {
    return !(await fetch(`${victim.endpoint}/health`)).ok || undefined
  })
  const [doctor, status] = await Promise.all([
    tsctl('doctor --user=root:pw --columns=problem'),
    tsctl('endpoint status --user=root:pw --dial-timeout=3s'),
  ])
  expect(doctor.shown).toContain('memberCutOff')
  expect(status.stderr).toMatch(new RegExp(`${victim.name} .*leader`))
})

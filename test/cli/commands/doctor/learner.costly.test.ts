// Tests `status` and `doctor` with a password on a cluster with a learner, which refuses logins.
import { expect, test } from 'vitest'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { eventually } from '../../../support/servers/cluster.js'
import { startEmbeddedCluster } from '../../../support/servers/embedded-cluster.js'

test('a learner is checked with the token of a voter', async () => {
  await using cluster = await startEmbeddedCluster({
    programs: ['tsctl'],
    flags: ['--bcrypt-cost=4'],
  })
  const [voter] = cluster.endpoints
  const tsctl = createTsctl()
  const learner = await cluster.newMember('tsctl')
  await eventually('the learner is added', async () => {
    const flags = ['--learner', `--peer-urls=${learner.peerUrl}`]
    return (
      (await tsctl('member add', learner.name, ...flags, { server: voter })).code === 0 || undefined
    )
  })
  await learner.start([
    `--initial-cluster=${cluster.initialCluster()}`,
    '--initial-cluster-state=existing',
  ])
  await tsctl('user add root:pw', { server: voter })
  await tsctl('user grant-role root root', { server: voter })
  expect((await tsctl('auth enable', { server: voter })).code).toBe(0)
  await eventually('the learner requires a user', async () => {
    return (await tsctl('get k --consistency=s', { server: learner })).code !== 0 || undefined
  })

  const flags = ['--user=root:pw', '--timeout=60s']
  for (const endpoints of [voter, `${learner.endpoint},${voter}`]) {
    const { stdout } = await tsctl('status', ...flags, { server: endpoints })
    expect(stdout).toMatch(/learner +healthy/)
  }
  const { stdout } = await tsctl('doctor', ...flags, { server: `${learner.endpoint},${voter}` })
  expect(stdout).toMatch(/^ok +quorum/m)
})

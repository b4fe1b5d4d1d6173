// Tests `status` and `doctor` with a password on a cluster with a learner, which refuses logins.
import { expect, test } from 'vitest'
import { run } from '../../../support/cli/run.js'
import { eventually } from '../../../support/servers/cluster.js'
import { startEmbeddedCluster } from '../../../support/servers/embedded-cluster.js'

test('a learner is checked with the token of a voter', async () => {
  await using cluster = await startEmbeddedCluster({
    programs: ['tsctl'],
    flags: ['--bcrypt-cost=4'],
  })
  const [voter] = cluster.endpoints
  const tsctl = (endpoints: string | undefined, ...args: string[]) =>
    run([...args, `--endpoints=${endpoints}`, '--dial-timeout=60s', '--command-timeout=60s'], {
      connection: 'real',
    })
  const learner = await cluster.newMember('tsctl')
  await eventually('the learner is added', async () => {
    const flags = ['--learner', `--peer-urls=${learner.peerUrl}`]
    return (await tsctl(voter, 'member', 'add', learner.name, ...flags)).code === 0 || undefined
  })
  await learner.start([
    `--initial-cluster=${cluster.initialCluster()}`,
    '--initial-cluster-state=existing',
  ])
  await tsctl(voter, 'user', 'add', 'root:pw')
  await tsctl(voter, 'user', 'grant-role', 'root', 'root')
  expect((await tsctl(voter, 'auth', 'enable')).code).toBe(0)
  await eventually('the learner requires a user', async () => {
    return (await tsctl(learner.endpoint, 'get', 'k', '--consistency=s')).code !== 0 || undefined
  })

  const flags = ['--user=root:pw', '--timeout=60s']
  for (const endpoints of [voter, `${learner.endpoint},${voter}`]) {
    const { stdout } = await tsctl(endpoints, 'status', ...flags)
    expect(`${stdout}`).toMatch(/learner +healthy/)
  }
  const { stdout } = await tsctl(`${learner.endpoint},${voter}`, 'doctor', ...flags)
  expect(`${stdout}`).toMatch(/^ok +quorum/m)
})

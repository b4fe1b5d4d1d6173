// This test checks that real etcd members are not mistaken for two clusters, under concurrent
// writes and a partition.
import { expect, test } from 'vitest'
import { longTimeoutEnv, run } from '../../../support/cli/run.js'
import { ignoreStalls } from '../../../support/clocks/stalls.js'
import { PartitionableCluster } from '../../../support/health/partitionable-cluster.js'
import { describeWithEtcd } from '../../../support/servers/real-etcd.js'

ignoreStalls()

describeWithEtcd('the members of one cluster', () => {
  test('are accepted under writes, with a learner, a cut-off member and a limited user', async () => {
    await using cluster = await PartitionableCluster.start({ hasProxies: true })
    const [first = expect.unreachable(), , third = expect.unreachable()] = cluster.members
    const tsctl = async (line: string, members = cluster.members): Promise<void> => {
      const env = { ...longTimeoutEnv, ETCDCTL_ENDPOINTS: members.map((it) => it.endpoint).join() }
      const { code, stderr } = await run(line.split(' '), { env, connection: 'real' })
      expect(code, stderr).toBe(0)
    }
    await tsctl('put app/a x')
    await cluster.join(await cluster.add({ isLearner: true }))
    let isWriting = true
    const writing = (async () => {
      while (isWriting) await tsctl('put app/b y', [first])
    })()
    try {
      for (const line of [
        'user add root:r',
        'user grant-role root root',
        'user add ann:a',
        'role add app',
      ])
        await tsctl(line)
    } finally {
      isWriting = false
      await writing
    }
    await tsctl('role grant-permission app readwrite app --prefix')
    await tsctl('user grant-role ann app')
    await tsctl('auth enable')
    const dryRun = 'copy app app2 --dry-run --user'
    await tsctl(`${dryRun} ann:a`)
    cluster.isolate(third)
    await tsctl(`${dryRun} root:r`)
  })
})

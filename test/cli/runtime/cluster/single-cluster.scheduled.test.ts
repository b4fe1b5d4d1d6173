// This test checks that real etcd members are not mistaken for two clusters, under concurrent
// writes and a partition.
import { expect, test } from 'vitest'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { ignoreStalls } from '../../../support/clocks/stalls.js'
import { PartitionableCluster } from '../../../support/health/partitionable-cluster.js'
import { describeWithEtcd } from '../../../support/servers/real-etcd.js'

ignoreStalls()

describeWithEtcd('the members of one cluster', () => {
  test('are accepted under writes, with a learner, a cut-off member and a limited user', async () => {
    await using cluster = await PartitionableCluster.start({ hasProxies: true })
    const [first = expect.unreachable(), , third = expect.unreachable()] = cluster.members
    const runOn = (line: string, members = cluster.members) =>
      createTsctl().ok(line, { server: members.map((it) => it.endpoint).join() })
    await runOn('put app/a x')
    await cluster.join(await cluster.add({ isLearner: true }))
    let isWriting = true
    const writing = (async () => {
      while (isWriting) await runOn('put app/b y', [first])
    })()
    try {
      for (const line of [
        'user add root:r',
        'user grant-role root root',
        'user add ann:a',
        'role add app',
      ])
        await runOn(line)
    } finally {
      isWriting = false
      await writing
    }
    await runOn('role grant-permission app readwrite app --prefix')
    await runOn('user grant-role ann app')
    await runOn('auth enable')
    const dryRun = 'copy app app2 --dry-run --user'
    await runOn(`${dryRun} ann:a`)
    cluster.isolate(third)
    await runOn(`${dryRun} root:r`)
  })
})

// This test grows a cluster in which etcd and the bundled server each join from the other's
// snapshot, follow and lead. It waits for no election, because a single member elects itself at
// once and leadership is then transferred. mixed-cluster.scheduled.test.ts adds crashes.
import { expect, test } from 'vitest'
import {
  type ClusterMember,
  eventually,
  longElectionTimeoutFlag,
  withMember,
} from '../support/servers/cluster.js'
import { joinCluster, promote, putMany } from '../support/servers/cluster-calls.js'
import { startCluster } from '../support/servers/embedded-cluster.js'
import { describeWithEtcd } from '../support/servers/real-etcd.js'
import { checkVoterWorks } from './voter-check.js'

const flags = [
  ...['--unsafe-no-fsync', '--heartbeat-interval=100', longElectionTimeoutFlag],
  // Otherwise the membership can change only after five seconds.
  '--strict-reconfig-check=false',
]
const bundledFlags = [
  ...['--snapshot-count=20', '--snapshot-catchup-entries=20'],
  // etcd 3.4 cannot join a cluster that has agreed on a newer version.
  '--max-cluster-version=3.4',
]

describeWithEtcd('a cluster of etcd and tsctl', () => {
  test('each joins the other from a snapshot, is promoted and leads', async () => {
    await using cluster = await startCluster({ programs: ['tsctl'], flags, bundledFlags })
    const [first] = cluster.members as [ClusterMember]
    const { ID } = await withMember(first, ({ lease }) => lease.leaseGrant({ TTL: '1000' }))
    await putMany(first, 100, { bytes: 2_000 })
    // The log of etcd begins at the snapshot that it received, so as the leader it sends one too.
    for (const program of ['etcd', 'tsctl'] as const) {
      const member = await joinCluster(cluster, program, { isLearner: true })
      await eventually(`${program} has applied a snapshot`, async () =>
        member.log.find((line) => line.includes('applied snapshot')),
      )
      await promote(cluster, member)
      await checkVoterWorks(cluster, member)
      const { leases } = await withMember(member, ({ lease }) => lease.leaseLeases())
      expect(leases).toEqual([{ ID }])
    }
  })
})

// Clusters in which members of etcd and ours sit side by side: the protocol between members, the
// files, and the determinism of the state, all at once. Afterwards all must have the same hash.
import { rm } from 'node:fs/promises'
import { afterEach, expect, test } from 'vitest'
import {
  type ClusterMember,
  eventually,
  type ProcessCluster,
  sameHash,
  startProcessCluster,
  withMember,
} from '../support/cluster.js'
import { idOf, join, moveLeader, promote, put, putMany, valueAt } from '../support/cluster-calls.js'
import { describeWithEtcd } from '../support/real-etcd.js'
import { allowSlowTests } from '../support/timeouts.js'

allowSlowTests()

/** etcd 3.4 joins no cluster that has agreed on a newer version. */
const ownFlags = ['--max-cluster-version=3.4']
const flags = ['--unsafe-no-fsync', '--heartbeat-interval=50', '--election-timeout=1000']
/** Else the membership changes only when all have been connected for five seconds. */
const atOnce = '--strict-reconfig-check=false'

let cluster: ProcessCluster
afterEach(() => cluster?.[Symbol.asyncDispose]())

/** What a voter does, in the first rank and in the second. */
async function checkAtWork(member: ClusterMember): Promise<void> {
  const [first] = cluster.members
  await put(member, 'forwarded', 'by the new one')
  expect(await valueAt(first as ClusterMember, 'forwarded')).toBe('by the new one')
  await put(first as ClusterMember, 'replicated', 'to the new one')
  expect(await valueAt(member, 'replicated')).toBe('to the new one')
  await moveLeader(cluster, member)
  await put(first as ClusterMember, 'forwarded', 'to the new one')
  expect(await valueAt(member, 'forwarded')).toBe('to the new one')
  await putMany(member, 300, { prefix: 'led' })
  await sameHash(cluster.members)
}

const pairs = [
  { one: 'tsctl', others: 'etcd' },
  { one: 'etcd', others: 'tsctl' },
] as const

describeWithEtcd('a cluster of etcd and tsctl', () => {
  test.each(pairs)('$one among $others learns, votes, leads', async ({ one, others }) => {
    const quick = [...flags, atOnce]
    cluster = await startProcessCluster({ programs: [others, others], flags: quick, ownFlags })
    const [first] = cluster.members as [ClusterMember]
    await putMany(first, 200)
    const member = await join(cluster, one, { isLearner: true })
    await eventually('the learner knows the last key', () => valueAt(member, 'k199', 'stale'))
    await promote(cluster, member)
    await checkAtWork(member)
  })

  test.each(pairs)('$one joins $others as a voter', async ({ one, others }) => {
    cluster = await startProcessCluster({ programs: [others, others], flags, ownFlags })
    const [first] = cluster.members as [ClusterMember]
    await putMany(first, 200)
    await checkAtWork(await join(cluster, one))
  })

  test.each(pairs)(
    '$one that lost its disk does not come back to $others',
    async ({ one, others }) => {
      cluster = await startProcessCluster({ programs: [others, others, one], flags, ownFlags })
      const [first, second, member] = cluster.members as [
        ClusterMember,
        ClusterMember,
        ClusterMember,
      ]
      // Only with the next entry does an etcd write down that the last start was committed.
      await put(first, 'k', 'v')
      await sameHash(cluster.members)
      await member.stop('SIGKILL')
      await rm(member.dataDir, { recursive: true })
      const refusal = /ended with 1.*has already been bootstrapped/s
      await expect(member.start()).rejects.toThrow(refusal)
      if (one === 'etcd') return
      // Nor when they start later than it. An etcd would go on by itself.
      await Promise.all([first.stop('SIGKILL'), second.stop('SIGKILL')])
      await Promise.all([
        expect(member.start()).rejects.toThrow(refusal),
        first.start(),
        second.start(),
      ])
    },
  )

  test.each(pairs)(
    '$one with the smallest quota raises the alarm for $others',
    async ({ one, others }) => {
      cluster = await startProcessCluster({ programs: [others, others, one], flags, ownFlags })
      const [first, , member] = cluster.members as [ClusterMember, ClusterMember, ClusterMember]
      await member.stop()
      const initial = `--initial-cluster=${cluster.initialCluster()}`
      await member.start([initial, '--quota-backend-bytes=1000000'])
      const memberID = await idOf(member)
      await moveLeader(cluster, first)
      // As many as come before the alarm is there.
      const filling = putMany(first, 20_000, { bytes: 10_000 })
      await expect(filling).rejects.toThrow('etcdserver: mvcc: database space exceeded')
      const { alarms } = await withMember(first, ({ maintenance }) =>
        maintenance.alarm({ action: 0 }),
      )
      expect(alarms).toEqual([{ memberID, alarm: 1 }])
      await sameHash(cluster.members)
    },
  )

  test.each(pairs)(
    '$one that is new to $others catches up by a snapshot',
    async ({ one, others }) => {
      const few = [...flags, '--snapshot-count=100']
      cluster = await startProcessCluster({ programs: [others], flags: few, ownFlags })
      const [first] = cluster.members as [ClusterMember]
      await putMany(first, 300, { bytes: 5_000 })
      const lease = await withMember(first, ({ lease }) => lease.leaseGrant({ TTL: '1000' }))
      await withMember(first, ({ kv }) => kv.put({ key: Buffer.from('leased'), lease: lease.ID }))
      const member = await join(cluster, one)
      await eventually(
        'it has taken a snapshot',
        async () => member.log.some((line) => /applied snapshot/.test(line)) || undefined,
      )
      await checkAtWork(member)
      const { leases } = await withMember(member, ({ lease }) => lease.leaseLeases())
      expect(leases).toEqual([{ ID: lease.ID }])
      await Promise.all(cluster.members.map((each) => each.stop('SIGKILL')))
      await Promise.all(cluster.members.map((each) => each.start()))
      await sameHash(cluster.members)
    },
  )

  test.each(pairs)(
    '$one that was away among $others catches up by the log, then by a snapshot',
    async ({ one, others }) => {
      const few = [...flags, '--snapshot-count=1000']
      const fewOwn = [...ownFlags, '--snapshot-catchup-entries=500']
      const programs = [others, others, one]
      cluster = await startProcessCluster({ programs, flags: few, ownFlags: fewOwn })
      const [first, , member] = cluster.members as [ClusterMember, ClusterMember, ClusterMember]
      await moveLeader(cluster, first)
      await member.stop('SIGKILL')
      await putMany(first, 300)
      await member.start()
      await sameHash(cluster.members)
      expect(member.log.filter((line) => /applied snapshot/.test(line))).toEqual([])
      await member.stop('SIGKILL')
      // etcd 3.4 keeps 5000 entries behind its last snapshot.
      await putMany(first, others === 'etcd' ? 7_500 : 1_500)
      await member.start()
      await sameHash(cluster.members)
      expect(member.log.some((line) => /applied snapshot/.test(line))).toBe(true)
      await checkAtWork(member)
    },
  )
})

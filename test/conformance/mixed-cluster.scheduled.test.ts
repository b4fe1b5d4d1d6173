// These tests run clusters that mix etcd members with members of the bundled server. This checks
// the peer protocol, the file formats and the determinism of the state together. All members must
// end with the same hash. The members hold real elections; mixed-cluster.costly.test.ts needs none.
import { rm } from 'node:fs/promises'
import { afterEach, expect, test } from 'vitest'
import {
  type ClusterMember,
  eventually,
  type ProcessCluster,
  startProcessCluster,
  waitForSameHash,
  withMember,
} from '../support/servers/cluster.js'
import {
  getMemberId,
  joinCluster,
  moveLeader,
  promote,
  put,
  putMany,
  readValue,
} from '../support/servers/cluster-calls.js'
import { describeWithEtcd } from '../support/servers/real-etcd.js'
import { checkVoterWorks } from './voter-check.js'

/** etcd 3.4 cannot join a cluster that has agreed on a newer version. */
const bundledFlags = ['--max-cluster-version=3.4']
const flags = ['--unsafe-no-fsync', '--heartbeat-interval=50', '--election-timeout=1000']
/**
 * Otherwise the membership can change only after all members have been connected for five seconds.
 */
const noStrictReconfigFlag = '--strict-reconfig-check=false'

let cluster: ProcessCluster
afterEach(() => cluster?.[Symbol.asyncDispose]())

const combinations = [
  { one: 'tsctl', others: 'etcd' },
  { one: 'etcd', others: 'tsctl' },
] as const

describeWithEtcd('a cluster of etcd and tsctl', () => {
  test.each(combinations)(
    '$one joins $others as a learner, is promoted and leads',
    async ({ one, others }) => {
      const quick = [...flags, noStrictReconfigFlag]
      cluster = await startProcessCluster({
        programs: [others, others],
        flags: quick,
        bundledFlags,
      })
      const [first] = cluster.members as [ClusterMember]
      await putMany(first, 200)
      const member = await joinCluster(cluster, one, { isLearner: true })
      await eventually('the learner knows the last key', () => readValue(member, 'k199', 'stale'))
      await promote(cluster, member)
      await checkVoterWorks(cluster, member)
    },
  )

  test.each(combinations)('$one joins $others as a voter', async ({ one, others }) => {
    cluster = await startProcessCluster({ programs: [others, others], flags, bundledFlags })
    const [first] = cluster.members as [ClusterMember]
    await putMany(first, 200)
    await checkVoterWorks(cluster, await joinCluster(cluster, one))
  })

  test.each(combinations)(
    '$one cannot rejoin $others after losing its disk',
    async ({ one, others }) => {
      cluster = await startProcessCluster({ programs: [others, others, one], flags, bundledFlags })
      const [first, second, member] = cluster.members as [
        ClusterMember,
        ClusterMember,
        ClusterMember,
      ]
      // etcd persists that the last member's start was committed only with the next entry.
      await put(first, 'k', 'v')
      await waitForSameHash(cluster.members)
      await member.stop('SIGKILL')
      await rm(member.dataDir, { recursive: true })
      const expectedError = /ended with 1.*has already been bootstrapped/s
      await expect(member.start()).rejects.toThrow(expectedError)
      if (one === 'etcd') return
      // It must also refuse when the others start after it. etcd would start anyway in this case.
      await Promise.all([first.stop('SIGKILL'), second.stop('SIGKILL')])
      await Promise.all([
        expect(member.start()).rejects.toThrow(expectedError),
        first.start(),
        second.start(),
      ])
    },
  )

  test.each(combinations)(
    '$one with the smallest quota raises the alarm for $others',
    async ({ one, others }) => {
      cluster = await startProcessCluster({ programs: [others, others, one], flags, bundledFlags })
      const [first, , member] = cluster.members as [ClusterMember, ClusterMember, ClusterMember]
      await member.stop()
      const initial = `--initial-cluster=${cluster.initialCluster()}`
      await member.start([initial, '--quota-backend-bytes=1000000'])
      const memberID = await getMemberId(member)
      await moveLeader(cluster, first)
      // Write until the alarm is raised.
      const filling = putMany(first, 20_000, { bytes: 10_000 })
      await expect(filling).rejects.toThrow('etcdserver: mvcc: database space exceeded')
      const { alarms } = await withMember(first, ({ maintenance }) =>
        maintenance.alarm({ action: 0 }),
      )
      expect(alarms).toEqual([{ memberID, alarm: 1 }])
      await waitForSameHash(cluster.members)
    },
  )

  test.each(combinations)(
    '$one catches up from a snapshot when it joins $others',
    async ({ one, others }) => {
      const few = [...flags, '--snapshot-count=100']
      cluster = await startProcessCluster({ programs: [others], flags: few, bundledFlags })
      const [first] = cluster.members as [ClusterMember]
      await putMany(first, 300, { bytes: 5_000 })
      const lease = await withMember(first, ({ lease }) => lease.leaseGrant({ TTL: '1000' }))
      await withMember(first, ({ kv }) => kv.put({ key: Buffer.from('leased'), lease: lease.ID }))
      const member = await joinCluster(cluster, one)
      await eventually(
        'it has taken a snapshot',
        async () => member.log.some((line) => /applied snapshot/.test(line)) || undefined,
      )
      await checkVoterWorks(cluster, member)
      const { leases } = await withMember(member, ({ lease }) => lease.leaseLeases())
      expect(leases).toEqual([{ ID: lease.ID }])
      await Promise.all(cluster.members.map((each) => each.stop('SIGKILL')))
      await Promise.all(cluster.members.map((each) => each.start()))
      await waitForSameHash(cluster.members)
    },
  )

  test.each(combinations)(
    '$one catches up with $others after a downtime, from the log and then from a snapshot',
    async ({ one, others }) => {
      const few = [...flags, '--snapshot-count=1000']
      const fewOwn = [...bundledFlags, '--snapshot-catchup-entries=500']
      const programs = [others, others, one]
      cluster = await startProcessCluster({ programs, flags: few, bundledFlags: fewOwn })
      const [first, , member] = cluster.members as [ClusterMember, ClusterMember, ClusterMember]
      await moveLeader(cluster, first)
      await member.stop('SIGKILL')
      await putMany(first, 300)
      await member.start()
      await waitForSameHash(cluster.members)
      expect(member.log.filter((line) => /applied snapshot/.test(line))).toEqual([])
      await member.stop('SIGKILL')
      // etcd 3.4 keeps 5000 entries behind its last snapshot.
      await putMany(first, others === 'etcd' ? 7_500 : 1_500)
      await member.start()
      await waitForSameHash(cluster.members)
      expect(member.log.some((line) => /applied snapshot/.test(line))).toBe(true)
      await checkVoterWorks(cluster, member)
    },
  )
})

// These tests run clusters of the bundled server, with one process per member in the scheduled
// tier. They cover membership changes, crashes, leader changes and data corruption. The failover
// tests cover what clients observe.
import { readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterEach, describe, expect, test } from 'vitest'
import { freePorts } from '../support/network/free-ports.js'
import { repetitions } from '../support/runner/repetitions.js'
import {
  type ClusterMember,
  eventually,
  type ProcessCluster,
  waitForLeader,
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
import { startCluster } from '../support/servers/embedded-cluster.js'

const flags = ['--unsafe-no-fsync', '--heartbeat-interval=50', '--election-timeout=1000']
const three = ['tsctl', 'tsctl', 'tsctl'] as const
type Three = [ClusterMember, ClusterMember, ClusterMember]
const deadlineMs = 30_000

let cluster: ProcessCluster
afterEach(() => cluster?.[Symbol.asyncDispose]())

async function startThree(extraFlags: readonly string[] = []): Promise<Three> {
  cluster = await startCluster({ programs: three, flags: [...flags, ...extraFlags] })
  return cluster.members as Three
}

const others = (member: ClusterMember) => cluster.members.filter((each) => each !== member)

describe('members', () => {
  test('can join as learners, be promoted, change their peer URL and be removed', async () => {
    // The strict check delays each change until the members have been connected for five seconds.
    const isStrict = repetitions({ always: false, all: true })
    const [first] = await startThree([`--strict-reconfig-check=${isStrict}`])
    await put(first, 'k', 'v')
    const fourth = await joinCluster(cluster, 'tsctl', { isLearner: true })
    await eventually('the learner knows the key', () => readValue(fourth, 'k', 'stale'))
    await promote(cluster, fourth)
    expect(await readValue(fourth, 'k')).toBe('v')
    await waitForSameHash(cluster.members)

    const ID = await getMemberId(fourth)
    const [port] = await freePorts(1)
    const peerURLs = [`http://127.0.0.1:${port}`]
    const updated = await withMember(first, ({ cluster: service }) =>
      service.memberUpdate({ ID, peerURLs }),
    )
    expect(updated.members.find((member) => member.ID === ID)?.peerURLs).toEqual(peerURLs)
    await fourth.stop()
    await fourth.start([
      `--listen-peer-urls=${peerURLs}`,
      `--initial-advertise-peer-urls=${peerURLs}`,
    ])
    await put(first, 'k', 'to the new place')
    expect(await readValue(fourth, 'k')).toBe('to the new place')

    await eventually('the member is removed', () =>
      withMember(first, ({ cluster: service }) => service.memberRemove({ ID }, { deadlineMs })),
    )
    expect(await fourth.ended()).toBe(1)
    expect(fourth.log.at(-1)).toContain('permanently removed from the cluster')
    // A removed member cannot restart either.
    await expect(fourth.start()).rejects.toThrow('permanently removed from the cluster')
    await put(first, 'k', 'without it')
  })

  test('recover all data after all of them are killed', async () => {
    const [first, second] = await startThree(['--snapshot-count=100'])
    await putMany(first, repetitions({ always: 150, all: 500 }), { bytes: 2_000 })
    const lease = await withMember(second, ({ lease }) => lease.leaseGrant({ TTL: '1000' }))
    const hash = await waitForSameHash(cluster.members)
    await Promise.all(cluster.members.map((member) => member.stop('SIGKILL')))
    await Promise.all(cluster.members.map((member) => member.start()))
    expect(await waitForSameHash(cluster.members)).toBe(hash)
    await put(second, 'k', 'after')
    expect(await readValue(first, 'k')).toBe('after')
    const { leases } = await withMember(first, ({ lease }) => lease.leaseLeases())
    expect(leases).toEqual([{ ID: lease.ID }])
  })

  test('catch up from a snapshot after a long downtime', async () => {
    const [first, , third] = await startThree(['--snapshot-catchup-entries=100'])
    await moveLeader(cluster, first)
    await third.stop('SIGKILL')
    await putMany(first, repetitions({ always: 300, all: 1_000 }))
    await third.start()
    await waitForSameHash(cluster.members)
    expect(third.log.some((line) => line.includes('applied snapshot'))).toBe(true)
    await third.stop('SIGKILL')
    await third.start()
    await waitForSameHash(cluster.members)
  })

  test('recover from a lost majority with --force-new-cluster', async () => {
    const [first, second, third] = await startThree()
    await putMany(first, 100)
    const hash = await waitForSameHash(cluster.members)
    await Promise.all([second, third].map((member) => member.stop('SIGKILL')))
    await first.stop()
    await first.start(['--force-new-cluster'])
    const { members } = await withMember(first, ({ cluster: service }) => service.memberList({}))
    expect(members.map(({ name }) => name)).toEqual([first.name])
    await put(first, 'k', 'alone')
    expect(await waitForSameHash([first])).not.toBe(hash)
    expect(await readValue(first, 'k99')).toBe('v'.repeat(20))
    await first.stop()
    await first.start([])
    expect(await readValue(first, 'k')).toBe('alone')
  })
})

describe('leaders', () => {
  test('preserve leases when they are killed or transfer leadership', async () => {
    const [first] = await startThree()
    const { ID } = await withMember(first, ({ lease }) => lease.leaseGrant({ TTL: '600' }))
    const key = Buffer.from('leased')
    await withMember(first, ({ kv }) => kv.put({ key, lease: ID }))
    await moveLeader(cluster, first)
    await first.stop('SIGKILL')
    const rest = others(first)
    const leader = await waitForLeader(rest)
    for (const member of rest) {
      const response = await withMember(member, ({ lease }) =>
        lease.leaseTimeToLive({ ID, keys: true }, { deadlineMs }),
      )
      expect(response.keys).toEqual([key])
      expect(Number(response.TTL)).toBeGreaterThan(300)
    }
    const [follower] = rest.filter((member) => member !== leader) as [ClusterMember]
    await withMember(follower, async (connection) => {
      for await (const { TTL } of connection.keepAlive(ID, { once: true })) expect(TTL).toBe('600')
    })
  })

  test('transfer leadership before a graceful stop', async () => {
    await startThree()
    const leader = await waitForLeader(cluster.members)
    const rest = others(leader)
    const stopped = leader.stop('SIGTERM')
    expect(await stopped).toBe(0)
    // The old leader learned of its successor before its process exited.
    const [last] = leader.log.filter((line) => /raft\.node: .* leader /.test(line)).slice(-1)
    const next = await waitForLeader(rest)
    expect(last).toContain(BigInt(await getMemberId(next)).toString(16))
    await put(next, 'k', 'v')
  })
})

/** Corrupts a value in the database of a stopped member. */
async function corrupt(member: ClusterMember, value: string): Promise<void> {
  const file = path.join(member.dataDir, 'member/snap/db')
  const bytes = await readFile(file, 'latin1')
  expect(bytes.includes(value)).toBe(true)
  // A free page may hold an older copy of it.
  await writeFile(file, bytes.replaceAll(value, `X${value.slice(1)}`), 'latin1')
}

describe('data corruption', () => {
  test('prevents a member from starting, or raises the alarm', async () => {
    const [first, second, third] = await startThree(['--experimental-corrupt-check-time=500ms'])
    await put(first, 'k', 'a value that will rot')
    await waitForSameHash(cluster.members)
    await moveLeader(cluster, first)
    await third.stop()
    await corrupt(third, 'a value that will rot')
    await expect(third.start(['--experimental-initial-corrupt-check'])).rejects.toThrow(
      'found data inconsistency with peers',
    )
    await third.start([])
    const { alarms } = await eventually('the alarm', async () => {
      const response = await withMember(second, ({ maintenance }) =>
        maintenance.alarm({ action: 0 }),
      )
      return response.alarms.length > 0 ? response : undefined
    })
    expect(alarms).toEqual([{ memberID: await getMemberId(third), alarm: 2 }])
    await expect(put(first, 'k', 'more')).rejects.toThrow('etcdserver: corrupt cluster')
  })

  test('is detected by compaction hashes, and the alarm names the minority', async () => {
    const flags = ['--feature-gates=CompactHashCheck=true', '--compact-hash-check-time=300ms']
    const [first, second, third] = await startThree(flags)
    await put(first, 'k', 'a value that will rot')
    await waitForSameHash(cluster.members)
    await moveLeader(cluster, third)
    await third.stop()
    await corrupt(third, 'a value that will rot')
    await third.start(flags)
    await moveLeader(cluster, third)
    await withMember(first, ({ kv }) => kv.compact({ revision: '2' }))
    const { alarms } = await eventually('the alarm', async () => {
      const response = await withMember(second, ({ maintenance }) =>
        maintenance.alarm({ action: 0 }),
      )
      return response.alarms.length > 0 ? response : undefined
    })
    expect(alarms).toEqual([{ memberID: await getMemberId(third), alarm: 2 }])
    await expect(put(first, 'k', 'more')).rejects.toThrow('etcdserver: corrupt cluster')
  })
})

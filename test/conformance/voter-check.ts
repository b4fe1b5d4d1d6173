// This module checks a member that has joined a cluster of processes.
import { expect } from 'vitest'
import { repetitions } from '../support/runner/repetitions.js'
import {
  type ClusterMember,
  type ProcessCluster,
  waitForSameHash,
  withMember,
} from '../support/servers/cluster.js'
import { moveLeader, put, putMany, readValue } from '../support/servers/cluster-calls.js'

/** Checks that a voter works, first as a follower and then as the leader. */
export async function checkVoterWorks(
  cluster: ProcessCluster,
  member: ClusterMember,
): Promise<void> {
  const [first] = cluster.members
  await put(member, 'forwarded', 'by the new one')
  expect(await readValue(first as ClusterMember, 'forwarded')).toBe('by the new one')
  await put(first as ClusterMember, 'replicated', 'to the new one')
  expect(await readValue(member, 'replicated')).toBe('to the new one')
  await checkRenewals(member)
  await putMany(member, 3, { prefix: 'large', bytes: 100_000 })
  await moveLeader(cluster, member)
  await checkRenewals(first as ClusterMember)
  await putMany(first as ClusterMember, 3, { prefix: 'large', bytes: 100_000 })
  await put(first as ClusterMember, 'forwarded', 'to the new one')
  expect(await readValue(member, 'forwarded')).toBe('to the new one')
  await putMany(member, repetitions({ always: 20, all: 300 }), { prefix: 'led' })
  await waitForSameHash(cluster.members)
}

/** Renews several leases at once through a follower, each of which has its own TTL. */
async function checkRenewals(follower: ClusterMember): Promise<void> {
  await withMember(follower, async (connection) => {
    const ttls = ['7001', '7002', '7003']
    const leases = await Promise.all(ttls.map((TTL) => connection.lease.leaseGrant({ TTL })))
    const renew = async ({ ID }: { ID: string }) => {
      for await (const { TTL } of connection.keepAlive(ID, { once: true })) return TTL
    }
    expect(await Promise.all(leases.map(renew))).toEqual(ttls)
    await Promise.all(leases.map(({ ID }) => connection.lease.leaseRevoke({ ID })))
    await expect(renew(leases[0])).rejects.toThrow('requested lease not found')
  })
}

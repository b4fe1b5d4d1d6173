// This module checks a member that has joined a cluster of processes.
import { expect } from 'vitest'
import { type ClusterMember, type ProcessCluster, waitForSameHash } from '../support/cluster.js'
import { moveLeader, put, putMany, readValue } from '../support/cluster-calls.js'
import { repetitions } from '../support/repetitions.js'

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
  await moveLeader(cluster, member)
  await put(first as ClusterMember, 'forwarded', 'to the new one')
  expect(await readValue(member, 'forwarded')).toBe('to the new one')
  await putMany(member, repetitions({ always: 20, all: 300 }), { prefix: 'led' })
  await waitForSameHash(cluster.members)
}

// This module writes and reads one key through a given member of a cluster.
import type { ClusterMember, RunningCluster } from '../../../src/sdk/index.js'
import { connected } from '../../support/clients/connecting.js'

export const key = Buffer.from('k')
/** This deadline is longer than a member's own request timeout. */
export const deadlineMs = 30_000

export async function put(
  member: ClusterMember,
  value: string,
  timeoutMs = deadlineMs,
): Promise<void> {
  await using connection = await connected(member.endpoint)
  await connection.kv.put({ key, value: Buffer.from(value) }, { deadlineMs: timeoutMs })
}

export async function get(
  member: ClusterMember,
  overrides = {},
  timeoutMs = deadlineMs,
): Promise<string | undefined> {
  await using connection = await connected(member.endpoint)
  const { kvs } = await connection.kv.range({ key, ...overrides }, { deadlineMs: timeoutMs })
  return kvs[0]?.value.toString()
}

export const otherMembers = ({ members }: RunningCluster, ...without: ClusterMember[]) =>
  members.filter((member) => !without.includes(member)) as [ClusterMember, ClusterMember]

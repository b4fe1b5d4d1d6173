// This module derives the flags that describe a restored member and its cluster from the member
// that it replaces. A wrong list would split the cluster, so any doubt is a reason to refuse.
import type { BootstrapConfig } from '../../../storage/initial-cluster.js'
import type { MemberRecord } from '../../../storage/schema.js'
import type { MemberCluster } from '../../salvage/log/cluster.js'

export type MemberFlags = Omit<BootstrapConfig, 'initialClusterToken'>

export type KeptMembers =
  | { readonly problem: undefined; readonly flags: MemberFlags }
  | {
      /** It completes a sentence whose subject is the data directory. */
      readonly problem: string
      /** The flags for a cluster of only the started voters, if this member is one of them. */
      readonly flags?: MemberFlags
    }

export function findKeptMembers(cluster: MemberCluster | undefined): KeptMembers {
  if (cluster === undefined || cluster.members.length === 0)
    return { problem: 'is empty, or its list of members cannot be read' }
  const { members, local, hasAllChanges } = cluster
  if (!hasAllChanges || members.some(({ peerUrls }) => peerUrls.length === 0))
    return { problem: 'is damaged, so its list of members may be incomplete' }
  if (local === undefined) return { problem: 'does not belong to any member that it lists' }
  const voters = members.filter(({ name, isLearner }) => name !== '' && !isLearner)
  const names = voters.map(({ name }) => name)
  // etcd accepts such names, but --initial-cluster would merge or split their members.
  if (new Set(names).size < names.length || names.some((name) => /[,=]/.test(name)))
    return { problem: 'lists members whose names are equal, or contain "," or "="' }
  const flags = memberFlagsOf(local, voters)
  const other = members.find((member) => !voters.includes(member))
  if (other === undefined) return { problem: undefined, flags }
  const problem = other.isLearner
    ? `lists a learner (${other.name || other.peerUrls})`
    : `lists a member that has never started (${other.peerUrls})`
  return { problem, ...(voters.includes(local) && { flags }) }
}

export function memberFlagsOf(local: MemberRecord, members: readonly MemberRecord[]): MemberFlags {
  const pairs = members.flatMap(({ name, peerUrls }) => peerUrls.map((url) => `${name}=${url}`))
  return {
    name: local.name,
    initialCluster: pairs.sort().join(','),
    initialAdvertisePeerUrls: local.peerUrls.join(','),
  }
}

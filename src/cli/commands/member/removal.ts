// This module removes a member. A member of etcd that receives the request for its own removal can
// stop before it has responded, so the request is repeated if its outcome is unknown.

import type { Connection } from '../../../connection/connect.js'
import { isOutcomeUnknown } from '../../../connection/errors.js'
import type { MemberRemoveResponse } from '../../../protocol/etcd/gen/rpc.js'
import { isEtcdError } from '../../../protocol/etcd/rpc-errors.js'
import type { CommandContext } from '../../command.js'
import { isProxyList } from './grpc-proxy.js'
import type { ResolvedMember } from './member-ref.js'

/** The limit of each further request. The only endpoint may be the member that has stopped. */
const repeatTimeoutMs = 5000

export async function removeMember(
  ctx: CommandContext,
  member: ResolvedMember,
): Promise<MemberRemoveResponse> {
  const budget = ctx.startCommandTimeout()
  const { cluster } = await ctx.connect()
  try {
    return await cluster.memberRemove({ ID: member.memberId }, budget())
  } catch (error) {
    if (member.advice && isEtcdError(error, 'memberNotFound')) ctx.hint(member.advice)
    // A repeated request cannot tell a removed member from a mistyped ID.
    const wasListed = member.clusterId !== undefined
    if (!isEtcdError(error, 'stopped') && !(wasListed && isOutcomeUnknown(error))) throw error
    const shortBudget = () => ({ deadlineMs: Math.min(budget().deadlineMs, repeatTimeoutMs) })
    const response = await repeatRemoval(cluster, member, shortBudget).catch(() => undefined)
    if (response === undefined) throw error
    return response
  }
}

/**
 * Returns undefined unless the member has left its cluster. The member list alone cannot show that:
 * a member of etcd 3.4 responds with its own list, even while it stops or is isolated.
 */
async function repeatRemoval(
  cluster: Connection['cluster'],
  { memberId, clusterId }: ResolvedMember,
  budget: () => { deadlineMs: number },
): Promise<MemberRemoveResponse | undefined> {
  try {
    return await cluster.memberRemove({ ID: memberId }, { ...budget(), isRepeatable: true })
  } catch (error) {
    if (!isEtcdError(error, 'memberNotFound')) throw error
  }
  const list = await cluster.memberList({ linearizable: true }, budget())
  const isOtherCluster = clusterId !== undefined && list.header?.cluster_id !== clusterId
  const isListed = list.members.some(({ ID }) => ID === memberId)
  return isProxyList(list) || isOtherCluster || isListed ? undefined : list
}

// votes.ts: what adding or removing a member does to the majority. A person is told before it
// happens, and asked where the cluster would be left without one: it then takes no writes, not even
// the one that would undo the change.

import {
  describeTolerance,
  isHealthy,
  isVoter,
  quorumSize,
} from '../../../connection/diagnosis/cluster-health.js'
import type { MemberView } from '../../../connection/diagnosis/cluster-view.js'
import type { CommandContext } from '../../framework/command.js'
import { surveyMembers } from '../../framework/endpoints.js'

export type MembershipChange = { add: string; isLearner: boolean } | { removeId: string }

/** How long each member may take to say that it is there. */
const statusTimeoutMs = 2000

/** Tells a person what the change does. False: it is not to be made. */
export async function confirmMembershipChange(
  ctx: CommandContext,
  change: MembershipChange,
): Promise<boolean> {
  // When nobody can be asked, the change itself will say why.
  const members = await surveyMembers(ctx, { timeoutMs: statusTimeoutMs }).catch(() => undefined)
  if (members === undefined) return true
  const { text, losesQuorum } = quorumImpactOf(change, members)
  ctx.warn(`${text}\n`)
  if (!losesQuorum) return true
  const endpointList = (await ctx.endpoints()).join(', ')
  return ctx.confirm(`Change the cluster at ${endpointList} anyway?`)
}

export interface QuorumImpact {
  text: string
  /** The healthy members would be too few to decide anything. */
  losesQuorum: boolean
}

export function quorumImpactOf(
  change: MembershipChange,
  members: readonly MemberView[],
): QuorumImpact {
  const voters = members.filter(isVoter)
  if ('add' in change) {
    if (change.isLearner)
      return { text: 'A learner has no vote: the majority stays', losesQuorum: false }
    const untilSuffix = ` until ${change.add} has started`
    return describeQuorum(
      { count: voters.length + 1, healthy: voters.filter(isHealthy).length },
      untilSuffix,
    )
  }
  const remainingVoters = voters.filter(({ member }) => member.ID !== change.removeId)
  if (remainingVoters.length === voters.length) {
    return { text: 'It has no vote: the majority stays', losesQuorum: false }
  }
  return describeQuorum(
    { count: remainingVoters.length, healthy: remainingVoters.filter(isHealthy).length },
    '',
  )
}

function describeQuorum(
  votes: { count: number; healthy: number },
  untilSuffix: string,
): QuorumImpact {
  const { count, healthy } = votes
  const needed = quorumSize(count)
  const losesQuorum = healthy < needed
  const consequence = losesQuorum
    ? 'the cluster cannot accept writes'
    : describeTolerance(healthy - needed)
  const healthyText = `${healthy} ${healthy === 1 ? 'is' : 'are'} healthy`
  const text = `With ${count} voting members the quorum is ${needed}, and ${healthyText}: ${consequence}${untilSuffix}`
  return { text, losesQuorum }
}

// This module works out how adding or removing a member affects the quorum, and warns an
// interactive user if the cluster would tolerate no failure. It prompts for confirmation if the
// cluster would lose its quorum, because such a cluster accepts no writes, not even the one that
// would undo the change. It also prompts before a member that has not failed is replaced.

import type { AssessedMember, ClusterHealth } from '../../../health/cluster-health.js'
import { describeTolerance } from '../../../health/health-summary.js'
import { findByPeerUrls, isVoter, memberLabel } from '../../../health/member-status.js'
import { formatCount } from '../../../platform/plural.js'
import type { Member } from '../../../protocol/etcd/gen/rpc.js'
import { quorumSize } from '../../../protocol/etcd/quorum-size.js'
import { type CommandContext, CommandError } from '../../command.js'
import { surveyHealth } from '../../runtime/cluster/member-survey.js'
import { commandArgs } from '../../runtime/suggested/command-args.js'
import { describeListedMember } from '../../runtime/suggested/listed-member.js'
import { formatSuggestedCommand } from '../../runtime/suggested/suggested-command.js'

/**
 * The addition of a member, where `add` is its name, or the removal of the member with the decimal
 * ID `removeId`.
 */
export type MembershipChange =
  | { add: string; isLearner: boolean; peerUrls: readonly string[] }
  | { removeId: string; isReplacement?: boolean }

/** The time that each member has to respond to the status request. */
const statusTimeoutMs = 2000

/**
 * Warns if `change` puts the quorum at risk, and prompts if the quorum would be lost or a member
 * that has not failed would be replaced. Returns false if the user declines.
 * @throws CommandError if there is no terminal to prompt on
 */
export async function confirmMembershipChange(
  ctx: CommandContext,
  change: MembershipChange,
): Promise<boolean> {
  // If the cluster is unreachable, continue: the membership request itself will report the error.
  const health = await surveyHealth(ctx, { timeoutMs: statusTimeoutMs }).catch(() => undefined)
  if (health === undefined) return true
  const listed = findListedMember(change, health)
  // The cluster refuses a peer URL that is in use, and its error comes with the remedy.
  if (listed?.shared === 'peer URL' && health.hasQuorum) return true
  if (listed !== undefined) {
    const { text, command } = describeListedMember(listed.member, listed.shared, {
      format: (...args) => formatSuggestedCommand(commandArgs(...args), ctx),
    })
    ctx.hint(text, command)
  }
  const risk = assessQuorumRisk(change, health.members)
  const report = (text: string): void =>
    ctx.mistake(ctx.isStrict ? `${text}; --yes accepts that` : text)
  if (risk?.losesQuorum) report(risk.text)
  else if (risk !== undefined) ctx.warning(risk.text)
  const doubt =
    'removeId' in change && change.isReplacement
      ? describeWorkingMember(change.removeId, health)
      : undefined
  if (doubt !== undefined)
    ctx.warning(`${doubt}, but replacing it removes it from the cluster permanently`)
  if (!risk?.losesQuorum && doubt === undefined) return true
  if (!ctx.isInteractive)
    throw new CommandError('nothing changed: add --yes to change the cluster anyway', {
      code: 'conditionNotMet',
    })
  const endpointList = (await ctx.endpoints()).join(', ')
  return ctx.input.confirm(`Change the cluster at ${endpointList} anyway?`)
}

/** Returns the member that already has a peer URL or the name of the one to add. */
function findListedMember(
  change: MembershipChange,
  health: ClusterHealth,
): { member: Member; shared: 'name' | 'peer URL' } | undefined {
  if (!('add' in change)) return undefined
  const members = health.members.map(({ member }) => member)
  const owner = findByPeerUrls(members, change.peerUrls)
  if (owner !== undefined) return { member: owner, shared: 'peer URL' }
  const namesake = members.find(({ name }) => name === change.add)
  return namesake && { member: namesake, shared: 'name' }
}

/** Returns undefined if the member is known to have failed, or is no longer listed. */
function describeWorkingMember(id: string, { members, alarms }: ClusterHealth): string | undefined {
  const view = members.find(({ member }) => member.ID === id)
  const isCorrupt = alarms.some(({ memberId, type }) => memberId === id && type === 'CORRUPT')
  if (view === undefined || isCorrupt) return undefined
  if (view.state === 'unknown') return `member ${memberLabel(view)} was not checked, so it may work`
  return isHealthy(view) ? `member ${memberLabel(view)} is healthy` : undefined
}

export interface QuorumRisk {
  /** The description that is shown to the user. */
  text: string
  /** Whether too few healthy members would remain to form a quorum. */
  losesQuorum: boolean
}

/**
 * Describes the quorum after `change`. Returns undefined if the quorum is unchanged, or if the
 * cluster still tolerates a failure.
 */
export function assessQuorumRisk(
  change: MembershipChange,
  members: readonly AssessedMember[],
): QuorumRisk | undefined {
  const risk = countVotes(change, members)
  const unreached = members.find((view) => isVoter(view) && view.hasNoRoute)
  if (risk === undefined || unreached === undefined) return risk
  const cause = `member ${memberLabel(unreached)}: ${unreached.problem}`
  return { ...risk, text: `the effect on the quorum was not checked: ${cause}` }
}

function countVotes(
  change: MembershipChange,
  members: readonly AssessedMember[],
): QuorumRisk | undefined {
  const voters = members.filter(isVoter)
  if ('add' in change) {
    if (change.isLearner) return undefined
    const untilSuffix = ` until ${change.add} has started`
    return describeQuorum(
      { count: voters.length + 1, healthy: voters.filter(isHealthy).length },
      untilSuffix,
    )
  }
  const remainingVoters = voters.filter(({ member }) => member.ID !== change.removeId)
  if (remainingVoters.length === voters.length) return undefined
  return describeQuorum(
    { count: remainingVoters.length, healthy: remainingVoters.filter(isHealthy).length },
    '',
  )
}

const isHealthy = ({ state }: AssessedMember): boolean => state === 'healthy'

function describeQuorum(
  votes: { count: number; healthy: number },
  untilSuffix: string,
): QuorumRisk | undefined {
  const { count, healthy } = votes
  const needed = quorumSize(count)
  if (healthy > needed) return undefined
  const losesQuorum = healthy < needed
  const consequence = losesQuorum
    ? 'the cluster cannot accept writes'
    : describeTolerance(healthy - needed)
  const healthyText = `${formatCount(healthy, 'is', 'are')} healthy`
  const quorumText = `with ${count} voting members the quorum is ${needed}`
  const text = `${quorumText}, and ${healthyText}: ${consequence}${untilSuffix}`
  return { text, losesQuorum }
}

// This module finds the member that is the reason for a refused change of membership or leadership.

import { routeAdvice } from '../../../connection/reach-member.js'
import { assessCluster, type ClusterHealth } from '../../../health/cluster-health.js'
import {
  findByPeerUrls,
  hasStarted,
  isVoter,
  memberLabel,
  nameOrId,
} from '../../../health/member-status.js'
import { type Member, MemberAddRequest } from '../../../protocol/etcd/gen/rpc.js'
import { hexId } from '../../../protocol/etcd/ids.js'
import { surveyMembers } from '../../runtime/cluster/member-survey.js'
import { describeListedMember, startOrRemove } from '../../runtime/suggested/listed-member.js'
import type { Failure, Refinement } from './remedy.js'

export const findDownMember: Refinement = async (failure) => {
  const { members, violations } = await checkMembers(failure)
  const voters = members.filter(isVoter)
  const unstarted = voters.find(({ member }) => !hasStarted(member))
  if (unstarted !== undefined) return startOrRemove(unstarted.member, failure)
  if (voters.every(({ state }) => state === 'healthy'))
    return {
      text: 'all members respond, but they must have been connected for 5 seconds; try again',
    }
  // A member that only cannot be reached from here must not be replaced.
  const down = voters.filter(({ member }) =>
    violations.some((it) => it.symptom === 'memberDown' && it.memberIds.includes(member.ID)),
  )
  const [first, ...others] = down
  if (first === undefined) return undefined
  const names = down.map(memberLabel).join(', ')
  const remedy = 'restart them first, or use `member remove` for those that will not return'
  if (others.length > 0) return { text: `the members ${names} do not respond; ${remedy}` }
  const problem = `member ${names} does not respond; restart it first`
  const id = hexId(first.member.ID)
  if (failure.command.name !== 'member add') {
    const text = `${problem}, or, if it will not return, remove it`
    return { text, command: failure.format(['member', 'remove'], [id]) }
  }
  const peerUrls = requestedUrls(failure).join(',')
  return {
    text: `${problem}, or, if the new member is its successor, replace it`,
    command: failure.format(['member', 'replace'], [id], ['--peer-urls', peerUrls]),
  }
}

export const findLeader: Refinement = async (failure) => {
  const { command } = failure
  const { members } = await checkMembers(failure)
  const leaderId = members.find(({ result }) => result)?.result?.status.leader
  const leader = members.find(({ member }) => member.ID === leaderId)
  if (leader === undefined || command.name !== 'move-leader') return undefined
  const problem = `only the leader, ${memberLabel(leader)}, accepts this request`
  if (leader.result === undefined)
    return { text: `${problem}, but it cannot be reached from here; ${routeAdvice}` }
  return {
    text: `${problem}; to send it there`,
    command: failure.format(['move-leader'], command.args, ['--cluster']),
  }
}

export const findOwnerOfUrl: Refinement = async (failure) => {
  const urls = requestedUrls(failure)
  const members = await listMembers(failure)
  const owner = findByPeerUrls(members, urls)
  return owner && describeListedMember(owner, 'peer URL', failure)
}

export const findUnstartedMember: Refinement = async (failure) => {
  const voters = (await listMembers(failure)).filter(({ isLearner }) => !isLearner)
  if (voters.length === 1) return { text: 'the only voting member cannot be removed' }
  const member = voters.find((it) => !hasStarted(it))
  return member && startOrRemove(member, failure)
}

export const findLearner: Refinement = async (failure) => {
  const learner = (await listMembers(failure)).find(({ isLearner }) => isLearner)
  if (learner === undefined) return undefined
  if (!hasStarted(learner)) return startOrRemove(learner, failure)
  return {
    text: `first remove the learner ${nameOrId(learner)}, or promote it`,
    command: failure.format(['member', 'promote'], [hexId(learner.ID)]),
  }
}

const requestedUrls = ({ call }: Failure): readonly string[] =>
  call?.method === 'MemberAdd' ? MemberAddRequest.decode(call.request).peerURLs : []

async function listMembers({ ctx, callOptions }: Failure): Promise<readonly Member[]> {
  const { cluster } = await ctx.connect()
  return (await cluster.memberList({ linearizable: false }, callOptions)).members
}

async function checkMembers({ ctx, callOptions }: Failure): Promise<ClusterHealth> {
  const timeout = { timeoutMs: callOptions.deadlineMs, ignoresCommandTimeout: true }
  return assessCluster({ members: await surveyMembers(ctx, timeout) })
}

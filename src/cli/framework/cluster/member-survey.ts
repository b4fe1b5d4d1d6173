// This module queries the state of every member of a command's cluster, and assesses its health.

import type { ConnectOptions } from '../../../connection/connect.js'
import { assessCluster, type ClusterHealth } from '../../../connection/diagnosis/cluster-health.js'
import {
  detectMixedClusters,
  type MemberView,
  queryEndpoints,
  queryMembers,
} from '../../../connection/diagnosis/cluster-view.js'
import { confirmHealth } from '../../../connection/diagnosis/confirm-health.js'
import { diagnose } from '../../../connection/diagnosis/diagnosis.js'
import type { ReadCheck } from '../../../connection/diagnosis/read-check.js'
import type { Member } from '../../../protocol/etcd/gen/rpc.js'
import { isEtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { type CommandContext, CommandError } from '../command.js'
import { memberTimeoutMs } from './connect-options.js'

export interface SurveyOptions {
  timeoutMs: number
  readCheck?: ReadCheck
  /** The members to query if the cluster does not return its member list. */
  fallbackMembers?: readonly Member[] | undefined
  /** The time to wait for the member list, if it is not --command-timeout. */
  listTimeoutMs?: number
}

/** Returns the confirmed health of the cluster. It throws what `surveyMembers` throws. */
export async function surveyHealth(
  ctx: CommandContext,
  options: SurveyOptions,
): Promise<ClusterHealth> {
  return confirmSurvey(ctx, await surveyMembers(ctx, options), options)
}

/** Assesses the result of `surveyMembers`, and repeats the survey if a violation is suspected. */
export const confirmSurvey = (
  ctx: CommandContext,
  members: readonly MemberView[],
  { timeoutMs, signal = ctx.signal }: { timeoutMs: number; signal?: AbortSignal },
): Promise<ClusterHealth> =>
  confirmHealth(members, {
    clock: ctx.clock,
    signal,
    queryAgain: (earlier, readCheck) =>
      surveyMembers(ctx, {
        timeoutMs,
        readCheck,
        fallbackMembers: earlier.map(({ member }) => member),
      }),
  })

/**
 * Returns the state of every member, in the order of the member list.
 * @throws CommandError if the endpoints belong to different clusters; the message lists the cluster
 * of each
 */
export async function surveyMembers(
  ctx: CommandContext,
  options: SurveyOptions,
): Promise<readonly MemberView[]> {
  const { readCheck = 'brief' } = options
  const timeoutMs = memberTimeoutMs(ctx.globals, options.timeoutMs)
  const probeDeps = { open: ctx.connect, clock: ctx.clock, timeoutMs, readCheck }
  const endpointProbes = queryEndpoints(await ctx.endpoints(), probeDeps)
  const views = await queryMembers(await listMembers(ctx, options), endpointProbes, probeDeps)
  const given = await Promise.all(endpointProbes.values())
  const clusterMismatch = detectMixedClusters(given)
  if (clusterMismatch !== undefined) throw new CommandError(diagnose(clusterMismatch).cause)
  const listedBy = given.find(({ members }) => members.length > 0)?.endpoint
  return listedBy === undefined ? views : views.map((view) => ({ ...view, listedBy }))
}

/** Returns why a member was not checked, if the route is to blame and not the member. */
export async function findRouteProblem(
  ctx: CommandContext,
  memberId: string,
  { timeoutMs }: Pick<SurveyOptions, 'timeoutMs'>,
): Promise<string | undefined> {
  const members = await surveyMembers(ctx, { timeoutMs, fallbackMembers: [] }).catch(() => [])
  const view = assessCluster({ members }).members.find(({ member }) => member.ID === memberId)
  return view?.hasNoRoute ? view.problem : undefined
}

/** Lists the members with a serializable request, which works without a leader. */
export async function listMembers(
  ctx: CommandContext,
  { timeoutMs, fallbackMembers, listTimeoutMs }: SurveyOptions,
): Promise<readonly Member[]> {
  const callOptions =
    fallbackMembers === undefined && listTimeoutMs === undefined
      ? ctx.commandTimeout()
      : { deadlineMs: Math.max(listTimeoutMs ?? 0, memberTimeoutMs(ctx.globals, timeoutMs)) }
  const listAs = async (credentials: Partial<ConnectOptions>): Promise<readonly Member[]> => {
    const connection = await ctx.connect(credentials)
    try {
      return (await connection.cluster.memberList({ linearizable: false }, callOptions)).members
    } finally {
      await connection.close()
    }
  }
  try {
    // List the members anonymously first, and log in only if that is rejected, because logging in
    // needs a leader.
    return await listAs({ user: undefined, token: undefined }).catch((error) => {
      if (isEtcdError(error, 'userEmpty')) return listAs({})
      throw error
    })
  } catch (error) {
    if (fallbackMembers === undefined) throw error
    return fallbackMembers
  }
}

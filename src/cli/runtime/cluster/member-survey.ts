// This module queries the state of every member of a command's cluster, and assesses its health.

import type { ConnectOptions } from '../../../connection/connect.js'
import { diagnose } from '../../../connection/diagnosis/diagnosis.js'
import { LoginTimeoutError } from '../../../connection/diagnosis/endpoint-query.js'
import type { ReadCheck } from '../../../connection/diagnosis/read-check.js'
import { assessCluster, type ClusterHealth } from '../../../health/cluster-health.js'
import {
  detectMixedClusters,
  type EndpointViews,
  isOutOfService,
  isPlaceholder,
  lacksLeader,
  type MemberView,
  placeholderAt,
  queryEndpoints,
  queryMembers,
} from '../../../health/cluster-view.js'
import { confirmHealth } from '../../../health/confirm-health.js'
import type { Member } from '../../../protocol/etcd/gen/rpc.js'
import { isEtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { type CommandContext, CommandError } from '../../command.js'
import { createQueryDeps, type MemberTimeout, memberTimeoutMs } from './member-timeout.js'

export interface SurveyOptions extends MemberTimeout {
  readCheck?: ReadCheck
  /** The members to query if the cluster does not return its member list. */
  fallbackMembers?: readonly Member[] | undefined
  /** The time to wait for the member list, if it is not --command-timeout. */
  listTimeoutMs?: number
  /** Reports on the endpoints if the member list needs a login, and they have no leader. */
  acceptsPlaceholders?: boolean
}

/** Returns the confirmed health of the cluster. It throws what `surveyMembers` throws. */
export async function surveyHealth(
  ctx: CommandContext,
  options: SurveyOptions,
): Promise<ClusterHealth> {
  const { listTimeoutMs: _, ...repeatedOptions } = options
  return confirmSurvey(ctx, await surveyMembers(ctx, options), repeatedOptions)
}

/** Assesses the result of `surveyMembers`, and repeats the survey if a violation is suspected. */
export const confirmSurvey = (
  ctx: CommandContext,
  members: readonly MemberView[],
  { signal = ctx.signal, ...timeout }: MemberTimeout & { signal?: AbortSignal },
): Promise<ClusterHealth> =>
  confirmHealth(members, {
    clock: ctx.clock,
    signal,
    queryAgain: (earlier, readCheck) =>
      surveyMembers(ctx, {
        ...timeout,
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
  const probeDeps = Object.assign(createQueryDeps(ctx, options), { readCheck })
  const endpointProbes = queryEndpoints(await ctx.endpoints(), probeDeps)
  const members = await listMembersOrPlaceholders(ctx, options, endpointProbes)
  const views = await queryMembers(members, endpointProbes, probeDeps)
  const given = await Promise.all(endpointProbes.values())
  const clusterMismatch = detectMixedClusters(given)
  if (clusterMismatch !== undefined) throw new CommandError(diagnose(clusterMismatch).cause)
  const listedBy = given.find(({ members }) => members.length > 0)?.endpoint
  return listedBy === undefined ? views : views.map((view) => ({ ...view, listedBy }))
}

async function listMembersOrPlaceholders(
  ctx: CommandContext,
  options: SurveyOptions,
  queries: EndpointViews,
): Promise<readonly Member[]> {
  // Earlier placeholders are no fallback, which would hide a wrong password after an election.
  const hadPlaceholders = options.fallbackMembers?.some(isPlaceholder) === true
  const overrides = hadPlaceholders && { fallbackMembers: undefined, listTimeoutMs: 0 }
  try {
    return await listMembers(ctx, { ...options, ...overrides }, queries)
  } catch (error) {
    if (!options.acceptsPlaceholders && !hadPlaceholders) throw error
    const views = await Promise.all(queries.values())
    const isOutage = views.every(isOutOfService) && (hadPlaceholders || views.some(lacksLeader))
    if (!isOutage) throw error
    return views.map(({ endpoint }) => placeholderAt(endpoint))
  }
}

/** Returns why a member was not checked, if the route is to blame and not the member. */
export async function findRouteProblem(
  ctx: CommandContext,
  memberId: string,
  timeout: MemberTimeout,
): Promise<string | undefined> {
  const members = await surveyMembers(ctx, { ...timeout, fallbackMembers: [] }).catch(() => [])
  const view = assessCluster({ members }).members.find(({ member }) => member.ID === memberId)
  return view?.hasNoRoute ? view.problem : undefined
}

/**
 * Lists the members with a serializable request, which works without a leader. If that needs a
 * user, the list comes from `queries`, which log in anyway.
 */
export async function listMembers(
  ctx: CommandContext,
  { fallbackMembers, listTimeoutMs, ...timeout }: SurveyOptions,
  queries: EndpointViews = new Map(),
): Promise<readonly Member[]> {
  // A closed port is retried until the deadline, which --command-timeout must not extend here.
  const briefMs = memberTimeoutMs(ctx, { ...timeout, ignoresCommandTimeout: true })
  const callOptions =
    fallbackMembers === undefined && listTimeoutMs === undefined
      ? ctx.commandTimeout()
      : { deadlineMs: Math.max(listTimeoutMs ?? 0, briefMs) }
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
    return await listAs({ user: undefined, token: undefined }).catch(async (error) => {
      if (!isEtcdError(error, 'userEmpty')) throw error
      const members = await findFirstList(queries)
      if (members !== undefined) return members
      // A --dial-timeout of 0 means no limit.
      const { dialTimeoutMs } = ctx.globals
      const loginTimeoutMs = Math.max(dialTimeoutMs, memberTimeoutMs(ctx, timeout))
      return listAs({ dialTimeoutMs: dialTimeoutMs > 0 ? loginTimeoutMs : 0 })
    })
  } catch (error) {
    if (fallbackMembers === undefined) throw error
    return fallbackMembers
  }
}

/** Throws if there is no list because a login has timed out, which another one would do too. */
async function findFirstList(queries: EndpointViews): Promise<readonly Member[] | undefined> {
  const lists = [...queries.values()].map(async (query) => {
    const { members, error } = await query
    if (members.length === 0) throw error
    return members
  })
  return Promise.any(lists).catch(({ errors }: AggregateError) => {
    for (const error of errors) if (error instanceof LoginTimeoutError) throw error.cause
    return undefined
  })
}

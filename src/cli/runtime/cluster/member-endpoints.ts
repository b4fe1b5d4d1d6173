// This module lists the members for --cluster, and connects a command to one of them.

import { ConnectionError, throwAtListedMember } from '../../../connection/errors.js'
import {
  isSameAddress,
  type MemberTarget,
  NoRouteError,
  type ReachedMember,
  reachMember,
  withUsableUrls,
} from '../../../connection/reach-member.js'
import { errorMessage } from '../../../platform/error-message.js'
import type { MemberListResponse } from '../../../protocol/etcd/gen/rpc.js'
import { hexId } from '../../../protocol/etcd/ids.js'
import { EtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { type CommandContext, CommandError } from '../../command.js'
import { ownExitCodeOf } from '../../errors.js'
import { shortTimeoutMs } from './connect-options.js'
import { memberAccessOf, memberTimeoutMs } from './member-timeout.js'

/** An endpoint to query, and with --cluster the member that must respond. */
export interface EndpointTarget {
  readonly endpoint: string
  readonly target?: MemberTarget
}

/**
 * Returns every client URL of every member. A member has none until it has started. With
 * `includesUnstarted`, such a member is listed under its peer URL, and cannot be reached.
 */
export async function listMemberEndpoints(
  ctx: CommandContext,
  { includesUnstarted = false } = {},
): Promise<readonly EndpointTarget[]> {
  const { members, header } = await fetchMemberList(ctx)
  const given = await ctx.endpoints()
  const access = memberAccessOf(ctx)
  return members.flatMap((listed): EndpointTarget[] => {
    const { ID, clientURLs, peerURLs } = withUsableUrls(listed, access)
    if (clientURLs.length === 0 && includesUnstarted) {
      const target = { member: { ID, clientURLs }, members, endpoints: [] }
      return [{ endpoint: peerURLs[0] ?? hexId(ID), target }]
    }
    return clientURLs.map((endpoint) => {
      // An etcd proxy and kine list themselves, without an ID.
      if (ID === '0') return { endpoint }
      // Each URL is checked by itself, so another URL of the member does not stand in for it.
      const endpoints = given.filter((it) => !clientURLs.some((url) => isSameAddress(url, it)))
      const member = { ID, clientURLs: [endpoint] }
      return { endpoint, target: { member, members, endpoints, clusterId: header?.cluster_id } }
    })
  })
}

async function fetchMemberList(ctx: CommandContext): Promise<MemberListResponse> {
  const connection = await ctx.connect().catch((error) => {
    if (!(error instanceof ConnectionError)) throw error
    // etcdctl exits with 1 here, although it exits with 2 for other connection failures.
    throw new CommandError(error.message, { cause: error })
  })
  try {
    const request = { linearizable: true }
    return await connection.cluster.memberList(request, ctx.commandTimeout())
  } catch (error) {
    const reason = errorMessage(error)
    const message = `failed to fetch endpoints from etcd cluster member list: ${reason}`
    throw new CommandError(message, { cause: error })
  }
}

/** However little is left of --command-timeout, this is enough to find the port closed again. */
const lastAttemptMsMin = 100

/** Connects to a member. As in etcdctl, one that may be down has --command-timeout to start. */
export async function connectToMember(
  ctx: CommandContext,
  target: MemberTarget,
): Promise<ReachedMember> {
  const budget = ctx.startCommandTimeout()
  // --command-timeout may be many minutes, which is too long to wait before trying another route.
  const { commandTimeoutMs } = ctx.globals
  const nearMs = Math.min(commandTimeoutMs, shortTimeoutMs(ctx.globals))
  const timeout = { timeoutMs: nearMs, ignoresCommandTimeout: true }
  const timeoutMs = Math.min(commandTimeoutMs, memberTimeoutMs(ctx, timeout))
  const deps = { ...memberAccessOf(ctx), timeoutMs }
  const fail = (error: unknown) => throwAtListedMember(hexId(target.member.ID), error)
  try {
    return await reachMember(target, deps)
  } catch (error) {
    if (error instanceof NoRouteError) throw error
    const { findRouteProblem } = await import('./member-survey.js')
    const problem = await findRouteProblem(ctx, target.member.ID, timeout)
    if (problem !== undefined) throw new NoRouteError(problem)
    if (ownExitCodeOf(error) !== undefined || error instanceof EtcdError) return fail(error)
    const timeLeftMs = Math.max(budget().deadlineMs, lastAttemptMsMin)
    return reachMember(
      { ...target, endpoints: [] },
      { ...deps, timeoutMs: timeLeftMs, waitsForPort: true },
    ).catch(fail)
  }
}

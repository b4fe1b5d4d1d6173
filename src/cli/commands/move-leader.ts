// `tsctl move-leader <member>` transfers leadership to another member. Only the leader accepts this
// request, so the command first finds the leader among the endpoints or, with --cluster, among the
// members.

import type { Connection } from '../../connection/connect.js'
import {
  isSameAddress,
  NoRouteError,
  type ReachedMember,
  routeAdvice,
} from '../../connection/reach-member.js'
import { isLeaderStatus } from '../../protocol/etcd/leader-status.js'
import { EtcdError, isEtcdError } from '../../protocol/etcd/rpc-errors.js'
import { type CommandContext, CommandError, defineCommand, etcdctl } from '../command.js'
import { requireOneArg } from '../command-line/arguments/text-argument.js'
import { withEndpoint } from '../runtime/cluster/endpoints.js'
import { connectToMember, listMemberEndpoints } from '../runtime/cluster/member-endpoints.js'
import { requireSingleCluster } from '../runtime/cluster/single-cluster.js'
import { parseMemberRef, resolveMember } from './member/member-ref.js'
import { connectToLeader } from './move-leader/cluster-leader.js'

export const moveLeaderCommand = defineCommand({
  origin: etcdctl(),
  declareArgs: (command) =>
    command
      .argument('<transferee-member-id>', 'member')
      // Scripts set ETCDCTL_CLUSTER for the `endpoint` commands, so it is not read here.
      .option('--cluster', 'find the leader among all members, from any endpoint', false),
  options(flags, args, line) {
    const text = requireOneArg(args, 'move-leader command needs 1 argument')
    return { ...parseMemberRef(text, line, describeInvalidId), searchesCluster: flags.cluster }
  },
  outcome: { kind: 'moveLeader' },
  async run(ctx, options) {
    const { searchesCluster } = options
    if (searchesCluster) await requireSingleCluster(ctx)
    const { memberId: toId } = await resolveMember(ctx, options, describeInvalidId)
    if (searchesCluster && (await transferInCluster(ctx, toId))) return
    await transferAtEndpoints(ctx, { toId, searchesCluster })
  },
})

async function transfer(
  ctx: CommandContext,
  { maintenance }: Connection,
  { fromId, toId, deadlineMs }: { fromId: string; toId: string; deadlineMs: number },
): Promise<void> {
  const response = await maintenance.moveLeader({ targetID: toId }, { deadlineMs })
  await ctx.out.print({ kind: 'moveLeader', response, fromId, toId })
}

/** An election can replace the leader that was just found, but hardly several times in a row. */
const searchCountMax = 3

/** Returns false if the member list does not lead to the leader, so that only an endpoint can. */
async function transferInCluster(ctx: CommandContext, toId: string): Promise<boolean> {
  for (let searchCount = 1; ; searchCount++) {
    const leader = await connectToLeader(ctx)
    if (leader === undefined) return false
    try {
      const { connection, leaderId: fromId } = leader
      await transfer(ctx, connection, { fromId, toId, ...ctx.commandTimeout() })
      return true
    } catch (error) {
      // A member that responds with this error has changed nothing.
      if (!isEtcdError(error, 'notLeader') || searchCount === searchCountMax) throw error
    }
  }
}

async function transferAtEndpoints(
  ctx: CommandContext,
  { toId, searchesCluster }: { toId: string; searchesCluster: boolean },
): Promise<void> {
  const budget = ctx.startCommandTimeout()
  const endpoints = await ctx.endpoints()
  if (endpoints.length === 0) await ctx.connect() // This throws the "no endpoints" error.
  let fromId = '0'
  const message = `no leader endpoint given at [${endpoints.join(' ')}]`
  const cause = new EtcdError('notLeader')
  let failure: unknown = new CommandError(message, { code: 'invalidArguments', cause })
  try {
    for (const endpoint of endpoints) {
      const isDone = await withEndpoint(ctx, { endpoint }, async (connection) => {
        const status = await connection.maintenance.status(budget())
        if (status.leader !== '0') fromId = status.leader
        if (isLeaderStatus(status)) await transfer(ctx, connection, { fromId, toId, ...budget() })
        return isLeaderStatus(status)
      })
      if (isDone) return
    }
  } catch (error) {
    // A proxy may have sent the two calls to different members.
    if (!isEtcdError(error, 'notLeader')) throw error
    failure = error
  }
  if (fromId === '0') throw failure
  const leader = await reachLeaderBehindBalancer(ctx, fromId)
  if (typeof leader === 'object')
    return transfer(ctx, leader.connection, { fromId, toId, ...ctx.commandTimeout() })
  const suggestsCluster = !searchesCluster && ctx.program === 'tsctl'
  const advice = [
    ...(suggestsCluster ? ['add --cluster to find it among the members'] : []),
    ...(leader === 'noRoute' ? [routeAdvice] : []),
  ]
  if (advice.length > 0 && !ctx.audience.gets('remedy'))
    ctx.hint(['only the leader accepts this request', ...advice].join('; '))
  throw failure
}

/**
 * Connects to the leader only if an endpoint leads to it among other members, because etcdctl fails
 * if it is given only followers. The result is `noRoute` if an endpoint may be a tunnel or a load
 * balancer, but does not lead to the leader.
 */
async function reachLeaderBehindBalancer(
  ctx: CommandContext,
  leaderId: string,
): Promise<ReachedMember | 'noBalancer' | 'noRoute'> {
  const listed = await listMemberEndpoints(ctx).catch(() => undefined)
  const endpoints = (await ctx.endpoints()).filter(
    (endpoint) =>
      listed?.filter((it) => it.target && isSameAddress(it.endpoint, endpoint)).length !== 1,
  )
  if (listed === undefined || endpoints.length === 0) return 'noBalancer'
  const target = listed.find((it) => it.target?.member.ID === leaderId)?.target
  if (target !== undefined) {
    const withoutUrl = { ID: leaderId, clientURLs: [] }
    try {
      return await connectToMember(ctx, { ...target, endpoints, member: withoutUrl })
    } catch (error) {
      if (error instanceof NoRouteError && error.isBehindProxy)
        return connectToMember(ctx, { ...target, endpoints })
    }
  }
  return 'noRoute'
}

const describeInvalidId = (problem: string): string => problem

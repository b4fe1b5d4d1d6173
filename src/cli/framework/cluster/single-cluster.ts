// This module checks that all endpoints belong to one cluster before a multi-request change starts.
// If --endpoints names two clusters by mistake, the requests could be split between them. A single
// put, del or txn is one RPC and does not need this check. Reads need no probe either, because
// `single-cluster-channel.ts` checks their responses.

import type { EndpointCluster } from '../../../connection/single-cluster-channel.js'
import { type CommandContext, CommandError } from '../command.js'

/**
 * The probe timeout, long enough for a member on another continent. A closed port fails
 * immediately.
 */
const probeTimeoutMs = 1000

/**
 * Compares the endpoints of `ctx`. One that does not respond counts as part of the cluster.
 * @throws CommandError if they belong to different clusters; the message names them
 */
export async function requireSingleCluster(ctx: CommandContext): Promise<void> {
  const endpoints = await ctx.endpoints()
  if (endpoints.length < 2) return
  const { queryEndpoint } = await import('../../../connection/diagnosis/cluster-view.js')
  const probeDeps = { open: ctx.connect, clock: ctx.clock, timeoutMs: probeTimeoutMs }
  const probe = async (endpoint: string) => {
    const { result } = await queryEndpoint(endpoint, probeDeps)
    return { endpoint, clusterId: result?.status.header?.cluster_id, status: result?.status }
  }
  const probes = await Promise.all(endpoints.map(probe))
  // Only a voting member that has a leader serves linearizable reads, and kine reports no leader.
  // The lowest index logs in first, because a server leaves a token from a higher one unanswered.
  const readable = probes
    .filter(
      ({ status, clusterId }) =>
        status?.isLearner === false && (status.leader !== '0' || clusterId === '0'),
    )
    .sort((a, b) => Number(a.status?.raftIndex) - Number(b.status?.raftIndex))
  const problem = (await describeMixedClusters(probes)) ?? (await describeEqualIds(ctx, readable))
  if (problem !== undefined) throw new CommandError(`nothing was changed: ${problem}`)
}

/** Names two endpoints that belong to different clusters although their cluster IDs are equal. */
async function describeEqualIds(ctx: CommandContext, [first, ...others]: EndpointCluster[]) {
  if (first === undefined || others.length === 0) return undefined
  const { reachSameCluster } = await import('../../../data/keyspace/sources/cluster-identity.js')
  const open = ({ endpoint }: EndpointCluster) =>
    ctx.connect({ endpoints: [endpoint], dialTimeoutMs: probeTimeoutMs })
  const reference = await open(first).catch(() => undefined)
  if (reference === undefined) return undefined
  const isSame = async (other: EndpointCluster): Promise<boolean> => {
    const connection = await open(other)
    const call = { deadlineMs: probeTimeoutMs }
    return reachSameCluster([reference, connection], call).finally(() => connection.close())
  }
  const results = await Promise.all(others.map((other) => isSame(other).catch(() => true)))
  await reference.close()
  const separate = others[results.indexOf(false)]
  const problem = 'have the same cluster ID, but different data or members; use only one of them'
  return separate && `the endpoints ${first.endpoint} and ${separate.endpoint} ${problem}`
}

/** Names the cluster of each endpoint. Returns undefined if there is only one cluster. */
export async function describeMixedClusters(ids: readonly EndpointCluster[]) {
  const { compareClusterIds } = await import('../../../connection/diagnosis/cluster-view.js')
  const { diagnose } = await import('../../../connection/diagnosis/diagnosis.js')
  const mismatch = compareClusterIds(ids)
  return mismatch && diagnose(mismatch).cause
}

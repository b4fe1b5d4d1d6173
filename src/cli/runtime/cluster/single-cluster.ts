// This module checks that all endpoints belong to one cluster before a multi-request change starts.
// If --endpoints names two clusters by mistake, the requests could be split between them. A single
// put, del or txn is one RPC and does not need this check. Reads need no probe either, because
// `single-cluster-channel.ts` checks their responses.

import type { EndpointCluster } from '../../../connection/channel/single-cluster-channel.js'
import type { EndpointIdentity } from '../../../connection/diagnosis/endpoint-query.js'
import { type CommandContext, CommandError } from '../../command.js'
import type { MemberTimeout } from './member-timeout.js'

/** An endpoint that hangs delays the command by this long. A closed port fails immediately. */
export const probeTimeout: MemberTimeout = { timeoutMs: 1000 }

/**
 * Compares the cluster IDs of the endpoints that respond.
 * @throws CommandError if they belong to different clusters; the message names them
 */
export async function requireSingleCluster(
  ctx: CommandContext,
  timeout?: Pick<MemberTimeout, 'ignoresCommandTimeout'>,
): Promise<readonly EndpointIdentity[]> {
  const endpoints = await ctx.endpoints()
  if (endpoints.length < 2) return []
  const { identifyEndpoint } = await import('../../../connection/diagnosis/endpoint-query.js')
  const { createQueryDeps } = await import('./member-timeout.js')
  const probeDeps = createQueryDeps(ctx, { ...probeTimeout, ...timeout })
  const probes = await Promise.all(endpoints.map((it) => identifyEndpoint(it, probeDeps)))
  const problem = await describeMixedClusters(probes)
  if (problem !== undefined) throw new CommandError(`nothing was changed: ${problem}`)
  return probes
}

/** Names the cluster of each endpoint. Returns undefined if there is only one cluster. */
export async function describeMixedClusters(ids: readonly EndpointCluster[]) {
  const { compareClusterIds } = await import('../../../health/cluster-view.js')
  const { diagnose } = await import('../../../connection/diagnosis/diagnosis.js')
  const mismatch = compareClusterIds(ids)
  return mismatch && diagnose(mismatch).cause
}

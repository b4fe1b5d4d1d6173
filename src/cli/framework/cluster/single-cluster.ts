// This module checks that all endpoints belong to one cluster before a multi-request change starts.
// If --endpoints names two clusters by mistake, the requests could be split between them. A single
// put, del or txn is one RPC and does not need this check.

import { type CommandContext, CommandError } from '../command.js'

/**
 * The probe timeout, long enough for a member on another continent. A closed port fails
 * immediately.
 */
const probeTimeoutMs = 1000

/**
 * Compares the cluster IDs of the endpoints of `ctx`.
 * @throws CommandError if they differ; the message lists the cluster of each endpoint
 */
export async function requireSingleCluster(ctx: CommandContext): Promise<void> {
  const endpoints = await ctx.endpoints()
  if (endpoints.length < 2) return
  const { queryEndpoint, detectMixedClusters } = await import(
    '../../../connection/diagnosis/cluster-view.js'
  )
  const probeDeps = { open: ctx.connect, clock: ctx.clock, timeoutMs: probeTimeoutMs }
  const clusterMismatch = detectMixedClusters(
    await Promise.all(endpoints.map((endpoint) => queryEndpoint(endpoint, probeDeps))),
  )
  if (clusterMismatch === undefined) return
  const { cause } = (await import('../../../connection/diagnosis/diagnosis.js')).diagnose(
    clusterMismatch,
  )
  throw new CommandError(`nothing was changed: ${cause}`)
}

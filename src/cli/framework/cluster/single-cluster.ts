// This module checks that all endpoints belong to one cluster before a multi-request change starts.
// If --endpoints names two clusters by mistake, the requests could be split between them. A single
// put, del or txn is one RPC and does not need this check.

import type { Connection, ConnectOptions } from '../../../connection/connect.js'
import type { OtherCluster } from '../../../data/keyspace/sources/source-spec.js'
import { ExitCode } from '../../../platform/exit-codes.js'
import { type CommandContext, CommandError } from '../command.js'

/**
 * The probe timeout, long enough for a member on another continent. A closed port fails
 * immediately.
 */
const probeTimeoutMs = 1000

/**
 * Compares the cluster IDs of the endpoints of `otherCluster`, or of the current cluster.
 * @throws CommandError if they differ; the message lists the cluster of each endpoint
 */
export async function requireSingleCluster(
  ctx: CommandContext,
  otherCluster?: OtherCluster,
): Promise<void> {
  const endpoints =
    otherCluster === undefined
      ? await ctx.endpoints()
      : await (await import('./other-cluster.js')).clusterEndpoints(ctx, otherCluster)
  if (endpoints.length < 2) return
  const { queryEndpoint, detectMixedClusters } = await import(
    '../../../connection/diagnosis/cluster-view.js'
  )
  const open = (overrides: Partial<ConnectOptions>): Promise<Connection> =>
    otherCluster === undefined ? ctx.connect(overrides) : ctx.connectTo(otherCluster, overrides)
  const probeDeps = { open, clock: ctx.clock, timeoutMs: probeTimeoutMs }
  const clusterMismatch = detectMixedClusters(
    await Promise.all(endpoints.map((endpoint) => queryEndpoint(endpoint, probeDeps))),
  )
  if (clusterMismatch === undefined) return
  const { cause } = (await import('../../../connection/diagnosis/diagnosis.js')).diagnose(
    clusterMismatch,
  )
  throw new CommandError(`nothing was changed: ${cause}`, { exitCode: ExitCode.failure })
}

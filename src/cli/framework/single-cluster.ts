// one-cluster.ts: keeps changes out of a mix. --endpoints may name two clusters by mistake, and the
// parts of a change would go to whichever answers. The ids are compared before the first write.
// A single put, del or txn stays one call: it cannot fall apart.
import type { Connection, ConnectOptions } from '../../connection/connect.js'
import type { OtherCluster } from '../../data/keyspace/source-spec.js'
import { type CommandContext, CommandError } from './command.js'

/** For a member on the other side of the world. A closed port takes no time. */
const probeTimeoutMs = 1000

/** @throws CommandError, before anything is written, that says where each endpoint belongs */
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
    '../../connection/diagnosis/cluster-view.js'
  )
  const open = (overrides: Partial<ConnectOptions>): Promise<Connection> =>
    otherCluster === undefined ? ctx.connect(overrides) : ctx.connectTo(otherCluster, overrides)
  const probeDeps = { open, clock: ctx.clock, timeoutMs: probeTimeoutMs }
  const clusterMismatch = detectMixedClusters(
    await Promise.all(endpoints.map((endpoint) => queryEndpoint(endpoint, probeDeps))),
  )
  if (clusterMismatch === undefined) return
  const { cause } = (await import('../../connection/diagnosis/diagnosis.js')).diagnose(
    clusterMismatch,
  )
  throw new CommandError(`nothing was changed: ${cause}`, { exitCode: 1 })
}

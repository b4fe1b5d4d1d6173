// This module checks that all endpoints have the same keys before a plan or a mirror starts. Equal
// cluster IDs do not show that. Other changes compare only the IDs, because they are how a member
// with wrong data is replaced.

import { isKineHeader } from '../../../connection/known-server.js'
import type { EndpointCluster } from '../../../connection/single-cluster-channel.js'
import { type CommandContext, CommandError } from '../command.js'
import { memberTimeoutMs } from './member-timeout.js'
import { probeTimeout, requireSingleCluster } from './single-cluster.js'

/** @throws CommandError if the endpoints belong to different clusters, or their data differs */
export async function requireSingleKeyspace(ctx: CommandContext): Promise<void> {
  const probes = await requireSingleCluster(ctx)
  // Only a voting member that has a leader serves linearizable reads, and kine reports no leader.
  const readable = probes.filter(
    ({ status }) =>
      status?.isLearner === false && (status.leader !== '0' || isKineHeader(status.header)),
  )
  const problem = await describeEqualIds(ctx, readable)
  if (problem !== undefined) throw new CommandError(`nothing was changed: ${problem}`)
}

/** Names two endpoints that belong to different clusters although their cluster IDs are equal. */
async function describeEqualIds(ctx: CommandContext, [first, ...others]: EndpointCluster[]) {
  if (first === undefined || others.length === 0) return undefined
  const { reachSameCluster } = await import('../../../data/keyspace/sources/cluster-identity.js')
  const timeoutMs = memberTimeoutMs(ctx, probeTimeout)
  const open = ({ endpoint }: EndpointCluster) =>
    ctx.connect({ endpoints: [endpoint], dialTimeoutMs: timeoutMs })
  const reference = await open(first).catch(() => undefined)
  if (reference === undefined) return undefined
  const isSame = async (other: EndpointCluster): Promise<boolean> => {
    const connection = await open(other)
    const call = { deadlineMs: timeoutMs }
    return reachSameCluster([reference, connection], call).finally(() => connection.close())
  }
  const results = await Promise.all(others.map((other) => isSame(other).catch(() => true)))
  await reference.close()
  const separate = others[results.indexOf(false)]
  const problem = 'have the same cluster ID, but different data or members; use only one of them'
  return separate && `the endpoints ${first.endpoint} and ${separate.endpoint} ${problem}`
}

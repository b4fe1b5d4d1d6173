// This module checks that all endpoints have the same keys before a plan or a mirror starts. Equal
// cluster IDs do not show that. Other changes compare only the IDs, because they are how a member
// with wrong data is replaced.

import type { EndpointCluster } from '../../../connection/channel/single-cluster-channel.js'
import type { Connection } from '../../../connection/connection.js'
import { isKineHeader } from '../../../connection/kine/known-server.js'
import { type CommandContext, CommandError, type ConnectOverrides } from '../../command.js'
import { userNameOf } from './connect-options.js'
import { slowMemberTimeoutMs } from './member-timeout.js'
import { probeTimeout, requireSingleCluster } from './single-cluster.js'

/** @throws CommandError if the endpoints belong to different clusters, or their data differs */
export async function requireSingleKeyspace(ctx: CommandContext): Promise<void> {
  const probes = await requireSingleCluster(ctx)
  // Only a voting member that has a leader serves linearizable reads, and kine reports no leader.
  const readable = probes.filter(({ clusterId, status }) =>
    status === undefined
      ? clusterId !== undefined
      : !status.isLearner && (status.leader !== '0' || isKineHeader(status.header)),
  )
  const problem = await describeEqualIds(ctx, readable)
  if (problem !== undefined) throw new CommandError(`nothing was changed: ${problem}`)
}

/** Names two endpoints that belong to different clusters although their cluster IDs are equal. */
async function describeEqualIds(ctx: CommandContext, probes: readonly EndpointCluster[]) {
  const [first, ...others] = probes
  if (first === undefined || others.length === 0) return undefined
  const { reachSameCluster } = await import('../../../data/keyspace/sources/cluster-identity.js')
  const timeoutMs = slowMemberTimeoutMs(ctx, probeTimeout)
  const open = (overrides: ConnectOverrides) =>
    ctx.connect({ ...overrides, dialTimeoutMs: timeoutMs }).catch(() => undefined)
  // Pinned connections and the command itself share this login. Another cluster gets its own.
  if (userNameOf(ctx.globals)) await (await open({}))?.close()
  const connections = await Promise.all(
    probes.map(({ endpoint }) => open({ endpoints: [endpoint], isPinned: true })),
  )
  const [reference, ...rest] = connections
  const isSame = async (other: Connection | undefined): Promise<boolean> =>
    reference === undefined ||
    other === undefined ||
    reachSameCluster([reference, other], { deadlineMs: timeoutMs }).catch(() => true)
  const results = await Promise.all(rest.map(isSame))
  await Promise.all(connections.map((connection) => connection?.close()))
  const separate = others[results.indexOf(false)]
  const problem = 'have the same cluster ID, but different data or members; use only one of them'
  return separate && `the endpoints ${first.endpoint} and ${separate.endpoint} ${problem}`
}

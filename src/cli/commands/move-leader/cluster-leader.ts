// This module finds the leader for `move-leader --cluster`. It connects to no other member than
// the leader, so a member that is down costs no time.

import type { ReachedMember } from '../../../connection/reach-member.js'
import { EtcdError } from '../../../protocol/etcd/rpc-errors.js'
import type { CommandContext } from '../../command.js'
import { connectToMember, listMemberEndpoints } from '../../runtime/cluster/member-endpoints.js'

interface ReachedLeader extends ReachedMember {
  /** The ID in decimal. */
  readonly leaderId: string
}

/** Returns undefined if the member list has no URL of the leader, as behind a gRPC proxy. */
export async function connectToLeader(ctx: CommandContext): Promise<ReachedLeader | undefined> {
  // The list comes first, because its linearizable read waits for an election to end.
  const listed = await listMemberEndpoints(ctx)
  const { maintenance } = await ctx.connect()
  const { leader: leaderId } = await maintenance.status(ctx.commandTimeout())
  if (leaderId === '0') throw new EtcdError('noLeader')
  const urls = listed.filter(({ target }) => target?.member.ID === leaderId)
  const target = urls[0]?.target
  if (target === undefined) return undefined
  // Any URL of the leader will do, and so will an endpoint that leads to it.
  const member = { ID: leaderId, clientURLs: urls.map(({ endpoint }) => endpoint) }
  const endpoints = await ctx.endpoints()
  return { ...(await connectToMember(ctx, { ...target, member, endpoints })), leaderId }
}

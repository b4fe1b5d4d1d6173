// This module reads the member list for a decision that a stale list would make wrong.

import { servesRead } from '../../../connection/diagnosis/read-check.js'
import { isTransientFailure } from '../../../connection/failure-rules.js'
import type { MemberListResponse } from '../../../protocol/etcd/gen/rpc.js'
import { type CommandContext, CommandError } from '../../command.js'
import { refuseProxyList } from './grpc-proxy.js'

/** Returns the list, and whether it is known to include every change that has been committed. */
export async function readMembers(ctx: CommandContext) {
  const connection = await ctx.connect()
  const list = (options: { linearizable: boolean }) =>
    connection.cluster.memberList(options, ctx.commandTimeout())
  // This request also fails for an unreachable endpoint, which the read would take for no quorum.
  refuseProxyList(await list({ linearizable: false }))
  // etcd 3.4 ignores `linearizable` in a request for the list, but a read makes it catch up.
  const call = { ...ctx.commandTimeout(), signal: ctx.signal }
  try {
    if (await servesRead(connection, call))
      return { ...(await list({ linearizable: true })), isCurrent: true }
  } catch (error) {
    // A concurrent run may have cost the quorum between the two requests.
    if (!isTransientFailure(error)) throw error
  }
  return { ...(await list({ linearizable: false })), isCurrent: false }
}

/** Like `readMembers`, but throws unless the list is current. */
export async function readCurrentMembers(ctx: CommandContext): Promise<MemberListResponse> {
  const { header, members, isCurrent } = await readMembers(ctx)
  if (!isCurrent) throw staleListError()
  return { header, members }
}

export function staleListError(): CommandError {
  const cause = 'the endpoint serves no linearizable read, so its member list may be out of date'
  return new CommandError(`nothing was changed: ${cause}; check that the cluster has a quorum`)
}

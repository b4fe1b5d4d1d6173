// This module removes a member. A member of etcd that receives the request for its own removal can
// stop before it has responded, so the member list then decides whether the command has succeeded.

import type { Connection } from '../../../connection/connect.js'
import { isOutcomeUnknown } from '../../../connection/errors.js'
import { pause } from '../../../platform/time/pause.js'
import type { MemberRemoveResponse } from '../../../protocol/etcd/gen/rpc.js'
import { isEtcdError } from '../../../protocol/etcd/rpc-errors.js'
import type { CommandContext } from '../../framework/command.js'
import { isProxyList } from './grpc-proxy.js'
import type { ResolvedMember } from './member-ref.js'

/** A member of etcd 3.4 responds with its own list, which is out of date while it stops. */
const listAttemptsMax = 20
const listIntervalMs = 100

/** The limit of one attempt. The only endpoint may be the member that has stopped. */
const listTimeoutMs = 5000

export async function removeMember(
  ctx: CommandContext,
  { memberId, isListed }: ResolvedMember,
): Promise<MemberRemoveResponse> {
  const budget = ctx.startCommandTimeout()
  const connection = await ctx.connect()
  try {
    return await connection.cluster.memberRemove({ ID: memberId }, budget())
  } catch (error) {
    // A mistyped ID is also missing from the list, so a lost response alone shows nothing.
    if (!isEtcdError(error, 'stopped') && !(isListed && isOutcomeUnknown(error))) throw error
    const list = await waitForListWithout(connection, memberId, budget)
    if (list === undefined) throw error
    return list
  }
}

/** Returns undefined if the member stays in the list, or if the list cannot be read. */
async function waitForListWithout(
  connection: Connection,
  memberId: string,
  budget: () => { deadlineMs: number },
): Promise<MemberRemoveResponse | undefined> {
  for (let attempt = 0; attempt < listAttemptsMax && budget().deadlineMs > 0; attempt++) {
    const deadlineMs = Math.min(budget().deadlineMs, listTimeoutMs)
    const list = await connection.cluster
      .memberList({ linearizable: true }, { deadlineMs })
      .catch(() => undefined)
    if (list === undefined || isProxyList(list)) break
    if (!list.members.some(({ ID }) => ID === memberId)) return list
    await pause(connection, listIntervalMs)
  }
  return undefined
}

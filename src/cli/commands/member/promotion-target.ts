// This module chooses the member that receives a promotion. A follower forwards the request to
// the leader with its token, so the name in a client certificate is lost. A follower of etcd 3.4
// also omits the token.

import { isAuthEnabled } from '../../../connection/auth/auth-status.js'
import type { Connection } from '../../../connection/connection.js'
import { NoRouteError } from '../../../connection/reach-member.js'
import { type CommandContext, CommandError } from '../../command.js'
import { connectToMember, listMemberEndpoints } from '../../runtime/cluster/member-endpoints.js'

/**
 * Connects to the leader if only the leader can promote, and otherwise to any endpoint.
 * @throws CommandError if the leader is needed, and no endpoint leads to it alone
 */
export async function connectForPromotion(ctx: CommandContext): Promise<Connection> {
  const connection = await ctx.connect()
  const budget = ctx.startCommandTimeout()
  const { version, leader } = await connection.maintenance.status(budget())
  const usesCertificateName = Boolean(ctx.globals.cert) && connection.userName === undefined
  const losesUser = usesCertificateName || version.startsWith('3.4.')
  if (!losesUser || !(await isAuthEnabled(connection.auth, budget()))) return connection
  const listed = await listMemberEndpoints(ctx)
  const target = listed.find((it) => it.target?.member.ID === leader)?.target
  if (target === undefined) return connection
  try {
    return (await connectToMember(ctx, target)).connection
  } catch (error) {
    if (!(error instanceof NoRouteError)) throw error
    const rule = 'a follower would forward the promotion without the user, so it needs the leader'
    throw new CommandError(`nothing was changed: ${rule}: ${error.message}`, { cause: error })
  }
}

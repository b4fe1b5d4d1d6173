// `user list` prints the users. The list has only names, so the roles cost a request for each user.

import type { CallOptions } from '../../../connection/contracts/calls.js'
import { fetchEach } from '../../../connection/fetch-each.js'
import { isEtcdError } from '../../../protocol/etcd/rpc-errors.js'
import type { CommandContext } from '../../command.js'
import { fetchTableDetails } from '../../runtime/terminal/table-details.js'

export async function listUsers(ctx: CommandContext): Promise<void> {
  const { auth } = await ctx.connect()
  const response = await auth.userList(ctx.commandTimeout())
  const fetchRoles = (callOptions: () => CallOptions) =>
    fetchEach(response.users, async (name) => {
      try {
        return (await auth.userGet({ name }, callOptions())).roles
      } catch (error) {
        // A user who was deleted after the list was read has no roles.
        if (isEtcdError(error, 'userNotFound')) return []
        throw error
      }
    })
  let roles = await fetchTableDetails(ctx, 'the roles', fetchRoles)
  const showsRoles = roles !== undefined
  if ((await ctx.out.namedColumns()).has('roles')) roles ??= await fetchRoles(ctx.commandTimeout)
  await ctx.out.print({ kind: 'userList', response, roles, showsRoles })
}

// This module finds the access that `role grant-permission` takes away. etcd keeps one permission
// for a range, so granting `write` after `read` removes `read`.

import { root } from '../../../data/access/access-state.js'
import type { Permission } from '../../../protocol/etcd/gen/auth.js'
import { buildPermittedKeys } from '../../../storage/auth/permission-range.js'
import type { CommandContext } from '../../command.js'
import { lookupOptions } from '../cluster/caller.js'
import { describeRange, grantArgs } from '../suggested/range-notation.js'
import { formatSuggestedCommand, quoteForLocalShell } from '../suggested/suggested-command.js'

/** Returns the warning for a grant that has yet to be sent, or undefined if it removes nothing. */
export async function describeLoss(ctx: CommandContext, role: string, granted: Permission) {
  if (role === root) return undefined
  const { auth } = await ctx.connect()
  // The grant itself reports a missing role or a lack of access.
  const { perm } = await auth.roleGet({ role }, lookupOptions).catch(() => ({ perm: [] }))
  // etcd considers only the first permission that starts at the key.
  const replaced = perm.find(({ key }) => key.equals(granted.key))
  if (!replaced?.range_end.equals(granted.range_end)) return undefined
  const before = buildPermittedKeys([replaced])
  const after = buildPermittedKeys([...perm.filter((it) => it !== replaced), granted])
  const { key, range_end: end } = granted
  const lost = (['read', 'write'] as const).find(
    (access) => before[access].covers(key, end) && !after[access].covers(key, end),
  )
  if (lost === undefined) return undefined
  return {
    text:
      `role ${quoteForLocalShell(role)} has lost its ${lost} permission for ` +
      `${describeRange(granted)}, because a grant replaces the previous one; to allow both, run`,
    command: formatSuggestedCommand(grantArgs(role, { type: 'readwrite', range: granted }), ctx),
  }
}

// `auth who-can read|write KEY` lists every user and role that has a permission, with the grants
// that provide it. It reads all roles, which requires the root role.

import { isAuthEnabled } from '../../../connection/auth/auth-status.js'
import { effectiveRoles } from '../../../data/access/access-state.js'
import { findCoveringGrants, type RoleGrant } from '../../../data/access/covering-grants.js'
import type { Permission } from '../../../protocol/etcd/gen/auth.js'
import { openEnd } from '../../../protocol/etcd/key-order.js'
import { type CommandContext, defineCommand } from '../../command.js'
import type { Column } from '../../output/columns/column.js'
import { isPrefixPermission, permissionName } from '../../output/formats/response-text.js'
import { displayText } from '../../output/text/display-text.js'
import {
  createPermissionQueryParser,
  declarePermissionArgs,
  type PermissionQuery,
} from './can-i.js'

interface AccessRow {
  /** The user name, which is absent for a role that no user has. */
  user?: string
  role: string
  grants: string
}

const columns: readonly Column<AccessRow>[] = [
  { name: 'user', isLeftAligned: true, value: ({ user }) => user },
  { name: 'role', isLeftAligned: true, value: ({ role }) => role },
  { name: 'grants', isLeftAligned: true, value: ({ grants }) => grants },
]

async function findAccessRows(ctx: CommandContext, query: PermissionQuery) {
  const { auth } = await ctx.connect()
  const budget = ctx.startCommandTimeout()
  if ((await isAuthEnabled(auth, budget())) === false)
    ctx.mistake('authentication is disabled, so every client has access, not only those listed')
  const stored = new Map<string, readonly Permission[]>()
  for (const role of (await auth.roleList(budget())).roles)
    stored.set(role, (await auth.roleGet({ role }, budget())).perm)
  const users = new Map<string, readonly string[]>()
  for (const name of (await auth.userList(budget())).users)
    users.set(name, (await auth.userGet({ name }, budget())).roles)
  const assignedRoles = new Set([...users.values()].flat())
  const roles = effectiveRoles(stored, [...assignedRoles])
  const rows: AccessRow[] = []
  for (const [user, names] of users) {
    const coveringGrants = findCoveringGrants(roles, names, query)
    if (coveringGrants !== undefined) rows.push(toRow(coveringGrants, user))
  }
  for (const role of roles.keys()) {
    const coveringGrants = assignedRoles.has(role)
      ? undefined
      : findCoveringGrants(roles, [role], query)
    if (coveringGrants !== undefined) rows.push(toRow(coveringGrants))
  }
  return rows
}

function toRow(coveringGrants: readonly RoleGrant[], user?: string): AccessRow {
  const role = [...new Set(coveringGrants.map((grant) => grant.role))].join(', ')
  const grants = coveringGrants.map(({ permission }) => formatPermission(permission)).join(', ')
  return { ...(user !== undefined && { user }), role, grants }
}

/** Formats a permission as the arguments of `role grant-permission`. */
function formatPermission(permission: Permission): string {
  const { permType, key, range_end: end } = permission
  const kind = permissionName(permType).toLowerCase()
  if (key.length <= 1 && end.equals(openEnd) && (key[0] ?? 0) === 0) return `${kind} of all keys`
  const args = [kind, displayText(key)]
  if (end.equals(openEnd)) args.push('--from-key')
  else if (end.length > 0) args.push(isPrefixPermission(permission) ? '--prefix' : displayText(end))
  return args.join(' ')
}

export const whoCanCommand = defineCommand({
  declareArgs: declarePermissionArgs,
  options: createPermissionQueryParser('who-can'),
  formats: 'rows',
  rows: { columns },
  async run(ctx, options) {
    const rows = await findAccessRows(ctx, options)
    await ctx.out.printRows(columns, [rows], (out, { user, role, grants }) => {
      // Scripts read the label `no user`, so only a terminal gets the clearer one.
      const unassigned = ctx.out.isTerminal
        ? `role ${role} (not granted to any user)`
        : `no user, role ${role}`
      out.text(`${user === undefined ? unassigned : `user ${user}, role ${role}`}: ${grants}\n`)
    })
  },
})

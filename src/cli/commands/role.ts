// role add|delete|get|list|grant-permission|revoke-permission: named sets of permissions on keys.

import { fromKeyRange, type KeyRange, openEnd, prefixRange } from '../../connection/key-range.js'
import { Permission_Type } from '../../protocol/etcd/gen/auth.js'
import { bytes, defineGroup, subcommand, UsageError } from '../framework/context.js'
import { refuseMix } from '../framework/one-cluster.js'
import { type RangeWords, withRange } from '../framework/ranges.js'
import { nameArgument, textArgument } from '../framework/text-argument.js'

export interface RoleOptions {
  role: string
}

function roleOptions(word: string) {
  return (_flags: unknown, args: readonly string[]): RoleOptions => ({
    role: nameArgument(args, `role ${word} command requires role name as its argument`),
  })
}

const permissionTypes: ReadonlyMap<string, Permission_Type> = new Map([
  ['read', Permission_Type.READ],
  ['write', Permission_Type.WRITE],
  ['readwrite', Permission_Type.READWRITE],
])

/** Further positionals are ignored, as etcdctl ignores them. */
export function grantPermissionOptions(flags: RangeWords, args: readonly string[]) {
  const [role, type, key, end] = args
  if (role === undefined || type === undefined || key === undefined) {
    const words = 'role name, permission type, and key [endkey]'
    throw new UsageError(`role grant command requires ${words} as its argument`)
  }
  const permType = permissionTypes.get(type.toLowerCase())
  if (permType === undefined) throw new UsageError(`invalid permission type: ${type}`)
  return { role: textArgument(role), permType, range: permissionRange(flags, key, end) }
}

export function revokePermissionOptions(flags: RangeWords, args: readonly string[]) {
  const [role, key, end] = args
  if (role === undefined || key === undefined) {
    const words = 'role name and key [endkey]'
    throw new UsageError(`role revoke-permission command requires ${words} as its argument`)
  }
  const range = permissionRange(flags, key, end)
  // For the answer, which names the key as it was typed.
  const typedKey = bytes(key)
  return { role: textArgument(role), range, typedKey }
}

/** The empty key is not a key: the range begins at the first one that is, NUL. */
function permissionRange(flags: RangeWords, key: string, end: string | undefined): KeyRange {
  const { prefix, fromKey } = flags
  if (end !== undefined && (prefix || fromKey)) {
    const flag = prefix ? '--prefix' : '--from-key'
    throw new UsageError(`unexpected endkey argument with ${flag} flag`)
  }
  if (prefix && fromKey) {
    throw new UsageError('--from-key and --prefix flags are mutually exclusive')
  }
  if (prefix) return prefixRange(bytes(key))
  if (fromKey) return fromKeyRange(bytes(key))
  return { key: key === '' ? openEnd : bytes(key), range_end: bytes(end ?? '') }
}

export const roleCommand = defineGroup({
  add: subcommand('Creates a role', {
    words: (command) => command.argument('<role name>'),
    options: roleOptions('add'),
    async run(ctx, { role }) {
      await refuseMix(ctx)
      const { auth } = await ctx.connect()
      const response = await auth.roleAdd({ name: role }, ctx.commandBudget()())
      await ctx.print({ kind: 'roleAdd', role, response })
    },
  }),
  delete: subcommand('Deletes a role', {
    words: (command) => command.argument('<role name>'),
    options: roleOptions('delete'),
    async run(ctx, { role }) {
      await refuseMix(ctx)
      const { auth } = await ctx.connect()
      const response = await auth.roleDelete({ role }, ctx.commandBudget()())
      await ctx.print({ kind: 'roleDelete', role, response })
    },
  }),
  get: subcommand('Prints what a role allows', {
    words: (command) => command.argument('<role name>'),
    options: roleOptions('get'),
    async run(ctx, { role }) {
      const { auth } = await ctx.connect()
      const response = await auth.roleGet({ role }, ctx.commandBudget()())
      await ctx.print({ kind: 'roleGet', role, response })
    },
  }),
  'grant-permission': subcommand('Allows a role to read or write a key, or a range of keys', {
    words: (command) =>
      withRange(command.argument('<role name>').argument('<permission type>'), '[endkey]'),
    options: grantPermissionOptions,
    async run(ctx, { role, permType, range }) {
      await refuseMix(ctx)
      const { auth } = await ctx.connect()
      const request = { name: role, perm: { permType, ...range } }
      const response = await auth.roleGrantPermission(request, ctx.commandBudget()())
      await ctx.print({ kind: 'roleGrantPermission', role, response })
    },
  }),
  list: subcommand('Prints the names of all roles', {
    options(_flags, args): undefined {
      if (args.length > 0) throw new UsageError('role list command requires no arguments')
    },
    async run(ctx) {
      const { auth } = await ctx.connect()
      await ctx.print({ kind: 'roleList', response: await auth.roleList(ctx.commandBudget()()) })
    },
  }),
  'revoke-permission': subcommand('Removes a permission from a role', {
    words: (command) => withRange(command.argument('<role name>'), '[endkey]'),
    options: revokePermissionOptions,
    async run(ctx, { role, range, typedKey: key }) {
      await refuseMix(ctx)
      const { auth } = await ctx.connect()
      const response = await auth.roleRevokePermission({ role, ...range }, ctx.commandBudget()())
      const rangeEnd = range.range_end
      await ctx.print({ kind: 'roleRevokePermission', role, key, rangeEnd, response })
    },
  }),
})

// `tsctl role` manages roles, which are named sets of permissions on keys.

import { Permission_Type } from '../../protocol/etcd/gen/auth.js'
import { openEnd } from '../../protocol/etcd/key-order.js'
import { fromKeyRange, type KeyRange, prefixRange } from '../../protocol/etcd/key-range.js'
import { argToBytes, defineGroup, etcdctl, refuseArgs, subcommand, UsageError } from '../command.js'
import { requireNameArg, requireUtf8 } from '../command-line/arguments/text-argument.js'
import { declareRangeArgs, type RangeFlags } from '../command-line/flags/range-flags.js'
import { requireSingleCluster } from '../runtime/cluster/single-cluster.js'

export interface RoleOptions {
  role: string
}

function createRoleOptionsParser(commandName: string) {
  return (_flags: unknown, args: readonly string[]): RoleOptions => ({
    role: requireNameArg(args, `role ${commandName} command requires role name as its argument`),
  })
}

const permissionTypes: ReadonlyMap<string, Permission_Type> = new Map([
  ['read', Permission_Type.READ],
  ['write', Permission_Type.WRITE],
  ['readwrite', Permission_Type.READWRITE],
])

/** Parses the arguments of `role grant-permission`. etcdctl ignores extra arguments. */
export function parseGrantPermissionOptions(flags: RangeFlags, args: readonly string[]) {
  const [role, type, key, end] = args
  if (role === undefined || type === undefined || key === undefined) {
    const expectedArgs = 'role name, permission type, and key [endkey]'
    throw new UsageError(`role grant command requires ${expectedArgs} as its argument`)
  }
  const permType = permissionTypes.get(type.toLowerCase())
  if (permType === undefined) {
    const hint = `the permission types are ${[...permissionTypes.keys()].join(', ')}`
    throw new UsageError(`invalid permission type: ${type}`, 'invalidArguments', hint)
  }
  return { role: requireUtf8(role), permType, range: parsePermissionRange(flags, key, end) }
}

export function parseRevokePermissionOptions(flags: RangeFlags, args: readonly string[]) {
  const [role, key, end] = args
  if (role === undefined || key === undefined) {
    const expectedArgs = 'role name and key [endkey]'
    throw new UsageError(`role revoke-permission command requires ${expectedArgs} as its argument`)
  }
  const range = parsePermissionRange(flags, key, end)
  // The output shows the key exactly as the user typed it.
  const typedKey = argToBytes(key)
  return { role: requireUtf8(role), range, typedKey }
}

/**
 * Returns the key range of a permission. etcd does not accept an empty key, so an empty argument is
 * replaced with the smallest valid key, a NUL byte (`openEnd`).
 */
function parsePermissionRange(flags: RangeFlags, key: string, end: string | undefined): KeyRange {
  const { prefix, fromKey } = flags
  if (end !== undefined && (prefix || fromKey)) {
    const flag = prefix ? '--prefix' : '--from-key'
    throw new UsageError(`unexpected endkey argument with ${flag} flag`)
  }
  if (prefix && fromKey) {
    throw new UsageError('--from-key and --prefix flags are mutually exclusive')
  }
  if (prefix) return prefixRange(argToBytes(key))
  if (fromKey) return fromKeyRange(argToBytes(key))
  return { key: key === '' ? openEnd : argToBytes(key), range_end: argToBytes(end ?? '') }
}

export const roleCommand = defineGroup({
  add: subcommand('Creates a role', {
    origin: etcdctl(),
    declareArgs: (command) => command.argument('<role name>'),
    options: createRoleOptionsParser('add'),
    outcome: { kind: 'roleAdd' },
    async run(ctx, { role }) {
      await requireSingleCluster(ctx)
      const { auth } = await ctx.connect()
      const response = await auth.roleAdd({ name: role }, ctx.commandTimeout())
      await ctx.out.print({ kind: 'roleAdd', role, response })
    },
  }),
  delete: subcommand('Deletes a role', {
    origin: etcdctl(),
    declareArgs: (command) => command.argument('<role name>'),
    options: createRoleOptionsParser('delete'),
    outcome: { kind: 'roleDelete' },
    async run(ctx, { role }) {
      await requireSingleCluster(ctx)
      const { auth } = await ctx.connect()
      const response = await auth.roleDelete({ role }, ctx.commandTimeout())
      await ctx.out.print({ kind: 'roleDelete', role, response })
    },
  }),
  get: subcommand('Prints the permissions of a role', {
    origin: etcdctl(),
    declareArgs: (command) => command.argument('<role name>'),
    options: createRoleOptionsParser('get'),
    rows: { kind: 'roleGet', isSimpleText: true },
    async run(ctx, { role }) {
      const { auth } = await ctx.connect()
      const response = await auth.roleGet({ role }, ctx.commandTimeout())
      await ctx.out.print({ kind: 'roleGet', role, response })
    },
  }),
  'grant-permission': subcommand('Allows a role to read or write a key, or a range of keys', {
    origin: etcdctl('from-key', 'prefix'),
    declareArgs: (command) =>
      declareRangeArgs(
        command.argument('<role name>').argument('<permission type>', [...permissionTypes.keys()]),
        '[endkey]',
      ),
    options: parseGrantPermissionOptions,
    effect: 'grant',
    outcome: { kind: 'roleGrantPermission' },
    async run(ctx, { role, permType, range }) {
      await requireSingleCluster(ctx)
      const { auth } = await ctx.connect()
      const request = { name: role, perm: { permType, ...range } }
      // A script does not wait for the lookup.
      const hints = ctx.audience.gets('remedy')
        ? await import('../runtime/guards/replaced-permission.js')
        : undefined
      const loss = await hints?.describeLoss(ctx, role, request.perm)
      const response = await auth.roleGrantPermission(request, ctx.commandTimeout())
      await ctx.out.print({ kind: 'roleGrantPermission', role, response })
      if (loss !== undefined) ctx.warning(loss.text, loss.command)
    },
  }),
  list: subcommand('Prints the names of all roles', {
    origin: etcdctl(),
    options: refuseArgs('role list command requires no arguments'),
    rows: { kind: 'roleList' },
    async run(ctx) {
      const { auth } = await ctx.connect()
      await ctx.out.print({
        kind: 'roleList',
        response: await auth.roleList(ctx.commandTimeout()),
      })
    },
  }),
  'revoke-permission': subcommand('Removes a permission from a role', {
    origin: etcdctl('from-key', 'prefix'),
    declareArgs: (command) => declareRangeArgs(command.argument('<role name>'), '[endkey]'),
    options: parseRevokePermissionOptions,
    effect: 'revoke',
    outcome: { kind: 'roleRevokePermission' },
    async run(ctx, { role, range, typedKey: key }) {
      await requireSingleCluster(ctx)
      const { auth } = await ctx.connect()
      const response = await auth.roleRevokePermission({ role, ...range }, ctx.commandTimeout())
      const rangeEnd = range.range_end
      await ctx.out.print({ kind: 'roleRevokePermission', role, key, rangeEnd, response })
    },
  }),
})

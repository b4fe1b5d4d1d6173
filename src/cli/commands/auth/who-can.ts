// who-can.ts: auth who-can read|write KEY: every user and role that may, and by which grants. The
// roles are read, which only root and members of the role root may ask for.

import { type KeyRange, openEnd } from '../../../connection/key-range.js'
import { type Permission, Permission_Type } from '../../../protocol/etcd/gen/auth.js'
import { type CommandContext, defineCommand } from '../../framework/context.js'
import { isPrefix, permissionsOf } from '../../output/answer-parts.js'
import type { Column } from '../../output/column.js'
import { shownText } from '../../output/shown-text.js'
import { type PermissionQuestion, permissionQuestion, questionWords } from './can-i.js'

interface Row {
  /** Absent for a role that no user has. */
  user?: string
  role: string
  grants: string
}

const columns: readonly Column<Row>[] = [
  { name: 'user', isLeft: true, value: ({ user }) => user },
  { name: 'role', isLeft: true, value: ({ role }) => role },
  { name: 'grants', isLeft: true, value: ({ grants }) => grants },
]

interface Grant {
  role: string
  permission: Permission
}

async function allowed(ctx: CommandContext, { operation, range }: PermissionQuestion) {
  const { auth } = await ctx.connect()
  const budget = ctx.commandBudget()
  const wanted = Permission_Type[operation === 'read' ? 'READ' : 'WRITE']
  const { enabled } = await auth.authStatus(budget())
  if (!enabled)
    ctx.warn('authentication is disabled, so everybody may; if it were enabled, these could:\n')
  const grants = new Map<string, readonly Grant[]>()
  for (const role of (await auth.roleList(budget())).roles) {
    const permissions = permissionsOf(role, await auth.roleGet({ role }, budget()))
    const fitting = permissions.filter(({ permType }) => {
      return permType === wanted || permType === Permission_Type.READWRITE
    })
    grants.set(
      role,
      fitting.map((permission) => ({ role, permission })),
    )
  }
  const rows: Row[] = []
  const used = new Set<string>()
  for (const name of (await auth.userList(budget())).users) {
    const { roles } = await auth.userGet({ name }, budget())
    for (const role of roles) used.add(role)
    const covering = cover(
      range,
      roles.flatMap((role) => grants.get(role) ?? []),
    )
    if (covering !== undefined) rows.push(rowOf(covering, name))
  }
  for (const [role, own] of grants) {
    const covering = used.has(role) ? undefined : cover(range, own)
    if (covering !== undefined) rows.push(rowOf(covering))
  }
  return rows
}

/** The fewest grants that cover the range, from left to right; undefined: some of it has none. */
function cover(range: KeyRange, grants: readonly Grant[]): readonly Grant[] | undefined {
  const covering: Grant[] = []
  const end = endOf(range)
  let at: Buffer | undefined = range.key.equals(openEnd) ? Buffer.alloc(0) : range.key
  while (at !== undefined && (end === undefined || Buffer.compare(at, end) < 0)) {
    const from: Buffer = at
    const reaching = grants.filter(({ permission }) => isInside(from, permission))
    const best = reaching.reduce<Grant | undefined>(
      (far, next) => (far && isFurther(far, next) ? far : next),
      undefined,
    )
    if (best === undefined) return undefined
    covering.push(best)
    at = endOf(best.permission)
  }
  return covering
}

/** Exclusive; undefined: there is none. */
function endOf({ key, range_end: end }: KeyRange): Buffer | undefined {
  if (end.length === 0) return Buffer.concat([key, openEnd])
  return end.equals(openEnd) ? undefined : end
}

function isInside(key: Buffer, permission: Permission): boolean {
  const end = endOf(permission)
  const begin = permission.key.equals(openEnd) ? Buffer.alloc(0) : permission.key
  return Buffer.compare(begin, key) <= 0 && (end === undefined || Buffer.compare(key, end) < 0)
}

function isFurther(one: Grant, other: Grant): boolean {
  const [end, otherEnd] = [endOf(one.permission), endOf(other.permission)]
  return end === undefined || (otherEnd !== undefined && Buffer.compare(end, otherEnd) >= 0)
}

function rowOf(covering: readonly Grant[], user?: string): Row {
  const role = [...new Set(covering.map((grant) => grant.role))].join(', ')
  const grants = covering.map(({ permission }) => grantText(permission)).join(', ')
  return { ...(user !== undefined && { user }), role, grants }
}

const kinds = { 0: 'read', 1: 'write', 2: 'readwrite' } as const

/** As `role grant-permission` takes it. */
function grantText(permission: Permission): string {
  const { permType, key, range_end: end } = permission
  const kind = kinds[permType as keyof typeof kinds]
  if (key.length <= 1 && end.equals(openEnd) && (key[0] ?? 0) === 0) return `${kind} of all keys`
  const words = [kind, shownText(key)]
  if (end.equals(openEnd)) words.push('--from-key')
  else if (end.length > 0) words.push(isPrefix(permission) ? '--prefix' : shownText(end))
  return words.join(' ')
}

export const whoCanCommand = defineCommand({
  words: questionWords,
  options: permissionQuestion('who-can'),
  async run(ctx, options) {
    const rows = await allowed(ctx, options)
    await ctx.printRows(columns, [rows], (out, { user, role, grants }) => {
      const who = user === undefined ? 'no user' : `user ${user}`
      out.text(`${who}, role ${role}: ${grants}\n`)
    })
    if (rows.length === 0 && ctx.stderr.isTTY) ctx.warn('nobody may\n')
  },
})

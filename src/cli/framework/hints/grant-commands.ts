// This module formats the commands that give a user access to keys. They can be repeated: a command
// that adds an existing user or role fails, but the later ones do not depend on its success.

import { formatCommandLines, type Observation } from '../../../connection/diagnosis/diagnosis.js'
import { isEtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { findCaller, readCertificateUser } from '../cluster/caller.js'
import type { CommandContext } from '../command.js'
import {
  type ClusterSettings,
  formatSuggestedCommand,
  quoteForLocalShell,
  type SuggestedArg,
  settingsAsUser,
} from './suggested-command.js'

export const rootCommand = (ctx: ClusterSettings, args: readonly SuggestedArg[] = []): string =>
  formatSuggestedCommand(args, settingsAsUser('root', ctx))

/** Returns the commands that grant `permission` to a user through a role of the same name. */
export function grantThroughOwnRole(
  ctx: ClusterSettings,
  { user, isMissing }: { user: string; isMissing: boolean },
  permission: readonly SuggestedArg[],
): string {
  const commands = [
    // A login with a password fails earlier, so a missing user is always that of a certificate.
    ...(isMissing ? [['user', 'add', user, '--no-password']] : []),
    ['role', 'add', user],
    ['user', 'grant-role', user, user],
    ['role', 'grant-permission', user, ...permission],
  ]
  return formatCommandLines(commands.map((args) => rootCommand(ctx, args)))
}

/** Adds the commands that grant the missing permission to a "permission denied" symptom. */
export async function withGrantCommands(
  symptom: Observation,
  ctx: CommandContext,
): Promise<Observation> {
  const { kind, key, end } = symptom.facts
  if (symptom.symptom !== 'permissionDenied' || kind === undefined || key === undefined)
    return symptom
  const isOpenEnded = end === '\0'
  const bounds = [key, ...(end === undefined ? [] : [isOpenEnded ? '--from-key' : end])]
  const keys = (isOpenEnded ? [key] : bounds).map(quoteForLocalShell).join(' to ')
  const user = findCaller(ctx, await readCertificateUser(ctx)) ?? ''
  const what = `${kind} permission for ${end === undefined ? keys : `the keys from ${keys}`}`
  const facts = { ...symptom.facts, user, what }
  const grantTo = (role: string, type: string): string =>
    ` ${rootCommand(ctx, ['role', 'grant-permission', role, type, ...bounds])}`
  const { cert, authJwtToken } = ctx.globals
  if (user === '' && cert && authJwtToken.isEmpty)
    return { symptom: 'certificateWithoutUser', facts }
  if (user === '') return { ...symptom, facts: { ...facts, grant: grantTo('ROLE', kind) } }
  const { role, isMissing = false, hasRange } = await fetchAccess(ctx, user, { key, end })
  if (role !== undefined) {
    // A grant replaces the role's permission for the same keys, which must not be lost.
    const grant = grantTo(role, hasRange ? 'readwrite' : kind)
    return { ...symptom, facts: { ...facts, whom: `to all users with the role ${role}`, grant } }
  }
  const grant = grantThroughOwnRole(ctx, { user, isMissing }, [kind, ...bounds])
  return { symptom: isMissing ? 'noSuchUser' : 'noRole', facts: { ...facts, grant } }
}

interface Access {
  readonly isMissing?: boolean
  /** The user's first role. */
  readonly role?: string
  /** Whether that role has a permission for exactly the keys in question. */
  readonly hasRange?: boolean
}

const callOptions = { deadlineMs: 1000 }

/** etcd lets every user read their own roles. */
async function fetchAccess(
  ctx: CommandContext,
  name: string,
  { key, end = '' }: { key: string; end: string | undefined },
): Promise<Access> {
  try {
    const { auth } = await ctx.connect()
    const [role] = (await auth.userGet({ name }, callOptions)).roles
    if (role === undefined) return {}
    const { perm } = await auth.roleGet({ role }, callOptions).catch(() => ({ perm: [] }))
    const isSame = (bytes: Uint8Array, text: string): boolean => Buffer.from(text).equals(bytes)
    return { role, hasRange: perm.some((it) => isSame(it.key, key) && isSame(it.range_end, end)) }
  } catch (error) {
    return { isMissing: isEtcdError(error, 'userNotFound') }
  }
}

// This module advises a user who was denied access to keys. Only root can see who else has a role,
// so the advice grants through a role that is named after the user, and through no other. It
// never grants all keys. The commands can be repeated: one that adds an existing user or
// role fails, but the later ones do not depend on its success.

import { formatCommandLines, type Observation } from '../../connection/diagnosis/diagnosis.js'
import { fetchOwnRoles, permittedKeysOf } from '../../data/keyspace/sources/permitted-ranges.js'
import type { Permission } from '../../protocol/etcd/gen/auth.js'
import { isOpenEnd, openEnd } from '../../protocol/etcd/key-order.js'
import { type KeyRange, prefixRange } from '../../protocol/etcd/key-range.js'
import { isEtcdError } from '../../protocol/etcd/rpc-errors.js'
import type { CommandContext } from '../command.js'
import { findCaller, lookupOptions, readCertificateUser } from '../runtime/cluster/caller.js'
import type { ClusterSettings } from '../runtime/suggested/cluster-args.js'
import {
  describeRange,
  grantArgs,
  type SuggestedGrant,
} from '../runtime/suggested/range-notation.js'
import {
  formatSuggestedCommand,
  type SuggestedArg,
  settingsAsUser,
} from '../runtime/suggested/suggested-command.js'

export const rootCommand = (ctx: ClusterSettings, args: readonly SuggestedArg[] = []): string =>
  formatSuggestedCommand(args, settingsAsUser('root', ctx))

const scopeOf = ({ range }: SuggestedGrant): string =>
  range === undefined ? ', with the prefix of its keys in the shell variable PREFIX' : ''

type Roles = ReadonlyMap<string, readonly Permission[]>

interface Grantee {
  readonly user: string
  readonly isMissing?: boolean
  readonly roles?: Roles
}

/** Returns the facts of a remedy that grants access to one user and to no other. */
export function grantThroughOwnRole(
  ctx: ClusterSettings,
  { user, isMissing, roles }: Grantee,
  { type, range }: SuggestedGrant,
): Observation['facts'] {
  // A role with just the user's name often exists already, and belongs to a whole team.
  const role = `user-${user}`
  const held = roles?.get(role)
  // A grant replaces the role's permission for the same keys, which must not be lost.
  const replaces = held?.some(
    ({ key, range_end: end }) => range?.key.equals(key) && range.range_end.equals(end),
  )
  const commands = [
    // A login with a password fails earlier, so a missing user is always that of a certificate.
    ...(isMissing ? [['user', 'add', user, '--no-password']] : []),
    ...(held
      ? []
      : [
          ['role', 'add', role],
          ['user', 'grant-role', user, role],
        ]),
    grantArgs(role, { type: replaces ? 'readwrite' : type, range }),
  ]
  const scope = scopeOf({ type, range })
  const grant = formatCommandLines(commands.map((args) => rootCommand(ctx, args)))
  return { grant, scope, whom: `through the role ${role}, if no other user has it${scope}` }
}

/**
 * Adds the remedy to a "permission denied" symptom: the keys that the user may use if the request
 * was wider than those, and otherwise the commands that grant the missing permission.
 */
export async function withGrantCommands(
  symptom: Observation,
  ctx: CommandContext,
): Promise<Observation> {
  if (symptom.symptom !== 'permissionDenied') return symptom
  const { kind: type, key, end = '' } = symptom.facts
  const user = findCaller(ctx, await readCertificateUser(ctx)) ?? ''
  if (type === undefined || key === undefined)
    return user === '' ? symptom : withPrefixGrant(symptom, await fetchGrantee(ctx, user), ctx)
  const range = { key: Buffer.from(key), range_end: Buffer.from(end) }
  const keys = describeRange(range)
  const facts = { ...symptom.facts, user, what: `${type} permission for ${keys}` }
  const grant = { type, range: isWholeTree(range) ? undefined : range }
  const { cert, authJwtToken } = ctx.globals
  if (user === '' && cert && authJwtToken.isEmpty)
    return { symptom: 'certificateWithoutUser', facts }
  if (user === '') {
    const whom = `through a role that only this user has${scopeOf(grant)}`
    const command = rootCommand(ctx, grantArgs('ROLE', grant))
    return { ...symptom, facts: { ...facts, whom, grant: formatCommandLines([command]) } }
  }
  const grantee = await fetchGrantee(ctx, user)
  const { isMissing, roles = new Map() } = grantee
  const parts = permittedParts(roles, type, grant.range ?? { key: openEnd, range_end: openEnd })
  // The denial was then for other keys, such as those of a later operation or of a lease.
  if (parts.some((part) => describeRange(part) === keys))
    return withPrefixGrant(symptom, grantee, ctx)
  if (parts.length > 0) {
    const action = type === 'readwrite' ? 'read and write' : type
    return { symptom: 'rangeTooWide', facts: { ...facts, action, permitted: listRanges(parts) } }
  }
  const cause = isMissing ? 'noSuchUser' : grantee.roles?.size === 0 ? 'noRole' : 'permissionDenied'
  return { symptom: cause, facts: { ...facts, ...grantThroughOwnRole(ctx, grantee, grant) } }
}

/** The denied keys are not known, so the user has to name their prefix. */
const withPrefixGrant = (symptom: Observation, grantee: Grantee, ctx: ClusterSettings) => ({
  ...symptom,
  facts: { ...symptom.facts, ...grantThroughOwnRole(ctx, grantee, { type: 'readwrite' }) },
})

/** Returns whether a range includes every key that begins with a slash, as most keys do. */
function isWholeTree({ key, range_end: end }: KeyRange): boolean {
  const tree = prefixRange(Buffer.from('/'))
  return key.compare(tree.key) <= 0 && (isOpenEnd(end) || end.compare(tree.range_end) >= 0)
}

/** Returns the parts of a range for which the roles give a type of permission. */
function permittedParts(roles: Roles, type: string, { key, range_end: end }: KeyRange): KeyRange[] {
  const { read, write } = permittedKeysOf(roles)
  if (type === 'write') return write.partsOf(key, end)
  const readable = read.partsOf(key, end)
  return type === 'read' ? readable : readable.flatMap((it) => write.partsOf(it.key, it.range_end))
}

/** A longer list would not fit a few lines. */
const listedRangesMax = 8

function listRanges(ranges: readonly KeyRange[]): string {
  const listed = ranges.slice(0, listedRangesMax).map(describeRange).join(', ')
  const omittedCount = ranges.length - listedRangesMax
  return omittedCount > 0 ? `${listed}, and ${omittedCount} more` : listed
}

async function fetchGrantee(ctx: CommandContext, user: string): Promise<Grantee> {
  try {
    return { user, roles: await fetchOwnRoles((await ctx.connect()).auth, user, lookupOptions) }
  } catch (error) {
    return { user, isMissing: isEtcdError(error, 'userNotFound') }
  }
}

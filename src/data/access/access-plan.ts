// This module computes the changes that make a cluster's users and roles match an access file.
//
// etcd has no transaction for these, so the order keeps every intermediate state usable: additions
// come first, then removals, then passwords, and authentication is enabled last. Each change is
// derived from a difference alone, so a new plan completes one that was interrupted.
import { isGrantable } from '../../storage/auth/permission-range.js'
import { InputError } from '../documents/file-text.js'
import type { AccessFile, DeclaredGrant, DeclaredUser } from './access-file.js'
import {
  type AccessState,
  type AccessType,
  type Grant,
  mergeGrants,
  root,
  sortedByName,
} from './access-state.js'

export type AccessChange =
  | { readonly kind: 'addRole' | 'deleteRole'; readonly role: string }
  | { readonly kind: 'grant' | 'revoke'; readonly role: string; readonly grant: Grant }
  | {
      readonly kind: 'changeGrant'
      readonly role: string
      readonly grant: Grant
      readonly before: AccessType
      /** Whether the range must be revoked first, because a grant alone would leave `before`. */
      readonly needsRevoke: boolean
    }
  | { readonly kind: 'addUser'; readonly user: string; readonly hasPassword: boolean }
  | { readonly kind: 'deleteUser' | 'setPassword'; readonly user: string }
  | { readonly kind: 'grantRole' | 'revokeRole'; readonly user: string; readonly role: string }
  | {
      readonly kind: 'recreateUser'
      readonly user: string
      readonly roles: readonly string[]
      readonly hasPassword: boolean
    }
  | { readonly kind: 'enable' | 'disable' }

export interface AccessRules {
  /** Whether users and roles that are not in the file are deleted. */
  readonly prune: boolean
  /** The existing users whose passwords are set again. */
  readonly passwordResets: ReadonlySet<string>
  /**
   * The existing users whom the file declares `certificateOnly`, but who have a password. While
   * authentication is off, that cannot be checked, so these are all such users.
   */
  readonly unwantedPasswords?: { readonly users: readonly string[]; readonly areRemoved: boolean }
  /** The existing users whom the file gives a password, but who are known to have none. */
  readonly missingPasswords?: readonly string[]
  /** The user who applies the plan, or undefined if that is not known. */
  readonly caller: string | undefined
  /** The common name in the connection's client certificate, if it has one. */
  readonly certificateUser: string | undefined
}

export interface AccessPlan {
  /** The changes, in the order in which they must be applied. */
  readonly changes: readonly AccessChange[]
  /** Sentences about the differences that remain after the plan is applied. */
  readonly notices: readonly string[]
}

export interface CheckedAccessPlan extends AccessPlan {
  /** Why the plan must not be applied: it cannot add or remove a password as the file demands. */
  readonly refusal: string | undefined
}

interface PlanInput {
  readonly current: AccessState
  readonly file: AccessFile
  readonly rules: AccessRules
}

interface Phases {
  readonly additions: AccessChange[]
  readonly removals: AccessChange[]
}

/**
 * Returns the plan. The users and roles of the file get exactly what it declares for them.
 * @throws InputError if the file cannot be applied to this cluster, or would lock the caller out
 */
export function planAccess(
  current: AccessState,
  file: AccessFile,
  rules: AccessRules,
): CheckedAccessPlan {
  const input = { current, file, rules }
  if (rules.prune) checkPrunable(file)
  const roles = planRoles(input)
  const users = planUsers(input)
  const unlisted = planUnlisted(input)
  const keptPasswords = describeKeptPasswords(input)
  const isEnabled = file.enabled?.value ?? current.isEnabled
  const isEnabling = isEnabled && !current.isEnabled
  if (isEnabling) checkRootCanLogIn(input)
  const recreations = isEnabling ? planRootRecreation(input) : []
  // A new password invalidates the user's token, so the caller's is set when all else is done.
  const resets = [...rules.passwordResets]
    .filter((user) => user !== root || recreations.length === 0)
    .map((user) => ({ kind: 'setPassword', user }) as const)
  const changes: AccessChange[] = [
    ...roles.additions,
    ...users.additions,
    ...users.removals,
    ...roles.removals,
    ...unlisted.changes,
    ...planPasswordRemovals(input),
    ...resets.filter(({ user }) => !mayBeCaller(user, input)),
    ...(current.isEnabled && !isEnabled ? [{ kind: 'disable' } as const] : []),
    ...resets.filter(({ user }) => mayBeCaller(user, input)),
    ...recreations,
    ...(isEnabling ? [{ kind: 'enable' } as const] : []),
  ]
  const notices = [
    ...unlisted.notices,
    ...(current.isEnabled || keptPasswords === undefined ? [] : [keptPasswords]),
  ]
  const refusal = current.isEnabled
    ? (keptPasswords ?? describeMissingPassword(rules.missingPasswords ?? []))
    : undefined
  return { changes, notices, refusal }
}

export function describeMissingPassword([user]: readonly string[]): string | undefined {
  if (user === undefined) return undefined
  const problem = `despite passwordFrom, user ${user} has no password, and etcd cannot add one`
  return `${problem}; declare it certificateOnly, or delete the user and import the file again`
}

export const lineError = (file: AccessFile, line: number, problem: string): InputError =>
  new InputError(`${file.name}, line ${line}: ${problem}`)

/** Throws unless the file has both sections, because a missing one may mean it was truncated. */
function checkPrunable({ name, roles, users }: AccessFile): void {
  if (roles === undefined || users === undefined) {
    const section = roles === undefined ? 'roles' : 'users'
    const advice = `write \`${section}: {}\` if there should be none`
    throw new InputError(`${name}: --prune needs the section ${section}; ${advice}`)
  }
  if (roles.size + users.size === 0)
    throw new InputError(`${name}: --prune needs at least one user or role in the file`)
}

/**
 * Returns whether `user` may be the one who runs the command. If the caller's name is unknown, that
 * is any user with the role root, because only those can read the state.
 */
function mayBeCaller(user: string, { current, rules }: PlanInput): boolean {
  if (rules.caller !== undefined) return user === rules.caller
  return current.isEnabled && current.users.get(user)?.includes(root) === true
}

function planRoles(input: PlanInput): Phases {
  const { current, file } = input
  const phases: Phases = { additions: [], removals: [] }
  // etcd can grant the role root without that role existing, but `user get --detail` then fails.
  const gainsRoot = [...(file.users ?? [])].some(
    ([name, { roles }]) => roles.has(root) && !current.users.get(name)?.includes(root),
  )
  if (gainsRoot && !current.roles.has(root)) phases.additions.push({ kind: 'addRole', role: root })
  for (const [role, grants] of sortedByName(file.roles ?? new Map<string, DeclaredGrant[]>())) {
    if (!current.roles.has(role)) phases.additions.push({ kind: 'addRole', role })
    planGrants({ role, grants }, input, phases)
  }
  return phases
}

function planGrants(
  { role, grants }: { role: string; grants: readonly DeclaredGrant[] },
  { current, file }: PlanInput,
  { additions, removals }: Phases,
): void {
  const stored = current.roles.get(role) ?? []
  const [existing, desired] = [mergeGrants(stored), mergeGrants(grants)]
  for (const [id, grant] of desired) {
    const before = existing.get(id)?.access
    if (before === grant.access) continue
    // Old versions of etcd store such ranges, so they are an error only if they must be granted.
    if (!isGrantable(grant.key, grant.range_end)) {
      const problem =
        grant.key.length === 0
          ? 'the key is empty; write { prefix: "" } for all keys'
          : 'the range has no keys: "to" must sort after "from"'
      throw lineError(file, grant.line, problem)
    }
    if (before === undefined) additions.push({ kind: 'grant', role, grant })
    else if (grant.access === 'readwrite')
      additions.push({ kind: 'changeGrant', role, grant, before, needsRevoke: false })
    else {
      // etcd replaces only the first permission that starts at a key. For any other range with
      // that start, it stores a second permission beside the old one.
      const countSameStart = (all: readonly Grant[]): number =>
        all.filter(({ key }) => key.equals(grant.key)).length
      const needsRevoke = countSameStart(stored) > 1 || countSameStart(grants) > 1
      removals.push({ kind: 'changeGrant', role, grant, before, needsRevoke })
    }
  }
  for (const [id, grant] of existing) {
    if (!desired.has(id)) removals.push({ kind: 'revoke', role, grant })
  }
}

function planUsers(input: PlanInput): Phases {
  const { current, file } = input
  const { additions, removals }: Phases = { additions: [], removals: [] }
  for (const [user, declared] of sortedByName(file.users ?? new Map<string, DeclaredUser>())) {
    checkUser(user, declared, input)
    const existingRoles = current.users.get(user)
    if (existingRoles === undefined)
      additions.push({ kind: 'addUser', user, hasPassword: declared.login !== 'certificateOnly' })
    for (const [role] of sortedByName(declared.roles)) {
      if (!existingRoles?.includes(role)) additions.push({ kind: 'grantRole', user, role })
    }
    for (const role of existingRoles ?? []) {
      if (!declared.roles.has(role)) removals.push({ kind: 'revokeRole', user, role })
    }
  }
  return { additions, removals }
}

function checkUser(user: string, { line, login, roles }: DeclaredUser, input: PlanInput): void {
  const { current, file, rules } = input
  const existingRoles = current.users.get(user)
  if (existingRoles === undefined && login === undefined) {
    const problem = `user ${user} does not exist yet, so it needs passwordFrom or certificateOnly`
    throw lineError(file, line, problem)
  }
  for (const [role, roleLine] of roles) {
    if (role === root || file.roles?.has(role)) continue
    if (current.roles.has(role) && !rules.prune) continue
    const reason = current.roles.has(role) ? 'so --prune would delete it' : 'nor in the cluster'
    throw lineError(
      file,
      roleLine,
      `the role ${role} of user ${user} is not in the file, ${reason}`,
    )
  }
  if (roles.has(root) || !existingRoles?.includes(root)) return
  if (user === root) throw lineError(file, line, 'user root must keep the role root')
  if (!mayBeCaller(user, input)) return
  const advice = 'to revoke that role, run the command with --user root'
  throw lineError(
    file,
    line,
    `user ${user} needs the role root to apply this file, but the file revokes it; ${advice}`,
  )
}

/** Deletes or reports the users and roles that the file does not list. */
function planUnlisted(input: PlanInput): AccessPlan {
  const { current, file, rules } = input
  const unlistedUsers = [...current.users.keys()].filter((user) => !file.users?.has(user))
  const isProtected = (user: string): boolean => user === root || mayBeCaller(user, input)
  const users = unlistedUsers.filter((user) => !isProtected(user))
  const roles = [...current.roles.keys()].filter((role) => role !== root && !file.roles?.has(role))
  if (!rules.prune) {
    const notices = [...describeUnlisted('user', users), ...describeUnlisted('role', roles)]
    return { changes: [], notices }
  }
  const changes: AccessChange[] = [
    ...users.map((user) => ({ kind: 'deleteUser', user }) as const),
    ...roles.map((role) => ({ kind: 'deleteRole', role }) as const),
  ]
  const reason = '--prune never removes root or the user who runs the command'
  const notices = unlistedUsers
    .filter(isProtected)
    .map((user) => `user ${user} is not in the file, but is kept: ${reason}`)
  return { changes, notices }
}

function describeUnlisted(noun: string, { length }: readonly string[]): string[] {
  if (length === 0) return []
  return length === 1
    ? [`1 ${noun} is not in the file, but is kept (--prune removes it)`]
    : [`${length} ${noun}s are not in the file, but are kept (--prune removes them)`]
}

/** While authentication is on, the import would lock itself out by recreating such a user. */
const isIrreplaceable = (user: string, input: PlanInput): boolean =>
  input.current.isEnabled && (user === root || mayBeCaller(user, input))

/** etcd cannot remove a password, so the user is deleted and created again without one. */
function planPasswordRemovals(input: PlanInput): AccessChange[] {
  const { users = [], areRemoved = false } = input.rules.unwantedPasswords ?? {}
  return users
    .filter((user) => areRemoved && !isIrreplaceable(user, input))
    .map((user) => {
      const roles = [...(input.file.users?.get(user)?.roles.keys() ?? [])]
      return { kind: 'recreateUser', user, roles, hasPassword: false }
    })
}

/** Describes the unwanted passwords that the plan does not remove, and how to remove them. */
export function describeKeptPasswords(input: PlanInput): string | undefined {
  const { current, rules } = input
  const { users = [], areRemoved = false } = rules.unwantedPasswords ?? {}
  const removable = users.filter((user) => !isIrreplaceable(user, input))
  const problem = current.isEnabled
    ? 'can still log in with a password'
    : 'may still have a password, which cannot be checked while authentication is off'
  const describe = (names: readonly string[], remedy: string): string[] => {
    const subject = names.length === 1 ? 'user' : 'users'
    if (names.length === 0) return []
    return [`despite certificateOnly, ${subject} ${names.join(', ')} ${problem}; ${remedy}`]
  }
  const sentences = [
    ...describe(areRemoved ? [] : removable, '--reset-passwords removes it'),
    ...describe(
      users.filter((user) => isIrreplaceable(user, input)),
      'for root and for the user who runs the command, ' +
        '--reset-passwords removes it only while authentication is off',
    ),
  ]
  return sentences.join('; ') || undefined
}

/** Throws if nobody could administer the cluster once authentication is enabled. */
function checkRootCanLogIn({ current, file, rules }: PlanInput): void {
  const declared = file.users?.get(root)
  const line = declared?.line ?? file.enabled?.line ?? 1
  const hasRootRole = (user: string): boolean | undefined =>
    file.users?.get(user)?.roles.has(root) ?? current.users.get(user)?.includes(root)
  if (!hasRootRole(root))
    throw lineError(file, line, 'enabled: true needs the user root with the role root')
  if (declared?.login !== 'certificateOnly') return
  const hasOtherAdministrator = [...(file.users?.values() ?? [])].some(
    ({ roles, login }) => roles.has(root) && typeof login === 'object',
  )
  const { certificateUser } = rules
  if (hasOtherAdministrator || (certificateUser && hasRootRole(certificateUser))) return
  const problem = certificateUser
    ? `the current certificate is for ${certificateUser}, who lacks the role root; ` +
      'connect with the certificate of root'
    : 'this connection has none; connect with the certificate of root'
  throw lineError(
    file,
    line,
    'with this file, root can log in only with a client certificate, ' +
      `but ${problem}, or add passwordFrom to user root`,
  )
}

/**
 * While authentication is off, the password of an existing root cannot be tested. Setting it is not
 * enough, because etcd never lets a user that was created without a password log in with one.
 */
function planRootRecreation({ current, file }: PlanInput): AccessChange[] {
  const declared = file.users?.get(root)
  if (typeof declared?.login !== 'object' || !current.users.has(root)) return []
  return [
    { kind: 'recreateUser', user: root, roles: [...declared.roles.keys()], hasPassword: true },
  ]
}

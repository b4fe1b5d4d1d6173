// This module reads the users and roles of a running cluster, and applies changes to them.
import { isAuthEnabled } from '../../connection/auth/auth-status.js'
import type { AuthClient } from '../../connection/codecs.js'
import type { CallOptions } from '../../connection/contracts/calls.js'
import { isPasswordRejected, unnamedErrorCode } from '../../connection/unnamed-errors.js'
import { GeneralError } from '../../platform/operating-error.js'
import type { Secret } from '../../platform/secret.js'
import type { AccessChange } from './access-plan.js'
import { type AccessState, type Grant, permissionTypes, toGrants } from './access-state.js'

/** The number of concurrent reads. etcd puts each through Raft, where they share a disk sync. */
const readsInFlightMax = 32

/** Reads the state, which needs the role root if authentication is enabled. */
export async function readClusterAccess(auth: AuthClient, call: CallOptions): Promise<AccessState> {
  const roles = await readEach((await auth.roleList(call)).roles, async (role) =>
    toGrants((await auth.roleGet({ role }, call)).perm),
  )
  const users = await readEach(
    (await auth.userList(call)).users,
    async (name) => (await auth.userGet({ name }, call)).roles,
  )
  const isEnabled = await isAuthEnabled(auth, call)
  if (isEnabled === undefined)
    throw new GeneralError('the cluster did not report whether authentication is enabled')
  return { isEnabled, roles, users }
}

/**
 * Returns those of `users` who have a password. etcd shows this only in the error of a failed
 * login, so authentication must be enabled.
 */
export async function findUsersWithPasswords(
  auth: AuthClient,
  users: readonly string[],
  call: CallOptions,
): Promise<string[]> {
  const hasPassword = async (name: string): Promise<boolean> => {
    try {
      await auth.authenticate({ name, password: 'not-the-password' }, call)
      return true
    } catch (error) {
      if (!isPasswordRejected(error)) throw error
      return unnamedErrorCode(error) !== 'noPasswordUser'
    }
  }
  const holders: string[] = []
  // The server hashes each attempt, so concurrent ones could exceed their deadline.
  for (const user of users) if (await hasPassword(user)) holders.push(user)
  return holders
}

async function readEach<T>(
  names: readonly string[],
  read: (name: string) => Promise<T>,
): Promise<Map<string, T>> {
  const entries: [string, T][] = []
  const readEntry = async (name: string): Promise<[string, T]> => [name, await read(name)]
  for (let index = 0; index < names.length; index += readsInFlightMax) {
    const batch = names.slice(index, index + readsInFlightMax)
    entries.push(...(await Promise.all(batch.map(readEntry))))
  }
  return new Map(entries)
}

interface ApplyAccessOptions {
  readonly call: CallOptions
  /** The password of each user in `usersNeedingPasswords`. */
  readonly passwords: ReadonlyMap<string, Secret>
}

/**
 * Applies one change. Passwords are sent as text and never as hashes, because etcd 3.4 ignores
 * `hashedPassword` and sets an empty password instead.
 */
export async function applyAccessChange(
  auth: AuthClient,
  change: AccessChange,
  { call, passwords }: ApplyAccessOptions,
): Promise<unknown> {
  const grant = (name: string, { access, key, range_end }: Grant): Promise<unknown> => {
    const perm = { permType: permissionTypes[access], key, range_end }
    return auth.roleGrantPermission({ name, perm }, call)
  }
  const revoke = (role: string, { key, range_end }: Grant): Promise<unknown> =>
    auth.roleRevokePermission({ role, key, range_end }, call)
  const passwordOf = (user: string): string => {
    const password = passwords.get(user)?.reveal()
    if (!password) throw new Error(`internal error: the password of user ${user} was not read`)
    return password
  }
  const userAddRequest = ({ user, hasPassword }: { user: string; hasPassword: boolean }) => ({
    name: user,
    password: hasPassword ? passwordOf(user) : '',
    options: { no_password: !hasPassword },
  })
  switch (change.kind) {
    case 'addRole':
      return auth.roleAdd({ name: change.role }, call)
    case 'deleteRole':
      return auth.roleDelete({ role: change.role }, call)
    case 'grant':
      return grant(change.role, change.grant)
    case 'revoke':
      return revoke(change.role, change.grant)
    case 'changeGrant':
      if (!change.needsRevoke) return grant(change.role, change.grant)
      return revoke(change.role, change.grant).then(() => grant(change.role, change.grant))
    case 'addUser':
      return auth.userAdd(userAddRequest(change), call)
    case 'deleteUser':
      return auth.userDelete({ name: change.user }, call)
    case 'recreateUser': {
      const { user, roles } = change
      const request = userAddRequest(change)
      await auth.userDelete({ name: user }, call)
      await auth.userAdd(request, call)
      for (const role of roles) await auth.userGrantRole({ user, role }, call)
      return
    }
    case 'setPassword':
      return auth.userChangePassword({ name: change.user, password: passwordOf(change.user) }, call)
    case 'grantRole':
      return auth.userGrantRole({ user: change.user, role: change.role }, call)
    case 'revokeRole':
      return auth.userRevokeRole({ name: change.user, role: change.role }, call)
    case 'enable':
      return auth.authEnable(call)
    case 'disable':
      return auth.authDisable(call)
  }
}

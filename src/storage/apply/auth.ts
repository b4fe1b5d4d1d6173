// This module applies committed auth requests to the `AuthStore`. Read-only requests also go
// through the Raft log, so that their result reflects the same state on all members. Logins go
// through the log so that every member can validate the token.
import type { Permission } from '../../protocol/etcd/gen/auth.js'
import type { InternalRaftRequest } from '../../protocol/etcd/gen/raft_internal.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { decodePasswordHash } from '../auth/password.js'
import { type AuthStore, checkGrantable } from '../auth/store.js'
import type { Identity, Login } from '../auth/token.js'

export type AuthResult =
  | { kind: 'done' }
  | { kind: 'names'; names: readonly string[] }
  | { kind: 'permissions'; permissions: readonly Permission[] }
  | { kind: 'login'; login: Login }

interface ApplyContext {
  identity: Identity | undefined
  /** The index of the request's log entry. */
  index: number
}

/** The requests that change users, roles or whether authentication is enabled. */
export const authChanges = [
  'auth_enable',
  'auth_disable',
  'auth_user_add',
  'auth_user_delete',
  'auth_user_change_password',
  'auth_user_grant_role',
  'auth_user_revoke_role',
  'auth_role_add',
  'auth_role_delete',
  'auth_role_grant_permission',
  'auth_role_revoke_permission',
] as const satisfies readonly (keyof InternalRaftRequest)[]

/** The requests that require the root role. */
const adminRequests = [...authChanges, 'auth_user_list', 'auth_role_list'] as const

const doneResult = { kind: 'done' } as const

/**
 * Checks that `identity` may make an administrative request, and that a permission to grant is
 * valid. Other requests pass.
 * @throws EtcdError if the request is rejected.
 */
export function checkAuthRequest(
  auth: AuthStore,
  request: Partial<InternalRaftRequest>,
  identity: Identity | undefined,
): void {
  if (auth.isEnabled && adminRequests.some((name) => request[name] !== undefined)) {
    auth.checkRoot(identity)
  }
  if (request.auth_role_grant_permission) checkGrantable(request.auth_role_grant_permission.perm)
}

/**
 * Applies an auth request that has passed `checkAuthRequest`.
 * Returns undefined if `request` is of another kind.
 * @throws EtcdError if the request is rejected, in which case nothing has changed.
 */
export function applyAuth(
  auth: AuthStore,
  request: InternalRaftRequest,
  { identity, index }: ApplyContext,
): AuthResult | undefined {
  if (request.authenticate) {
    const { name: user, simple_token: tokenPrefix } = request.authenticate
    return { kind: 'login', login: auth.logIn({ user, tokenPrefix, index }) }
  }
  // tsctl never proposes an AuthStatus request, but etcd members do. There is nothing to apply,
  // because the etcd member that received the request sends the response.
  if (request.auth_status) return doneResult
  if (request.auth_user_get || request.auth_role_get) return getUserOrRole(auth, request, identity)
  if (request.auth_user_list) return { kind: 'names', names: auth.userNames() }
  if (request.auth_role_list) return { kind: 'names', names: auth.roleNames() }
  const mutation = enablementMutation(auth, request) ?? userMutation(auth, request)
  const apply = mutation ?? roleMutation(auth, request)
  if (apply === undefined) return undefined
  apply()
  return doneResult
}

/**
 * Gets a user or a role. Users without the root role may get only themselves and their own roles.
 */
function getUserOrRole(
  auth: AuthStore,
  { auth_user_get: user, auth_role_get: role }: InternalRaftRequest,
  identity: Identity | undefined,
): AuthResult {
  const callerName = identity?.user ?? ''
  if (user) {
    if (user.name !== callerName) auth.checkRoot(identity)
    return { kind: 'names', names: auth.requireUser(user.name).roles }
  }
  const roleName = role?.role ?? ''
  if (!auth.hasRole(callerName, roleName)) auth.checkRoot(identity)
  return { kind: 'permissions', permissions: auth.permissions(roleName) }
}

type AuthMutation = (() => void) | undefined

function enablementMutation(
  auth: AuthStore,
  { auth_enable, auth_disable }: InternalRaftRequest,
): AuthMutation {
  if (auth_enable) return () => auth.enable()
  if (auth_disable) return () => auth.disable()
  return undefined
}

function userMutation(auth: AuthStore, request: InternalRaftRequest): AuthMutation {
  const { auth_user_add: add, auth_user_delete, auth_user_change_password: change } = request
  const { auth_user_grant_role: grant, auth_user_revoke_role: revoke } = request
  if (add) {
    const noPassword = add.options?.no_password ?? false
    const password = noPassword ? Buffer.alloc(0) : passwordHashToStore(auth, add)
    return () => auth.addUser({ name: add.name, password, noPassword })
  }
  if (auth_user_delete) return () => auth.deleteUser(auth_user_delete.name)
  if (change) {
    const noPassword = auth.requireUser(change.name).options?.no_password ?? false
    const password = noPassword ? Buffer.alloc(0) : passwordHashToStore(auth, change)
    return () => auth.changePassword(change.name, password)
  }
  if (grant) return () => auth.grantRole(grant.user, grant.role)
  if (revoke) return () => auth.revokeRole(revoke.name, revoke.role)
  return undefined
}

function roleMutation(auth: AuthStore, request: InternalRaftRequest): AuthMutation {
  const { auth_role_add, auth_role_delete } = request
  const { auth_role_grant_permission: grant, auth_role_revoke_permission: revoke } = request
  if (auth_role_add) return () => auth.addRole(auth_role_add.name)
  if (auth_role_delete) return () => auth.deleteRole(auth_role_delete.role)
  if (grant) return () => auth.grantPermission(grant.name, grant.perm && copyPermission(grant.perm))
  if (revoke) {
    const keys = { key: revoke.key, end: revoke.range_end }
    return () => auth.revokePermission(revoke.role, keys)
  }
  return undefined
}

/**
 * Copies a permission's bytes, because the permission outlives the log entry that they are views
 * of.
 */
function copyPermission({ permType, key, range_end }: Permission): Permission {
  return { permType, key: Buffer.from(key), range_end: Buffer.from(range_end) }
}

/**
 * Returns the password hash to store. The log entry normally contains the hash, in base64. etcd
 * before 3.5 logs the plaintext password instead, which each member then has to hash itself.
 * @throws EtcdError authFailed if the hash is not valid base64, because etcd rejects such an entry
 */
function passwordHashToStore(
  { passwords }: AuthStore,
  { password, hashedPassword }: { password: string; hashedPassword: string },
): Buffer {
  if (password !== '' && hashedPassword === '') return Buffer.from(passwords.hashSync(password))
  const hash = decodePasswordHash(hashedPassword)
  if (hash === undefined) throw new EtcdError('authFailed')
  return hash
}

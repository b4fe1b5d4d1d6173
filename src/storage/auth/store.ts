// `AuthStore` holds the users, the roles and their permissions. Changes are applied in Raft log
// order, so every member has the same state at the same index. The auth revision is incremented by
// each change to a user or role, and by disabling authentication. A request for keys that was
// authenticated at an older revision is rejected.
//
// While authentication is disabled, the data is kept but no permissions are checked. While it is
// enabled, a user named root with the root role always exists. The root role permits everything.
import {
  type Permission,
  Permission_Type as PermissionType,
  type Role,
  type User,
} from '../../protocol/etcd/gen/auth.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import type { MemoryUse } from '../memory-use.js'
import type { PasswordHasher } from './password.js'
import {
  type Access,
  buildPermittedKeys,
  isGrantable,
  type PermittedKeys,
} from './permission-range.js'
import { RecordMap } from './record-map.js'
import type { Identity, Login, TokenProvider } from './token.js'

const root = 'root'
/** The estimated V8 heap cost of a simple token, which every member holds until it expires. */
const tokenHeapBytes = 250

/** The permission that the root role grants implicitly, without any role record. */
const rootPermission: Permission = {
  permType: PermissionType.READWRITE,
  key: Buffer.alloc(0),
  range_end: Buffer.alloc(1),
}

/**
 * The auth state as it is stored in the database's auth buckets. Users refer to their roles by
 * name.
 */
export interface AuthRecords {
  /** Whether authentication is enabled, or undefined if it has never been enabled. */
  enabled: boolean | undefined
  revision: number
  users: readonly User[]
  roles: readonly Role[]
}

interface NewUser {
  name: string
  /** The bcrypt hash of the password. If it is empty, no password matches. */
  password: Buffer
  /** If true, the user can authenticate only by the common name of a client certificate. */
  noPassword: boolean
}

export interface KeyInterval {
  key: Buffer
  end: Buffer
}

const emptyBytes = Buffer.alloc(0)

export class AuthStore {
  readonly tokens: TokenProvider
  readonly passwords: PasswordHasher
  #enabled: boolean | undefined
  #revision = 1
  #expiredLoginsIndex = 0
  readonly #users = new RecordMap<User>()
  readonly #roles = new RecordMap<Role>()
  /**
   * Caches each user's combined permissions. Entries are built on demand, and any change clears the
   * cache.
   */
  readonly #permissionCache = new Map<string, Readonly<Record<Access, PermittedKeys>>>()
  readonly #changeListeners = new Set<() => void>()

  constructor({ tokens, passwords }: { tokens: TokenProvider; passwords: PasswordHasher }) {
    this.tokens = tokens
    this.passwords = passwords
  }

  /** The auth revision, which starts at 1. */
  get revision(): number {
    return this.#revision
  }

  get isEnabled(): boolean {
    return this.#enabled === true
  }

  get memory(): MemoryUse {
    const recordBytes = this.#users.estimatedBytes + this.#roles.estimatedBytes
    return { heapBytes: recordBytes + this.tokens.storedCount * tokenHeapBytes, bufferBytes: 0 }
  }

  /** The identity for requests that the member itself makes. */
  get rootIdentity(): Identity | undefined {
    return this.isEnabled ? { user: root, revision: this.#revision } : undefined
  }

  /**
   * Calls `listener` synchronously after each change that may affect permissions, and thus before
   * the next write is applied. It must not throw. Returns the function that removes it.
   */
  onChange(listener: () => void): () => void {
    this.#changeListeners.add(listener)
    return () => this.#changeListeners.delete(listener)
  }

  /**
   * Replaces the whole state with records that were read from the database. A snapshot from the
   * leader takes the place of log entries, so this invalidates tokens as `disable()`,
   * `deleteUser()` and `changePassword()` would have.
   */
  restore({ enabled, revision, users, roles }: AuthRecords): void {
    const previousUsers = [...this.#users]
    this.#enabled = enabled
    this.#revision = Math.max(revision, 1)
    this.#users.clear()
    this.#roles.clear()
    for (const user of users) this.#users.set(user.name.toString(), user)
    for (const role of roles) this.#roles.set(role.name.toString(), role)
    if (!this.isEnabled) this.tokens.invalidateAll()
    for (const [name, { password }] of previousUsers)
      if (!this.#users.get(name)?.password.equals(password)) this.tokens.invalidateUser(name)
    this.#notifyChange()
  }

  /** Returns the state to store in the database, with users and roles sorted by name. */
  records(): AuthRecords {
    return {
      enabled: this.#enabled,
      revision: this.#revision,
      users: sortedByName(this.#users),
      roles: sortedByName(this.#roles),
    }
  }

  /**
   * Enables authentication.
   * @throws EtcdError rootUserNotExist, rootRoleNotExist
   */
  enable(): void {
    if (this.isEnabled) return
    const user = this.#users.get(root)
    if (user === undefined) throw new EtcdError('rootUserNotExist')
    if (!user.roles.includes(root)) throw new EtcdError('rootRoleNotExist')
    this.#enabled = true
    this.#notifyChange()
  }

  /** Disables authentication and invalidates the stored tokens. */
  disable(): void {
    if (!this.isEnabled) return
    this.#enabled = false
    this.#bumpRevision()
    this.tokens.invalidateAll()
  }

  /**
   * Marks the logins up to this log index as expired. These logins date from before the member
   * restarted, and the restart invalidated their tokens. Replaying their log entries must not make
   * the tokens valid again.
   */
  expireLoginsUpTo(index: number): void {
    this.#expiredLoginsIndex = index
  }

  /**
   * Applies a login. The member that proposed it has already verified the password.
   * @throws EtcdError authNotEnabled, authFailed
   */
  logIn(login: Omit<Login, 'revision'>): Login {
    if (!this.isEnabled) throw new EtcdError('authNotEnabled')
    const user = this.#users.get(login.user)
    if (user === undefined || user.options?.no_password) throw new EtcdError('authFailed')
    const appliedLogin = { ...login, revision: this.#revision }
    if (login.index > this.#expiredLoginsIndex) this.tokens.register(appliedLogin)
    return appliedLogin
  }

  user(name: string): User | undefined {
    return this.#users.get(name)
  }

  userNames(): string[] {
    return sortedByName(this.#users).map(({ name }) => name.toString())
  }

  addUser({ name, password, noPassword }: NewUser): void {
    if (name === '') throw new EtcdError('userEmpty')
    if (this.#users.has(name)) throw new EtcdError('userAlreadyExist')
    const options = { no_password: noPassword }
    this.#putUser({ name: Buffer.from(name), password, roles: [], options })
  }

  deleteUser(name: string): void {
    if (this.isEnabled && name === root) throw new EtcdError('invalidAuthMgmt')
    this.requireUser(name)
    this.#users.delete(name)
    this.#bumpRevision()
    this.tokens.invalidateUser(name)
  }

  changePassword(name: string, password: Buffer): void {
    const user = this.requireUser(name)
    this.#putUser({ ...user, password: user.options?.no_password ? emptyBytes : password })
    this.tokens.invalidateUser(name)
  }

  /**
   * Grants a role to a user, and does nothing if the user already has it. The root role can be
   * granted without having been created.
   */
  grantRole(name: string, role: string): void {
    const user = this.requireUser(name)
    if (role !== root) this.#requireRole(role)
    if (user.roles.includes(role)) return
    this.#putUser({ ...user, roles: [...user.roles, role].sort(compareBytes) })
  }

  revokeRole(name: string, role: string): void {
    if (this.isEnabled && name === root && role === root) throw new EtcdError('invalidAuthMgmt')
    const user = this.requireUser(name)
    if (!user.roles.includes(role)) throw new EtcdError('roleNotGranted')
    this.#putUser({ ...user, roles: user.roles.filter((roleName) => roleName !== role) })
  }

  roleNames(): string[] {
    return sortedByName(this.#roles).map(({ name }) => name.toString())
  }

  permissions(name: string): readonly Permission[] {
    const role = this.#requireRole(name)
    return name === root ? [rootPermission] : role.keyPermission
  }

  addRole(name: string): void {
    if (name === '') throw new EtcdError('roleEmpty')
    if (this.#roles.has(name)) throw new EtcdError('roleAlreadyExist')
    this.#putRole({ name: Buffer.from(name), keyPermission: [] })
  }

  /** Deletes a role and revokes it from all users. */
  deleteRole(name: string): void {
    if (this.isEnabled && name === root) throw new EtcdError('invalidAuthMgmt')
    this.#requireRole(name)
    this.#roles.delete(name)
    for (const [key, user] of this.#users) {
      if (!user.roles.includes(name)) continue
      this.#users.set(key, { ...user, roles: user.roles.filter((roleName) => roleName !== name) })
    }
    this.#bumpRevision()
  }

  /** Adds a permission, or changes the type of an existing permission for the same range. */
  grantPermission(name: string, permission: Permission | undefined): void {
    checkGrantable(permission)
    const { key, range_end } = permission
    const role = this.#requireRole(name)
    // As in etcd, only the first permission that starts at this key is considered for replacement,
    // even if a later one has the same range.
    const position = role.keyPermission.findIndex((grant) => Buffer.compare(grant.key, key) >= 0)
    const candidate = role.keyPermission[position]
    const isSameRange = candidate?.key.equals(key) && candidate.range_end.equals(range_end)
    const keyPermission = isSameRange
      ? role.keyPermission.with(position, permission)
      : [...role.keyPermission, permission].sort((a, b) => Buffer.compare(a.key, b.key))
    this.#putRole({ ...role, keyPermission })
  }

  revokePermission(name: string, { key, end }: KeyInterval): void {
    const role = this.#requireRole(name)
    const keyPermission = role.keyPermission.filter(
      (grant) => !(grant.key.equals(key) && grant.range_end.equals(end)),
    )
    if (keyPermission.length === role.keyPermission.length) {
      throw new EtcdError('permissionNotGranted')
    }
    this.#putRole({ ...role, keyPermission })
  }

  /**
   * Checks that `identity` has this kind of access to the key range.
   * @throws EtcdError userEmpty, authOldRevision, permissionDenied
   */
  checkAccess(identity: Identity | undefined, access: Access, { key, end }: KeyInterval): void {
    if (!this.isEnabled) return
    if (identity === undefined) throw new EtcdError('userEmpty')
    if (identity.revision < this.#revision) throw new EtcdError('authOldRevision')
    const user = this.#users.get(identity.user)
    if (user?.roles.includes(root)) return
    if (
      user === undefined ||
      !this.#permittedKeysFor(user, identity.user)[access].covers(key, end)
    ) {
      throw new EtcdError('permissionDenied')
    }
  }

  /**
   * Checks that `identity` has the root role.
   * @throws EtcdError userEmpty, userNotFound, permissionDenied
   */
  checkRoot(identity: Identity | undefined): void {
    if (!this.isEnabled) return
    if (identity === undefined || identity.user === '') throw new EtcdError('userEmpty')
    if (!this.requireUser(identity.user).roles.includes(root))
      throw new EtcdError('permissionDenied')
  }

  /**
   * Returns whether `identity` has the root role. It is always true while authentication is
   * disabled.
   */
  isRoot(identity: Identity | undefined): boolean {
    return !this.isEnabled || (identity !== undefined && this.hasRole(identity.user, root))
  }

  hasRole(name: string, role: string): boolean {
    return this.#users.get(name)?.roles.includes(role) ?? false
  }

  requireUser(name: string): User {
    const user = this.#users.get(name)
    if (user === undefined) throw new EtcdError('userNotFound')
    return user
  }

  #requireRole(name: string): Role {
    const role = this.#roles.get(name)
    if (role === undefined) throw new EtcdError('roleNotFound')
    return role
  }

  #permittedKeysFor(user: User, name: string): Readonly<Record<Access, PermittedKeys>> {
    const cachedKeys = this.#permissionCache.get(name)
    if (cachedKeys !== undefined) return cachedKeys
    const permissions = user.roles.flatMap((role) => this.#roles.get(role)?.keyPermission ?? [])
    const keys = buildPermittedKeys(permissions)
    this.#permissionCache.set(name, keys)
    return keys
  }

  #putUser(user: User): void {
    this.#users.set(user.name.toString(), user)
    this.#bumpRevision()
  }

  #putRole(role: Role): void {
    this.#roles.set(role.name.toString(), role)
    this.#bumpRevision()
  }

  #bumpRevision(): void {
    this.#revision++
    this.#notifyChange()
  }

  #notifyChange(): void {
    this.#permissionCache.clear()
    for (const listener of this.#changeListeners) listener()
  }
}

/** @throws EtcdError permissionNotGiven, invalidAuthMgmt */
export function checkGrantable(
  permission: Permission | undefined,
): asserts permission is Permission {
  if (permission === undefined) throw new EtcdError('permissionNotGiven')
  if (!isGrantable(permission.key, permission.range_end)) throw new EtcdError('invalidAuthMgmt')
}

const compareBytes = (a: string, b: string): number =>
  Buffer.compare(Buffer.from(a), Buffer.from(b))

const sortedByName = <T extends { name: Buffer }>(recordsByName: ReadonlyMap<string, T>): T[] =>
  [...recordsByName.values()].sort((a, b) => Buffer.compare(a.name, b.name))

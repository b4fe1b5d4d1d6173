// Tests `AuthStore`: the effects and errors of each change to users, roles and permissions, and the
// authorization checks.
import { beforeEach, describe, expect, test } from 'vitest'
import { systemRandom } from '../../../src/platform/random.js'
import { Permission_Type as Type } from '../../../src/protocol/etcd/gen/auth.js'
import { PasswordHasher } from '../../../src/storage/auth/password.js'
import { AuthStore } from '../../../src/storage/auth/store.js'
import { SimpleTokens } from '../../../src/storage/auth/token.js'
import { bytes } from '../../support/bytes.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'

const { READ, WRITE, READWRITE } = Type
const permission = (key: string, end = '', permType: Type = READWRITE) => ({
  permType,
  key: bytes(key),
  range_end: bytes(end),
})
const keys = (key: string, end = '') => ({ key: bytes(key), end: bytes(end) })

function createStore(): AuthStore {
  const tokens = new SimpleTokens({ clock: createManualClock(), random: systemRandom }, 300)
  return new AuthStore({ tokens, passwords: new PasswordHasher(4, systemRandom) })
}

let auth: AuthStore
beforeEach(() => {
  auth = createStore()
})

const addUser = (name: string) => auth.addUser({ name, password: bytes('hash'), noPassword: false })

/** Adds the user root with the root role, and the user ann, who may read [a, c) and write b. */
function addFixtures(): void {
  addUser('root')
  auth.grantRole('root', 'root')
  addUser('ann')
  auth.addRole('reader')
  auth.grantPermission('reader', permission('a', 'c', READ))
  auth.grantPermission('reader', permission('b', '', WRITE))
  auth.grantRole('ann', 'reader')
}

const currentIdentity = (user: string) => ({ user, revision: auth.revision })

describe('the auth revision', () => {
  test('is 1 in a new store and increases by one with each change', () => {
    const revisions: number[] = [auth.revision]
    const step = (change: () => void) => {
      change()
      revisions.push(auth.revision)
    }
    step(() => addUser('root'))
    step(() => auth.addRole('r'))
    step(() => auth.grantPermission('r', permission('a')))
    step(() => auth.grantRole('root', 'r'))
    step(() => auth.changePassword('root', bytes('h')))
    step(() => auth.revokePermission('r', keys('a')))
    step(() => auth.revokeRole('root', 'r'))
    step(() => auth.grantRole('root', 'root'))
    step(() => auth.deleteRole('r'))
    expect(revisions).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10])
  })

  test('is unchanged by no-ops and by enabling auth, but increases when auth is disabled', () => {
    addFixtures()
    const { revision } = auth
    auth.grantRole('ann', 'reader')
    auth.disable()
    auth.enable()
    auth.enable()
    expect(auth.revision).toBe(revision)
    auth.disable()
    expect(auth.revision).toBe(revision + 1)
  })

  test('is unchanged when a change is rejected', () => {
    addFixtures()
    auth.enable()
    const before = auth.records()
    const invalidChanges: (() => void)[] = [
      () => addUser('ann'),
      () => auth.deleteUser('root'),
      () => auth.deleteRole('nobody'),
      () => auth.revokeRole('ann', 'root'),
      () => auth.grantPermission('reader', undefined),
      () => auth.revokePermission('reader', keys('a')),
    ]
    for (const change of invalidChanges) expect(change).toThrow()
    expect(auth.records()).toEqual(before)
  })
})

describe('an invalid change is rejected with', () => {
  beforeEach(addFixtures)
  test.each<[string, () => void]>([
    ['userEmpty', () => addUser('')],
    ['userAlreadyExist', () => addUser('ann')],
    ['userNotFound', () => auth.deleteUser('bob')],
    ['userNotFound', () => auth.changePassword('bob', bytes('h'))],
    ['userNotFound', () => auth.grantRole('bob', 'reader')],
    ['roleNotFound', () => auth.grantRole('ann', 'writer')],
    ['userNotFound', () => auth.revokeRole('bob', 'reader')],
    ['roleNotGranted', () => auth.revokeRole('ann', 'writer')],
    ['roleEmpty', () => auth.addRole('')],
    ['roleAlreadyExist', () => auth.addRole('reader')],
    ['roleNotFound', () => auth.deleteRole('writer')],
    ['roleNotFound', () => auth.permissions('writer')],
    ['roleNotFound', () => auth.permissions('root')],
    ['permissionNotGiven', () => auth.grantPermission('writer', undefined)],
    ['invalidAuthMgmt', () => auth.grantPermission('writer', permission('b', 'a'))],
    ['roleNotFound', () => auth.grantPermission('writer', permission('a'))],
    ['roleNotFound', () => auth.revokePermission('writer', keys('a'))],
    ['permissionNotGranted', () => auth.revokePermission('reader', keys('a'))],
    ['permissionNotGranted', () => auth.revokePermission('reader', keys('b', 'c'))],
    ['authNotEnabled', () => auth.logIn({ user: 'ann', tokenPrefix: 'x', index: 1 })],
  ])('%s (%s)', (code, change) => {
    expect(change).toThrow(expect.objectContaining({ code }))
  })
})

describe('enabling auth', () => {
  test('requires the root user with the root role', () => {
    expect(() => auth.enable()).toThrow(expect.objectContaining({ code: 'rootUserNotExist' }))
    addUser('root')
    expect(() => auth.enable()).toThrow(expect.objectContaining({ code: 'rootRoleNotExist' }))
    auth.grantRole('root', 'root')
    auth.enable()
    expect(auth.isEnabled).toBe(true)
  })

  test('protects the root user and role until auth is disabled', () => {
    addFixtures()
    auth.addRole('root')
    auth.enable()
    const code = 'invalidAuthMgmt'
    expect(() => auth.deleteUser('root')).toThrow(expect.objectContaining({ code }))
    expect(() => auth.revokeRole('root', 'root')).toThrow(expect.objectContaining({ code }))
    expect(() => auth.deleteRole('root')).toThrow(expect.objectContaining({ code }))
    auth.disable()
    auth.deleteRole('root')
    auth.deleteUser('root')
    expect(auth.userNames()).toEqual(['ann'])
  })
})

describe('roles', () => {
  test('are listed in byte order, also for a user', () => {
    addUser('u')
    for (const name of ['b', 'B', 'ä', 'a']) {
      auth.addRole(name)
      auth.grantRole('u', name)
    }
    expect(auth.roleNames()).toEqual(['B', 'a', 'b', 'ä'])
    expect(auth.user('u')?.roles).toEqual(['B', 'a', 'b', 'ä'])
  })

  test('are revoked from their users when they are deleted', () => {
    addFixtures()
    auth.deleteRole('reader')
    expect(auth.user('ann')?.roles).toEqual([])
  })

  test('named root grant everything, regardless of their stored permissions', () => {
    auth.addRole('root')
    expect(auth.permissions('root')).toEqual([permission('', '\0')])
  })

  test('keep permissions sorted by key, and granting the same range again changes its type', () => {
    auth.addRole('r')
    for (const [key, end] of [['b'], ['a', 'z'], ['c']] as const) {
      auth.grantPermission('r', permission(key, end, READ))
    }
    auth.grantPermission('r', permission('a', 'z', WRITE))
    expect(auth.permissions('r')).toEqual([
      permission('a', 'z', WRITE),
      permission('b', '', READ),
      permission('c', '', READ),
    ])
  })

  test('compare a new permission only with the first one that has the same start key', () => {
    auth.addRole('r')
    auth.grantPermission('r', permission('a', '', READ))
    auth.grantPermission('r', permission('a', 'z', READ))
    auth.grantPermission('r', permission('a', 'z', WRITE))
    expect(auth.permissions('r')).toEqual([
      permission('a', '', READ),
      permission('a', 'z', READ),
      permission('a', 'z', WRITE),
    ])
    auth.revokePermission('r', keys('a', 'z'))
    expect(auth.permissions('r')).toEqual([permission('a', '', READ)])
  })
})

describe('authorization', () => {
  beforeEach(addFixtures)

  test('is not checked until auth is enabled', () => {
    expect(() => auth.checkAccess(undefined, 'write', keys('z'))).not.toThrow()
    expect(() => auth.checkRoot(undefined)).not.toThrow()
    expect(auth.isRoot(undefined)).toBe(true)
  })

  test.each<[who: string | undefined, 'read' | 'write', string, string, string | undefined]>([
    [undefined, 'read', 'a', '', 'userEmpty'],
    ['root', 'write', 'a', '\0', undefined],
    ['ann', 'read', 'a', 'c', undefined],
    ['ann', 'read', 'a', 'd', 'permissionDenied'],
    ['ann', 'write', 'b', '', undefined],
    ['ann', 'write', 'a', '', 'permissionDenied'],
    ['bob', 'read', 'a', '', 'permissionDenied'],
  ])('%s %s [%s, %s): %s', (user, access, key, end, code) => {
    auth.enable()
    const identity = user === undefined ? undefined : currentIdentity(user)
    const check = () => auth.checkAccess(identity, access, keys(key, end))
    if (code === undefined) expect(check).not.toThrow()
    else expect(check).toThrow(expect.objectContaining({ code }))
  })

  test.each([
    [undefined, 'userEmpty'],
    ['', 'userEmpty'],
    ['bob', 'userNotFound'],
    ['ann', 'permissionDenied'],
  ])('%j fails the root check with %s', (user, code) => {
    auth.enable()
    const identity = user === undefined ? undefined : currentIdentity(user)
    expect(() => auth.checkRoot(identity)).toThrow(expect.objectContaining({ code }))
    expect(() => auth.checkRoot(currentIdentity('root'))).not.toThrow()
  })

  test('reflects role changes immediately and rejects an older auth revision', () => {
    auth.enable()
    const before = currentIdentity('ann')
    auth.revokePermission('reader', keys('a', 'c'))
    const code = 'authOldRevision'
    expect(() => auth.checkAccess(before, 'read', keys('a'))).toThrow(
      expect.objectContaining({ code }),
    )
    expect(() => auth.checkAccess(currentIdentity('ann'), 'read', keys('a'))).toThrow(
      expect.objectContaining({ code: 'permissionDenied' }),
    )
    auth.grantPermission('reader', permission('a', '', READ))
    expect(() => auth.checkAccess(currentIdentity('ann'), 'read', keys('a'))).not.toThrow()
  })
})

describe('logins', () => {
  beforeEach(() => {
    addFixtures()
    auth.enable()
  })
  const logIn = (user: string) =>
    auth.tokens.issue(auth.logIn({ user, tokenPrefix: auth.tokens.generatePrefix(), index: 1 }))
  const userOf = (token: string) => auth.tokens.identify(token, 1)?.user

  test('issue a token that a password change, user deletion or disabling auth invalidates', () => {
    const first = logIn('ann')
    auth.changePassword('ann', bytes('new'))
    const second = logIn('ann')
    const rootToken = logIn('root')
    expect([first, second, rootToken].map(userOf)).toEqual([undefined, 'ann', 'root'])
    auth.deleteUser('ann')
    expect([second, rootToken].map(userOf)).toEqual([undefined, 'root'])
    auth.disable()
    expect(userOf(rootToken)).toBeUndefined()
  })

  test('that are replayed after a restart issue no valid tokens', () => {
    auth.expireLoginsUpTo(5)
    const tokenOf = (index: number) =>
      auth.tokens.issue(auth.logIn({ user: 'ann', tokenPrefix: 'x', index }))
    expect(auth.tokens.identify(tokenOf(5), 1)).toBeUndefined()
    expect(auth.tokens.identify(tokenOf(6), 1)?.user).toBe('ann')
  })

  test('fail for unknown users and for users without a password', () => {
    auth.addUser({ name: 'certified', password: bytes(''), noPassword: true })
    for (const user of ['bob', 'certified']) {
      expect(() => logIn(user)).toThrow(expect.objectContaining({ code: 'authFailed' }))
    }
  })

  test('cannot be enabled for a no-password user by changing the password', () => {
    auth.addUser({ name: 'certified', password: bytes(''), noPassword: true })
    auth.changePassword('certified', bytes('hash'))
    expect(auth.user('certified')?.password).toEqual(bytes(''))
  })
})

test('restoring the persisted records reproduces the state', () => {
  addFixtures()
  auth.enable()
  const copy = createStore()
  copy.restore(auth.records())
  expect(copy.records()).toEqual(auth.records())
  expect(copy.isEnabled).toBe(true)
  expect(() => copy.checkAccess(currentIdentity('ann'), 'read', keys('a', 'c'))).not.toThrow()
})

// Tests that applying a request from the Raft log is atomic: a rejected request changes nothing,
// even if part of it was valid.
import { expect, test } from 'vitest'
import { systemRandom as random } from '../../../src/platform/random.js'
import { InternalRaftRequest } from '../../../src/protocol/etcd/gen/raft_internal.js'
import { AlarmType, type DeepPartial } from '../../../src/protocol/etcd/gen/rpc.js'
import { revokerIdentity } from '../../../src/storage/apply/permission.js'
import { applyRequest } from '../../../src/storage/apply/request.js'
import { createAppliedState } from '../../../src/storage/apply/state.js'
import { PasswordHasher } from '../../../src/storage/auth/password.js'
import { SimpleTokens } from '../../../src/storage/auth/token.js'
import { bytes } from '../../support/bytes.js'
import { thrownErrorCode } from '../../support/error-code.js'

type Request = DeepPartial<InternalRaftRequest>

const put = (key: string, more = {}) => ({ key: bytes(key), value: bytes('v'), ...more })

function stateAfter(requests: readonly Request[]) {
  const clock = { now: () => 0 }
  const state = createAppliedState({
    clock,
    minTtlSeconds: 2,
    passwords: new PasswordHasher(4, random),
    tokens: new SimpleTokens({ clock, random }, 60),
  })
  const apply = (request: Request) =>
    applyRequest(state, InternalRaftRequest.fromPartial(request), 1)
  for (const request of requests) apply(request)
  const captureState = () => ({
    ...state.store.hashKv(0),
    revision: state.store.revision,
    leases: state.lessor.records(),
    alarms: state.alarms.list(),
    auth: state.auth.records(),
  })
  return { apply, captureState, auth: state.auth }
}

const setupRequests: Request[] = [
  { lease_grant: { ID: '7', TTL: '100' } },
  { put: put('a', { lease: '7' }) },
  { put: put('b') },
]
const raiseAlarm = (alarm: AlarmType): Request => ({ alarm: { memberID: '1', alarm, action: 1 } })
const txn = (...success: object[]): Request => ({ txn: { success } })

const rejectedCases: readonly [what: string, request: Request, code: string, first?: Request][] = [
  ['a duplicate lease ID', { lease_grant: { ID: '7', TTL: '900' } }, 'leaseExists'],
  ['a put with an unknown lease', { put: put('c', { lease: '8' }) }, 'leaseNotFound'],
  ['revoking an unknown lease', { lease_revoke: { ID: '8' } }, 'leaseNotFound'],
  ['ignore_value on a missing key', { put: put('c', { ignore_value: true }) }, 'keyNotFound'],
  [
    'a transaction whose second operation fails',
    txn({ request_put: put('c') }, { request_put: put('d', { lease: '8' }) }),
    'leaseNotFound',
  ],
  [
    'a read of the future',
    txn({ request_put: put('c') }, { request_range: { key: bytes('a'), revision: '9' } }),
    'futureRevision',
  ],
  ['a compaction at a future revision', { compaction: { revision: '9' } }, 'futureRevision'],
  ['a put during a NOSPACE alarm', { put: put('c') }, 'noSpace', raiseAlarm(AlarmType.NOSPACE)],
  [
    'a delete during a CORRUPT alarm',
    { delete_range: { key: bytes('a') } },
    'corrupt',
    raiseAlarm(AlarmType.CORRUPT),
  ],
  ['enabling auth without a root user', { auth_enable: {} }, 'rootUserNotExist'],
]

test.each(rejectedCases)(
  '%s: the request is rejected and the state is unchanged',
  (_what, request, code, first) => {
    const { apply, captureState } = stateAfter(
      first === undefined ? setupRequests : [...setupRequests, first],
    )
    const stateBefore = captureState()
    expect(thrownErrorCode(() => apply(request))).toBe(code)
    expect(captureState()).toEqual(stateBefore)
  },
)

test('a checkpoint of a revoked lease does not affect the checkpoints after it', () => {
  const checkpoints = ['8', '7'].map((ID) => ({ ID, remaining_TTL: '40' }))
  const { captureState } = stateAfter([...setupRequests, { lease_checkpoint: { checkpoints } }])
  expect(captureState().leases).toMatchObject([{ id: 7n, remainingTtlSeconds: 40 }])
})

test.each([
  ['only a hash, as earlier releases wrote', { hashedPassword: 'aGFzaA==' }, 'hash'],
  ['a hash and a password', { password: 'other', hashedPassword: 'aGFzaA==' }, 'hash'],
  ['an empty hash and a password', { password: 'other', hashedPassword: '\n' }, ''],
  ['neither', {}, ''],
])('a password entry with %s stores the hash', (_what, fields, hash) => {
  const { captureState } = stateAfter([
    { auth_user_add: { name: 'added', ...fields } },
    { auth_user_add: { name: 'changed', hashedPassword: 'b2xk' } },
    { auth_user_change_password: { name: 'changed', ...fields } },
  ])
  expect(captureState().auth.users.map(({ password }) => String(password))).toEqual([hash, hash])
})

test.each(['$2a$04$raw', 'aGFzaA', 'aGFz aA==', 'a==='])(
  'a password change with the invalid base64 %j changes nothing, as in etcd',
  (hashedPassword) => {
    const { apply, captureState } = stateAfter([{ auth_user_add: { name: 'ann' } }])
    const before = captureState()
    const change = { auth_user_change_password: { name: 'ann', hashedPassword } }
    expect(thrownErrorCode(() => apply(change))).toBe('authFailed')
    expect(captureState()).toEqual(before)
  },
)

test("root's revocation of a lease never becomes outdated, but needs the root role", () => {
  const { apply, auth } = stateAfter([
    ...setupRequests,
    ...['root', 'ann'].flatMap((name) => [
      { auth_user_add: { name } },
      { auth_user_grant_role: { user: name, role: 'root' } },
    ]),
    { auth_enable: {} },
  ])
  const identity = { user: 'ann', revision: auth.revision }
  const { revision = 0 } = revokerIdentity(auth, identity) ?? {}
  auth.revokeRole('ann', 'root')
  expect(revision).toBeGreaterThanOrEqual(auth.revision)
  expect(revokerIdentity(auth, identity)).toBe(identity)
  const header = { username: 'ann', auth_revision: String(revision) }
  const revoke = () => apply({ header, lease_revoke: { ID: '7' } })
  expect(thrownErrorCode(revoke)).toBe('permissionDenied')
})

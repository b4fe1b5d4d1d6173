// Requests out of the log: one that is refused changes nothing, whatever part of it was in order.
import { expect, test } from 'vitest'
import { systemRandom as random } from '../../../src/platform/random.js'
import { InternalRaftRequest } from '../../../src/protocol/etcd/gen/raft_internal.js'
import { AlarmType, type DeepPartial } from '../../../src/protocol/etcd/gen/rpc.js'
import { applyRequest } from '../../../src/storage/apply/request.js'
import { createAppliedState } from '../../../src/storage/apply/state.js'
import { PasswordHasher } from '../../../src/storage/auth/password.js'
import { SimpleTokens } from '../../../src/storage/auth/token.js'
import { bytes } from '../../support/bytes.js'
import { codeOf } from '../../support/error-code.js'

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
  const told = () => ({
    ...state.store.hashKv(0),
    revision: state.store.revision,
    leases: state.lessor.records(),
    alarms: state.alarms.list(),
    auth: state.auth.records(),
  })
  return { apply, told }
}

const before: Request[] = [
  { lease_grant: { ID: '7', TTL: '100' } },
  { put: put('a', { lease: '7' }) },
  { put: put('b') },
]
const raise = (alarm: AlarmType): Request => ({ alarm: { memberID: '1', alarm, action: 1 } })
const txn = (...success: object[]): Request => ({ txn: { success } })

const refused: readonly [what: string, request: Request, code: string, first?: Request][] = [
  ['a lease of that id', { lease_grant: { ID: '7', TTL: '900' } }, 'leaseExists'],
  ['no such lease to put with', { put: put('c', { lease: '8' }) }, 'leaseNotFound'],
  ['no such lease to revoke', { lease_revoke: { ID: '8' } }, 'leaseNotFound'],
  ['no value to keep', { put: put('c', { ignore_value: true }) }, 'keyNotFound'],
  [
    'a second operation that cannot be',
    txn({ request_put: put('c') }, { request_put: put('d', { lease: '8' }) }),
    'leaseNotFound',
  ],
  [
    'a read of the future',
    txn({ request_put: put('c') }, { request_range: { key: bytes('a'), revision: '9' } }),
    'futureRevision',
  ],
  ['a compaction to come', { compaction: { revision: '9' } }, 'futureRevision'],
  ['no room', { put: put('c') }, 'noSpace', raise(AlarmType.NOSPACE)],
  ['damage', { delete_range: { key: bytes('a') } }, 'corrupt', raise(AlarmType.CORRUPT)],
  ['nobody who may', { auth_enable: {} }, 'rootUserNotExist'],
]

test.each(refused)('%s: refused, and nothing has changed', (_what, request, code, first) => {
  const { apply, told } = stateAfter(first === undefined ? before : [...before, first])
  const then = told()
  expect(codeOf(() => apply(request))).toBe(code)
  expect(told()).toEqual(then)
})

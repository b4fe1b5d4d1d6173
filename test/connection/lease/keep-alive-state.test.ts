// Tests the decisions of a keep-alive as tables.
import { expect, test } from 'vitest'
import {
  afterFailure,
  afterRenewal,
  hasTimeToWait,
  initialState,
} from '../../../src/connection/lease/keep-alive-state.js'
import { status } from '../../support/servers/fake-server.js'

const lost = status('unavailable', 'connection lost')
const noLeader = status('unavailable', 'etcdserver: no leader')
const denied = status('permissionDenied', 'etcdserver: permission denied')
const expired = status('unauthenticated', 'etcdserver: invalid auth token')

const start = initialState({ ttlMs: 60_000, nowMs: 0 })

const fail = (error: typeof lost, state = start, nowMs = 0) =>
  afterFailure(state, { error, converted: error, isTokenRenewable: error === expired, nowMs })

test.each([
  ['a lost connection', lost, 0, 'shared reported proxy'],
  ['a missing leader', noLeader, 0, 'shared reported'],
  ['a denial', denied, 0, 'denied reported refusal'],
  ['the second rejected token', expired, 1, 'shared'],
  ['the third rejected token', expired, 2, 'shared reported refusal'],
])('judges %s', (_name, error, rejectionCount, expected) => {
  const { state, isReported, suspectsProxy } = fail(error, { ...start, rejectionCount })
  const results = [isReported && 'reported', suspectsProxy && 'proxy', state.refusal && 'refusal']
  expect([state.queue, ...results.filter(Boolean)].join(' ')).toBe(expected)
})

test.each([
  [60_000, 0, [500, 1000]],
  [60_000, 20_000, [20_000, 20_500]],
  [2000, 0, [200, 400]],
])('with a TTL of %i ms, failures at %i ms are retried at %j', (ttlMs, nowMs, expected) => {
  const first = fail(lost, initialState({ ttlMs, nowMs: 0 }), nowMs).state
  const second = fail(lost, first, first.nextAtMs).state
  expect([first.nextAtMs, second.nextAtMs]).toEqual(expected)
})

test('a denial outlasts other failures, but not a renewal', () => {
  const { state } = fail(expired, fail(denied).state)
  expect(state).toMatchObject({ queue: 'denied', refusal: denied, rejectionCount: 1 })
  expect(afterRenewal(state, { ttlMs: 9000, sentAtMs: 100 })).toMatchObject({
    queue: 'shared',
    refusal: undefined,
    rejectionCount: 0,
    nextAtMs: 3100,
  })
})

test.each([
  [55_000, true],
  [55_001, false],
])('after a jump of %i ms, there is time to wait: %s', (jumpedMs, expected) => {
  const requested = { now: 0, wall: 0, jumpedMs: 0, setBackMs: 0, jumpCount: 0 }
  const current = { ...requested, now: 1000, jumpedMs }
  expect(hasTimeToWait(start, { requested, current })).toBe(expected)
})

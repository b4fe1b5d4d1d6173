// Tests which failed calls are retried, how often, and after what delay.

import { expect, test } from 'vitest'
import { decideRetry, firstAttempt, withRetry } from '../../src/connection/retry.js'
import { ContextError } from '../../src/platform/abort/context-error.js'
import type { Random } from '../../src/platform/random.js'
import { withJitter } from '../../src/platform/time/backoff.js'
import { pause } from '../../src/platform/time/pause.js'
import { RpcError, Status } from '../../src/protocol/grpc/status.js'
import { failure } from '../support/clients/connecting.js'
import { createManualClock } from '../support/clocks/manual-clock.js'

const midpointRandom: Random = { below: (limit) => Math.floor(limit / 2), bytes: Buffer.alloc }
const unavailable = new RpcError(Status.unavailable, 'connection lost')
const learner = new RpcError(Status.unavailable, 'etcdserver: rpc not supported for learner')
const fullDisk = new RpcError(
  Status.resourceExhausted,
  'etcdserver: no space left on the disk of this member',
)
const noLeader = new RpcError(Status.unavailable, 'etcdserver: no leader')
const denied = new RpcError(Status.permissionDenied, 'etcdserver: permission denied')
const unprocessed = new RpcError(Status.unavailable, 'refused', { unprocessed: true })

interface Script {
  errors: readonly unknown[]
  endpointCount?: number
  isRepeatable?: boolean
  isTokenRenewable?: (error: unknown) => boolean
}

/** Runs a call that fails with each of the errors in turn and then succeeds. */
async function run({ errors, endpointCount = 1, isRepeatable = true, isTokenRenewable }: Script) {
  const remainingErrors = [...errors]
  const clock = createManualClock()
  const waits: number[] = []
  let attempts = 0
  let switches = 0
  const call = async (): Promise<string> => {
    attempts++
    if (remainingErrors.length > 0) throw remainingErrors.shift()
    return 'answer'
  }
  const instantClock = {
    ...clock,
    after(ms: number, callback: () => void) {
      waits.push(ms)
      queueMicrotask(callback)
      return { cancel() {} }
    },
  }
  const deps = {
    clock: instantClock,
    random: midpointRandom,
    endpointCount,
    switchAddress: () => {
      switches++
    },
  }
  const result = await withRetry(call, deps, {
    isRepeatable,
    ...(isTokenRenewable && { isTokenRenewable }),
  }).catch((error: unknown) => error)
  return { result, attempts, waits, switches }
}

test('a read is retried while the server is unavailable', async () => {
  const { result, attempts, waits } = await run({ errors: [unavailable, unavailable] })
  expect({ result, attempts, waits }).toEqual({ result: 'answer', attempts: 3, waits: [25, 25] })
})

test('a read fails after 100 attempts', async () => {
  const { result, attempts } = await run({ errors: Array(200).fill(unavailable) })
  expect({ result, attempts }).toEqual({ result: unavailable, attempts: 100 })
})

test('a write that may have been processed is never retried', async () => {
  const { result, attempts } = await run({ errors: [unavailable], isRepeatable: false })
  expect({ result, attempts }).toEqual({ result: unavailable, attempts: 1 })
})

test('a write that was certainly not processed is retried', async () => {
  const { result, attempts } = await run({ errors: [unprocessed], isRepeatable: false })
  expect({ result, attempts }).toEqual({ result: 'answer', attempts: 2 })
})

test('an unprocessed call with a permanent error is not retried', async () => {
  const large = new RpcError(Status.resourceExhausted, 'too large', { unprocessed: true })
  expect(await run({ errors: [large] })).toMatchObject({ result: large, attempts: 1 })
})

test('a permission error is not retried, even for a read', async () => {
  const { result, attempts } = await run({ errors: [denied] })
  expect({ result, attempts }).toEqual({ result: denied, attempts: 1 })
})

test.each([learner, fullDisk])(
  'even a write moves to another endpoint, if there is one: %s',
  async (rejection) => {
    const write = { errors: [rejection], isRepeatable: false }
    expect(await run({ ...write, endpointCount: 1 })).toMatchObject({
      result: rejection,
      switches: 0,
    })
    expect(await run({ ...write, endpointCount: 2 })).toMatchObject({
      result: 'answer',
      switches: 1,
    })
  },
)

test('switches address when a server has no leader, but not when the connection was lost', async () => {
  expect(await run({ errors: [noLeader] })).toMatchObject({ result: 'answer', switches: 1 })
  expect(await run({ errors: [unavailable] })).toMatchObject({ result: 'answer', switches: 0 })
})

test.each([
  new RpcError(Status.deadlineExceeded, 'context deadline exceeded'),
  new RpcError(Status.unknown, 'context deadline exceeded'),
])('a server-side timeout is retried for a read but not for a write: %s', async (limit) => {
  expect(await run({ errors: [limit] })).toMatchObject({ result: 'answer', attempts: 2 })
  const write = { errors: [limit], isRepeatable: false }
  expect(await run(write)).toMatchObject({ result: limit, attempts: 1 })
})

test('with three endpoints, every second retry has no delay', async () => {
  const { waits } = await run({ errors: Array(4).fill(unavailable), endpointCount: 3 })
  expect(waits).toEqual([25, 25])
})

test('a call is retried if its token can be renewed, even a write', async () => {
  const isTokenRenewable = (error: unknown) => error === denied
  const script = { errors: [denied], isRepeatable: false, isTokenRenewable }
  expect(await run(script)).toMatchObject({ result: 'answer', attempts: 2 })
})

test('jitter changes the delay by at most 10%', () => {
  expect(withJitter(25, { ...midpointRandom, below: () => 0 })).toBeCloseTo(22.5)
  expect(withJitter(25, { ...midpointRandom, below: (limit) => limit - 1 })).toBeCloseTo(27.5)
})

test('a retry delay ends at the deadline, and rejects on abort', async () => {
  const clock = createManualClock()
  const short = pause({ clock }, 1000, { deadline: 10 })
  clock.advance(10)
  await short
  const controller = new AbortController()
  const aborted = failure(pause({ clock }, 1000, { signal: controller.signal }))
  controller.abort()
  expect((await aborted).message).toBe('context canceled')
  expect(clock.pending()).toEqual([])
})

const timedOut = new RpcError(Status.deadlineExceeded, 'context deadline exceeded')

test.each([
  ['just before an attempt is sent', [noLeader, new ContextError('deadlineExceeded')]],
  ['at the server first', [noLeader, timedOut, timedOut]],
])('a deadline that passes %s keeps the last rejection as its cause', async (_when, errors) => {
  const clock = createManualClock()
  const remaining = [...errors]
  const call = () => Promise.reject(remaining.shift())
  const instantClock = {
    ...clock,
    now: () => (remaining.length > 0 ? 0 : 1000),
    after(_ms: number, callback: () => void) {
      queueMicrotask(callback)
      return { cancel() {} }
    },
  }
  const deps = { clock: instantClock, random: midpointRandom, endpointCount: 1, switchAddress() {} }
  await expect(withRetry(call, deps, { deadline: 1000, isRepeatable: true })).rejects.toMatchObject(
    {
      code: 'deadlineExceeded',
      cause: noLeader,
    },
  )
})

const read = { isRepeatable: true, endpointCount: 1 }
const write = { isRepeatable: false, needsLeader: true, endpointCount: 3 }
const memberTimeout = new RpcError(Status.unavailable, 'etcdserver: request timed out')
const expiredToken = new RpcError(Status.unauthenticated, 'etcdserver: invalid auth token')

test.each([
  ['a read without a response', read, unavailable, {}, 'retry same 25'],
  ['a read that has timed out in the member', read, memberTimeout, {}, 'retry other 25'],
  ['a denied read', read, denied, {}, 'giveUp same'],
  ['a write without a response', write, unavailable, {}, 'giveUp same'],
  ['a write that has timed out in the member', write, memberTimeout, {}, 'giveUp same'],
  ['an unsent write', write, unprocessed, {}, 'retry same 0'],
  ['an unsent write, after a majority', write, unprocessed, { attempt: 2 }, 'retry same 25'],
  ['a write with an expired token', write, expiredToken, {}, 'retry same 0'],
  ['a write at a learner', write, learner, {}, 'retry other 0'],
  ['a write without a leader', write, noLeader, { leaderlessCount: 2 }, 'retry other 100'],
  ['the last attempt without a leader', write, noLeader, { attempt: 100 }, 'retry other 25'],
  ['the last attempt', read, memberTimeout, { attempt: 100 }, 'giveUp other'],
  ['a lock', { ...read, isLongLived: true }, unavailable, { attempt: 100 }, 'retry same 400'],
])('decides the step after %s', (_name, request, error, counts, expected) => {
  const attempt = { error, isTokenRenewable: error === expiredToken }
  const step = decideRetry({ ...firstAttempt, ...counts }, attempt, request)
  const delay = step.action === 'retry' ? ` ${step.delayMs}` : ''
  expect(`${step.action} ${step.endpoint}${delay}`).toBe(expected)
})

test.each([
  [1, 1],
  [1000, 2],
])('a read that times out %i ms before its deadline has %i attempts', async (earlyMs, expected) => {
  const clock = createManualClock()
  let attemptCount = 0
  const call = async () => {
    clock.advance(++attemptCount === 1 ? 5000 - earlyMs : earlyMs)
    throw timedOut
  }
  const deps = { clock, random: midpointRandom, endpointCount: 5, switchAddress() {} }
  const error = await failure(withRetry(call, deps, { isRepeatable: true, deadline: 5000 }))
  expect(error.message).toContain('context deadline exceeded')
  expect(attemptCount).toBe(expected)
})

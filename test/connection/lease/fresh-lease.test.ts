// Tests the start of a session whose grant is slow, with scripted responses on a manual clock.
import { expect, test } from 'vitest'
import { openSession } from '../../../src/connection/concurrency/session.js'
import type { Connection, KeepAliveOptions } from '../../../src/connection/connection.js'
import type { CallOptions } from '../../../src/connection/contracts/calls.js'
import { ContextError } from '../../../src/platform/abort/context-error.js'
import { EtcdError } from '../../../src/protocol/etcd/rpc-errors.js'
import { allAbilities } from '../../support/all-abilities.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'

/** What happens between a request and its response. */
interface Step {
  takesMs?: number
  sleepsMs?: number
  error?: Error
}

/** Opens a session with a TTL of 10 s. Each request before its first use takes the next step. */
function openScripted(steps: readonly Step[], options: CallOptions = {}) {
  const manual = createManualClock()
  let sleptMs = 0
  const clock = { ...manual, wall: () => manual.wall() + sleptMs }
  const requests: string[] = []
  const deadlines: (number | undefined)[] = []
  let leaseCount = 0
  function respond(name: string, ID: string, { deadlineMs, signal }: CallOptions) {
    if (signal?.aborted) throw new ContextError('canceled')
    const { takesMs = 0, sleepsMs = 0, error } = steps[requests.length] ?? {}
    requests.push(`${name} ${ID}`)
    deadlines.push(deadlineMs)
    manual.advance(Math.min(takesMs, deadlineMs ?? takesMs))
    sleptMs += sleepsMs
    if (deadlineMs !== undefined && takesMs >= deadlineMs)
      throw new ContextError('deadlineExceeded')
    if (error !== undefined) throw error
    return { ID, TTL: '10' }
  }
  const connection = {
    abilities: allAbilities,
    clock,
    lease: {
      leaseGrant: async (_: unknown, call: CallOptions) =>
        respond('grant', `${++leaseCount}`, call),
    },
    async *keepAlive(leaseId: string, call: KeepAliveOptions) {
      if (call.once) yield respond('renew', leaseId, call)
      else await new Promise((end) => call.signal?.addEventListener('abort', end))
    },
  }
  // The stub implements only the members of `Connection` that a session uses.
  const opening = openSession(connection as unknown as Connection, 10, options)
  return { opening, requests, deadlines }
}

const outage = { takesMs: 25_000 }
const notFound = { error: new EtcdError('leaseNotFound') }

test.each<[string, Step[], { requests: string; leaseId: string; expiresAtMs: number }]>([
  [
    'a grant that takes half of the TTL is the only request',
    [{ takesMs: 5000 }],
    { requests: 'grant 1', leaseId: '1', expiresAtMs: 10_000 },
  ],
  [
    'a slower grant is renewed, and the TTL counts from the request of the renewal',
    [{ takesMs: 5001 }, { takesMs: 100 }],
    { requests: 'grant 1, renew 1', leaseId: '1', expiresAtMs: 15_001 },
  ],
  [
    'a grant that outlasts its TTL is renewed',
    [outage],
    { requests: 'grant 1, renew 1', leaseId: '1', expiresAtMs: 35_000 },
  ],
  [
    'a lease that has expired meanwhile is replaced',
    [outage, notFound],
    { requests: 'grant 1, renew 1, grant 2', leaseId: '2', expiresAtMs: 35_000 },
  ],
  [
    'a lease that has expired while the machine slept is replaced',
    [{ sleepsMs: 25_000 }, notFound],
    { requests: 'grant 1, renew 1, grant 2', leaseId: '2', expiresAtMs: 10_000 },
  ],
  [
    'a second outage is outlasted too',
    [outage, outage, outage],
    { requests: 'grant 1, renew 1, grant 2, renew 2', leaseId: '2', expiresAtMs: 70_000 },
  ],
  [
    'a link that is always slow causes one renewal',
    Array(10).fill({ takesMs: 6000 }),
    { requests: 'grant 1, renew 1', leaseId: '1', expiresAtMs: 16_000 },
  ],
  [
    'a renewal during which the machine slept for the TTL is repeated',
    [outage, { sleepsMs: 25_000 }],
    { requests: 'grant 1, renew 1, renew 1', leaseId: '1', expiresAtMs: 35_000 },
  ],
])('%s', async (_, steps, expected) => {
  const { opening, requests } = openScripted(steps)
  const { leaseId, expiresAtMs, isHeld, close } = await opening
  await close()
  expect({ requests: requests.join(', '), leaseId, expiresAtMs }).toEqual(expected)
  expect(isHeld).toBe(true)
})

test.each([
  [7000, 'grant 1', 10_000],
  [12_000, 'grant 1', 10_000],
  [12_001, 'grant 1, renew 1', 16_000],
])('a deadline of %i ms and requests of 6 s lead to: %s', async (deadlineMs, sent, expiry) => {
  const { opening, requests } = openScripted(Array(10).fill({ takesMs: 6000 }), { deadlineMs })
  const { expiresAtMs, isHeld, close } = await opening
  await close()
  expect([requests.join(', '), expiresAtMs, isHeld]).toEqual([sent, expiry, true])
})

test('all requests share the deadline', async () => {
  const steps = [outage, { takesMs: 1000, ...notFound }, outage]
  const { opening, deadlines } = openScripted(steps, { deadlineMs: 30_000 })
  await expect(opening).rejects.toThrow('context deadline exceeded')
  expect(deadlines).toEqual([30_000, 5000, 4000])
})

test('a signal ends the refresh of a stale lease', async () => {
  const controller = new AbortController()
  const { opening, requests } = openScripted([outage], { signal: controller.signal })
  controller.abort()
  await expect(opening).rejects.toThrow('context canceled')
  expect(requests).toEqual(['grant 1'])
})

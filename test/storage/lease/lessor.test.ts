// Tests `Lessor`, which grants, renews, expires and checkpoints leases, with a manually advanced
// clock.
import { expect, test } from 'vitest'
import { Lessor, minTtlSeconds } from '../../../src/storage/lease/lessor.js'
import { bytes } from '../../support/bytes.js'
import { thrownErrorCode } from '../../support/error-code.js'

function createLessor({ primary = true } = {}) {
  const clock = { time: 0, now: () => clock.time }
  const deletions: string[][] = []
  const lessor = new Lessor({
    clock,
    minTtlSeconds: 2,
    deleteKeys: (keys) => deletions.push(keys.map((key) => key.toString('latin1'))),
  })
  if (primary) lessor.promote(0)
  const advanceSeconds = (seconds: number) => {
    clock.time += seconds * 1000
  }
  return { lessor, clock, deletions, advanceSeconds }
}

test.each([
  [1000, 100, 2],
  [5000, 100, 8],
  [500, 100, 1],
  [1000, 300, 2],
  [50_000, 1000, 75],
])(
  'an election timeout of %i ms with a heartbeat of %i ms gives a minimum TTL of %i s',
  (electionMs, heartbeatMs, ttl) => {
    expect(minTtlSeconds({ electionTimeoutMs: electionMs, heartbeatIntervalMs: heartbeatMs })).toBe(
      ttl,
    )
  },
)

test.each([
  [60, 60],
  [2, 2],
  [1, 2],
  [0, 2],
  [-7, 2],
  [9_000_000_000, 9_000_000_000],
])('a requested TTL of %i seconds is granted as %i', (requested, granted) => {
  const { lessor } = createLessor()
  expect(lessor.grant(1n, requested).ttlSeconds).toBe(granted)
  expect(lessor.timeToLive(1n)).toEqual({
    id: 1n,
    ttlSeconds: granted,
    remainingSeconds: granted,
    keys: [],
  })
})

test('rejects a TTL that is too large, a duplicate ID and an unknown lease with distinct errors', () => {
  const { lessor } = createLessor()
  lessor.grant(-1n, 60)
  expect([
    thrownErrorCode(() => lessor.grant(2n, 9_000_000_001)),
    thrownErrorCode(() => lessor.grant(-1n, 60)),
    thrownErrorCode(() => lessor.revoke(2n)),
    thrownErrorCode(() => lessor.checkpoint({ id: 2n, remainingTtlSeconds: 1 })),
  ]).toEqual(['leaseTtlTooLarge', 'leaseExists', 'leaseNotFound', 'leaseNotFound'])
  expect([lessor.timeToLive(2n), lessor.has(2n), lessor.size]).toEqual([undefined, false, 1])
})

test('revoking a lease deletes its keys in one batch, in byte order, and skips an empty batch', () => {
  const { lessor, deletions } = createLessor()
  lessor.grant(1n, 60)
  lessor.grant(2n, 60)
  for (const key of ['b', '\xff', 'a', 'B', 'a\0']) lessor.attach(1n, bytes(key))
  lessor.revoke(2n)
  lessor.revoke(1n)
  expect(deletions).toEqual([['B', 'a', 'a\0', 'b', '\xff']])
  expect([lessor.has(1n), thrownErrorCode(() => lessor.revoke(1n))]).toEqual([
    false,
    'leaseNotFound',
  ])
})

test('a key is attached only to the lease of its latest put', () => {
  const { lessor } = createLessor()
  const keys = (id: bigint) => lessor.timeToLive(id)?.keys.map((key) => key.toString())
  lessor.grant(1n, 60)
  lessor.grant(2n, 60)
  for (const key of ['a', 'b', 'c']) expect(lessor.attach(1n, bytes(key))).toBe(true)
  lessor.attach(2n, bytes('b'))
  lessor.attach(0n, bytes('c'))
  lessor.attach(0n, bytes('nobody'))
  expect([keys(1n), keys(2n)]).toEqual([['a'], ['b']])
  expect(lessor.attach(3n, bytes('a'))).toBe(false)
  expect(keys(1n)).toEqual(['a'])
})

test('rounds the remaining seconds down and lists leases by remaining time', () => {
  const { lessor, advanceSeconds } = createLessor()
  lessor.grant(1n, 100)
  lessor.grant(2n, 50)
  advanceSeconds(30.001)
  lessor.grant(3n, 10)
  expect([1n, 2n, 3n].map((id) => lessor.timeToLive(id)?.remainingSeconds)).toEqual([69, 19, 10])
  expect(lessor.leaseIds()).toEqual([3n, 2n, 1n])
  advanceSeconds(10.5)
  expect(lessor.timeToLive(3n)?.remainingSeconds).toBe(-1)
})

test('reports an expired lease once, and again later if it has not been revoked', () => {
  const { lessor, advanceSeconds } = createLessor()
  lessor.grant(1n, 5)
  lessor.grant(2n, 6)
  advanceSeconds(4.999)
  expect(lessor.takeExpired()).toEqual([])
  advanceSeconds(0.001)
  expect(lessor.takeExpired()).toEqual([1n])
  advanceSeconds(1)
  expect(lessor.takeExpired()).toEqual([2n])
  lessor.revoke(2n)
  advanceSeconds(5.999)
  expect(lessor.takeExpired()).toEqual([])
  advanceSeconds(0.001)
  expect(lessor.takeExpired()).toEqual([1n])
})

test('one expiry check reports at most 500 leases', () => {
  const { lessor, advanceSeconds } = createLessor()
  for (let id = 1n; id <= 1200n; id++) lessor.grant(id, 5)
  advanceSeconds(5)
  expect([1, 2, 3, 4].map(() => lessor.takeExpired().length)).toEqual([500, 500, 200, 0])
})

test('a renewal restarts the TTL and returns it, or returns undefined for an unknown lease', async () => {
  const { lessor, advanceSeconds } = createLessor()
  lessor.grant(1n, 10)
  advanceSeconds(9)
  expect(await lessor.renew(1n)).toBe(10)
  advanceSeconds(9)
  expect([lessor.takeExpired(), lessor.timeToLive(1n)?.remainingSeconds]).toEqual([[], 1])
  expect(await lessor.renew(2n)).toBeUndefined()
})

test('the renewal of an expired lease waits for its revocation', async () => {
  const { lessor, advanceSeconds } = createLessor()
  lessor.grant(1n, 10)
  advanceSeconds(10)
  const order: string[] = []
  const renewal = lessor.renew(1n).then((ttl) => order.push(`renewed ${ttl}`))
  await Promise.resolve()
  order.push('revoked')
  lessor.revoke(1n)
  await renewal
  expect(order).toEqual(['revoked', 'renewed undefined'])
})

test('only a primary renews leases, and demotion fails pending renewals', async () => {
  const { lessor, advanceSeconds } = createLessor()
  lessor.grant(1n, 10)
  advanceSeconds(10)
  const waiting = lessor.renew(1n)
  lessor.demote()
  await expect(waiting).rejects.toMatchObject({ code: 'notLeader' })
  await expect(lessor.renew(1n)).rejects.toMatchObject({ code: 'notLeader' })
})

test('nothing expires unless this member is primary', () => {
  const { lessor, advanceSeconds } = createLessor({ primary: false })
  lessor.grant(1n, 5)
  advanceSeconds(1000)
  expect([lessor.takeExpired(), lessor.timeToLive(1n)?.remainingSeconds]).toEqual([
    [],
    9_223_372_036, // This is the value that etcd uses for "forever".
  ])
  lessor.promote(1000)
  // This is the full TTL plus the extension.
  expect(lessor.timeToLive(1n)?.remainingSeconds).toBe(6)
  advanceSeconds(6)
  lessor.demote()
  expect(lessor.takeExpired()).toEqual([])
  expect(lessor.leaseIds()).toEqual([1n])
})

test('a new primary spreads out the expiry of thousands of leases that are due together', () => {
  const { lessor, clock } = createLessor({ primary: false })
  for (let id = 1n; id <= 3000n; id++) lessor.grant(id, 10)
  lessor.promote(0)
  const perSecond: number[] = []
  for (let second = 10; second < 15; second++) {
    clock.time = second * 1000
    let count = 0
    for (let some = lessor.takeExpired().length; some > 0; some = lessor.takeExpired().length)
      count += some
    perSecond.push(count)
  }
  expect(perSecond).toEqual([750, 750, 750, 750, 0])
})

test('a new primary does not spread out fewer than 1000 leases', () => {
  const { lessor, advanceSeconds } = createLessor({ primary: false })
  for (let id = 1n; id <= 999n; id++) lessor.grant(id, 10)
  lessor.promote(0)
  advanceSeconds(10)
  expect([lessor.takeExpired().length, lessor.takeExpired().length]).toEqual([500, 499])
})

test('long leases are checkpointed every five minutes, and a new primary resumes from the checkpoint', () => {
  const { lessor, advanceSeconds } = createLessor()
  lessor.grant(1n, 300) // This TTL is too short for a checkpoint.
  lessor.grant(2n, 3600)
  advanceSeconds(299.9)
  expect(lessor.takeDueCheckpoints()).toEqual([])
  advanceSeconds(0.1)
  const [due, ...others] = lessor.takeDueCheckpoints()
  expect([due, others]).toEqual([{ id: 2n, remainingTtlSeconds: 3300 }, []])
  if (due !== undefined) lessor.checkpoint(due)
  expect(lessor.takeDueCheckpoints()).toEqual([])
  expect(lessor.records()).toEqual([
    { id: 1n, ttlSeconds: 300, remainingTtlSeconds: 0 },
    { id: 2n, ttlSeconds: 3600, remainingTtlSeconds: 3300 },
  ])
  advanceSeconds(100)
  lessor.demote()
  lessor.promote(1000)
  expect(lessor.timeToLive(2n)?.remainingSeconds).toBe(3301)
  advanceSeconds(300)
  expect(lessor.takeDueCheckpoints()).toEqual([{ id: 2n, remainingTtlSeconds: 3001 }])
})

test('a renewal clears the checkpoint', async () => {
  const { lessor } = createLessor()
  lessor.grant(1n, 3600)
  lessor.checkpoint({ id: 1n, remainingTtlSeconds: 1000 })
  expect(lessor.prepareCheckpointReset(1n)).toEqual({ id: 1n, remainingTtlSeconds: 0 })
  expect(await lessor.renew(1n)).toBe(3600)
  expect(lessor.timeToLive(1n)?.remainingSeconds).toBe(3600)
  expect(lessor.prepareCheckpointReset(1n)).toBeUndefined()
})

test('an expired lease keeps its checkpoint even if a renewal is requested', () => {
  const { lessor, advanceSeconds } = createLessor()
  lessor.grant(1n, 3600)
  advanceSeconds(300)
  for (const due of lessor.takeDueCheckpoints()) lessor.checkpoint(due)
  expect(lessor.prepareCheckpointReset(1n)).toBeDefined()
  advanceSeconds(3300)
  expect(lessor.prepareCheckpointReset(1n)).toBeUndefined()
  lessor.demote()
  lessor.promote(0)
  expect(lessor.timeToLive(1n)?.remainingSeconds).toBe(3300)
})

test('a renewal clears a checkpoint that has been proposed but not yet applied', async () => {
  const { lessor, advanceSeconds } = createLessor()
  lessor.grant(1n, 3600)
  advanceSeconds(300)
  const [inFlight] = lessor.takeDueCheckpoints()
  const reset = lessor.prepareCheckpointReset(1n)
  expect([inFlight, reset]).toEqual([
    { id: 1n, remainingTtlSeconds: 3300 },
    { id: 1n, remainingTtlSeconds: 0 },
  ])
  // Apply both checkpoints in log order.
  for (const one of [inFlight, reset]) if (one !== undefined) lessor.checkpoint(one)
  expect(await lessor.renew(1n)).toBe(3600)
  lessor.demote()
  lessor.promote(0)
  expect(lessor.timeToLive(1n)?.remainingSeconds).toBe(3600)
})

test('no new checkpoint is due while a renewal is clearing the previous one', () => {
  const { lessor, advanceSeconds } = createLessor()
  lessor.grant(1n, 3600)
  advanceSeconds(300)
  for (const due of lessor.takeDueCheckpoints()) lessor.checkpoint(due)
  advanceSeconds(299)
  expect(lessor.prepareCheckpointReset(1n)).toBeDefined()
  advanceSeconds(1)
  expect(lessor.takeDueCheckpoints()).toEqual([])
  advanceSeconds(299)
  expect(lessor.takeDueCheckpoints()).toEqual([{ id: 1n, remainingTtlSeconds: 2701 }])
})

test('after a restart, leases have their full or checkpointed TTL and their keys', () => {
  const { lessor, deletions, advanceSeconds } = createLessor({ primary: false })
  lessor.grant(99n, 60)
  lessor.restore([
    { id: 1n, ttlSeconds: 60, remainingTtlSeconds: 0 },
    { id: 2n, ttlSeconds: 3600, remainingTtlSeconds: 40 },
    { id: 3n, ttlSeconds: 1, remainingTtlSeconds: 0 },
  ])
  lessor.attach(1n, bytes('key'))
  lessor.promote(0)
  expect(lessor.leaseIds()).toEqual([3n, 2n, 1n])
  expect([1n, 2n, 3n].map((id) => lessor.timeToLive(id)?.remainingSeconds)).toEqual([60, 40, 2])
  advanceSeconds(60)
  expect(lessor.takeExpired()).toEqual([3n, 2n, 1n])
  lessor.revoke(1n)
  expect(deletions).toEqual([['key']])
})

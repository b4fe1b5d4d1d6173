// Tests the batches in which a follower forwards renewals. The leader responds over a real peer
// port, and the follower's clock stands still unless a test advances it.
import { expect, onTestFinished, test } from 'vitest'
import { EtcdError } from '../../../src/protocol/etcd/rpc-errors.js'
import {
  batchRetryDelayMs,
  batchWaitMsMax,
  LeaseForwarder,
} from '../../../src/server/peer/lease-forwarder.js'
import { batchRenewalsMax } from '../../../src/server/peer/renewal-batch.js'
import { connectionsMax } from '../../../src/server/peer/request-queue.js'
import type { PeerHandlers } from '../../../src/server/peer/transport.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'
import { eventually } from '../../support/servers/cluster.js'
import { startTestMember } from './test-members.js'

const never = new Promise<never>(() => {})
const range = (from: number, count: number) =>
  Array.from({ length: count }, (_, index) => BigInt(from + index))

/** By default, the TTL of a lease is its ID. */
async function startForwarder({
  tryRenewLeases = async (ids) => ids.map(Number),
  renewLease = async (id) => Number(id),
}: Partial<PeerHandlers> = {}) {
  const batches: (readonly bigint[])[] = []
  const singles: bigint[] = []
  const handlers: Partial<PeerHandlers> = {
    tryRenewLeases(ids) {
      batches.push(ids)
      return tryRenewLeases(ids)
    },
    renewLease(id) {
      singles.push(id)
      return renewLease(id)
    },
  }
  const leader = await startTestMember({ id: 1n, handlers })
  const clock = createManualClock()
  const forwarder = new LeaseForwarder([leader.url], clock, { timeoutMs: 600_000 })
  onTestFinished(async () => {
    forwarder.close()
    await leader[Symbol.asyncDispose]()
  })
  const renew = (ids: readonly bigint[]) =>
    Promise.all(ids.map((id) => forwarder.renew(id, () => {})))
  const waitForBatches = (count: number) =>
    eventually(`${count} batches`, async () => batches.length >= count || undefined)
  return { forwarder, clock, renew, batches, singles, waitForBatches }
}

test('the renewals of one turn share a request, and each gets its own result', async () => {
  const ids = [2n ** 63n - 1n, -(2n ** 63n), 7n, 7n]
  const ttls = [9_000_000_000, undefined, 5, 5]
  const { renew, batches, singles } = await startForwarder({ tryRenewLeases: async () => ttls })
  expect(await renew(ids)).toEqual(ttls)
  expect({ batches, singles }).toEqual({ batches: [ids], singles: [] })
})

test('a burst is split into batches that the leader accepts', async () => {
  const ids = range(1, 2 * batchRenewalsMax + 1)
  const { renew, batches, singles } = await startForwarder()
  expect(await renew(ids)).toEqual(ids.map(Number))
  expect(batches).toHaveLength(3)
  expect(singles).toEqual([])
})

test('the renewals that arrive during a batch share the next one', async () => {
  let release = () => {}
  const released = new Promise<void>((resolve) => (release = resolve))
  const { renew, batches, waitForBatches } = await startForwarder({
    tryRenewLeases: (ids) => released.then(() => ids.map(Number)),
  })
  const renewals = [renew([1n])]
  await waitForBatches(1)
  for (const id of [2n, 3n]) {
    renewals.push(renew([id]))
    await new Promise(setImmediate)
  }
  release()
  expect(await Promise.all(renewals)).toEqual([[1], [2], [3]])
  expect(batches).toEqual([[1n], [2n, 3n]])
})

test('a batch without a response holds up later renewals only briefly', async () => {
  const { forwarder, clock, renew, waitForBatches } = await startForwarder({
    tryRenewLeases: async (ids) => (ids.includes(1n) ? never : ids.map(Number)),
  })
  const stuck = expect(renew([1n])).rejects.toThrow()
  await waitForBatches(1)
  const later = renew([2n])
  clock.advance(batchWaitMsMax)
  expect(await later).toEqual([2])
  const waiting = expect(renew([3n])).rejects.toThrow('connection closed')
  forwarder.close()
  await Promise.all([stuck, waiting])
})

test('renewals for which the leader must wait hold up no others', async () => {
  const slowIds = range(100, 2 * connectionsMax)
  const { forwarder, renew } = await startForwarder({
    tryRenewLeases: async (ids) => ids.map((id) => (id < 100n ? Number(id) : 'mustWait')),
    renewLease: () => never,
  })
  const slow = expect(renew(slowIds)).rejects.toThrow()
  expect(await renew([1n])).toEqual([1])
  expect(await renew([2n])).toEqual([2])
  forwarder.close()
  await slow
})

test('a renewal for which the leader must wait gets the result of a single request', async () => {
  const { renew, singles } = await startForwarder({
    tryRenewLeases: async () => [1, 'mustWait', 'mustWait'],
    renewLease: async (id) => (id === 2n ? 60 : undefined),
  })
  expect(await renew([1n, 2n, 3n])).toEqual([1, 60, undefined])
  expect(singles.toSorted()).toEqual([2n, 3n])
})

test('a leader without batches gets single requests, and later a batch again', async () => {
  const { clock, renew, batches, singles } = await startForwarder({
    // This error has the status 404, as an unknown path does.
    tryRenewLeases: () => Promise.reject(new EtcdError('leaseNotFound')),
  })
  expect(await renew([1n])).toEqual([1])
  expect(await renew([2n])).toEqual([2])
  clock.advance(batchRetryDelayMs)
  expect(await renew([3n])).toEqual([3])
  expect({ batches, singles }).toEqual({ batches: [[1n], [3n]], singles: [1n, 2n, 3n] })
})

test('after any other error, only the leases of that batch get single requests', async () => {
  const { renew, batches, singles } = await startForwarder({
    tryRenewLeases: async ([id]) =>
      id === 1n ? Promise.reject(new EtcdError('leaderChanged')) : [2],
  })
  expect([await renew([1n]), await renew([2n])]).toEqual([[1], [2]])
  expect({ batches, singles }).toEqual({ batches: [[1n], [2n]], singles: [1n] })
})

test.each(['notLeader', 'timeoutWaitAppliedIndex'] as const)(
  'the error %s fails a batch, and the next renewal is in a batch too',
  async (code) => {
    const { renew, batches, singles } = await startForwarder({
      tryRenewLeases: () => Promise.reject(new EtcdError(code)),
    })
    for (const id of [1n, 2n]) await expect(renew([id])).rejects.toEqual(new EtcdError(code))
    expect({ batches, singles }).toEqual({ batches: [[1n], [2n]], singles: [] })
  },
)

test('a response with too few results is not taken for missing leases', async () => {
  const { renew } = await startForwarder({ tryRenewLeases: async () => [5] })
  await expect(renew([1n, 2n])).rejects.toThrow('expected the results of 2 renewals, received 1')
})

test('a renewal that is no longer wanted is left out of its batch', async () => {
  const { forwarder, renew, batches } = await startForwarder()
  const timeOut = () => {
    throw new EtcdError('timeout')
  }
  const unwanted = expect(forwarder.renew(1n, timeOut)).rejects.toEqual(new EtcdError('timeout'))
  expect(await renew([2n])).toEqual([2])
  await unwanted
  expect(batches).toEqual([[2n]])
})

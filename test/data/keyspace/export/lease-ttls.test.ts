// Tests that the TTLs of many leases are fetched concurrently and without duplicate calls.
import { expect, test } from 'vitest'
import { fetchTtls, type LeaseTtls } from '../../../../src/data/keyspace/export/lease-ttls.js'

test('requests each lease once, with limited concurrency', async () => {
  const requested: bigint[] = []
  let [inFlight, maxInFlight] = [0, 0]
  async function ttlOf(lease: bigint): Promise<number | undefined> {
    requested.push(lease)
    maxInFlight = Math.max(maxInFlight, ++inFlight)
    await Promise.resolve()
    inFlight--
    return lease === 7n ? undefined : Number(lease) * 10
  }
  const leases = Array.from({ length: 100 }, (_, at) => BigInt(at))
  const ttls: LeaseTtls = new Map()
  await fetchTtls(ttls, [...leases.slice(0, 50), 3n, 3n], ttlOf)
  await fetchTtls(ttls, leases, ttlOf)
  expect(requested).toEqual(leases.slice(1))
  expect([0n, 3n, 7n, 99n].map((lease) => ttls.get(lease))).toEqual([undefined, 30, undefined, 990])
  expect(maxInFlight).toBe(32)
})

// The times of many leases take few rounds of calls, and no call is made twice.
import { expect, test } from 'vitest'
import { fetchTtls, type LeaseTtls } from '../../../src/data/keyspace/lease-ttls.js'

test('each lease is asked for once, and a limited number at a time', async () => {
  const asked: bigint[] = []
  let [underWay, mostUnderWay] = [0, 0]
  async function ttlOf(lease: bigint): Promise<number | undefined> {
    asked.push(lease)
    mostUnderWay = Math.max(mostUnderWay, ++underWay)
    await Promise.resolve()
    underWay--
    return lease === 7n ? undefined : Number(lease) * 10
  }
  const leases = Array.from({ length: 100 }, (_, at) => BigInt(at))
  const known: LeaseTtls = new Map()
  await fetchTtls(known, [...leases.slice(0, 50), 3n, 3n], ttlOf)
  await fetchTtls(known, leases, ttlOf)
  expect(asked).toEqual(leases.slice(1))
  expect([0n, 3n, 7n, 99n].map((lease) => known.get(lease))).toEqual([
    undefined,
    30,
    undefined,
    990,
  ])
  expect(mostUnderWay).toBe(32)
})

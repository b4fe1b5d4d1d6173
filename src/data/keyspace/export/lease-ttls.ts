// This module fetches the granted TTLs of many leases. etcd returns one TTL per call, and services
// that register themselves often have a lease for each key, so the calls are made concurrently.
import type { Source } from '../sources/source.js'

const inFlightMax = 32

/** The granted TTL in seconds for each lease ID, or undefined if the lease no longer exists. */
export type LeaseTtls = Map<bigint, number | undefined>

/**
 * Fetches the TTLs of those `leases` that are not in `cache` yet, adds them to it, and returns it.
 */
export async function fetchTtls(
  cache: LeaseTtls,
  leases: Iterable<bigint>,
  ttlOf: Source['ttlOf'],
): Promise<LeaseTtls> {
  const missing = [...new Set(leases)].filter((lease) => lease !== 0n && !cache.has(lease))
  for (let at = 0; at < missing.length; at += inFlightMax) {
    const batch = missing.slice(at, at + inFlightMax)
    await Promise.all(batch.map(async (lease) => cache.set(lease, await ttlOf(lease))))
  }
  return cache
}

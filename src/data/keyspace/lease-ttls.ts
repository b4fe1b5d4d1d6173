// lease-ttls.ts: for how long leases were granted. A cluster tells of one in each call, and
// services that register themselves have one for each key: so many calls are under way at once.
import type { Source } from './source.js'

const inFlightMax = 32

/** Seconds by lease; undefined: it is gone. */
export type LeaseTtls = Map<bigint, number | undefined>

/** Adds those leases that are not known yet. */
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

// lease-ttls.ts: for how long leases were granted. A cluster tells of one in each call, and
// services that register themselves have one for each key: so many calls are under way at once.
import type { Source } from './source.js'

const callsMax = 32

/** Seconds by lease; undefined: it is gone. */
export type LeaseTtls = Map<bigint, number | undefined>

/** Adds those leases that are not known yet. */
export async function learnTtls(
  known: LeaseTtls,
  leases: Iterable<bigint>,
  ttlOf: Source['ttlOf'],
): Promise<LeaseTtls> {
  const unknown = [...new Set(leases)].filter((lease) => lease !== 0n && !known.has(lease))
  for (let at = 0; at < unknown.length; at += callsMax) {
    const some = unknown.slice(at, at + callsMax)
    await Promise.all(some.map(async (lease) => known.set(lease, await ttlOf(lease))))
  }
  return known
}

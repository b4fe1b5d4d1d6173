// This module determines whether an agent is still writing a backup. A recent sample does not show
// that, because a cluster can be lost and restored within seconds, so the next sample is awaited.
import { pause } from '../../../connection/retry.js'
import type { Clock } from '../../../platform/clock.js'
import { maxClockSkewMs } from '../read/timeline.js'
import type { Store } from '../store/store.js'
import { type Chain, lastSegment, readChain } from './chain.js'
import { endTimeOf } from './runs.js'

/** An agent that reaches its cluster writes a sample within this time, even after a slow poll. */
const sampleWaitMs = 2500
/** The longest wait. With a longer upload interval, the age of the last sample decides. */
const maxWaitMs = 15_000
const checkIntervalMs = 500

/** Returns whether the newest history of `chain` receives further samples. */
export async function isBeingWritten(deps: {
  readonly store: Store
  readonly chain: Chain
  readonly clock: Clock
}): Promise<boolean> {
  const { store, chain, clock } = deps
  const segment = lastSegment(chain)
  if (segment === undefined) return false
  const { history, uploadIntervalMs = 0 } = segment.header
  const waitMs = uploadIntervalMs + sampleWaitMs
  const ageMs = Math.abs(clock.wall() - endTimeOf(segment))
  if (waitMs > maxWaitMs) return ageMs <= waitMs
  if (ageMs > waitMs + maxClockSkewMs) return false
  for (let waitedMs = 0; waitedMs < waitMs; waitedMs += checkIntervalMs) {
    await pause(deps, checkIntervalMs)
    const latest = lastSegment(await readChain(store))
    if (latest?.header.history !== history) return false
    if (latest.lastSample?.time !== segment.lastSample?.time) return true
  }
  return false
}

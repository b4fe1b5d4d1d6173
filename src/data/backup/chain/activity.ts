// This module observes a running agent by waiting for its next sample. That shows whether the
// backup is still being written, and what time it is on the agent's clock. A recent sample shows
// neither: a cluster can be lost and restored within seconds, and the reader's clock may differ.
import { pause } from '../../../connection/retry.js'
import type { Clock } from '../../../platform/clock.js'
import { maxClockSkewMs } from '../read/timeline.js'
import type { Store } from '../store/store.js'
import { type Chain, lastSegment, readChain } from './chain.js'
import { maxClockStepMs } from './clock-jumps.js'
import { endTimeOf, type Segment } from './runs.js'

/** An agent that reaches its cluster writes a sample within this time, even after a slow poll. */
const sampleWaitMs = 2500
/** The longest wait. With a longer upload interval, the age of the last sample decides. */
const maxWaitMs = 15_000
const checkIntervalMs = 500

export interface ActivityDeps {
  readonly store: Store
  readonly chain: Chain
  readonly clock: Clock
}

const waitMsFor = ({ header }: Segment): number => (header.uploadIntervalMs ?? 0) + sampleWaitMs

/** Returns whether the newest history of `chain` receives further samples. */
export async function isBeingWritten(deps: ActivityDeps): Promise<boolean> {
  const segment = lastSegment(deps.chain)
  if (segment === undefined) return false
  const waitMs = waitMsFor(segment)
  const ageMs = Math.abs(deps.clock.wall() - endTimeOf(segment))
  if (waitMs > maxWaitMs) return ageMs <= waitMs
  if (ageMs > waitMs + maxClockSkewMs) return false
  const latest = await awaitNextSample(deps)
  return latest !== undefined && lastSegment(latest)?.header.history === segment.header.history
}

/** Returns the chain with a further sample, or undefined if none arrives in time. */
async function awaitNextSample(deps: ActivityDeps): Promise<Chain | undefined> {
  const segment = lastSegment(deps.chain)
  if (segment === undefined || waitMsFor(segment) > maxWaitMs) return undefined
  for (let waitedMs = 0; waitedMs < waitMsFor(segment); waitedMs += checkIntervalMs) {
    await pause(deps, checkIntervalMs)
    const latest = await readChain(deps.store)
    if (lastSegment(latest)?.lastSample?.time !== segment.lastSample?.time) return latest
  }
  return undefined
}

/** Returns whether the chain ends where that of a running agent with the same clock would. */
function endsAt(chain: Chain, now: number): boolean {
  const segment = lastSegment(chain)
  if (segment === undefined) return true
  const lagMs = now - endTimeOf(segment)
  return lagMs >= -maxClockStepMs && lagMs <= waitMsFor(segment)
}

/**
 * Returns the present time on the agent's clock, and the chain as last read. If the backup does not
 * end at the reader's present, the agent has stopped, has yet to record a jump, or runs on a machine
 * with another time. Its next samples show which. Without them, the reader's clock has to do.
 */
export async function observePresent(deps: ActivityDeps): Promise<{ chain: Chain; now: number }> {
  const { store, clock } = deps
  if (endsAt(deps.chain, clock.wall())) return { chain: deps.chain, now: clock.wall() }
  let chain = await readChain(store)
  const mayBeRunning = (await store.hasLockFile?.()) ?? true
  // The first sample may be the result of a slow poll, but the second was requested after it.
  for (let count = 0; count < 2; count++) {
    const isSettled = !mayBeRunning || endsAt(chain, clock.wall())
    const latest = isSettled ? undefined : await awaitNextSample({ store, chain, clock })
    if (latest === undefined) return { chain, now: clock.wall() }
    chain = latest
  }
  const segment = lastSegment(chain)
  const isSameClock = segment === undefined || endsAt(chain, clock.wall())
  return { chain, now: isSameClock ? clock.wall() : endTimeOf(segment) }
}

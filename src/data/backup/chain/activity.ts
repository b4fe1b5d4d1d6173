// This module observes a running agent by waiting for its next sample. That shows whether the
// backup is still being written, and what time it is on the agent's clock. A recent sample shows
// neither: a cluster can be lost and restored within seconds, and the reader's clock may differ.

import type { Clock } from '../../../platform/time/clock.js'
import { pause } from '../../../platform/time/pause.js'
import { maxClockSkewMs } from '../read/timeline.js'
import type { Store } from '../store/store.js'
import { type Chain, lastSegment, readChain } from './chain.js'
import { maxClockStepMs } from './clock-jumps.js'
import { segmentsOf } from './ranges.js'
import { contactTimeOf, endTimeOf, type Segment } from './runs.js'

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

const readEndAgain = ({ store, chain }: ActivityDeps): Promise<Chain> =>
  readChain(store, { earlier: chain.inventory, trustsFinished: true })

/** Returns whether the newest history of `chain` receives further samples. */
export async function isBeingWritten(deps: ActivityDeps): Promise<boolean> {
  const segment = lastSegment(deps.chain)
  if (segment === undefined) return false
  const waitMs = waitMsFor(segment)
  const ageMs = Math.abs(deps.clock.wall() - (contactTimeOf(segmentsOf(deps.chain.runs)) ?? 0))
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
    const latest = await readEndAgain(deps)
    if (lastSegment(latest)?.lastSample?.time !== segment.lastSample?.time) return latest
  }
  return undefined
}

/** Returns whether the chain ends where that of a running agent with the same clock would. */
export function endsAt(chain: Chain, now: number): boolean {
  const segment = lastSegment(chain)
  if (segment === undefined) return true
  const lagMs = now - endTimeOf(segment)
  return lagMs >= -maxClockStepMs && lagMs <= waitMsFor(segment)
}

export interface Present {
  /** The chain as it was last read. */
  readonly chain: Chain
  /** The time on the agent's clock, in milliseconds since the Unix epoch. */
  readonly now: number
  /** The time that was spent reading the chain again and waiting for the agent. */
  readonly waitedMs: number
}

/**
 * Determines the present time on the agent's clock. If the backup does not end at the reader's
 * present, the agent has stopped, has yet to record a jump, or runs on a machine with another time.
 * Its next samples show which. Without them, the reader's clock is used.
 */
export async function observePresent(deps: ActivityDeps): Promise<Present> {
  const { store, clock } = deps
  const isCurrent = (chain: Chain): boolean => endsAt(chain, clock.wall())
  const startedAt = clock.now()
  let chain = isCurrent(deps.chain) ? deps.chain : await readEndAgain(deps)
  const presentAt = (now: number): Present => ({ chain, now, waitedMs: clock.now() - startedAt })
  if (isCurrent(chain) || (await store.hasLockFile?.()) === false) return presentAt(clock.wall())
  // The first sample may be the result of a slow poll, but the second was requested after it.
  for (let count = 0; count < 2; count++) {
    const latest = await awaitNextSample({ store, chain, clock })
    // An agent that cannot reach its cluster writes no sample, but may have recorded a jump.
    chain = latest ?? (await readEndAgain(deps))
    if (latest === undefined || isCurrent(chain)) return presentAt(clock.wall())
  }
  const segment = lastSegment(chain)
  return presentAt(segment === undefined ? clock.wall() : endTimeOf(segment))
}

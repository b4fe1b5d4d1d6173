// This module derives the rate of writes from the health samples, for the plots of both UIs.
import type { HealthSample } from '../protocol.js'

/** Returns null if a revision is unknown, or if the clock or the revision went back in between. */
export function writesPerSecond(
  before: HealthSample | undefined,
  { time, revision }: HealthSample,
): number | null {
  if (before === undefined || before.revision === null || revision === null) return null
  if (time <= before.time || revision < before.revision) return null
  return ((revision - before.revision) * 1000) / (time - before.time)
}

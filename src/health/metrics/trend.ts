// This module describes how a figure that can rise and fall, such as the number of watchers, has
// moved over consecutive samples.

export interface Trend {
  /** The last value minus the first. */
  readonly change: number
  /** The number of intervals between two samples in which the figure rose. */
  readonly riseCount: number
  readonly fallCount: number
  /** The time at the end of the period in which the figure did not rise. */
  readonly sinceRiseMs: number
}

export const flatTrend: Trend = { change: 0, riseCount: 0, fallCount: 0, sinceRiseMs: 0 }

export function trendBetween(
  earlier: number | undefined,
  later: number | undefined,
  intervalMs: number,
): Trend {
  const change = earlier === undefined || later === undefined ? 0 : later - earlier
  return {
    change,
    riseCount: Number(change > 0),
    fallCount: Number(change < 0),
    sinceRiseMs: change > 0 ? 0 : intervalMs,
  }
}

export const joinTrends = (earlier: Trend, later: Trend): Trend => ({
  change: earlier.change + later.change,
  riseCount: earlier.riseCount + later.riseCount,
  fallCount: earlier.fallCount + later.fallCount,
  sinceRiseMs: later.sinceRiseMs + (later.riseCount > 0 ? 0 : earlier.sinceRiseMs),
})

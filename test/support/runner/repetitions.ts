// This module lets a test do more in the scheduled tier than in the others, such as further seeds
// or the rest of a matrix.

/** vitest.config.ts sets the variable from `--mode`. */
export const isScheduledTier = process.env.TEST_TIER === 'scheduled'

/** Returns the count or the list that applies to this run. `always` has every kind of case. */
export function repetitions<T>({ always, all }: { always: T; all: T }): T {
  return isScheduledTier ? all : always
}

/** Returns `count` consecutive seeds, beginning with 1. */
export const firstSeeds = (count: number): number[] =>
  Array.from({ length: count }, (_, index) => index + 1)

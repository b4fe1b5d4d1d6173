// This module divides the tests between `npm test` and the full suite, which the scheduled run
// selects with SUITE=full. The full suite adds the files named `*.scheduled.test.ts`, and the
// further repetitions of other tests, such as more seeds or the rest of a matrix.

export const isFullSuite = process.env.SUITE === 'full'

/** Returns the count or the list that applies to this run. `always` has every kind of case. */
export function repetitions<T>({ always, all }: { always: T; all: T }): T {
  return isFullSuite ? all : always
}

/** Returns `count` consecutive seeds, beginning with 1. */
export const firstSeeds = (count: number): number[] =>
  Array.from({ length: count }, (_, index) => index + 1)

// This module defines the two sides of a change as one value.

export type Pair<T> = readonly [before: T, after: T]

export const mapPair = <T, U>(
  [before, after]: Pair<T>,
  convert: (item: T, side: 0 | 1) => U,
): Pair<U> => [convert(before, 0), convert(after, 1)]

// This module speeds up `toEqual()` and similar matchers. vitest would otherwise compare
// buffers and arrays as objects, property by property, which takes seconds for a few megabytes.
import { expect } from 'vitest'

/** Returns whether two arrays have the identical items, and neither holes nor other properties. */
function haveIdenticalItems(a: readonly unknown[], b: readonly unknown[]): boolean {
  return (
    a.length === b.length &&
    a.every((item, index) => Object.is(item, b[index])) &&
    [a, b].every((array) => !array.includes(undefined) && Object.keys(array).length === a.length)
  )
}

const isPlainArray = (value: unknown): value is unknown[] =>
  Array.isArray(value) && value.constructor === Array

expect.addEqualityTesters([
  (a, b) => (Buffer.isBuffer(a) && Buffer.isBuffer(b) ? a.equals(b) : undefined),
  // Any other pair of arrays is left to vitest.
  (a, b) => (isPlainArray(a) && isPlainArray(b) && haveIdenticalItems(a, b)) || undefined,
])

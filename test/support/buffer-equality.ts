// This setup file compares two buffers natively in `toEqual()` and similar matchers. vitest would
// otherwise compare them byte by byte as objects, which takes seconds for a few megabytes.
import { expect } from 'vitest'

expect.addEqualityTesters([
  (a, b) => (Buffer.isBuffer(a) && Buffer.isBuffer(b) ? a.equals(b) : undefined),
])

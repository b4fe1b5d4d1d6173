// This module replaces random.ts in the single executable. bun takes about 10 ms to load
// node:crypto, which would add a fifth to `lease grant`, whereas its global `crypto` is native.
import { randomInt } from 'node:crypto'
import type { Random } from './random.js'

export const systemRandom: Random = {
  // The bundle loads a built-in module only when it is first used.
  below: (limit) => randomInt(limit),
  bytes: (count) => crypto.getRandomValues(Buffer.alloc(count)),
}

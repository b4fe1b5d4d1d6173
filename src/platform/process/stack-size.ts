// This module checks the stack of the single executable. Code that is compiled ahead of time can
// use only what exceeds about 400 kB, and Bun needs up to 150 kB of that to load one of its own
// modules. A module is loaded at its first use, so an overflow could interrupt any operation.

/** In compiled code, a level of `recurse` takes about 8 bytes, so these take 240 kB. */
const probeDepth = 30_000

const recurse = (depth: number): number => (depth === 0 ? 0 : recurse(depth - 1) + 1)

/** Tries a deep recursion, which takes half as long as reading the limit from /proc. */
export function hasEnoughStack(): boolean {
  try {
    return recurse(probeDepth) === probeDepth
  } catch {
    return false
  }
}

// `Random` makes randomness injectable, so that a simulation can be replayed from a seed.
import { randomBytes, randomInt } from 'node:crypto'

export interface Random {
  /** Returns a random integer in [0, limit). `limit` must be at most 2^48 - 1. */
  below(limit: number): number
  /** Returns `count` random bytes that are suitable for tokens. */
  bytes(count: number): Buffer
}

export const systemRandom: Random = {
  below: (limit) => randomInt(limit),
  bytes: (count) => randomBytes(count),
}

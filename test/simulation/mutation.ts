// This module supports mutation testing of the simulation. A `Mutation` is a deliberate bug in the
// members, and `findMutation` searches for a seed that detects it.
import type { RecoveredMember } from '../../src/server/recovery/recover.js'
import type { Scenario } from './scenarios.js'
import { type SimulationResult, simulate } from './simulation.js'

export interface Mutation {
  readonly name: string
  /** True if detection takes many seeds, even with the mutation's scenario. */
  readonly isRare?: boolean
  /** A scripted fault scenario that exposes the bug sooner. */
  readonly plot?: Scenario
  /** Modifies or wraps the state that a member recovered from its disk. */
  bend?(recovered: RecoveredMember): void
  /** Patches methods that cannot be wrapped, and returns a function that restores them. */
  install?(): () => void
}

/** Returns the result of the first seed that detects the mutation, or undefined if none does. */
export async function findMutation(
  { bend, install }: Mutation,
  seeds: { first: number; count: number; plot?: Scenario | undefined },
): Promise<SimulationResult | undefined> {
  const restore = install?.()
  const { plot } = seeds
  const options = { ...(bend && { bend }), ...(plot && { plot }) }
  try {
    for (let seed = seeds.first; seed < seeds.first + seeds.count; seed++) {
      const result = await simulate(seed, options)
      if (result.failure !== undefined) return result
    }
    return undefined
  } finally {
    restore?.()
  }
}

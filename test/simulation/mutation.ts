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

/** Runs one seed with the bug of a mutation, and removes the bug afterwards. */
export async function simulateWithMutation(
  { bend, install }: Mutation,
  seed: number,
  plot?: Scenario,
): Promise<SimulationResult> {
  const restore = install?.()
  try {
    return await simulate(seed, { ...(bend && { bend }), ...(plot && { plot }) })
  } finally {
    restore?.()
  }
}

/** Returns the result of the first seed that detects the mutation, or undefined if none does. */
export async function findMutation(
  mutation: Mutation,
  seeds: { first: number; count: number; plot?: Scenario | undefined },
): Promise<SimulationResult | undefined> {
  for (let seed = seeds.first; seed < seeds.first + seeds.count; seed++) {
    const result = await simulateWithMutation(mutation, seed, seeds.plot)
    if (result.failure !== undefined) return result
  }
  return undefined
}

// This module shortens the tables that take most of the scheduled tier's time. A short scheduled
// run requests that with SAMPLE=1.
import { seededRandom } from '../values/seeded-random.js'

const groupSize = 10

/** Returns all cases, or with SAMPLE=1 one of every ten, which SEED selects. */
export function allOrSample<Case>(cases: readonly Case[]): Case[] {
  if (process.env.SAMPLE !== '1') return [...cases]
  const below = seededRandom(Number(process.env.SEED ?? 1))
  const sample: Case[] = []
  for (let first = 0; first < cases.length; first += groupSize) {
    const group = cases.slice(first, first + groupSize)
    sample.push(...group.splice(below(group.length), 1))
  }
  return sample
}

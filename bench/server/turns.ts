// This module decides in which order the two sides of a comparison are measured.

/**
 * Measures both sides `rounds` times, and returns the results of each. The sides take turns at
 * going first (A B, B A, A B, ...), so with an even number of rounds, neither gains from a machine
 * that gets slower or faster, or from what the previous measurement leaves behind.
 */
export async function takeTurns<Side, Result>(
  rounds: number,
  sides: { ours: Side; theirs: Side },
  measure: (side: Side) => Promise<Result>,
): Promise<{ ours: Result[]; theirs: Result[] }> {
  const results = { ours: [] as Result[], theirs: [] as Result[] }
  const order: ('ours' | 'theirs')[] = ['ours', 'theirs']
  for (let round = 0; round < rounds; round++) {
    for (const side of order) results[side].push(await measure(sides[side]))
    order.reverse()
  }
  return results
}

// quorum.ts: what a majority of the voters has reached, or decided.
//
// Everything raft promises rests on one fact: two majorities of the same voters
// share a member. Learners are never passed in here.

export type VoteResult = 'won' | 'lost' | 'pending'

/** The smallest count that is more than half of the voters. */
export const majority = (voterCount: number): number => Math.floor(voterCount / 2) + 1

/** The highest index that a majority has acknowledged; 0 when there are no voters. */
export function committedIndex(
  voters: readonly bigint[],
  ackedIndex: (id: bigint) => number,
): number {
  const [firstVoter] = voters
  if (firstVoter === undefined) return 0
  if (voters.length === 1) return ackedIndex(firstVoter)
  // In ascending order, the entry at n - majority has majority - 1 others at or above it.
  const sortedIndexes = voters.map(ackedIndex).sort((a, b) => a - b)
  return sortedIndexes[voters.length - majority(voters.length)] ?? 0
}

/** Votes of others than the voters do not count; without voters nothing is ever decided. */
export function voteResult(
  voters: readonly bigint[],
  votes: ReadonlyMap<bigint, boolean>,
): VoteResult {
  let grantedCount = 0
  let rejectedCount = 0
  for (const id of voters) {
    const vote = votes.get(id)
    if (vote === true) grantedCount++
    if (vote === false) rejectedCount++
  }
  const quorumSize = majority(voters.length)
  if (grantedCount >= quorumSize) return 'won'
  // Lost as soon as those who are left could not make a majority any more.
  return rejectedCount > voters.length - quorumSize && voters.length > 0 ? 'lost' : 'pending'
}

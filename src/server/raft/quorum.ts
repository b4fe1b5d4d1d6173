// This module computes Raft quorum decisions: the index that a majority has stored, and the result
// of a vote.
//
// All of Raft's guarantees rest on the fact that two majorities of the same voters overlap. Callers
// pass voters only, never learners.

import { quorumSize } from '../../protocol/etcd/quorum-size.js'

export type VoteResult = 'won' | 'lost' | 'pending'

/** Returns the highest index that a majority has acknowledged, or 0 if there are no voters. */
export function committedIndex(
  voters: readonly bigint[],
  ackedIndex: (id: bigint) => number,
): number {
  const [firstVoter] = voters
  if (firstVoter === undefined) return 0
  if (voters.length === 1) return ackedIndex(firstVoter)
  // Counted from the highest index, the element at position `majority` is the highest index that a
  // majority has reached.
  const sortedIndexes = voters.map(ackedIndex).sort((a, b) => a - b)
  return sortedIndexes[voters.length - quorumSize(voters.length)] ?? 0
}

/**
 * Tallies an election. Votes from non-voters are ignored, and without voters the result is always
 * 'pending'.
 */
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
  const quorum = quorumSize(voters.length)
  if (grantedCount >= quorum) return 'won'
  // The election is lost as soon as the remaining voters can no longer form a majority.
  return rejectedCount > voters.length - quorum && voters.length > 0 ? 'lost' : 'pending'
}

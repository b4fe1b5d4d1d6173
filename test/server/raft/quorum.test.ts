// Tests the quorum calculations for every configuration of up to five voters against a naive
// implementation of their definitions.
import { expect, test } from 'vitest'
import { quorumSize } from '../../../src/protocol/etcd/quorum-size.js'
import { committedIndex, type VoteResult, voteResult } from '../../../src/server/raft/quorum.js'

const votersMax = 5
const voterSets = Array.from({ length: votersMax + 1 }, (_, count) =>
  Array.from({ length: count }, (__, at) => BigInt(at + 1)),
)

/** Yields every sequence of `count` elements drawn from `values`. */
function* combinations<T>(count: number, values: readonly T[]): Generator<T[]> {
  if (count === 0) yield []
  else
    for (const rest of combinations(count - 1, values)) for (const v of values) yield [...rest, v]
}

test('any two majorities share a voter, and no smaller count has that property', () => {
  for (let count = 1; count <= 9; count++) {
    expect(2 * quorumSize(count)).toBeGreaterThan(count)
    expect(2 * (quorumSize(count) - 1)).toBeLessThanOrEqual(count)
  }
})

test('the committed index is the highest that more than half of the voters hold', () => {
  const wrong: number[][] = []
  for (const voters of voterSets) {
    for (const matchIndexes of combinations(voters.length, [0, 1, 2, 3, 4, 5])) {
      const isOnMajority = (index: number): boolean =>
        matchIndexes.filter((each) => each >= index).length * 2 > voters.length
      const expected = [5, 4, 3, 2, 1].find(isOnMajority) ?? 0
      const actual = committedIndex(voters, (id) => matchIndexes[Number(id) - 1] ?? 0)
      if (actual !== expected) wrong.push(matchIndexes)
    }
  }
  expect(wrong).toEqual([])
})

test('an election is won with a majority, lost when a majority is impossible, and otherwise pending', () => {
  for (const voters of voterSets) {
    for (const ballots of combinations(voters.length, [true, false, undefined])) {
      const votes = new Map<bigint, boolean>()
      for (const [at, vote] of ballots.entries())
        if (vote !== undefined) votes.set(BigInt(at + 1), vote)
      const granted = ballots.filter((vote) => vote === true).length
      const undecided = ballots.filter((vote) => vote === undefined).length
      let expected: VoteResult = 'pending'
      if (granted * 2 > voters.length) expected = 'won'
      else if (voters.length > 0 && (granted + undecided) * 2 <= voters.length) expected = 'lost'
      expect(voteResult(voters, votes), `${ballots}`).toBe(expected)
    }
  }
})

test('votes and acknowledgements of non-voters are ignored', () => {
  const votes = new Map([
    [7n, true],
    [8n, true],
    [1n, true],
  ])
  expect(voteResult([1n, 2n, 3n], votes)).toBe('pending')
  expect(committedIndex([1n, 2n, 3n], (id) => (id > 3n ? 9 : 1))).toBe(1)
})

test('without voters, nothing is committed and no election is won', () => {
  expect(committedIndex([], () => 9)).toBe(0)
  expect(voteResult([], new Map([[1n, true]]))).toBe('pending')
})

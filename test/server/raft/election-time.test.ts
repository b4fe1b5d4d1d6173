// Measures, in ticks, how long a cluster has no leader after its leader is partitioned away. The
// follower with the shorter randomized timeout campaigns first and wins, so it takes less than two
// election timeouts (Raft §5.2). All pairs of distinct timeouts are tested; equal ones may split
// the vote.
import { expect, test } from 'vitest'
import { emptyConfState } from '../../../src/server/raft/storage.js'
import { Member } from './member.js'

const electionTicks = 10
const draws = Array.from({ length: electionTicks }, (_, draw) => draw)

/**
 * Returns three members. The first is the leader, and the others have received its heartbeat in
 * this tick.
 */
function createCluster(second: number, third: number): [Member, Member, Member] {
  const confState = { ...emptyConfState(), voters: [1n, 2n, 3n] }
  const members = [0, second, third].map((draw, at) => {
    const settings = { electionTicks, checkQuorum: true, preVote: true, random: () => draw }
    return new Member(BigInt(at + 1), { confState, index: 2 }, settings)
  }) as [Member, Member, Member]
  members[0].node.campaign()
  settle(members)
  // The election timers of the followers start from this heartbeat.
  members[0].node.tick()
  settle(members)
  return members
}

/** Delivers messages among `members` until none of them has a pending `Ready`. */
function settle(members: readonly Member[]): void {
  let isIdle = false
  while (!isIdle) {
    isIdle = true
    for (const member of members) {
      if (!member.node.hasReady()) continue
      isIdle = false
      const ready = member.node.ready()
      member.save(ready)
      member.apply(ready)
      for (const message of ready.messages) {
        members.find(({ id }) => id === message.to)?.node.step(message)
      }
    }
  }
}

const pairs = draws.flatMap((second) =>
  draws.filter((third) => third !== second).map((third) => [second, third] as const),
)

test('two members that lose their leader elect another in less than two election timeouts', () => {
  for (const [second, third] of pairs) {
    const [, ...rest] = createCluster(second, third)
    expect(rest.map(({ node }) => node.status().leader)).toEqual([1n, 1n])
    let ticks = 0
    while (!rest.some(({ node }) => node.role === 'leader')) {
      for (const { node } of rest) node.tick()
      settle(rest)
      ticks++
    }
    expect(ticks).toBe(electionTicks + Math.min(second, third))
    expect(ticks).toBeLessThan(2 * electionTicks)
    const winner = second < third ? 2n : 3n
    expect(rest.map(({ node }) => node.status().leader)).toEqual([winner, winner])
    // The remaining majority can commit a new proposal.
    const leader = rest.find(({ id }) => id === winner)
    expect(leader?.node.propose(Buffer.from('x'))).toBe(true)
    settle(rest)
    for (const { applied } of rest) expect(applied.at(-1)).toContain('"x"')
  }
})

test('a partitioned leader steps down in less than two election timeouts', () => {
  const [first] = createCluster(0, 1)
  let ticks = 0
  while (first.node.role === 'leader') {
    first.node.tick()
    settle([first])
    ticks++
  }
  expect(ticks).toBeLessThan(2 * electionTicks)
})

// Tests the Raft membership after each kind of configuration change, and the progress and votes
// that `ProgressTracker` keeps for the members.
import { expect, test } from 'vitest'
import { ConfChangeType } from '../../../src/protocol/etcd/gen/raft.js'
import {
  membershipAfterChange,
  membershipFromConfState,
} from '../../../src/server/raft/conf-change.js'
import { ProgressTracker } from '../../../src/server/raft/tracker.js'

const types = {
  add: ConfChangeType.ConfChangeAddNode,
  learn: ConfChangeType.ConfChangeAddLearnerNode,
  remove: ConfChangeType.ConfChangeRemoveNode,
  update: ConfChangeType.ConfChangeUpdateNode,
}

const cases: [string, keyof typeof types, bigint, bigint[], bigint[]][] = [
  ['a new voter is inserted in ID order', 'add', 2n, [1n, 2n, 3n], [4n]],
  ['adding an existing voter has no effect', 'add', 3n, [1n, 3n], [4n]],
  ['a learner is promoted', 'add', 4n, [1n, 3n, 4n], []],
  ['a new learner is added', 'learn', 9n, [1n, 3n], [4n, 9n]],
  ['a voter is demoted', 'learn', 3n, [1n], [3n, 4n]],
  ['a voter is removed', 'remove', 1n, [3n], [4n]],
  ['a learner is removed', 'remove', 4n, [1n, 3n], []],
  ['removing an unknown member has no effect', 'remove', 9n, [1n, 3n], [4n]],
  ['an update does not change the membership', 'update', 9n, [1n, 3n], [4n]],
  ['a change for node 0 has no effect', 'add', 0n, [1n, 3n], [4n]],
  [
    'IDs above 2^63 are sorted correctly',
    'add',
    0x8e9e05c52164694dn,
    [1n, 3n, 0x8e9e05c52164694dn],
    [4n],
  ],
]

for (const [name, type, node_id, voters, learners] of cases) {
  test(`membership: ${name}`, () => {
    const before = { voters: [1n, 3n], learners: [4n] }
    const change = { id: 7n, type: types[type], node_id }
    expect(membershipAfterChange(before, change)).toEqual({ voters, learners })
  })
}

test('the last voter cannot be removed or demoted', () => {
  const alone = { voters: [1n], learners: [2n] }
  for (const type of [types.remove, types.learn]) {
    expect(() => membershipAfterChange(alone, { id: 7n, type, node_id: 1n })).toThrow(
      'last voter 1',
    )
  }
})

test('a joint configuration is rejected', () => {
  const state = {
    voters: [1n],
    learners: [],
    voters_outgoing: [2n],
    learners_next: [],
    auto_leave: false,
  }
  expect(() => membershipFromConfState(state)).toThrow('joint')
})

test('a new member is probed from the end of the log, and existing members keep their progress', () => {
  const tracker = new ProgressTracker({ countMax: 8, bytesMax: 1_000 })
  tracker.setMembership({ voters: [1n, 2n], learners: [] }, 5)
  tracker.progress.get(2n)?.acknowledge(4)
  tracker.setMembership({ voters: [2n], learners: [0x10n, 3n].reverse() }, 9)
  expect([...tracker.progress.keys()]).toEqual([2n, 3n, 0x10n])
  expect(tracker.progress.get(2n)?.match).toBe(4)
  const newcomer = tracker.progress.get(3n)
  expect([newcomer?.match, newcomer?.next, newcomer?.recentActive]).toEqual([0, 9, true])
  expect(tracker.isVoter(3n)).toBe(false)
  expect(tracker.confState().learners).toEqual([3n, 0x10n])
})

test('a repeated vote counts once', () => {
  const tracker = new ProgressTracker({ countMax: 8, bytesMax: 1_000 })
  tracker.setMembership({ voters: [1n, 2n, 3n, 4n, 5n], learners: [] }, 5)
  expect(tracker.recordVote(1n, true)).toBe('pending')
  expect(tracker.recordVote(2n, true)).toBe('pending')
  expect(tracker.recordVote(2n, true)).toBe('pending')
  expect(tracker.recordVote(2n, false)).toBe('pending')
  expect(tracker.recordVote(3n, true)).toBe('won')
})

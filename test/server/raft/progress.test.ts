// Tests the transitions of `Progress`, the leader's view of a member, between the probe, replicate
// and snapshot states.
import { expect, test } from 'vitest'
import { type Entry, EntryType } from '../../../src/protocol/etcd/gen/raft.js'
import { Progress } from '../../../src/server/raft/progress.js'

const progressAt = (match: number, next: number): Progress => {
  const inflightLimits = { countMax: 2, bytesMax: 200 }
  const progress = new Progress({ next, isLearner: false, recentActive: true, inflightLimits })
  progress.match = match
  return progress
}

/** Returns `count` entries. Each counts as its data size plus 16 bytes. */
const entries = (count: number, dataBytes = 4): Entry[] =>
  Array.from({ length: count }, () => {
    const Data = Buffer.alloc(dataBytes)
    return { Type: EntryType.EntryNormal, Term: 1, Index: 0, Data }
  })

const replicatingProgress = (match: number): Progress => {
  const progress = progressAt(match, match + 1)
  progress.becomeReplicate()
  return progress
}

test('a probe sends one append with entries, then waits', () => {
  const progress = progressAt(0, 5)
  progress.recordSentEntries(entries(0))
  expect(progress.isPaused).toBe(false)
  progress.recordSentEntries(entries(3))
  expect(progress.isPaused).toBe(true)
  expect(progress.next).toBe(5)
})

test('replication sends appends without waiting for responses until the window is full', () => {
  const progress = replicatingProgress(4)
  progress.recordSentEntries(entries(3))
  expect([progress.next, progress.isPaused]).toEqual([8, false])
  progress.recordSentEntries(entries(1))
  expect([progress.next, progress.isPaused]).toEqual([9, true])
  // Acknowledging the first append frees capacity, and the later append stays in flight.
  expect(progress.acknowledge(7)).toBe(true)
  progress.inflights.freeUpTo(7)
  expect([progress.match, progress.next, progress.isPaused]).toEqual([7, 9, false])
})

test('a few large appends also fill the window, and acknowledging them frees it', () => {
  const progress = replicatingProgress(4)
  progress.recordSentEntries(entries(1, 84))
  expect(progress.isPaused).toBe(false)
  // An append of any size may be sent while the window is not full.
  progress.becomeReplicate()
  progress.recordSentEntries(entries(1, 1_000))
  expect([progress.next, progress.isPaused]).toEqual([6, true])
  progress.acknowledge(5)
  progress.inflights.freeUpTo(5)
  progress.recordSentEntries(entries(1, 83))
  expect(progress.isPaused).toBe(false)
})

test('an acknowledgement never decreases match', () => {
  const progress = replicatingProgress(4)
  expect(progress.acknowledge(4)).toBe(false)
  expect(progress.acknowledge(3)).toBe(false)
  expect(progress.match).toBe(4)
})

test('a rejection moves a probe back to the hint, but not below match', () => {
  const cases = [
    { match: 0, next: 10, refused: 9, hint: 4, to: 5 },
    { match: 0, next: 10, refused: 9, hint: 9, to: 9 }, // `next` decreases by at least one.
    // A hint beyond the probed index is ignored.
    { match: 0, next: 10, refused: 9, hint: 30, to: 9 },
    { match: 6, next: 10, refused: 9, hint: 2, to: 7 },
    { match: 0, next: 1, refused: 0, hint: 0, to: 1 },
  ]
  for (const { match, next, refused, hint, to } of cases) {
    const progress = progressAt(match, next)
    expect(progress.maybeDecreaseNext(refused, hint)).toBe(true)
    expect(progress.next).toBe(to)
  }
})

test('a stale rejection is ignored', () => {
  const probe = progressAt(3, 10)
  expect(probe.maybeDecreaseNext(7, 5)).toBe(false)
  expect(probe.next).toBe(10)
  const replicate = replicatingProgress(8)
  expect(replicate.maybeDecreaseNext(8, 2)).toBe(false)
  expect(replicate.maybeDecreaseNext(9, 2)).toBe(true)
  expect(replicate.next).toBe(9)
})

test('a snapshot pauses sending, and probing resumes after the snapshot index', () => {
  const progress = progressAt(2, 3)
  progress.becomeSnapshot(20)
  expect([progress.isPaused, progress.next]).toEqual([true, 21])
  progress.becomeProbe()
  expect([progress.isPaused, progress.next, progress.pendingSnapshot]).toEqual([false, 21, 0])
})

test('after a failed snapshot, probing resumes after match', () => {
  const progress = progressAt(2, 3)
  progress.becomeSnapshot(20)
  progress.pendingSnapshot = 0
  progress.becomeProbe()
  expect(progress.next).toBe(3)
})

test('the commit index is sent once, and only if it can advance that of the member', () => {
  const progress = replicatingProgress(4)
  expect(progress.canRaiseCommit(3)).toBe(true)
  progress.sentCommit = 3
  expect(progress.canRaiseCommit(3)).toBe(false)
  expect(progress.canRaiseCommit(9)).toBe(true)
  // The commit index that was sent covers every entry that the member has or that is in flight.
  progress.sentCommit = 4
  expect(progress.canRaiseCommit(9)).toBe(false)
})

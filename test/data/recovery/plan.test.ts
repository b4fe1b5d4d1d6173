// Tests the decisions of `planRecovery` and `rankSources`, for situations that are written out.
import { describe, expect, test } from 'vitest'
import { type MemberSituation, planRecovery } from '../../../src/data/recovery/plan.js'
import { type RecoverySource, rankSources } from '../../../src/data/recovery/sources.js'

const nowMs = 1_800_000_000_000
const open = Number.POSITIVE_INFINITY

function member(number: number, state: MemberSituation['state'], rest = {}, record = {}) {
  const urls = { peerUrls: [`http://127.0.0.${number}:2380`], clientUrls: [] }
  return {
    record: { id: BigInt(number), name: `m${number}`, isLearner: false, ...urls, ...record },
    ...{ state, data: number === 1 ? 'read' : 'notRead', ...rest },
  } as MemberSituation
}

const files = (name: string, revision: number, lost: [number, number][] = [], rest = {}) =>
  ({
    ...{
      kind: 'member',
      name,
      path: name,
      revision,
      appliedIndex: 0,
      keyCount: 1,
      uncommittedCount: 0,
    },
    losses: { revisions: lost.map(([from, to]) => ({ from, to })), auth: false, leases: false },
    ...rest,
  }) as RecoverySource

const backup = (revision: number, rest = {}) =>
  ({
    ...{
      kind: 'backup',
      path: 'backup',
      revision,
      highestRevision: revision,
      relation: 'sameHistory',
    },
    ...rest,
  }) as RecoverySource

const plan = (others: MemberSituation[], sources = [files('m1', 100)]) => {
  const local = member(1, 'stopped')
  return planRecovery({ members: [local, ...others], local: local.record, sources, nowMs })
}

const named = (...names: string[]) => names.map((name) => ({ name }))

describe('the plan', () => {
  test('replaces the member if the others have a quorum', () => {
    const others = [member(2, 'serving', { revision: 100 }), member(3, 'running')]
    expect(plan(others)).toMatchObject({ kind: 'replaceMember', member: { name: 'm1' } })
  })

  test('does not replace a member that has committed writes which the others lack', () => {
    const others = [2, 3].map((number) => member(number, 'serving', { revision: 40 }))
    expect(plan(others)).toMatchObject({ kind: 'restoreCluster', doubt: { kind: 'missing' } })
    expect(plan(others, [files('m1', 100, [], { uncommittedCount: 60 })]).kind).toBe(
      'replaceMember',
    )
    expect(plan(others, [files('m1', 100, [[41, open]])]).kind).toBe('replaceMember')
  })

  test.for([
    ['last', 'missing', { kind: 'replaceMember', isVerified: true }],
    ['plausible', 'unreadable', { kind: 'replaceMember', isVerified: false }],
    ['missing', 'absentKey', { kind: 'restoreCluster', doubt: { kind: 'missing' } }],
    ['absentKey', 'plausible', { kind: 'restoreCluster', doubt: { kind: 'absentKey' } }],
    ['unreadable', 'unreadable', { kind: 'queryAgain' }],
  ] as const)('depends on the puts that the others have: %s and %s', ([m2, m3, expected]) => {
    const others = [m2, m3].map((kind, index) =>
      member(index + 2, 'serving', { revision: 500, foundPuts: { kind } }),
    )
    expect(plan(others)).toMatchObject(expected)
  })

  test('doubts a quorum whose backup has other writes than this member', () => {
    const others = [2, 3].map((number) => member(number, 'serving', { revision: 500 }))
    const sources = [backup(500, { relation: 'otherHistory', hasDiverged: true }), files('m1', 100)]
    expect(plan(others, sources)).toMatchObject({ doubt: { kind: 'missing' } })
  })

  test('compares the data of a learner', () => {
    const lost = [2, 3].map((number) => member(number, 'stopped', { data: 'lost' }))
    const learner = member(4, 'leaderless', {}, { isLearner: true })
    expect(plan([...lost, learner])).toMatchObject({ missing: named('m4') })
  })

  test.for(['learner', 'removed member'])('restores a %s that survives alone', (role) => {
    const lost = [2, 3].map((number) => member(number, 'stopped', { data: 'lost' }))
    const own = member(1, 'stopped', {}, { isLearner: role === 'learner' })
    const members = role === 'learner' ? [own, ...lost] : lost
    const situation = { members, local: own.record, sources: [files('m1', 100)], nowMs }
    expect(planRecovery(situation)).toMatchObject({
      cluster: { members: named('m1'), leftOut: named('m2', 'm3') },
    })
  })

  test('does not prefer a backup that may have the history of an empty cluster', () => {
    const others = [2, 3].map((n) =>
      member(n, 'serving', { revision: 500, foundPuts: { kind: 'missing' } }),
    )
    expect(plan(others, [backup(500), files('m1', 100)])).toMatchObject({
      sources: [{ source: { name: 'm1' } }, { lostRevisions: undefined }],
    })
  })

  test('prefers an earlier history of a backup whose newest one is that of an empty cluster', () => {
    const others = [2, 3].map((n) =>
      member(n, 'serving', { revision: 500, foundPuts: { kind: 'missing' } }),
    )
    const sources = [backup(500, { relation: 'otherHistory' }), backup(120), files('m1', 100)]
    expect(plan(others, sources)).toMatchObject({
      sources: [120, 100, 500].map((revision) => ({ source: { revision } })),
    })
  })

  test('decides nothing if the others refuse this client', () => {
    const foundPuts = { kind: 'unreadable', problem: 'denied' }
    const others = [2, 3].map((number) => member(number, 'running', { foundPuts }))
    expect(plan(others)).toEqual({ kind: 'queryAgain', problem: 'denied' })
  })

  test('restores nothing while the data of a member has not been compared', () => {
    expect(plan([member(2, 'stopped'), member(3, 'leaderless')])).toMatchObject({
      kind: 'collectMembers',
      missing: named('m2', 'm3'),
      toStart: named('m2'),
    })
  })

  test('does not suggest a start that cannot give a quorum', () => {
    const others = [member(2, 'stopped', { data: 'lost' }), member(3, 'stopped')]
    expect(plan(others)).toMatchObject({ missing: named('m3'), toStart: [] })
  })

  test('does not count a learner toward the quorum', () => {
    const others = [member(2, 'serving'), member(3, 'serving', {}, { isLearner: true })]
    expect(plan(others).kind).toBe('collectMembers')
  })

  test('restores every remaining voter, above every revision that was seen', () => {
    const highestRevision = nowMs * 1000 + 5
    const others = [
      member(2, 'stopped', { data: 'read' }),
      member(3, 'stopped', { data: 'lost' }),
      member(4, 'unknown', {}, { name: '' }),
      member(5, 'stopped', { data: 'read' }, { isLearner: true }),
    ]
    const result = plan(others, [files('m1', 100), backup(5, { highestRevision })])
    expect(result).toMatchObject({
      kind: 'restoreCluster',
      cluster: { members: named('m1', 'm2'), leftOut: named('m3', '', 'm5') },
    })
    const startRevision = result.kind === 'restoreCluster' ? result.cluster.startRevision : 0
    expect(startRevision).toBeGreaterThan(highestRevision)
    expect(Number.isSafeInteger(startRevision)).toBe(true)
  })
})

test.for<[string, RecoverySource[], string[]]>([
  ['a member before a stale backup', [backup(5), files('m1', 100)], ['m1', 'backup']],
  ['a fresh backup before a member', [files('m1', 90), backup(100)], ['backup', 'm1']],
  ['an exact member before an equal backup', [backup(9), files('m1', 9)], ['m1', 'backup']],
  [
    'a backup before an inexact member',
    [files('m1', 9, [[10, open]]), backup(9)],
    ['backup', 'm1'],
  ],
  ['few missing writes first', [files('m1', 100, [[2, 80]]), files('m2', 90)], ['m2', 'm1']],
  [
    "another cluster's backup last",
    [backup(900, { relation: 'unknown' }), files('m1', 9)],
    ['m1', 'backup'],
  ],
  [
    'a combination only if it is best',
    [files('m1', 9), files('m2', 9, [], { walOwner: 'm1' })],
    ['m1'],
  ],
])('the ranking puts %s', ([, sources, expected]) => {
  expect(rankSources(sources).map(({ source }) => source.path)).toEqual(expected)
})

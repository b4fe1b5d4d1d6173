// Tests `assessCluster` on tables of reports, and the confirmation of what it suspects.
import { describe, expect, test } from 'vitest'
import { diagnose } from '../../src/connection/diagnosis/diagnosis.js'
import { assessCluster, type ClusterHealth } from '../../src/health/cluster-health.js'
import { confirmHealth } from '../../src/health/confirm-health.js'
import { describeLimits, summarizeCluster } from '../../src/health/health-summary.js'
import { EtcdError } from '../../src/protocol/etcd/rpc-errors.js'
import { skippingClock } from '../support/clocks/skipping-clock.js'
import { type MemberReport, memberViews } from '../support/health/member-reports.js'

const ok = {}
const down = { absence: 'down' } as const
const hung = { read: 'timed out' } as const
const leaderless = { leader: 0 }
const diskFull = { errors: [new EtcdError('diskFull').message] }
const alone = (id: number) => ({ leader: id, lists: [id], index: 4, revision: 1 })

/** A violation is followed by its members, and by `?` if it needs a confirmation. */
const violationsOf = ({ violations }: ClusterHealth): string =>
  violations
    .map(({ symptom, memberIds, confirmMs }) =>
      [symptom, ...memberIds, ...(confirmMs ? ['?'] : [])].join(' '),
    )
    .join(', ')

test.each<[string, MemberReport[], string, number | 'no quorum' | undefined]>([
  ['three members', [ok, ok, ok], '', 1],
  ['a learner, which does not vote', [ok, ok, { isLearner: true }], '', 0],
  ['writes in flight', [{ index: 103, revision: 53 }, ok, { index: 90, revision: 47 }], '', 1],
  ['a member that is down', [ok, ok, down], 'memberDown 3', 0],
  ['a learner that is down', [ok, ok, ok, { ...down, isLearner: true }], 'memberDown 4', 1],
  [
    'a member that never started',
    [ok, ok, ok, { absence: 'unstarted' }],
    'memberNotStarted 4 ?',
    0,
  ],
  ['a lost majority', [leaderless, down, down], 'noMajority', 'no quorum'],
  ['no response at all', [down, down, down], 'noMemberResponds', 'no quorum'],
  ['a majority that was just lost', [hung, down, down], 'noMajority ?', 'no quorum'],
  ['a majority that only the client cannot reach', [ok, down, down], '', undefined],
  ['such a majority with the leader', [down, ok, down], '', undefined],
  ['such a majority of five', [ok, ok, down, down, down], '', undefined],
  ['two of five that are down', [ok, ok, ok, down, down], 'memberDown 4, memberDown 5', 0],
  ['a majority without a read', [{ read: 'rejected' }, down, down], 'noMajority ?', 'no quorum'],
  ['a dead leader that is still named', [down, ok, ok], 'noLeader ?', 'no quorum'],
  ['a leader that has stepped down', [leaderless, ok, ok], 'noLeader ?', 'no quorum'],
  ['a member that is cut off', [ok, ok, leaderless], 'memberCutOff 3 ?', 0],
  ['two leaders', [ok, ok, { leader: 3 }], 'memberCutOff 3 ?', 0],
  ['one of five that is cut off', [ok, ok, ok, ok, leaderless], 'memberCutOff 5 ?', 1],
  ['no login without a leader', [{ absence: 'login without a leader' }], 'noLeader ?', 'no quorum'],
  ['another cluster ID', [ok, ok, { ...alone(3), cluster: 8 }], 'separateCluster 3', 0],
  ['a forced new cluster', [ok, ok, alone(3)], 'separateCluster 3 ?', 0],
  [
    'a tie',
    [{ ...alone(1), cluster: 8 }, leaderless],
    'noMajority, separateCluster 1',
    'no quorum',
  ],
  ['another member list', [ok, ok, { lists: [1, 3] }], 'membershipDiffers 3 ?', 0],
  ['a member that was just removed', [{ lists: [1, 2] }, { lists: [1, 2] }, down], '', 0],
  ['a voter that is far behind', [{ index: 2000 }, { index: 2000 }, ok], 'memberStalled 3 ?', 0],
  ['a learner that is behind', [ok, { isLearner: true, index: 99 }], 'memberStalled 2 ?', 0],
  ['a follower that serves no read', [ok, ok, hung], 'memberNotServing 3', 0],
  [
    'two followers that vote, but serve no read',
    [ok, hung, hung],
    'memberNotServing 2, memberNotServing 3',
    0,
  ],
  ['a single member that serves no read', [hung], 'notServing', 'no quorum'],
  ['a cluster that serves no read', [hung, hung, down], 'notServing', 'no quorum'],
  ['a database just below its quota', [{ size: 999 }], '', 0],
  ['a database at its quota', [ok, ok, { size: 1000 }], 'quotaReached', 1],
  ['a full database with its alarm', [{ size: 1000, errors: ['alarm:NOSPACE'] }], 'noSpace', 0],
  ['a lower revision', [ok, ok, { revision: 49 }], 'revisionsDiffer 3 ?', 0],
  ['a higher revision', [ok, ok, { revision: 51 }], 'revisionsDiffer 3 ?', 0],
  ['lost writes under load', [ok, ok, { index: 98, revision: 47 }], 'revisionsDiffer 3 ?', 0],
  ['two revisions without a majority', [ok, { revision: 49 }], 'revisionsDiffer 1 2 ?', 0],
  ['no applied indexes', [{ index: 0 }, { index: 0, revision: 49 }], '', 0],
  ['an alarm of a removed member', [{ errors: ['memberID:9 alarm:NOSPACE '] }], 'noSpace', 0],
  ['an alarm without a member', [{ errors: ['alarm:CORRUPT '] }], 'corrupt', 0],
  ['an outdated alarm', [ok, ok, { leader: 0, errors: ['alarm:CORRUPT'] }], 'memberCutOff 3 ?', 0],
  ['one full disk', [ok, ok, diskFull], 'diskFull 3', 0],
  ['two full disks', [ok, diskFull, diskFull], 'diskFull 2, diskFull 3', 'no quorum'],
  [
    'two full disks, which leave the third member without a leader',
    [leaderless, { ...diskFull, ...leaderless }, { ...diskFull, ...leaderless }],
    'diskFull 2, diskFull 3',
    'no quorum',
  ],
  ['a status that is denied', [ok, ok, { absence: 'rejecting' }], '', undefined],
])('assesses %s', (_name, reports, violations, tolerance) => {
  const health = assessCluster({ members: memberViews(...reports) })
  expect(violationsOf(health)).toBe(violations)
  expect(health.hasQuorum ? health.toleratedFailureCount : 'no quorum').toBe(tolerance)
  for (const violation of health.violations) expect(diagnose(violation).cause).not.toContain('{')
  const verdict = tolerance === undefined ? 'unknown' : 'healthy'
  expect(health.verdict).toBe(violations === '' ? verdict : 'unhealthy')
})

test.each<[string, MemberReport[], string]>([
  ['stay the same', [ok, ok, ok], ''],
  ['advance', [ok, { index: 101 }, { index: 102, revision: 51 }], ''],
  ['go back in the log', [ok, { index: 101 }, ok], 'memberCopies 1 ?'],
  ['go back in revisions', [ok, { revision: 49 }, ok], 'memberCopies 1 ?'],
])('assesses successive responses of one member that %s', (_name, reports, violations) => {
  const successiveViews = reports
    .flatMap((report) => memberViews(report))
    .map(({ member, result }) => ({ endpoint: 'a', result, error: undefined, members: [member] }))
  const members = memberViews(ok).map((view) => ({ ...view, successiveViews }))
  expect(violationsOf(assessCluster({ members }))).toBe(violations)
})

test.each([
  ['7', 'memberDown 3', true],
  ['8', 'otherClusterAtUrl 3', undefined],
])('assesses a member at whose URL cluster %s responds', (clusterId, violations, isTolerated) => {
  const urlOwner = { url: 'a', clusterId }
  const members = memberViews(ok, ok, down).map((it) => (it.result ? it : { ...it, urlOwner }))
  const health = assessCluster({ members })
  expect(violationsOf(health)).toBe(violations)
  expect(health.violations[0]?.isTolerated).toBe(isTolerated)
})

test.each([leaderless, hung, down])('reports a proxy whose cluster is %j', (report) => {
  const members = memberViews(report).map((it) => ({ ...it, member: { ...it.member, ID: '0' } }))
  expect(assessCluster({ members }).violations.map((it) => diagnose(it).cause)).toEqual([
    'the endpoint is a proxy, and the cluster behind it does not respond',
  ])
})

test('does not blame another cluster at the URLs of members that cannot be down', () => {
  const urlOwner = { url: 'a', clusterId: '8' }
  const members = memberViews(ok, down, down).map((it) => (it.result ? it : { ...it, urlOwner }))
  const health = assessCluster({ members })
  expect([health.verdict, health.violations]).toEqual(['unknown', []])
  expect(health.members[1]?.problem).toMatch(/^not reachable from here \(down\); .*--proxy-url/)
})

test('says that reads were not checked if a member has rejected one', () => {
  const health = assessCluster({ members: memberViews(ok, { read: 'rejected' }) })
  expect(describeLimits(health)).toBe('; reads not checked')
})

test('a server that lists no members is not called healthy', () => {
  expect(assessCluster({ members: [] }).verdict).toBe('unknown')
})

test.each([
  [[5, 5, 5], ''],
  [[5, 6, 5], 'hashesDiffer 2'],
  [[5, 6, 7], 'hashesDiffer 1 2 3'],
  [[5, 5], ''],
  [[], ''],
])('compares the hashes %j', (values, violations) => {
  const hashes = new Map(values.map((hash, index) => [String(index + 1), hash]))
  const health = assessCluster({ members: memberViews(ok, ok, ok), hashes })
  expect([violationsOf(health), describeLimits(health)]).toEqual([violations, ''])
})

test('says that the member lists were not compared if a member has returned none', () => {
  const health = assessCluster({ members: memberViews(ok, { lists: [] }) })
  expect([health.verdict, health.uncompared]).toEqual(['healthy', ['member lists']])
  expect(describeLimits(health)).toBe('; member lists not compared')
})

describe('confirmHealth', () => {
  /** The members return each of `rounds` in turn, and then the last one forever. */
  async function confirm(...rounds: MemberReport[][]) {
    let count = 1
    const health = await confirmHealth(memberViews(...(rounds[0] ?? [])), {
      clock: skippingClock(),
      signal: new AbortController().signal,
      queryAgain: async () => memberViews(...(rounds[Math.min(count++, rounds.length - 1)] ?? [])),
    })
    return { violations: violationsOf(health), count, summary: summarizeCluster(health) }
  }
  const elected = { leader: 2 }
  const learnerAt = (index: number) => ({ isLearner: true, index })

  test.each<[string, MemberReport[][], string]>([
    ['a healthy cluster', [[ok, ok, ok]], ''],
    ['a member that is down', [[ok, ok, down]], 'memberDown 3'],
    [
      'a read that was only slow',
      [
        [ok, hung],
        [ok, ok],
      ],
      '',
    ],
    [
      'a full read that fails too',
      [
        [ok, hung],
        [ok, hung],
      ],
      'memberNotServing 2',
    ],
    [
      'a write that was being applied',
      [
        [ok, { revision: 51 }],
        [ok, ok],
      ],
      '',
    ],
    [
      'a learner that advances',
      [
        [ok, learnerAt(90)],
        [ok, learnerAt(91)],
      ],
      '',
    ],
    [
      'an election',
      [
        [down, ok, ok],
        [down, leaderless, ok],
        [down, elected, leaderless],
        [down, elected, elected],
      ],
      'memberDown 1',
    ],
  ])('stops querying after %s', async (_name, rounds, violations) => {
    expect(await confirm(...rounds)).toMatchObject({ violations, count: rounds.length })
  })

  test.each<[string, MemberReport[], string]>([
    ['a member that stays cut off', [ok, ok, leaderless], 'memberCutOff 3 ?'],
    ['a learner that does not advance', [ok, learnerAt(90)], 'memberStalled 2 ?'],
    ['a leader that only the client cannot reach', [down, ok, ok], 'memberDown 1'],
    ['members that only the client cannot reach', [{ read: 'rejected' }, down, down], ''],
    ['a leader that only a learner names', [down, learnerAt(100)], 'noMajority'],
    [
      'a lost quorum beside a forced cluster',
      [down, leaderless, alone(3)],
      'noMajority, separateCluster 3 ?',
    ],
  ])('reports %s', async (_name, reports, violations) => {
    expect(await confirm(reports)).toMatchObject({ violations })
  })

  test('ends although one transient violation follows another', async () => {
    const rounds = Array.from({ length: 100 }, (_, index) =>
      index % 2 === 0 ? [ok, leaderless, ok] : [ok, ok, leaderless],
    )
    const { count, summary } = await confirm(...rounds)
    expect(count).toBeLessThan(40)
    expect(summary).toBe('2 of 3 members healthy, tolerates no failure')
  })
})

// Tests which version `doctor` names as the next one, and that its warnings before an upgrade can
// be ended.
import { expect, test } from 'vitest'
import { condenseFindings } from '../../../../src/cli/commands/doctor/brief-report.js'
import { okFinding, problemFinding } from '../../../../src/cli/commands/doctor/finding.js'
import { withNextVersion } from '../../../../src/cli/commands/doctor/next-version.js'
import {
  checkMemberUpgrade,
  checkSnapshotUpgrade,
} from '../../../../src/cli/commands/doctor/upgrade-problems.js'
import { diagnose } from '../../../../src/connection/diagnosis/diagnosis.js'
import type { MemberExamination } from '../../../../src/data/examination/examine-member.js'
import type { MembershipFacts } from '../../../../src/data/examination/membership.js'
import type { DatabaseInfo } from '../../../../src/data/snapshot/checks/examine.js'

test.each([
  ['3.3.27', ['3.4']],
  ['3.4.23', ['3.5.26']],
  ['3.5.25', ['3.5.26']],
  ['3.5.26', ['3.6']],
  ['3.5.36', ['3.6']],
  ['3.6.0', ['3.7.4']],
  ['3.7.3', ['3.7.4']],
  ['3.7.4', []],
  ['3.8.0-alpha.0', []],
  ['', []],
  ['3.6.5 3.5.36', ['3.6']],
  ['3.5.36 3.5.9', ['3.5.26']],
])('members of "%s" are told to install %j', (versions, expected) => {
  const findings = versions.split(' ').map((version) => ({ ...okFinding('version', ''), version }))
  const named = withNextVersion(findings).flatMap(
    ({ seen }) => /next version to install is etcd ([\d.]+)/.exec(seen)?.[1] ?? [],
  )
  expect(named).toEqual(expected)
})

const databaseOf = (clusterVersion: string) =>
  ({ clusterVersion, members: [] }) as Partial<DatabaseInfo> as DatabaseInfo

const problemsOf = (findings: Iterable<{ problem?: string }>) =>
  [...findings].flatMap(({ problem }) => problem ?? [])

function checkUpgradeOf(version: string, facts: Partial<MembershipFacts> = {}) {
  const lists = { members: [], returning: [], promoted: [], markedRemoved: [], storedEarly: [] }
  const member = {
    database: databaseOf(version),
    wal: { v2Requests: [{ Method: 'PUT', Path: '/0/version' }] },
    membership: { ...lists, ...facts },
  } as unknown as MemberExamination
  return [...checkMemberUpgrade(member, (id) => `replace ${id.toString(16)}`)]
}

test.each([
  ['3.5.0', []],
  ['3.6.0', ['oldRequests']],
  ['3.7.0', []],
])("on %s, the members' own v2 requests cause the warnings %j", (version, expected) => {
  expect(problemsOf(checkUpgradeOf(version))).toEqual(expected)
})

const m3 = { id: 0xa3n, name: 'm3', peerUrls: [], clientUrls: [], isLearner: false }

test('a current member that is marked as removed is a failure, and is replaced', () => {
  expect(checkUpgradeOf('3.5.0', { markedRemoved: [m3] }).filter((it) => it.problem)).toMatchObject(
    [
      {
        step: 'upgrade',
        result: 'failure',
        problem: 'markedRemoved',
        remedy: expect.stringContaining('\n  replace a3'),
      },
    ],
  )
})

test.each([
  ['3.4.0', ['recentMembers']],
  ['3.5.0', []],
])('on %s, a member that was added after the last write causes %j', (version, expected) => {
  expect(problemsOf(checkUpgradeOf(version, { storedEarly: [m3] }))).toEqual(expected)
})

test('a terminal gets one warning for an old version, whose remedy names the next one', () => {
  const findings = ['a:1', 'b:1'].map((where) => {
    const facts = { where, version: '3.4.23' }
    return { ...problemFinding({ symptom: 'oldServer', facts }, where), version: facts.version }
  })
  const rows = withNextVersion(findings)
  expect(condenseFindings(rows).map(({ seen }) => seen)).toEqual([
    expect.stringContaining('the next version to install is etcd 3.5.26'),
    'a:1, b:1 run etcd 3.4.23, which no longer receives fixes',
  ])
  const remedies = rows.flatMap(({ observation }) =>
    observation ? diagnose(observation).remedy : [],
  )
  expect(remedies).toEqual(Array(2).fill(expect.stringContaining('beginning with etcd 3.5.26')))
})

test('a snapshot of 3.5 without learners causes no warning, but says what it cannot show', () => {
  const findings = [...checkSnapshotUpgrade(databaseOf('3.5.0'))]
  expect(problemsOf(findings)).toEqual([])
  expect(findings.at(-1)).toMatchObject({ step: 'upgrade', isIncomplete: true })
})

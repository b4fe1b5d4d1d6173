// Tests which version `doctor` names as the next one, and that its warnings before an upgrade can
// be ended.
import { expect, test } from 'vitest'
import { okFinding } from '../../../../src/cli/commands/doctor/finding.js'
import { withNextVersion } from '../../../../src/cli/commands/doctor/next-version.js'
import {
  checkMemberUpgrade,
  checkSnapshotUpgrade,
} from '../../../../src/cli/commands/doctor/upgrade-problems.js'
import type { MemberExamination } from '../../../../src/data/examination/examine-member.js'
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

test.each([
  ['3.5.0', []],
  ['3.6.0', ['oldRequests']],
  ['3.7.0', []],
])("on %s, the members' own v2 requests cause the warnings %j", (version, expected) => {
  const member = {
    database: databaseOf(version),
    wal: { v2Requests: [{ Method: 'PUT', Path: '/0/version' }] },
    membership: { members: [], returning: [], promoted: [] },
  } as unknown as MemberExamination
  expect(problemsOf(checkMemberUpgrade(member))).toEqual(expected)
})

test('a snapshot of 3.5 without learners causes no warning, but says what it cannot show', () => {
  const findings = [...checkSnapshotUpgrade(databaseOf('3.5.0'))]
  expect(problemsOf(findings)).toEqual([])
  expect(findings.at(-1)).toMatchObject({ step: 'upgrade', isIncomplete: true })
})

// This module defines the rows and columns that `tsctl status` prints in every output format, one
// row per member.

import { diagnose } from '../../../connection/diagnosis/diagnosis.js'
import { hasNoId } from '../../../connection/diagnosis/endpoint-query.js'
import type { AssessedMember, ClusterHealth, MemberState } from '../../../health/cluster-health.js'
import { isPlaceholder, type MemberView } from '../../../health/cluster-view.js'
import { spaceOf } from '../../../health/database-space.js'
import { nameOrId } from '../../../health/member-status.js'
import { formatGoDuration } from '../../../protocol/etcd/duration.js'
import { hexId } from '../../../protocol/etcd/ids.js'
import { clusterIdColumn } from '../../output/columns/cluster-columns.js'
import { bytesKind, type Column, idKind } from '../../output/columns/column.js'
import { parseInteger } from '../../output/columns/value.js'
import { humanSize } from '../../output/text/numbers.js'

export interface StatusRow extends AssessedMember {
  /**
   * The number of Raft log entries that the member has not applied yet, or undefined if it did not
   * respond or has another log.
   */
  raftLag: number | undefined
  alarms: readonly string[]
  /** It is undefined if neither the member's status nor its metrics have it. */
  quotaBytes: number | undefined
}

/** Returns one row per member, sorted by name, with its Raft lag and alarms. */
export function buildStatusRows({
  members,
  alarms,
  violations,
  reports,
}: ClusterHealth): readonly StatusRow[] {
  const { quotas = new Map() } = reports
  const raftIndexOf = ({ result }: MemberView): number => Number(result?.status.raftIndex ?? 0)
  const leader = members.find(({ isLeader, result }) => isLeader && result !== undefined)
  const latestIndex = Math.max(...(leader ? [leader] : members.filter(sharesLog)).map(raftIndexOf))
  const sortedReports = members.toSorted((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1))
  return sortedReports.map((report) => {
    const { ID } = report.member
    const appliedIndex = sharesLog(report) ? report.result?.status.raftAppliedIndex : undefined
    // The responses are not simultaneous: a follower that was queried later can appear to be ahead
    // of the leader.
    const raftLag =
      appliedIndex === undefined ? undefined : Math.max(0, latestIndex - Number(appliedIndex))
    const status = report.result?.status
    const quotaBytes = status && (Number(status.dbSizeQuota) || spaceOf(status, quotas).quotaBytes)
    const violation =
      violations.find(({ memberIds }) => memberIds.includes(ID)) ??
      violations.find(({ symptom }) => symptom === 'notServing')
    const isExplained = violation !== undefined && explainedStates.includes(report.state)
    return {
      ...report,
      raftLag,
      quotaBytes,
      problem: isExplained ? diagnose(violation).cause : report.problem,
      alarms: alarms.flatMap(({ memberId, type }) => (memberId === ID ? type : [])).sort(),
    }
  })
}

const sharesLog = ({ state }: AssessedMember): boolean => state !== 'separate'

/** The labels of these states do not say enough. */
const explainedStates: readonly MemberState[] = [
  'separate',
  'stalled',
  'notServing',
  'inconsistent',
]

function roleOf(row: StatusRow): string | undefined {
  if (row.member.isLearner) return 'learner'
  if (row.result === undefined || !sharesLog(row)) return undefined
  // Behind a proxy, there is no way to know which member responded.
  if (hasNoId(row.member) && row.result.status.leader !== '0') return undefined
  return row.isLeader ? 'leader' : 'follower'
}

const healthLabels: Readonly<Record<MemberState, string>> = {
  healthy: 'healthy',
  unknown: 'no answer',
  down: 'no answer',
  separate: 'other cluster',
  noLeader: 'no leader',
  stalled: 'stalled',
  notServing: 'not serving',
  inconsistent: 'inconsistent',
  dataDirLost: 'directory lost',
  diskFull: 'disk full',
  memoryFull: 'memory full',
}

function sizeColumn(
  name: string,
  title: string,
  field: 'dbSize' | 'dbSizeInUse',
): Column<StatusRow> {
  return {
    name,
    title,
    kind: bytesKind,
    value: ({ result }) => result && parseInteger(result.status[field]),
    cell: ({ result }) => result && humanSize(result.status[field]),
  }
}

const nameOf = ({ member }: MemberView): string => nameOrId(member)

export const statusColumns: readonly Column<StatusRow>[] = [
  { name: 'name', isLeftAligned: true, fit: { narrowing: 'middle' }, value: nameOf },
  {
    name: 'id',
    kind: idKind,
    isLeftAligned: true,
    fit: { minorRank: 4 },
    value: ({ member }) => (isPlaceholder(member) ? undefined : hexId(member.ID)),
  },
  {
    name: 'role',
    kind: { words: ['leader', 'follower', 'learner'] },
    isLeftAligned: true,
    fit: { minorRank: 8 },
    value: roleOf,
  },
  {
    name: 'health',
    // `endpoint health` has `true` in its column of this name.
    kind: {
      words: [...new Set(Object.values(healthLabels)), 'not checked'],
      synonyms: { true: 'healthy' },
    },
    isLeftAligned: true,
    value: ({ state, hasNoRoute }) => (hasNoRoute ? 'not checked' : healthLabels[state]),
  },
  { name: 'version', fit: { minorRank: 6 }, value: ({ result }) => result?.status.version },
  { ...sizeColumn('dbSize', 'DB SIZE', 'dbSize'), fit: { minorRank: 7 } },
  { ...sizeColumn('dbSizeInUse', 'IN USE', 'dbSizeInUse'), fit: { minorRank: 3 } },
  {
    name: 'quota',
    kind: bytesKind,
    fit: { minorRank: 2 },
    value: ({ quotaBytes }) => quotaBytes,
    cell({ quotaBytes, result, member }) {
      if (quotaBytes !== undefined) return humanSize(quotaBytes)
      return result && (hasNoId(member) ? undefined : 'not reported')
    },
  },
  { name: 'raftLag', fit: { minorRank: 5 }, value: ({ raftLag }) => raftLag },
  {
    name: 'roundTripMs',
    title: 'ROUND TRIP',
    fit: { minorRank: 1 },
    value: ({ result }) => result?.roundTripMs,
    cell: ({ result }) =>
      result && formatGoDuration(BigInt(Math.round(result.roundTripMs * 1e3)) * 1000n),
  },
  {
    name: 'alarms',
    kind: { words: ['NOSPACE', 'CORRUPT'] },
    isLeftAligned: true,
    isOptional: true,
    value: ({ alarms }) => (alarms.length === 0 ? undefined : alarms),
  },
  { name: 'problem', isLeftAligned: true, isOptional: true, value: ({ problem }) => problem },
  clusterIdColumn(({ result }) => result?.status.header),
]

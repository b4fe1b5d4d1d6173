// rows.ts: what `status` says about each member: the columns of every format.

import { isUnnamed, type MemberView } from '../../../connection/diagnosis/cluster-view.js'
import { alarmsOf, isLeader, troubleOf } from '../../../connection/diagnosis/majority.js'
import { durationText } from '../../../protocol/etcd/duration.js'
import type { Column } from '../../output/column.js'
import { hexId, humanSize } from '../../output/numbers.js'
import { integer } from '../../output/value.js'

export interface StatusRow extends MemberView {
  /** Entries of the log that the member has yet to apply; undefined when it gave no answer. */
  raftLag: number | undefined
  alarms: readonly string[]
}

export function rowsOf(reports: readonly MemberView[]): readonly StatusRow[] {
  const indexOf = ({ answer }: MemberView): number => Number(answer?.status.raftIndex ?? 0)
  const leader = reports.find(isLeader)
  const newest = leader === undefined ? Math.max(...reports.map(indexOf)) : indexOf(leader)
  const ordered = reports.toSorted((one, other) => (nameOf(one) < nameOf(other) ? -1 : 1))
  return ordered.map((report) => {
    const applied = report.answer?.status.raftAppliedIndex
    // The answers are not of the same moment: a follower may have been asked a little later.
    const raftLag = applied === undefined ? undefined : Math.max(0, newest - Number(applied))
    return { ...report, raftLag, alarms: alarmsOf(report.member, reports) }
  })
}

function roleOf(row: StatusRow): string | undefined {
  if (row.member.isLearner) return 'learner'
  if (row.answer === undefined) return undefined
  // Behind a proxy it is not told whose answer it is.
  if (isUnnamed(row.member) && row.answer.status.leader !== '0') return undefined
  return isLeader(row) ? 'leader' : 'follower'
}

function healthOf(row: StatusRow): string {
  if (row.answer === undefined) return 'no answer'
  const trouble = troubleOf(row)
  return trouble === undefined ? 'healthy' : troubles[trouble]
}

const troubles = { noLeader: 'no leader', diskFull: 'disk full', memoryFull: 'memory full' }

function size(name: string, title: string, field: 'dbSize' | 'dbSizeInUse'): Column<StatusRow> {
  return {
    name,
    title,
    value: ({ answer }) => answer && integer(answer.status[field]),
    cell: ({ answer }) => answer && humanSize(answer.status[field]),
  }
}

/** Servers tell their quota from 3.6 on, and then always. */
const quotaOf = ({ answer }: StatusRow): string | undefined =>
  answer?.status.dbSizeQuota === '0' ? undefined : answer?.status.dbSizeQuota

/** A member that has never started has no name yet. */
const nameOf = ({ member: { name, ID } }: MemberView): string => name || hexId(ID)

export const statusColumns: readonly Column<StatusRow>[] = [
  { name: 'name', isLeft: true, value: nameOf },
  { name: 'id', isLeft: true, value: ({ member }) => hexId(member.ID) },
  { name: 'role', isLeft: true, value: roleOf },
  { name: 'health', isLeft: true, value: healthOf },
  { name: 'version', value: ({ answer }) => answer?.status.version },
  size('dbSize', 'DB SIZE', 'dbSize'),
  size('dbSizeInUse', 'IN USE', 'dbSizeInUse'),
  {
    name: 'quota',
    value: (row) => {
      const quota = quotaOf(row)
      return quota && integer(quota)
    },
    cell: (row) => {
      const quota = quotaOf(row)
      if (quota !== undefined) return humanSize(quota)
      return row.answer && (isUnnamed(row.member) ? undefined : 'needs 3.6')
    },
  },
  { name: 'raftLag', value: ({ raftLag }) => raftLag },
  {
    name: 'roundTripMs',
    title: 'ROUND TRIP',
    value: ({ answer }) => answer?.roundTripMs,
    cell: ({ answer }) =>
      answer && durationText(BigInt(Math.round(answer.roundTripMs * 1e3)) * 1000n),
  },
  {
    name: 'alarms',
    isLeft: true,
    isOptional: true,
    value: ({ alarms }) => (alarms.length === 0 ? undefined : alarms),
  },
  { name: 'problem', isLeft: true, isOptional: true, value: ({ problem }) => problem },
]

// This module builds the reports of a cluster for tests of `assessCluster` and of its callers.
import type { MemberView } from '../../../src/health/cluster-view.js'
import { Member, StatusResponse } from '../../../src/protocol/etcd/gen/rpc.js'

/** How a member differs from a healthy follower of member 1 at index 100 and revision 50. */
export interface MemberReport {
  readonly absence?: 'down' | 'unstarted' | 'rejecting' | 'login without a leader'
  readonly isLearner?: boolean
  readonly cluster?: number
  readonly leader?: number
  readonly index?: number
  readonly revision?: number
  readonly errors?: string[]
  readonly read?: 'timed out' | 'rejected'
  /** The size of the database, whose quota is 1000. */
  readonly size?: number
  /** The IDs in the member's own list. */
  readonly lists?: readonly number[]
}

/** Returns the views of the members m1, m2 and so on, whose IDs are 1, 2 and so on. */
export function memberViews(...reports: readonly MemberReport[]): MemberView[] {
  const members = reports.map(({ absence, isLearner = false }, index) =>
    Member.fromPartial({
      ID: String(index + 1),
      name: `m${index + 1}`,
      clientURLs: absence === 'unstarted' ? [] : [`http://127.0.0.1:${index + 1}`],
      isLearner,
    }),
  )
  return members.map((member, position) => {
    const report = reports[position] ?? {}
    const { absence, cluster = 7, leader = 1, index = 100, revision = 50, errors = [] } = report
    if (absence !== undefined) {
      const lacksLeader = absence === 'login without a leader'
      const isResponding = lacksLeader || absence === 'rejecting'
      return { member, result: undefined, problem: absence, isResponding, lacksLeader }
    }
    const status = StatusResponse.fromPartial({
      header: { cluster_id: String(cluster), member_id: member.ID, revision: String(revision) },
      leader: String(leader),
      raftAppliedIndex: String(index),
      errors,
      dbSize: String(report.size ?? 0),
      dbSizeQuota: '1000',
    })
    const isServing =
      report.read === 'rejected' || leader === 0 ? undefined : report.read === undefined
    return {
      member,
      result: { status, isServing, roundTripMs: 1, endpoint: member.clientURLs[0] ?? '' },
      listedMembers: members.filter(({ ID }) => report.lists?.includes(Number(ID)) ?? true),
      problem: undefined,
      isResponding: true,
    }
  })
}

// This module describes what `status` requires: a healthy cluster, or with --quorum an available
// one, and with --count a number of members that match --where.

import { hasNoId } from '../../../connection/diagnosis/endpoint-query.js'
import { isAvailable } from '../../../health/availability.js'
import type { ClusterHealth } from '../../../health/cluster-health.js'
import { formatCount } from '../../../platform/plural.js'
import { CommandError } from '../../framework/command.js'

export interface StatusGoal {
  readonly state: 'healthy' | 'available'
  /** The value of --count. */
  readonly count: number | undefined
  /** The flag --count or --expect-count, if one of them is given. */
  readonly countFlag: { readonly name: string; readonly value: number } | undefined
  /** The number of members that must match. Without --count, --exit-code makes --wait need one. */
  readonly rowCountMin: number
  readonly hasConditions: boolean
}

export const hasState = (health: ClusterHealth, { state }: StatusGoal): boolean =>
  state === 'healthy' ? health.verdict === 'healthy' : isAvailable(health)

/** Throws if the rows are those of proxies, whose number says nothing about the members. */
export function requireCountable({ members }: ClusterHealth, goal: StatusGoal): void {
  if (goal.countFlag === undefined || !members.some(({ member }) => hasNoId(member))) return
  const cause = 'the endpoint lists itself instead of the members, as a gRPC proxy does'
  throw new CommandError(
    `${goal.countFlag.name} needs the address of a member in --endpoints: ${cause}`,
  )
}

export function describeTooFew(rowCount: number, { count, hasConditions }: StatusGoal): string {
  if (count === undefined) return 'no member matches --where'
  const found = hasConditions
    ? `${formatCount(rowCount, 'member matches', 'members match')} --where`
    : `the cluster has ${formatCount(rowCount, 'member')}`
  return `--count requires ${count}, but ${found}`
}

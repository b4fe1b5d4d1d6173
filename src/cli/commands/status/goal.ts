// This module describes what `status` requires: a healthy cluster, or with --quorum an available
// one, and with --count a number of members that match --where.

import type { Connection } from '../../../connection/connection.js'
import { hasNoId } from '../../../connection/diagnosis/endpoint-query.js'
import { servesRead } from '../../../connection/diagnosis/read-check.js'
import { isTransientFailure } from '../../../connection/failure-rules.js'
import { isAvailable } from '../../../health/availability.js'
import type { ClusterHealth } from '../../../health/cluster-health.js'
import { describeProblems } from '../../../health/health-summary.js'
import { formatCount } from '../../../platform/plural.js'
import { type CommandContext, CommandError } from '../../command.js'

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

export interface Survey {
  readonly health: ClusterHealth
  /** Whether the cluster is available, but the command's own endpoints have served no read. */
  readonly isCutOff: boolean
}

/**
 * For --quorum, adds a read through the command's endpoints and with its login. The survey also
 * reaches other members, which do not help a job whose only endpoint has lost the leader.
 */
export async function completeSurvey(
  ctx: CommandContext,
  health: ClusterHealth,
  goal: StatusGoal,
): Promise<Survey> {
  if (goal.state === 'healthy' || !isAvailable(health)) return { health, isCutOff: false }
  let connection: Connection | undefined
  try {
    connection = await ctx.connect({})
    const isServed = await servesRead(connection, { ...ctx.commandTimeout(), signal: ctx.signal })
    return { health, isCutOff: isServed !== true }
  } catch (error) {
    if (!isTransientFailure(error)) throw error
    return { health, isCutOff: true }
  } finally {
    await connection?.close()
  }
}

export const hasState = ({ health, isCutOff }: Survey, { state }: StatusGoal): boolean =>
  state === 'healthy' ? health.verdict === 'healthy' : isAvailable(health) && !isCutOff

/** Returns why the survey lacks the state of the goal. */
export function describeUnmetState({ health, isCutOff }: Survey): string {
  const problems = describeProblems(health)
  // A healthy cluster has no problems, although it may have rejected the read of --quorum.
  const read = isCutOff || problems === '' ? 'no member in --endpoints has served a read' : ''
  return [read, problems].filter(Boolean).join('; ')
}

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

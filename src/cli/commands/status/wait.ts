// This module implements `status --wait`, which repeats the survey until its goal is met.

import { isTransientFailure } from '../../../connection/failure-rules.js'
import type { ClusterHealth } from '../../../health/cluster-health.js'
import { pause } from '../../../platform/time/pause.js'
import { surveyHealth } from '../../framework/cluster/member-survey.js'
import type { MemberTimeout } from '../../framework/cluster/member-timeout.js'
import { type CommandContext, CommandError } from '../../framework/command.js'
import { scheduleWaitingNotice } from '../../framework/hints/waiting-notice.js'
import { completeSurvey, hasState, requireCountable, type StatusGoal, type Survey } from './goal.js'
import { buildStatusRows, statusColumns } from './rows.js'

export interface HealthWait {
  readonly waitMs: number
  readonly timeout: MemberTimeout
  readonly goal: StatusGoal
}

const pollIntervalMs = 500

/**
 * Returns the first survey that meets `goal`, or the last one after `waitMs`. Throws if no
 * member has responded by then, and at once for a failure that waiting cannot cure.
 */
export async function waitForHealth(
  ctx: CommandContext,
  { waitMs, timeout, goal }: HealthWait,
): Promise<Survey> {
  const endMs = ctx.clock.now() + waitMs
  const remainingMs = (): number => Math.max(0, endMs - ctx.clock.now())
  const { countFlag } = goal
  const suffix = countFlag ? ` and to reach ${countFlag.name} ${countFlag.value}` : ''
  const cancelNotice = scheduleWaitingNotice(
    ctx,
    `waiting for the cluster to become ${goal.state}${suffix}`,
  )
  try {
    for (;;) {
      // The last survey begins at the limit, so that the reported cause is the current one.
      const isLast = remainingMs() === 0
      const listTimeoutMs = Math.min(remainingMs(), ctx.globals.commandTimeoutMs)
      try {
        const health = await surveyHealth(ctx, {
          ...timeout,
          listTimeoutMs,
          acceptsPlaceholders: true,
        })
        const hasRows = await hasEnoughRows(ctx, health, goal)
        const survey = await completeSurvey(ctx, health, goal)
        if ((hasState(survey, goal) && hasRows) || isLast) return survey
      } catch (error) {
        if (!isTransientFailure(error)) throw error
        if (isLast) {
          const problem = `no member has responded within ${waitMs / 1000}s`
          throw new CommandError(problem, { code: 'conditionNotMet', cause: error })
        }
      }
      await pause(ctx, Math.min(pollIntervalMs, remainingMs()), { signal: ctx.signal })
    }
  } finally {
    cancelNotice()
  }
}

async function hasEnoughRows(
  ctx: CommandContext,
  health: ClusterHealth,
  goal: StatusGoal,
): Promise<boolean> {
  if (!ctx.out.isCheck && goal.rowCountMin === 0) return true
  const { expectedCount } = ctx.out.plan
  requireCountable(health, goal)
  const rows = await ctx.out.filterRows(statusColumns, buildStatusRows(health))
  ctx.out.query?.refuseMistyped({ isFinal: false })
  if (ctx.out.query?.describeUnmet() !== undefined) return false
  return expectedCount === undefined
    ? rows.length >= goal.rowCountMin
    : rows.length === expectedCount
}

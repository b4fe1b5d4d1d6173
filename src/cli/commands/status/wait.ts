// This module implements `status --wait`, which repeats the survey until its goal is met.

import { isTransientFailure } from '../../../connection/failure-rules.js'
import type { ClusterHealth } from '../../../health/cluster-health.js'
import { ContextError } from '../../../platform/abort/context-error.js'
import { LinkedAbortController } from '../../../platform/abort/linked-abort.js'
import { pause, waitAtMost } from '../../../platform/time/pause.js'
import { type CommandContext, CommandError } from '../../command.js'
import { surveyHealth } from '../../runtime/cluster/member-survey.js'
import type { MemberTimeout } from '../../runtime/cluster/member-timeout.js'
import { scheduleWaitingNotice } from '../../runtime/waiting-notice.js'
import { completeSurvey, hasState, requireCountable, type StatusGoal, type Survey } from './goal.js'
import { buildStatusRows, statusColumns } from './rows.js'

export interface HealthWait {
  readonly waitMs: number
  readonly timeout: MemberTimeout
  readonly goal: StatusGoal
}

const pollIntervalMs = 500

/**
 * Returns the first survey that meets `goal`, or the last one that has finished within `waitMs`.
 * Throws if no member has responded to it, and at once for a failure that waiting cannot cure.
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
  const controller = new LinkedAbortController(ctx.signal)
  const surveyCtx = contextUntilAborted(ctx, controller.signal)
  const attempt = () => attemptSurvey(surveyCtx, { timeout, goal }, remainingMs())
  try {
    // The first attempt has no deadline, so that even a short wait has something to report.
    let last = await attempt()
    while (!('survey' in last && (await meetsGoal(ctx, last.survey, goal)))) {
      await pause(ctx, pollIntervalMs, { deadline: endMs, signal: ctx.signal })
      if (remainingMs() === 0) break
      const next = await waitAtMost(attempt(), { clock: ctx.clock, ms: remainingMs() })
      if (next === undefined) break
      last = next
    }
    if ('survey' in last) return last.survey
    const problem = `no member has responded within ${waitMs / 1000}s`
    throw new CommandError(problem, { code: 'conditionNotMet', cause: last.failure })
  } finally {
    controller.abort()
    cancelNotice()
  }
}

async function attemptSurvey(
  ctx: CommandContext,
  { timeout, goal }: Omit<HealthWait, 'waitMs'>,
  remainingMs: number,
): Promise<{ survey: Survey } | { failure: unknown }> {
  const listTimeoutMs = Math.min(remainingMs, ctx.globals.commandTimeoutMs)
  try {
    const health = await surveyHealth(ctx, { ...timeout, listTimeoutMs, acceptsPlaceholders: true })
    return { survey: await completeSurvey(ctx, health, goal) }
  } catch (failure) {
    if (!isTransientFailure(failure)) throw failure
    return { failure }
  }
}

/**
 * Returns a context in which `signal` ends the pauses and logins of a survey, and prevents further
 * connections. The end of the command closes the open ones, but would wait for a login.
 */
function contextUntilAborted(ctx: CommandContext, signal: AbortSignal): CommandContext {
  const overrides = {
    signal,
    async connect(options) {
      if (signal.aborted) throw new ContextError('canceled')
      const login = new LinkedAbortController(signal, options?.loginSignal)
      return ctx.connect({ ...options, loginSignal: login.signal }).finally(() => login.abort())
    },
  } satisfies Partial<CommandContext>
  // The other properties are inherited, because some are lazy getters with side effects.
  return Object.create(ctx, Object.getOwnPropertyDescriptors(overrides))
}

const meetsGoal = async (ctx: CommandContext, survey: Survey, goal: StatusGoal): Promise<boolean> =>
  (await hasEnoughRows(ctx, survey.health, goal)) && hasState(survey, goal)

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

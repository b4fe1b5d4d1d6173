// `defrag --disarm` allows writes again after the members have been defragmented. It leaves CORRUPT
// alone, because a defragmentation does not repair data.

import type { MemberView } from '../../../health/cluster-view.js'
import {
  hasFreeSpace,
  hasReachedQuota,
  type MemberQuotas,
  spaceOf,
  spacesOf,
} from '../../../health/database-space.js'
import { memberLabel } from '../../../health/member-status.js'
import { AlarmType } from '../../../protocol/etcd/gen/rpc_alarm_type.js'
import { AlarmRequest_AlarmAction as Action } from '../../../protocol/etcd/gen/rpc_maintenance.js'
import { type CommandContext, CommandError } from '../../command.js'
import { escapeControlCharacters } from '../../output/text/display-text.js'
import { humanSize } from '../../output/text/numbers.js'
import { readQuotas } from '../../runtime/cluster/member-quotas.js'
import { surveyMembers } from '../../runtime/cluster/member-survey.js'
import { memberTimeoutMs } from '../../runtime/cluster/member-timeout.js'
import { disarmAlarms } from '../alarm/disarm.js'
import { statusTimeout } from './timeouts.js'

export async function disarmNoSpace(
  ctx: CommandContext,
  isSkipped: (view: MemberView) => boolean = () => false,
): Promise<void> {
  const views = await surveyMembers(ctx, statusTimeout(ctx))
  const failed = views.filter((view) => view.result === undefined && !isSkipped(view))
  if (failed.length > 0) throw refusal(`the status of ${namesOf(failed)} cannot be read`)
  const quotas = await readQuotas(ctx, views, memberTimeoutMs(ctx, statusTimeout(ctx)))
  requireBelowQuota(views, quotas)
  const budget = ctx.startCommandTimeout()
  const { maintenance } = await ctx.connect()
  const { alarms } = await maintenance.alarm({ action: Action.GET }, budget())
  const noSpace = alarms.filter(({ alarm }) => alarm === AlarmType.NOSPACE)
  if (noSpace.length < alarms.length)
    ctx.warning('the alarm CORRUPT stays active; `doctor` prints its remedy')
  if (noSpace.length === 0) return
  await disarmAlarms(maintenance, noSpace, budget)
  await ctx.out.write('Disarmed the alarm NOSPACE\n')
  warnIfNearlyFull(ctx, views, quotas)
  const skipped = views.filter(isSkipped)
  if (skipped.length === 0) return
  ctx.warning(
    `the full database of ${namesOf(skipped)} can stop all writes again; ` +
      'repeat this command as soon as a skipped member runs',
  )
}

/** etcd raises the alarm when a request does not fit, so a full file is still below its quota. */
function warnIfNearlyFull(
  ctx: CommandContext,
  views: readonly MemberView[],
  quotas: MemberQuotas,
): void {
  const [space] = spacesOf(views, quotas)
  if (!space?.quotaBytes || space.quotaBytes < 0 || hasFreeSpace(space)) return
  const sizes = `${humanSize(space.sizeBytes)} of its quota of ${humanSize(space.quotaBytes)}`
  ctx.warning(
    `the database still takes ${sizes}, so the next writes can raise the alarm again; ` +
      'delete keys and repeat this command with --compact 0, ' +
      'or restart the members with a larger --quota-backend-bytes',
  )
}

function requireBelowQuota(views: readonly MemberView[], quotas: MemberQuotas): void {
  const full = views.filter(
    ({ result }) => result && hasReachedQuota(spaceOf(result.status, quotas)),
  )
  if (full.length === 0) return
  throw refusal(
    `the database of ${namesOf(full)} is still over its quota; \`doctor\` says what fills it`,
  )
}

const refusal = (reason: string): Error => new CommandError(`no alarm was disarmed: ${reason}`)

const namesOf = (views: readonly MemberView[]): string =>
  escapeControlCharacters(views.map(memberLabel).join(', '))

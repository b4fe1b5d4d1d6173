// `mirror promote <prefix> [new-prefix]` ends a mirror, so that applications can use the copy.

import { ConnectionError } from '../../../connection/errors.js'
import { isTransientFailure } from '../../../connection/failure-rules.js'
import { formatLocalTime } from '../../../data/keyspace/sources/time-spec.js'
import { fetchHeader } from '../../../data/mirror/comparison.js'
import { type Mirror, MirrorError } from '../../../data/mirror/mirror.js'
import {
  type ForcedPromotion,
  forcePromotion,
  type PromotionOptions,
  promoteMirror,
} from '../../../data/mirror/promote.js'
import { assessMirror, formatLag, requireAllowed } from '../../../data/mirror/state.js'
import { errorMessage } from '../../../platform/error-message.js'
import { formatCount } from '../../../platform/plural.js'
import { type CommandContext, CommandError, defineCommand } from '../../command.js'
import { parseLongDurationMs } from '../../command-line/arguments/flag-values.js'
import { markOutcomeReported } from '../../runtime/plans/unknown-outcome.js'
import { openDestination } from '../../runtime/sources/destination.js'
import { explainDenial, explainFailure, formatAssessment } from './advice.js'
import { declareMirrorArgs, parseMirrorOptions } from './arguments.js'
import { findTarget, type MirrorTarget, openMirror } from './clusters.js'

/** The default leaves a standby agent the time to take over. */
const defaultTimeoutMs = 60_000

export const promoteCommand = defineCommand({
  declareArgs: (command) =>
    declareMirrorArgs(command)
      .option('--dry-run', 'make every check, but do not end the mirror', false)
      .option('--force', 'promote the copy as it is, without contacting the source', false)
      .conflicts('force', ['timeout'], 'does not wait')
      .option(
        '--timeout <duration>',
        'how long to wait for the last changes (default 1m)',
        parseLongDurationMs,
      ),
  options({ dryRun, force, timeout, ...flags }, args) {
    const mirror = parseMirrorOptions(flags, args)
    // A single prefix is that of the destination, as for `mirror status`.
    const sourcePrefix = mirror.hasNewPrefix ? mirror.sourcePrefix : undefined
    return { ...mirror, sourcePrefix, dryRun, force, timeoutMs: timeout ?? defaultTimeoutMs }
  },
  formats: 'any',
  async run(ctx, options) {
    const destination = await openDestination(ctx, options.to)
    const target = await findTarget(ctx, destination, options).catch(explainDenial(options))
    const action = options.force ? 'forcePromote' : 'promote'
    const position = target.stored?.position
    const explain = async (error: unknown): Promise<never> => {
      const explained = await explainFailure(ctx, error, { action, target, position })
      if (options.dryRun) markOutcomeReported(explained)
      throw explained
    }
    try {
      requireAllowed(action, { position, settings: target.settings })
      if (!options.force) return await promoteAfterComparison(ctx, target, options)
    } catch (error) {
      await explain(error)
    }
    await reportForcedPromotion(ctx, await forcePromotion(target, options).catch(explain), {
      target,
      dryRun: options.dryRun,
    })
  },
})

const formatOutcome = ({ dryRun }: Pick<PromotionOptions, 'dryRun'>): string =>
  dryRun ? 'Nothing was changed.' : 'The mirror has ended.'

async function promoteAfterComparison(
  ctx: CommandContext,
  target: MirrorTarget,
  options: PromotionOptions,
): Promise<void> {
  const mirror = await reachSource(ctx, target)
  // The count below replaces the general warning about leased keys.
  const warn: Mirror['warn'] = (message, topic) => topic !== 'leases' && mirror.warn(message)
  const { keyCount, leasedCount, revision } = await promoteMirror({ ...mirror, warn }, options)
  if (leasedCount > 0) {
    const keys = formatCount(leasedCount, 'key has a lease', 'keys have a lease')
    const effect = target.settings.leases === 'skip' ? 'are not copied' : 'never expire in the copy'
    ctx.warning(`${keys} in the source, and such keys ${effect}`)
  }
  const keys = formatCount(keyCount, 'key is', 'keys are')
  await ctx.out.write(
    `${keys} identical at source revision ${revision}. ${formatOutcome(options)}\n`,
  )
}

async function reachSource(ctx: CommandContext, target: MirrorTarget): Promise<Mirror> {
  try {
    const { mirror } = await openMirror(ctx, target)
    await fetchHeader(mirror, mirror.source)
    return mirror
  } catch (error) {
    // A failed login has the failure of its call as the cause.
    const cause = error instanceof Error ? error.cause : undefined
    if (!isTransientFailure(error) && !isTransientFailure(cause)) throw error
    const problem = `nothing was promoted: the source does not respond (${errorMessage(error)})`
    const code = error instanceof ConnectionError ? 'noConnection' : 'failure'
    throw new CommandError(`${problem}; if it is lost, add --force`, { code })
  }
}

async function reportForcedPromotion(
  ctx: CommandContext,
  { position, isIntact, revisionGap }: ForcedPromotion,
  { target, dryRun }: { target: MirrorTarget; dryRun: boolean },
): Promise<void> {
  const { revision, reachedMs, reason, leases } = position
  ctx.warning('the copy was not compared with the source')
  ctx.warning(
    leases === 'skip'
      ? 'keys that have a lease were not copied'
      : 'keys that had a lease never expire in the copy',
  )
  if (reason !== undefined) ctx.warning(`copying had stopped before the promotion: ${reason}`)
  if (reachedMs !== undefined) {
    const lag = formatLag(ctx.clock.wall() - reachedMs)
    ctx.warning(`changes after ${formatLocalTime(reachedMs)} (${lag} ago) may be missing`)
  }
  if (isIntact === false)
    ctx.warning(
      'another client has changed the destination since the last write of `mirror follow`',
    )
  if (isIntact === undefined)
    ctx.warning('the copy could not be checked for writes of other clients')
  const assessment = assessMirror('useCopy', { position, revisionGap })
  if (assessment.problem !== undefined) {
    const advice = await formatAssessment(ctx, assessment, { action: 'useCopy', target, position })
    throw new MirrorError(`the destination ${dryRun ? 'would be' : 'is'} promoted, but ${advice}`)
  }
  const outcome = formatOutcome({ dryRun })
  await ctx.out.write(`Changes were copied up to source revision ${revision}. ${outcome}\n`)
}

// `mirror promote <prefix> [new-prefix]` ends a mirror, so that applications can use the copy.

import { ConnectionError } from '../../../connection/errors.js'
import { isTransientFailure } from '../../../connection/failure-rules.js'
import { formatLocalTime } from '../../../data/keyspace/sources/time-spec.js'
import { fetchHeader } from '../../../data/mirror/comparison.js'
import { type Mirror, MirrorError, warnOfEmptySource } from '../../../data/mirror/mirror.js'
import type { Position } from '../../../data/mirror/position.js'
import { readPosition } from '../../../data/mirror/position-store.js'
import { forcePromotion, promoteMirror } from '../../../data/mirror/promote.js'
import { errorMessage } from '../../../platform/error-message.js'
import { formatCount } from '../../../platform/plural.js'
import { parseLongDurationMs } from '../../framework/arguments/flag-values.js'
import {
  type CommandContext,
  CommandError,
  defineCommand,
  UsageError,
} from '../../framework/command.js'
import { declareMirrorArgs, parseMirrorOptions } from './arguments.js'
import {
  connectToTarget,
  explainDenial,
  type MirrorTarget,
  noMirrorError,
  openMirror,
} from './clusters.js'
import { formatLag } from './status.js'

/** The default leaves a standby agent the time to take over. */
const defaultTimeoutMs = 60_000

export const promoteCommand = defineCommand({
  declareArgs: (command) =>
    declareMirrorArgs(command)
      .option('--force', 'promote the copy as it is, without contacting the source', false)
      .option(
        '--timeout <duration>',
        'how long to wait for the last changes (default 1m)',
        parseLongDurationMs,
      ),
  options({ force, timeout, ...flags }, args) {
    if (force && timeout !== undefined) {
      throw new UsageError('--force does not wait, so it cannot be used with --timeout')
    }
    return { ...parseMirrorOptions(flags, args), force, timeoutMs: timeout ?? defaultTimeoutMs }
  },
  formats: 'any',
  async run(ctx, options) {
    const target = await connectToTarget(ctx, options)
    const position = (await readPosition(target))?.position
    if (position === undefined) throw noMirrorError(target)
    const { sourcePrefix, destinationPrefix, state, revision } = position
    const hasOtherSource = options.hasNewPrefix && options.sourcePrefix !== sourcePrefix
    if (hasOtherSource || options.destinationPrefix !== destinationPrefix) {
      throw new MirrorError(
        `nothing was promoted: the mirror copies "${sourcePrefix}" to "${destinationPrefix}"`,
      )
    }
    if (state === 'promoted') {
      ctx.warning('nothing was changed or compared: the mirror was already promoted')
      requireCompleteCopy(position)
      return ctx.write(`The mirror has already ended, at source revision ${revision}.\n`)
    }
    if (position.leases === 'drop') ctx.warning('keys that had a lease never expire in the copy')
    if (options.force) return promoteWithoutSource(ctx, target)
    const mirror = await reachSource(ctx, target, position)
    const result = await promoteMirror(mirror, options.timeoutMs).catch((error) => {
      if (!(error instanceof MirrorError)) throw explainDenial(error, mirror)
      throw new MirrorError(`nothing was promoted: ${error.message}`)
    })
    if (result.keyCount === 0) warnOfEmptySource(mirror)
    const keys = formatCount(result.keyCount, 'key is', 'keys are')
    await ctx.write(
      `${keys} identical at source revision ${result.revision}. The mirror has ended.\n`,
    )
  },
})

async function reachSource(
  ctx: CommandContext,
  target: MirrorTarget,
  position: Position,
): Promise<Mirror> {
  try {
    const { mirror } = await openMirror(ctx, target, position)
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

async function promoteWithoutSource(ctx: CommandContext, target: MirrorTarget): Promise<void> {
  const { position, isIntact } = await forcePromotion(target)
  const { revision, reachedMs, reason, leases } = position
  ctx.warning('the destination was promoted without a comparison with the source')
  if (leases === 'skip') ctx.warning('keys that have a lease were not copied')
  if (reason !== undefined) ctx.warning(`copying had stopped before the promotion: ${reason}`)
  if (reachedMs !== undefined) {
    const lag = formatLag(ctx.clock.wall() - reachedMs)
    ctx.warning(`changes after ${formatLocalTime(reachedMs)} (${lag} ago) may be missing`)
  }
  requireCompleteCopy(position)
  if (isIntact === false)
    ctx.warning(
      'another client has changed the destination since the last write of `mirror follow`',
    )
  if (isIntact === undefined)
    ctx.warning('the copy could not be checked for writes of other clients')
  await ctx.write(`Changes were copied up to source revision ${revision}. The mirror has ended.\n`)
}

function requireCompleteCopy({ partial, revision }: Position): void {
  if (!partial) return
  const detail =
    revision === 0
      ? 'the first full copy or `mirror reset` had not finished'
      : `it has only some of the changes after source revision ${revision}`
  throw new MirrorError(
    `the destination is promoted, but its data is incomplete: ${detail}; before you use it, ` +
      'complete it from the source or from a backup',
  )
}

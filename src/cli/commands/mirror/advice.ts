// This module turns the assessment of a mirror into an error, with a command for each next step.

import {
  defaultPositionKey,
  type MirrorRequest,
  resolveSettings,
} from '../../../data/mirror/lookup.js'
import {
  MirrorError,
  type MirrorSettings,
  ResetRequiredError,
} from '../../../data/mirror/mirror.js'
import type { Position } from '../../../data/mirror/position.js'
import {
  type Assessment,
  assessMirror,
  type MirrorAction,
  MirrorStateError,
  type NextStep,
} from '../../../data/mirror/state.js'
import { startRevisionAt } from '../../../data/snapshot/member/start-revision.js'
import { quoteGoString } from '../../../protocol/etcd/quote.js'
import { isEtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { clusterName, contextForCluster } from '../../framework/cluster/cluster-context.js'
import { type CommandContext, CommandError } from '../../framework/command.js'
import { formatSuggestedCommand } from '../../framework/hints/suggested-command.js'
import type { MirrorTarget } from './clusters.js'

export interface Situation {
  readonly action: MirrorAction
  readonly target: Pick<MirrorTarget, 'destination' | 'positionKey' | 'settings'>
  readonly position: Position | undefined
}

const outcomes: Partial<Record<MirrorAction, string>> = {
  promote: 'nothing was promoted: ',
  forcePromote: 'nothing was promoted: ',
  reset: 'nothing written: ',
}

/** Adds advice to the errors of a mirror. Returns other errors unchanged. */
export async function explainFailure(
  ctx: CommandContext,
  error: unknown,
  situation: Situation,
): Promise<unknown> {
  const { action, target } = situation
  if (isEtcdError(error, 'permissionDenied')) return denialError(target)
  if (!(error instanceof MirrorError)) return error
  const outcome = outcomes[action] ?? ''
  const assessment = assessError(error, situation)
  if (assessment?.problem === undefined) return new MirrorError(outcome + error.message)
  const createsMirror = action === 'follow' || action === 'reset'
  if (assessment.state === 'none' && !createsMirror) return noMirrorError(target)
  return new MirrorError(outcome + (await formatAssessment(ctx, assessment, situation)))
}

function assessError(error: MirrorError, { action, position }: Situation): Assessment | undefined {
  if (error instanceof MirrorStateError) return error.assessment
  if (!(error instanceof ResetRequiredError) || action === 'reset') return undefined
  const finding = { reason: error.message, cause: error.stopCause }
  return assessMirror(action, { position, finding })
}

/**
 * Returns a handler for a failed lookup of the position. The general advice for a denied read would
 * grant only read permission, which is not enough for a command that writes.
 */
export const explainDenial =
  (request: MirrorRequest) =>
  (error: unknown): never => {
    if (!isEtcdError(error, 'permissionDenied')) throw error
    const settings = resolveSettings(request, undefined)
    const positionKey = request.positionKey ?? defaultPositionKey(settings.destinationPrefix)
    throw denialError({ settings, positionKey })
  }

const denialError = ({ settings, positionKey }: Omit<Situation['target'], 'destination'>): Error =>
  new CommandError(
    'permission denied: a mirror needs read permission for the prefix ' +
      `"${settings.sourcePrefix}" in the source, and readwrite permission for the prefix ` +
      `"${settings.destinationPrefix}" and the key ${quoteGoString(positionKey)} ` +
      'in the destination',
  )

export const noMirrorError = ({ destination, positionKey }: Situation['target']): Error =>
  new CommandError(
    `${destination.name} has no such mirror: the key ${quoteGoString(positionKey)} does not ` +
      'exist; `mirror status` without a prefix lists the mirrors',
  )

/** Formats the problem, the cluster whose data is at risk, and the next steps. */
export async function formatAssessment(
  ctx: CommandContext,
  { problem, atRisk, next }: Assessment,
  situation: Situation,
): Promise<string> {
  const { action, target, position } = situation
  // These commands do not use the current cluster, so it need not be the source.
  const ignoresSource = action === 'status' || action === 'forcePromote'
  const source = ignoresSource ? position && (await findRecordedSource(ctx, position)) : ctx
  const risks = {
    source: 'The source may have changes that the copy lacks.',
    destination: `${target.destination.name} may have changes that exist nowhere else.`,
    both: 'Each cluster may have changes that the other lacks.',
  }
  const steps = await Promise.all(next.map((step) => formatStep(ctx, step, { situation, source })))
  return [problem, atRisk && risks[atRisk], ...steps].filter(Boolean).join('\n')
}

/** Returns undefined if the recorded name is a context that this machine does not have. */
async function findRecordedSource(
  ctx: CommandContext,
  { source }: Position,
): Promise<CommandContext | undefined> {
  if (await ctx.hasContext(source)) return contextForCluster(ctx, { context: source })
  if (!source.includes(':')) return undefined
  return contextForCluster(ctx, { endpoints: source.split(',') }).catch(() => undefined)
}

/** A step that needs the source has no command if `source` is undefined. */
async function formatStep(
  ctx: CommandContext,
  step: NextStep,
  { situation, source }: { situation: Situation; source: CommandContext | undefined },
): Promise<string> {
  const { destination, positionKey, settings } = situation.target
  const forwards = { to: destination.name, settings, positionKey }
  const sourceName = source && (await clusterName(source))
  const backwards = (args: MirrorArgs, mirror: Omit<NamedMirror, 'to'>) =>
    sourceName && formatMirrorCommand(destination.ctx, args, { ...mirror, to: sourceName })
  const format = (purpose: string, command: string | undefined): string =>
    command === undefined ? `${purpose}.` : `${purpose}:\n  ${command}`
  const preview = ['reset', '--dry-run'] as const
  switch (step.name) {
    case 'followRecorded': {
      const recorded = await findRecordedSource(ctx, step.position)
      const mirror = { ...forwards, settings: step.position }
      const [purpose, args]: [string, MirrorArgs] =
        situation.action === 'promote'
          ? ['To rehearse the promotion of the mirror as it was recorded', ['promote', '--dry-run']]
          : ['To continue the mirror, run `mirror follow` as it was recorded', ['follow']]
      return format(purpose, recorded && formatMirrorCommand(recorded, args, mirror))
    }
    case 'swapClusters': {
      const { key, position } = step.reverse
      const { action } = situation
      const args: MirrorArgs = action === 'follow' ? [action] : [action, '--dry-run']
      const command = backwards(args, { settings: position, positionKey: key })
      return format('If they are swapped, use the other direction', command)
    }
    case 'keepSource': {
      const { key, position } = step.reverse
      const command = backwards(['promote', '--force'], { settings: position, positionKey: key })
      return format(`If ${sourceName} has the right data, promote it first`, command)
    }
    case 'keepCopy':
      return format(
        'To keep the copy, promote it as it is',
        formatMirrorCommand(source ?? ctx, ['promote', '--force'], forwards),
      )
    case 'overwriteCopy':
      return format(
        `To overwrite ${destination.name} with the source and mirror again, ` +
          'preview `mirror reset`, and then run it without --dry-run',
        source && formatMirrorCommand(source, preview, forwards),
      )
    case 'copyBack': {
      const { sourcePrefix: destinationPrefix, destinationPrefix: sourcePrefix } = settings
      return format(
        `To fail back and overwrite the source with ${destination.name}, ` +
          'preview `mirror reset` in the other direction, and then run it without --dry-run',
        backwards(preview, { settings: { ...settings, sourcePrefix, destinationPrefix } }),
      )
    }
    case 'deleteCopy':
      return 'If the source is meant to be empty, delete the copy with `tsctl del` first.'
    case 'removePosition':
      return format(
        'If the move is final and no agent will start again, remove the mirror',
        formatSuggestedCommand(['del', positionKey.toString()], destination.ctx),
      )
    case 'raiseRevision': {
      const { sourceRevision, destinationRevision } = step.gap
      const start = startRevisionAt(ctx.clock.wall(), Math.max(sourceRevision, destinationRevision))
      return format(
        `To raise the revision, save a snapshot of ${destination.name}, stop all of its members, ` +
          `and restore each with \`snapshot restore --replace --start-revision ${start}\``,
        formatSuggestedCommand(['snapshot', 'save', 'destination.db'], destination.ctx),
      )
    }
  }
}

/** A subcommand, followed by its own flags. */
type MirrorArgs = readonly [string, ...string[]]

interface NamedMirror {
  readonly to: string
  readonly settings: MirrorSettings
  readonly positionKey?: Buffer
}

/** Formats a command whose source is the cluster of `ctx`. */
export function formatMirrorCommand(
  ctx: CommandContext,
  [subcommand, ...flags]: MirrorArgs,
  { to, settings, positionKey }: NamedMirror,
): string {
  const { sourcePrefix, destinationPrefix, separator, leases } = settings
  const args = ['mirror', subcommand, sourcePrefix, destinationPrefix, '--to', to]
  if (subcommand !== 'promote') args.push('--leases', leases)
  if (separator !== '/') args.push('--separator', separator)
  if (positionKey?.equals(defaultPositionKey(destinationPrefix)) === false) {
    args.push('--position-key', positionKey.toString())
  }
  return formatSuggestedCommand([...args, ...flags], ctx)
}

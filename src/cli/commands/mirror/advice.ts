// This module turns the assessment of a mirror into an error, with a command for each next step.

import {
  defaultPositionKey,
  type MirrorRequest,
  resolveSettings,
} from '../../../data/mirror/lookup.js'
import { MirrorError, ResetRequiredError } from '../../../data/mirror/mirror.js'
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
import { bytesToArg, type CommandContext, CommandError } from '../../command.js'
import { commandArgs } from '../../runtime/suggested/command-args.js'
import { formatSuggestedCommand } from '../../runtime/suggested/suggested-command.js'
import type { MirrorTarget } from './clusters.js'
import {
  findRecordedSource,
  formatMirrorStep,
  type MirrorArgs,
  type NamedCluster,
  nameCluster,
} from './command-lines.js'

export interface Situation {
  readonly action: MirrorAction
  readonly target: Pick<MirrorTarget, 'destination' | 'positionKey' | 'settings' | 'renamed'>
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

export function noMirrorError({ destination, positionKey, renamed }: Situation['target']): Error {
  const advice = renamed
    ? `"${renamed.sourcePrefix}" is the source prefix of a mirror; ` +
      `give its destination prefix "${renamed.destinationPrefix}" instead`
    : `the key ${quoteGoString(positionKey)} does not exist; ` +
      '`mirror status` without a prefix lists the mirrors'
  return new CommandError(`${destination.name} has no such mirror: ${advice}`)
}

/** Formats the problem, the cluster whose data is at risk, and the next steps. */
export async function formatAssessment(
  ctx: CommandContext,
  { problem, atRisk, next }: Assessment,
  situation: Situation,
): Promise<string> {
  const { action, target, position } = situation
  // These commands do not use the current cluster, so it need not be the source.
  const ignoresSource = action === 'status' || action === 'forcePromote'
  const source = await (ignoresSource && position
    ? findRecordedSource(ctx, position)
    : nameCluster(ctx))
  const risks = {
    source: 'The source may have changes that the copy lacks.',
    destination: `${target.destination.name} may have changes that exist nowhere else.`,
    both: 'Each cluster may have changes that the other lacks.',
  }
  const steps = await Promise.all(next.map((step) => formatStep(ctx, step, { situation, source })))
  return [problem, atRisk && risks[atRisk], ...steps].filter(Boolean).join('\n')
}

/** A copy that is incomplete must not be offered as if it had all data. */
const describeFlaw = (position: Position | undefined): string =>
  position?.partial ? ' although it is incomplete' : ''

async function formatStep(
  ctx: CommandContext,
  step: NextStep,
  { situation, source }: { situation: Situation; source: NamedCluster },
): Promise<string> {
  const { destination, positionKey, settings } = situation.target
  const forwards = { from: source, to: destination, settings, positionKey }
  const backwards = { from: destination, to: source }
  const format = (purpose: string, command: string): string => `${purpose}:\n  ${command}`
  const preview = ['reset', '--dry-run'] as const
  const force = ['promote', '--force'] as const
  switch (step.name) {
    case 'followRecorded': {
      const from = await findRecordedSource(ctx, step.position)
      const [purpose, args]: [string, MirrorArgs] =
        situation.action === 'promote'
          ? ['To rehearse the promotion of the mirror as it was recorded', ['promote', '--dry-run']]
          : ['To continue the mirror, run `mirror follow` as it was recorded', ['follow']]
      return formatMirrorStep(purpose, args, { ...forwards, from, settings: step.position })
    }
    case 'swapClusters': {
      const { key, position } = step.reverse
      const { action } = situation
      const args: MirrorArgs = action === 'follow' ? [action] : [action, '--dry-run']
      const mirror = { ...backwards, settings: position, positionKey: key }
      return formatMirrorStep('If they are swapped, use the other direction', args, mirror)
    }
    case 'keepSource': {
      const { key, position } = step.reverse
      const flaw = describeFlaw(position)
      const purpose = `If ${source.name} has the right data${flaw}, promote it first`
      return formatMirrorStep(purpose, force, { to: source, settings: position, positionKey: key })
    }
    case 'keepCopy': {
      const purpose = `To keep the copy${describeFlaw(situation.position)}, promote it as it is`
      return formatMirrorStep(purpose, force, { ...forwards, from: undefined })
    }
    case 'overwriteCopy':
      return formatMirrorStep(
        `To overwrite ${destination.name} with the source and mirror again, ` +
          'preview `mirror reset`, and then run it without --dry-run',
        preview,
        forwards,
      )
    case 'copyBack': {
      const { sourcePrefix: destinationPrefix, destinationPrefix: sourcePrefix } = settings
      // The leased keys of the copy belong to running programs, and must not become permanent.
      const reverse = { ...settings, sourcePrefix, destinationPrefix, leases: 'skip' } as const
      return formatMirrorStep(
        `To fail back and overwrite the source with ${destination.name}, ` +
          'preview `mirror reset` in the other direction, and then run it without --dry-run',
        preview,
        { ...backwards, settings: reverse },
      )
    }
    case 'deleteCopy':
      // The copy may be all that is left of the data, so there is no command to paste.
      return (
        `If the source is meant to be empty, delete the copy in ${destination.name} first: ` +
        'use `del PREFIX/ --prefix`, with the final separator.'
      )
    case 'removePosition':
      return format(
        'If the move is final and no agent will start again, remove the mirror',
        formatSuggestedCommand(commandArgs(['del'], [bytesToArg(positionKey)]), destination.ctx),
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

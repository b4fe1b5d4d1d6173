// This module formats `mirror` command lines that reach both clusters when they are pasted.

import { defaultPositionKey } from '../../../data/mirror/lookup.js'
import type { MirrorSettings } from '../../../data/mirror/mirror.js'
import type { Position } from '../../../data/mirror/position.js'
import type { CommandContext } from '../../command.js'
import { resolveSettings } from '../../command-line/flags/settings.js'
import { clusterName, contextForCluster } from '../../runtime/cluster/cluster-context.js'
import type { ClusterSettings } from '../../runtime/suggested/cluster-args.js'
import {
  formatSuggestedCommand,
  type SuggestedArg,
  settingsForBoth,
} from '../../runtime/suggested/suggested-command.js'

export interface NamedCluster {
  readonly name: string
  readonly ctx: ClusterSettings
  /** Set if `name` is a context that this machine does not have. */
  readonly isMissing?: boolean
}

export const nameCluster = async (ctx: CommandContext): Promise<NamedCluster> => ({
  name: await clusterName(ctx),
  ctx,
})

export async function findRecordedSource(
  ctx: CommandContext,
  { source: name }: Position,
): Promise<NamedCluster> {
  if (await ctx.hasContext(name))
    return nameCluster(await contextForCluster(ctx, { context: name }))
  if (name.includes(':')) {
    return nameCluster(await contextForCluster(ctx, { endpoints: name.split(',') }))
  }
  const unset = { passwordCommand: undefined, backupLocation: undefined, guard: undefined }
  const empty = { values: {}, overridesFor: () => undefined }
  const context = { name, isExplicit: true, ...empty, ...unset }
  const input = { parsed: { explicitFlags: new Set<string>(), values: {} }, env: {} }
  return { name, ctx: { settings: resolveSettings(input, context), env: {} }, isMissing: true }
}

/** A subcommand, followed by its own flags. */
export type MirrorArgs = readonly [string, ...string[]]

interface NamedMirror<From, To> {
  /** It is omitted for a command that does not contact the source. */
  readonly from?: From | undefined
  readonly to: To
  readonly settings: MirrorSettings
  readonly positionKey?: Buffer
}

/** Formats `purpose`, what the command needs in order to reach its clusters, and the command. */
export function formatMirrorStep(
  purpose: string,
  args: MirrorArgs,
  { from, to, ...mirror }: NamedMirror<NamedCluster, NamedCluster>,
): string {
  // A context needs no flags, but a URL is reached with those of the command.
  const destinationFlags = to.ctx.settings.context === undefined ? to.ctx : undefined
  const flags = from === undefined ? destinationFlags : settingsForBoth(from.ctx, to.ctx)
  const needsContext = from !== undefined && flags === undefined
  const missing = [from, to].find((cluster) => cluster?.isMissing)
  const condition = needsContext
    ? ` (first set CONTEXT to a context for ${to.name})`
    : missing && ` (on a machine that has the context ${missing.name})`
  const target = needsContext ? { variable: 'CONTEXT' } : to.name
  const command = formatMirrorCommand(args, { ...mirror, from: flags ?? from?.ctx, to: target })
  return `${purpose}${condition ?? ''}:\n  ${command}`
}

export function formatMirrorCommand(
  [subcommand, ...flags]: MirrorArgs,
  { from, to, settings, positionKey }: NamedMirror<ClusterSettings, SuggestedArg>,
): string {
  const { sourcePrefix, destinationPrefix, separator, leases } = settings
  const args = ['mirror', subcommand, sourcePrefix, destinationPrefix, '--to', to]
  if (subcommand !== 'promote') args.push('--leases', leases)
  if (separator !== '/') args.push('--separator', separator)
  if (positionKey?.equals(defaultPositionKey(destinationPrefix)) === false) {
    args.push('--position-key', positionKey.toString())
  }
  return formatSuggestedCommand([...args, ...flags], from)
}

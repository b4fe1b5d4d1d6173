// This module connects the `mirror` commands to their clusters, and formats the commands that they
// suggest for the same clusters.

import type { Connection } from '../../../connection/connection.js'
import {
  createMirror,
  type Mirror,
  type MirrorSettings,
  type PositionDeps,
} from '../../../data/mirror/mirror.js'
import { quoteGoString } from '../../../protocol/etcd/quote.js'
import { isEtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { clusterName } from '../../framework/cluster/cluster-context.js'
import { requireSingleKeyspace } from '../../framework/cluster/single-keyspace.js'
import { type CommandContext, CommandError } from '../../framework/command.js'
import { onceForEach } from '../../framework/command-run/once.js'
import { formatSuggestedCommand } from '../../framework/hints/suggested-command.js'
import { type Destination, openDestination } from '../../framework/sources/destination.js'
import { type DestinationOptions, defaultPositionKey } from './arguments.js'

/** The cluster that --to names, and the position in it. */
export interface MirrorTarget extends PositionDeps {
  readonly destination: Destination
  readonly name: string
}

export async function connectToTarget(
  ctx: CommandContext,
  { to, positionKey }: DestinationOptions,
): Promise<MirrorTarget> {
  const destination = await openDestination(ctx, to)
  const { name, call } = destination
  return { destination, name, call, positionKey, random: ctx.random }
}

/** Connects to the source. The mirror prints each of its warnings once. */
export async function openMirror(
  ctx: CommandContext,
  target: MirrorTarget,
  settings: MirrorSettings,
): Promise<{ mirror: Mirror; source: Connection }> {
  const { positionKey, random, call, destination } = target
  await requireSingleKeyspace(ctx)
  const source = await ctx.connect()
  const sourceName = await clusterName(ctx)
  const warn = onceForEach((message: string) => (ctx.logWarning ?? ctx.warning)(message))
  const options = { settings, sourceName, positionKey, random, call, clock: ctx.clock, warn }
  return { mirror: createMirror(options, { source, destination: destination.connection }), source }
}

/** Names the permissions of a mirror if `error` is a denial. Returns other errors unchanged. */
export function explainDenial(error: unknown, { source, destination, positionKey }: Mirror) {
  if (!isEtcdError(error, 'permissionDenied')) return error
  const message =
    'permission denied: a mirror needs read permission for the prefix ' +
    `${quoteGoString(source.prefix)} in the source, and readwrite permission for the prefix ` +
    `${quoteGoString(destination.prefix)} and the key ${quoteGoString(positionKey)} ` +
    'in the destination'
  return new CommandError(message)
}

export function formatMirrorCommand(
  ctx: CommandContext,
  subcommand: 'follow' | 'reset',
  { target, settings }: { target: MirrorTarget; settings: MirrorSettings },
): string {
  const { sourcePrefix, destinationPrefix, separator, leases } = settings
  const { name, positionKey } = target
  const args = ['mirror', subcommand, sourcePrefix, destinationPrefix, '--to', name]
  args.push('--leases', leases)
  if (separator !== '/') args.push('--separator', separator)
  if (!positionKey.equals(defaultPositionKey(destinationPrefix))) {
    args.push('--position-key', positionKey.toString())
  }
  return formatSuggestedCommand(args, ctx)
}

export const noMirrorError = ({ name, positionKey }: MirrorTarget): Error =>
  new CommandError(
    `${name} has no such mirror: the key ${quoteGoString(positionKey)} does not exist; ` +
      '`mirror status` without a prefix lists the mirrors',
  )

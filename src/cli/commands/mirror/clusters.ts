// This module connects the `mirror` commands to their clusters.

import type { Connection } from '../../../connection/connection.js'
import { type FoundMirror, findMirror, type MirrorRequest } from '../../../data/mirror/lookup.js'
import { createMirror, type Mirror, type PositionDeps } from '../../../data/mirror/mirror.js'
import { clusterName } from '../../framework/cluster/cluster-context.js'
import { requireSingleKeyspace } from '../../framework/cluster/single-keyspace.js'
import type { CommandContext } from '../../framework/command.js'
import { onceForEach } from '../../framework/command-run/once.js'
import type { Destination } from '../../framework/sources/destination.js'

/** A mirror in the cluster that --to names. */
export interface MirrorTarget extends PositionDeps, FoundMirror {
  readonly destination: Destination
}

export async function findTarget(
  ctx: CommandContext,
  destination: Destination,
  request: MirrorRequest,
): Promise<MirrorTarget> {
  const deps = { destination, call: destination.call, random: ctx.random }
  return { ...deps, ...(await findMirror(deps, request)) }
}

/** Connects to the source. The mirror prints each of its warnings once. */
export async function openMirror(
  ctx: CommandContext,
  { positionKey, random, call, destination, settings }: MirrorTarget,
): Promise<{ mirror: Mirror; source: Connection }> {
  await requireSingleKeyspace(ctx)
  const source = await ctx.connect()
  const names = { sourceName: await clusterName(ctx), destinationName: destination.name }
  const warn = onceForEach((message: string) => (ctx.logWarning ?? ctx.warning)(message))
  const options = { settings, ...names, positionKey, random, call, clock: ctx.clock, warn }
  return { mirror: createMirror(options, { source, destination: destination.connection }), source }
}

// This module connects the `mirror` commands to their clusters.

import type { Connection } from '../../../connection/connection.js'
import { type FoundMirror, findMirror, type MirrorRequest } from '../../../data/mirror/lookup.js'
import { createMirror, type Mirror, type PositionDeps } from '../../../data/mirror/mirror.js'
import type { Position } from '../../../data/mirror/position.js'
import { readClusters } from '../../../data/mirror/source-checks.js'
import type { ClusterPair } from '../../../data/mirror/state.js'
import { onceForEach } from '../../../platform/once.js'
import type { CommandContext, ConnectOverrides } from '../../command.js'
import { clusterName, contextForCluster } from '../../runtime/cluster/cluster-context.js'
import { requireSingleKeyspace } from '../../runtime/cluster/single-keyspace.js'
import type { Destination } from '../../runtime/sources/destination.js'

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
  { positionKey, random, call, destination, settings }: Omit<MirrorTarget, 'stored'>,
  overrides?: ConnectOverrides,
): Promise<{ mirror: Mirror; source: Connection }> {
  await requireSingleKeyspace(ctx)
  const source = await ctx.connect(overrides)
  const names = { sourceName: await clusterName(ctx), destinationName: destination.name }
  const warn = onceForEach(ctx.logWarning)
  const options = { settings, ...names, positionKey, random, call, clock: ctx.clock, warn }
  return { mirror: createMirror(options, { source, destination: destination.connection }), source }
}

/**
 * Reads both clusters for a command that is given only the destination. This only improves advice,
 * so it gives up on any failure, and never asks for a password. It contacts only a context, because
 * a URL in a position would receive the credentials of the destination.
 */
export async function tryReadClusters(
  ctx: CommandContext,
  target: Pick<MirrorTarget, 'destination' | 'positionKey'> & { settings: Position },
): Promise<ClusterPair | undefined> {
  const context = target.settings.source
  try {
    const source = await contextForCluster(ctx, { context })
    const { options, passwordCommand } = source.settings
    const hasPassword = options.user.password || !options.password.isEmpty || passwordCommand
    if (!options.user.isEmpty && !hasPassword) return undefined
    const deps = { call: target.destination.call, random: ctx.random }
    return await readClusters((await openMirror(source, { ...target, ...deps })).mirror)
  } catch {
    return undefined
  }
}

// This module decides whether a location can be written. A plan or a mirror needs a `Destination`,
// and only `openDestination` creates one. A context's guards are enforced later, for each plan and
// each request, because a read-only context may still preview a plan.

import type { Connection } from '../../../connection/connect.js'
import type { CallOptions } from '../../../connection/contracts/calls.js'
import { formatMoment, type SourceSpec } from '../../../data/keyspace/sources/source-spec.js'
import { isBucketPath } from '../../../platform/files/url-scheme.js'
import { type CommandContext, type ConnectOverrides, UsageError } from '../../command.js'
import { clusterName } from '../cluster/cluster-context.js'
import { requireSingleKeyspace } from '../cluster/single-keyspace.js'
import { type ClusterLocation, type Location, resolveLocation } from './location.js'

const isWritable = Symbol('isWritable')

/** The present state of one running cluster. */
export interface Destination extends ClusterLocation {
  readonly [isWritable]: true
  readonly name: string
  readonly connection: Connection
  /** The options of each request. The timeout applies to each, because a plan may take longer. */
  readonly call: CallOptions
}

/**
 * Connects to the cluster that `spec` names, or by default to the current cluster.
 * @throws UsageError for a path or a past moment, and CommandError for endpoints of two clusters
 */
export async function openDestination(
  ctx: CommandContext,
  spec?: SourceSpec | Location,
  overrides?: ConnectOverrides,
): Promise<Destination> {
  // A bucket is never a cluster, so it is not contacted.
  const isBucket = spec?.kind === 'path' && isBucketPath(spec.path)
  const location = isBucket ? { ...spec, ctx } : await resolveLocation(ctx, spec)
  const moment = formatMoment(location)
  const rule = 'the destination must be the URL or the context of a cluster'
  if (moment !== undefined) throw new UsageError(`${rule}: the past (@${moment}) cannot be written`)
  if (location.kind === 'path') {
    if (/[/\\]/.test(location.path)) throw new UsageError(`${rule}, but ${location.path} is a path`)
    throw new UsageError(`${rule}, but there is no context ${location.path}`, 'failure')
  }
  await requireSingleKeyspace(location.ctx)
  const connection = await location.ctx.connect(overrides)
  const call = location.ctx.commandTimeout()
  const name = await clusterName(location.ctx)
  return { ...location, [isWritable]: true, name, connection, call }
}

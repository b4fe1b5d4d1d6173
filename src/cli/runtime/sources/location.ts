// This module decides what the argument of --from or --to names. Commands get the result as a
// `Location`, and never interpret the argument themselves.

import { SourceError } from '../../../data/keyspace/sources/source.js'
import {
  formatMoment,
  type MomentSuffix,
  notAMomentMessage,
  type SourceSpec,
} from '../../../data/keyspace/sources/source-spec.js'
import { isTimeSpec } from '../../../data/keyspace/sources/time-syntax.js'
import type { CommandContext } from '../../command.js'
import { contextForCluster } from '../cluster/cluster-context.js'
import { contextBackupSpec } from './context-backup.js'

/** A cluster or a path, at its newest state or at a moment. */
export type Location = (PathSpec & { readonly ctx: CommandContext }) | ClusterLocation

type PathSpec = SourceSpec & { kind: 'path' }

export interface ClusterLocation extends MomentSuffix {
  readonly kind: 'cluster'
  /** The context name or the URLs that select this cluster. It is empty for the current cluster. */
  readonly selector: string
  /** Its connections, guards, backup and suggested commands are those of this cluster. */
  readonly ctx: CommandContext
}

/**
 * Resolves a parsed argument, or by default the current cluster, without contacting a cluster. A
 * `Location` is returned unchanged. Text that was parsed as a path is the first of these:
 *
 *     a context       `admin@h1`, or else `admin` at that moment; `./admin` is always a file
 *     a file          one that exists, even if its name looks like a moment or ends with one
 *     a time          `20m` or `14:05`, in the backup of the current cluster
 *
 * @throws SourceError if what follows the `@` of a known source is not a moment
 */
export async function resolveLocation(
  ctx: CommandContext,
  spec: SourceSpec | Location = { kind: 'cluster' },
): Promise<Location> {
  if ('ctx' in spec) return spec
  if (spec.kind === 'cluster') {
    const { endpoints, ...location } = spec
    if (endpoints === undefined) return { ...location, selector: '', ctx }
    const selector = endpoints.join(',')
    return { ...location, selector, ctx: await contextForCluster(ctx, { endpoints }) }
  }
  const { path, kind: _kind, ...moment } = spec
  const momentText = formatMoment(moment)
  const text = `${path}@${momentText}`
  if (momentText !== undefined && (await ctx.hasContext(text))) return locateContext(ctx, text)
  if (await ctx.hasContext(path)) return { ...(await locateContext(ctx, path)), ...moment }
  if (momentText !== undefined) {
    return (await ctx.files.exists(text)) ? { kind: 'path', path: text, ctx } : { ...spec, ctx }
  }
  const atIndex = path.lastIndexOf('@')
  const mayBeMoment = isTimeSpec(path) || atIndex >= 0
  if (!mayBeMoment || (await ctx.files.exists(path))) return { ...spec, ctx }
  if (atIndex < 0) return { kind: 'cluster', selector: '', ctx, time: path }
  const name = path.slice(0, atIndex)
  if (name === '' || (await ctx.hasContext(name)) || (await ctx.files.exists(name))) {
    throw new SourceError(notAMomentMessage(path.slice(atIndex + 1)))
  }
  return { ...spec, ctx }
}

const locateContext = async (ctx: CommandContext, context: string): Promise<ClusterLocation> => ({
  kind: 'cluster',
  selector: context,
  ctx: await contextForCluster(ctx, { context }),
})

/**
 * Like `resolveLocation`, for a command that reads only files. A moment of a cluster is converted
 * to that moment of its backup, and an existing path is never a context.
 */
export async function resolveStoredLocation(
  ctx: CommandContext,
  spec: SourceSpec | undefined,
): Promise<Location> {
  if (spec?.kind === 'path' && (await ctx.files.exists(spec.path))) {
    await rejectHiddenContext(ctx, spec)
    return { ...spec, ctx }
  }
  const location = await resolveLocation(ctx, spec)
  if (location.kind === 'path' || formatMoment(location) === undefined) return location
  const backup = contextBackupSpec(location.ctx)
  return backup === undefined ? location : { ...location, ...backup }
}

/** Throws if a path that has the name of a context cannot have the moment that follows it. */
async function rejectHiddenContext(ctx: CommandContext, spec: PathSpec): Promise<void> {
  const { path, time, history } = spec
  if ((time ?? history) === undefined || !(await ctx.hasContext(path))) return
  const { isBackup } = await import('../../../data/keyspace/backups/backup-source.js')
  const backup = contextBackupSpec(await contextForCluster(ctx, { context: path }))
  if (backup === undefined || (await isBackup(path, ctx.files))) return
  const advice = `for the backup of that context, use ${backup.path}@${formatMoment(spec)}`
  throw new SourceError(
    `"${path}" names both a context and a local path. The path was used, ` +
      `and it is not a backup; ${advice}`,
  )
}

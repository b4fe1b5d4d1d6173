// This module implements --from and --separator, and opens the source that a command reads keys
// from: a cluster, a backup, an export or a data directory. Without --from, the source is the
// current state of the cluster that the global flags describe.

import { openClusterSource, openPathSource } from '../../../data/keyspace/sources/open-source.js'
import { type Source, SourceError } from '../../../data/keyspace/sources/source.js'
import { formatMoment, type SourceSpec } from '../../../data/keyspace/sources/source-spec.js'
import { argToBytes, type CommandContext, UsageError } from '../../command.js'
import { clusterName } from '../cluster/cluster-context.js'
import { contextBackupSpec } from './context-backup.js'
import { type Location, resolveLocation } from './location.js'

export { fromFlag, parseSourceFlag } from '../../command-line/flags/source-flag.js'

/** Parses the value of --separator, which divides a key into path segments. */
export function parseSeparator(text: string): Buffer {
  if (text === '') throw new UsageError('--separator needs at least one character')
  return argToBytes(text)
}

/** Provides the connection through which a source reads the cluster of `ctx`. */
export type Connector = (ctx: CommandContext) => ReturnType<CommandContext['connect']>

/**
 * Opens a source, which the caller must close. If the cluster's context has a backup, a point in
 * time or a compacted revision is read from that backup.
 */
export async function openCommandSource(
  ctx: CommandContext,
  spec: SourceSpec | Location | undefined,
  connect: Connector = (clusterCtx) => clusterCtx.connect(),
): Promise<Source> {
  const location = await resolveLocation(ctx, spec)
  const { clock, files, openBucket } = ctx
  const deps = { clock, files, openBucket }
  if (location.kind === 'path') return openPathSource(deps, location)
  const { history, time, revision, ctx: clusterCtx } = location
  const backup = contextBackupSpec(clusterCtx)
  const isOwnerRevision = time === undefined && history === undefined
  if (isOwnerRevision) {
    // The timeout applies to each RPC, because a whole listing may take longer.
    const call = clusterCtx.commandTimeout()
    const warn = (text: string): void => ctx.warning(text)
    const cluster = await openClusterSource(
      { ...deps, call, connection: await connect(clusterCtx) },
      {
        name: await clusterName(clusterCtx),
        revision,
        backup: backup && { path: backup.path, warn },
      },
    )
    if (backup === undefined || revision === undefined || !(await cluster.isCompacted?.()))
      return cluster
    await cluster.close()
  }
  const backupMoment = backup && { ...location, ...backup, isOwnerRevision }
  if (backupMoment !== undefined) return openPathSource(deps, backupMoment)
  const [where, example] = time === undefined ? ['by history number', 'h1'] : ['by time', '14:05']
  const name = location.selector || 'this cluster'
  const problem = `${name} can only be read by revision, not ${where}`
  const advice = `read its backup with --from FOLDER@${example}, or add the backup to a context`
  throw new SourceError(`${problem}: ${advice}: context set NAME --backup FOLDER`)
}

/** Prints sentences about the data that a command reads, whether or not there is a terminal. */
export function printNotices(
  ctx: Pick<CommandContext, 'warning'>,
  notices: readonly string[] = [],
): void {
  for (const notice of notices) ctx.warning(notice)
}

/** Reports the notices of an input of `import`, which all say that it may be misread. */
export function reportInputMistakes(
  ctx: CommandContext,
  source: Source,
  { force }: { force?: boolean | undefined },
): void {
  for (const notice of source.notices ?? []) ctx[force ? 'warning' : 'mistake'](notice)
}

/** Opens a source, calls `action` with it, and closes it. */
export async function withSource<T>(
  ctx: CommandContext,
  spec: SourceSpec | Location | undefined,
  action: (source: Source) => Promise<T>,
): Promise<T> {
  const source = await openCommandSource(ctx, spec)
  try {
    printNotices(ctx, source.notices)
    return await action(source)
  } finally {
    await source.close()
  }
}

/** Returns the connection of a source that has the current keys of a running cluster. */
export const currentClusterOf = (source: Source, spec: SourceSpec | undefined) =>
  spec && formatMoment(spec) !== undefined ? undefined : source.liveCluster?.connection

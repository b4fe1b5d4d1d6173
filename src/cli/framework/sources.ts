// sources.ts: where a browsing command reads from, and which part of it: the flags that all of them
// share. Without --from it is the cluster that the global flags name, as it is now.

import type { Connection } from '../../connection/connect.js'
import { openEnd } from '../../connection/key-range.js'
import { coveredDirectory, type KeyDirectory } from '../../data/keyspace/key-directory.js'
import { openSource } from '../../data/keyspace/open-source.js'
import type { Source } from '../../data/keyspace/source.js'
import {
  otherClusterOf,
  parseSourceSpec,
  type SourceSpec,
} from '../../data/keyspace/source-spec.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { displayText } from '../output/display-text.js'
import { argToBytes, type CommandContext, UsageError } from './command.js'
import { ValueError } from './flag-values.js'

export const fromFlagHelp =
  'read from a revision, a backup (FILE@REV, FOLDER@14:05, FOLDER@20m), an export, a data ' +
  'directory, or a cluster (URL or context)'

export function parseSourceFlag(text: string): SourceSpec {
  try {
    return parseSourceSpec(text)
  } catch (error) {
    if (error instanceof RangeError) throw new ValueError(error.message)
    throw error
  }
}

export function parseSeparator(text: string): Buffer {
  if (text === '') throw new UsageError('--separator needs at least one character')
  return argToBytes(text)
}

/** `staging` is a context where there is one of that name, and `./staging` always a file. */
export async function resolveContextName(
  ctx: Pick<CommandContext, 'hasContext'>,
  spec: SourceSpec | undefined,
): Promise<SourceSpec | undefined> {
  if (spec?.kind !== 'path' || !(await ctx.hasContext(spec.path))) return spec
  const { path: context, kind: _kind, ...moment } = spec
  return { kind: 'cluster', context, ...moment }
}

/** The folder of the backup that a context names for its cluster. */
async function contextBackupPath(
  ctx: CommandContext,
  spec: SourceSpec,
): Promise<string | undefined> {
  if (spec.kind === 'path' || spec.endpoints !== undefined) return undefined
  if (spec.context === undefined) return ctx.settings.context?.backup
  const { readContexts } = await import('./contexts/file.js')
  const { locateContextsFile } = await import('./contexts/location.js')
  return (await readContexts(locateContextsFile(ctx.env))).context(spec.context, true).backup
}

/** To the cluster that a source is; the one that the flags name where it is none. */
export async function connectToSource(
  ctx: CommandContext,
  spec: SourceSpec | undefined,
): Promise<Connection> {
  const otherCluster = otherClusterOf(await resolveContextName(ctx, spec))
  return otherCluster === undefined ? ctx.connect() : ctx.connectTo(otherCluster)
}

/** Whoever asks for it closes it. */
export async function openCommandSource(
  ctx: CommandContext,
  spec: SourceSpec | undefined,
): Promise<Source> {
  const resolvedSpec = (await resolveContextName(ctx, spec)) ?? { kind: 'cluster' }
  const { time, revision } = resolvedSpec
  const path = await contextBackupPath(ctx, resolvedSpec)
  if (path !== undefined && time !== undefined) return openSpec(ctx, { kind: 'path', path, time })
  const cluster = await openSpec(ctx, resolvedSpec, path)
  if (path === undefined || revision === undefined || !(await isCompacted(cluster))) return cluster
  await cluster.close()
  return openSpec(ctx, { kind: 'path', path, revision })
}

/** Whether the cluster has compacted the revision: its backup answers then. */
async function isCompacted(source: Source): Promise<boolean> {
  try {
    await source.counts([{ key: openEnd, range_end: Buffer.alloc(0) }])
    return false
  } catch (error) {
    const { cause } = error as Error
    if (cause instanceof EtcdError && cause.code === 'compacted') return true
    throw error
  }
}

function openSpec(ctx: CommandContext, spec: SourceSpec, backupPath?: string): Promise<Source> {
  const { clock, files, bucket } = ctx
  return openSource(spec, {
    connect: (otherCluster) =>
      otherCluster === undefined ? ctx.connect() : ctx.connectTo(otherCluster),
    endpoints: () => ctx.endpoints(),
    get context() {
      return ctx.settings.context?.name
    },
    // A listing may take longer than one answer may.
    get call() {
      return { deadlineMs: ctx.globals.commandTimeoutMs }
    },
    backup:
      backupPath === undefined
        ? undefined
        : { path: backupPath, warn: (text) => ctx.warn(`${text}\n`) },
    clock,
    files,
    bucket,
  })
}

export async function withSource<T>(
  ctx: CommandContext,
  spec: SourceSpec | undefined,
  action: (source: Source) => Promise<T>,
): Promise<T> {
  const source = await openCommandSource(ctx, spec)
  try {
    return await action(source)
  } finally {
    await source.close()
  }
}

/**
 * An empty answer is no failure; a person may wonder, though.
 * @throws SourceError where an export says nothing about the level
 */
export async function reportNoKeys(
  ctx: CommandContext,
  source: Source,
  directory: KeyDirectory,
): Promise<void> {
  const { prefix } = directory
  coveredDirectory(source, directory)
  if (!ctx.stderr.isTTY) return
  const location = prefix.length === 0 ? '' : ` below ${displayText(prefix)}`
  ctx.warn(`no keys${location} in ${source.name} at revision ${await source.revision()}\n`)
}

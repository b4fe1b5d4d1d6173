// sources.ts: where a browsing command reads from, and which part of it: the flags that all of them
// share. Without --from it is the cluster that the global flags name, as it is now.

import type { Connection } from '../../connection/connect.js'
import { openEnd } from '../../connection/key-range.js'
import { knownPart, type Level } from '../../data/keyspace/level.js'
import { openSource } from '../../data/keyspace/open.js'
import type { Source } from '../../data/keyspace/source.js'
import { otherClusterIn, parseSource, type SourceWord } from '../../data/keyspace/source-word.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { shownText } from '../output/shown-text.js'
import { bytes, type CommandContext, UsageError } from './context.js'
import { ValueError } from './values.js'

export const fromHelp =
  'read from a revision, a backup (FILE@REV, FOLDER@14:05, FOLDER@20m), an export, a data ' +
  'directory, or a cluster (URL or context)'

export function sourceWord(text: string): SourceWord {
  try {
    return parseSource(text)
  } catch (error) {
    if (error instanceof RangeError) throw new ValueError(error.message)
    throw error
  }
}

export function separatorOf(text: string): Buffer {
  if (text === '') throw new UsageError('--separator needs at least one character')
  return bytes(text)
}

/** `staging` is a context where there is one of that name, and `./staging` always a file. */
export async function withContexts(
  ctx: Pick<CommandContext, 'hasContext'>,
  word: SourceWord | undefined,
): Promise<SourceWord | undefined> {
  if (word?.kind !== 'path' || !(await ctx.hasContext(word.path))) return word
  const { path: context, kind: _kind, ...moment } = word
  return { kind: 'cluster', context, ...moment }
}

/** The folder of the backup that a context names for its cluster. */
async function backupOf(ctx: CommandContext, word: SourceWord): Promise<string | undefined> {
  if (word.kind === 'path' || word.endpoints !== undefined) return undefined
  if (word.context === undefined) return ctx.settings.context?.backup
  const { readContexts } = await import('./contexts/file.js')
  const { contextsFile } = await import('./contexts/location.js')
  return (await readContexts(contextsFile(ctx.env))).context(word.context, true).backup
}

/** To the cluster that a source is; the one that the flags name where it is none. */
export async function connectionOf(
  ctx: CommandContext,
  word: SourceWord | undefined,
): Promise<Connection> {
  const place = otherClusterIn(await withContexts(ctx, word))
  return place === undefined ? ctx.connect() : ctx.connectTo(place)
}

/** Whoever asks for it closes it. */
export async function openedSource(
  ctx: CommandContext,
  word: SourceWord | undefined,
): Promise<Source> {
  const found = (await withContexts(ctx, word)) ?? { kind: 'cluster' }
  const { time, revision } = found
  const path = await backupOf(ctx, found)
  if (path !== undefined && time !== undefined) return openedWord(ctx, { kind: 'path', path, time })
  const cluster = await openedWord(ctx, found, path)
  if (path === undefined || revision === undefined || !(await isForgotten(cluster))) return cluster
  await cluster.close()
  return openedWord(ctx, { kind: 'path', path, revision })
}

/** Whether the cluster has compacted the revision: its backup answers then. */
async function isForgotten(source: Source): Promise<boolean> {
  try {
    await source.counts([{ key: openEnd, range_end: Buffer.alloc(0) }])
    return false
  } catch (error) {
    const { cause } = error as Error
    if (cause instanceof EtcdError && cause.code === 'compacted') return true
    throw error
  }
}

function openedWord(ctx: CommandContext, word: SourceWord, path?: string): Promise<Source> {
  const { clock, files, bucket } = ctx
  return openSource(word, {
    connect: (place) => (place === undefined ? ctx.connect() : ctx.connectTo(place)),
    endpoints: () => ctx.endpoints(),
    get context() {
      return ctx.settings.context?.name
    },
    // A listing may take longer than one answer may.
    get call() {
      return { deadlineMs: ctx.globals.commandTimeoutMs }
    },
    backup: path === undefined ? undefined : { path, tell: (text) => ctx.warn(`${text}\n`) },
    ...{ clock, files, bucket },
  })
}

export async function withSource<T>(
  ctx: CommandContext,
  word: SourceWord | undefined,
  work: (source: Source) => Promise<T>,
): Promise<T> {
  const source = await openedSource(ctx, word)
  try {
    return await work(source)
  } finally {
    await source.close()
  }
}

/**
 * An empty answer is no failure; a person may wonder, though.
 * @throws SourceError where an export says nothing about the level
 */
export async function tellEmpty(ctx: CommandContext, source: Source, level: Level): Promise<void> {
  const { prefix } = level
  knownPart(source, level)
  if (!ctx.stderr.isTTY) return
  const where = prefix.length === 0 ? '' : ` below ${shownText(prefix)}`
  ctx.warn(`no keys${where} in ${source.name} at revision ${await source.revision()}\n`)
}

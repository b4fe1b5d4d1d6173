// This module implements --deleted and --since for the commands that have them: it finds the
// deleted keys and tells the user what was searched.
import type {
  DeletedKeys,
  DeletedKeysQuery,
  Deletion,
} from '../../data/keyspace/deleted/deleted-keys.js'
import type { Source } from '../../data/keyspace/source.js'
import { notAMomentMessage, parseMoment } from '../../data/keyspace/source-spec.js'
import { formatChangeTime, formatLocalTime } from '../../data/keyspace/time-spec.js'
import { displayText } from '../output/display-text.js'
import { type CommandContext, UsageError } from './command.js'
import { ValueError } from './flag-values.js'
import { printNotices } from './sources.js'

export type Since = NonNullable<DeletedKeysQuery['since']>

/** The declaration of --since. */
export const sinceFlag = [
  '--since <moment>',
  'with --deleted: only deletions from this revision or time on (1800, 2h, 14:05, yesterday)',
  parsePeriodBound,
] as const

/** Parses a revision or a time. */
export function parsePeriodBound(text: string): Since {
  try {
    const moment = parseMoment(text.replace(/^@/, ''))
    if (moment !== undefined && moment.history === undefined) return moment
  } catch (error) {
    if (!(error instanceof RangeError)) throw error
  }
  throw new ValueError(notAMomentMessage(text))
}

/** Throws UsageError if --since is set without --deleted. */
export function checkDeletedFlags(flags: { deleted: boolean; since?: Since | undefined }): void {
  if (flags.since !== undefined && !flags.deleted) throw new UsageError('--since needs --deleted')
}

/** Calls `findDeletedKeys` and prints its warnings. */
export async function openDeletedKeys(
  ctx: CommandContext,
  source: Source,
  query: Omit<DeletedKeysQuery, 'now'>,
): Promise<DeletedKeys> {
  const { findDeletedKeys } = await import('../../data/keyspace/deleted/deleted-keys.js')
  const deleted = await findDeletedKeys(source, { ...query, now: ctx.clock.wall() })
  printNotices(ctx, deleted.warnings)
  return deleted
}

/** Says on a terminal how many keys were found, and how far back the search went. */
export function reportSearch(
  ctx: CommandContext,
  { afterRevision, fromTime }: DeletedKeys,
  { prefix, keyCount }: { prefix: Buffer; keyCount: number },
): void {
  if (!ctx.stderr.isTTY) return
  const keys = `${keyCount === 0 ? 'no' : keyCount} deleted ${keyCount === 1 ? 'key' : 'keys'}`
  const location = prefix.length === 0 ? '' : ` below ${displayText(prefix)}`
  const time = fromTime === undefined ? '' : `, with times since ${formatLocalTime(fromTime)}`
  ctx.warn(`${keys}${location}; searched back to revision ${afterRevision + 1}${time}\n`)
  if (keyCount === 0 && afterRevision > 1 && fromTime === undefined) {
    ctx.warn('to search for earlier deletions, name a backup or a snapshot with --from\n')
  }
}

/** Formats the revision of a deletion. In a gap, only a lower bound is known. */
export const formatDeletionRevision = ({ revision, revisionBefore }: Deletion): string =>
  revision === undefined ? `>${revisionBefore}` : String(revision)

/** Formats the time of a deletion, or returns '-' if it is not known. */
export const formatDeletionTime = ({ time }: Deletion): string =>
  time === undefined ? '-' : formatChangeTime(time)

// This module implements --deleted and --since for the commands that have them: it finds the
// deleted keys and tells the user what was searched.

import type {
  DeletedKeys,
  DeletedKeysQuery,
  Deletion,
} from '../../../data/keyspace/deleted/deleted-keys.js'
import {
  childPrefix,
  endsWithPunctuation,
  type KeyDirectory,
} from '../../../data/keyspace/key-directory.js'
import type { KeySample } from '../../../data/keyspace/key-sample.js'
import type { Source } from '../../../data/keyspace/sources/source.js'
import { notAMomentMessage, parseMoment } from '../../../data/keyspace/sources/source-spec.js'
import { formatChangeTime, formatLocalTime } from '../../../data/keyspace/sources/time-spec.js'
import { isInvalidData } from '../../../platform/operating-error.js'
import { formatCount } from '../../../platform/plural.js'
import { type CommandContext, CommandError, UsageError } from '../../command.js'
import { ValueError } from '../../command-line/arguments/flag-values.js'
import { displayText } from '../../output/text/display-text.js'
import { suggestSeparator } from '../suggested/suggested-command.js'
import { printNotices } from './sources.js'

export type Since = NonNullable<DeletedKeysQuery['since']>

/** The declaration of --since. */
export const sinceFlag = [
  '--since <moment>',
  'with --deleted: only keys deleted since this revision (1800) or time (2h, 14:05, yesterday)',
  parsePeriodBound,
] as const

/** Parses a revision or a time. */
export function parsePeriodBound(text: string): Since {
  try {
    const moment = parseMoment(text.replace(/^@/, ''))
    if (moment !== undefined && moment.history === undefined) return moment
  } catch (error) {
    if (!isInvalidData(error)) throw error
  }
  throw new ValueError(notAMomentMessage(text))
}

/** Throws UsageError if --since is set without --deleted. */
export function checkDeletedFlags(flags: { deleted: boolean; since?: Since | undefined }): void {
  if (flags.since !== undefined && !flags.deleted)
    throw new UsageError('--since needs --deleted; for other changes, use `history --since`')
}

/** Calls `findDeletedKeys`, and prints what the search leaves out or cannot know. */
export async function openDeletedKeys(
  ctx: CommandContext,
  source: Source,
  query: Omit<DeletedKeysQuery, 'now'>,
): Promise<DeletedKeys> {
  const { findDeletedKeys } = await import('../../../data/keyspace/deleted/deleted-keys.js')
  const { findAdjacentDeletedKeys } = await import(
    '../../../data/keyspace/deleted/adjacent-keys.js'
  )
  const fullQuery = { ...query, now: ctx.clock.wall() }
  const deleted = await findDeletedKeys(source, fullQuery)
  const adjacentKeys = await findAdjacentDeletedKeys(source, fullQuery)
  const omissions = describeAdjacentKeys(adjacentKeys, query.directory)
  const { prefix } = query.directory
  if (ctx.out.plan.expectedCount === 0 && adjacentKeys?.count && endsWithPunctuation(prefix)) {
    const advice = `write ${displayText(childPrefix(query.directory))} if that is meant`
    throw new CommandError(`${omissions}, or ${advice}`, { code: 'unsupportedValue' })
  }
  printNotices(ctx, [
    ...deleted.warnings,
    ...(await describeUnsearchedRevisions(source, deleted, query)),
    ...omissions,
  ])
  return deleted
}

/** Fails a command that has printed what the history still has of the period of --since. */
export function requireCompletePeriod(period: Pick<DeletedKeys, 'incompleteness'>): void {
  if (period.incompleteness !== undefined)
    throw new CommandError(period.incompleteness, { code: 'unsupportedValue' })
}

/** Fails a check that would pass only because a gap of the history may hide rows. */
export function refuseCheckAcrossGap(
  { out }: CommandContext,
  { lastGapEnd, rowCount }: { lastGapEnd: number; rowCount: number },
): void {
  if (lastGapEnd === 0 || !out.isCheck || (out.plan.needsRow && rowCount > 0)) return
  const problem = `the history has a gap up to revision ${lastGapEnd}, so the check lacks changes`
  const message = `${problem}; --since ${lastGapEnd + 1} checks only the later ones`
  throw new CommandError(message, { code: 'unsupportedValue' })
}

async function describeUnsearchedRevisions(
  source: Source,
  { isHistoryCut, afterRevision }: DeletedKeys,
  { target }: Pick<DeletedKeysQuery, 'target'>,
): Promise<string[]> {
  const { name } = source
  if (source.recordedHistory === undefined) {
    return [`${name} has no history, so only the keys that it contains can be restored`]
  }
  const sentences: string[] = []
  if (isHistoryCut) {
    const start = `the history of ${name} begins after revision ${afterRevision}`
    sentences.push(
      `${start}; to search further back, use --from with an intact backup or an older snapshot`,
    )
  }
  if (target !== undefined) {
    const revision = await source.revision()
    sentences.push(
      `${name} ends at revision ${revision}; ` +
        'keys that were created after that cannot be restored from it',
    )
  }
  return sentences
}

function describeAdjacentKeys(keys: KeySample | undefined, directory: KeyDirectory): string[] {
  const [prefix, below] = [directory.prefix, childPrefix(directory)].map(displayText)
  if (keys === undefined) {
    return [
      `only keys below ${below} are searched: ` +
        `this user may not read all other keys that begin with ${prefix}`,
    ]
  }
  if (keys.count === 0) return []
  const subject =
    keys.count === 1
      ? `1 deleted key begins with ${prefix} but not with ${below}, and is`
      : `${keys.count} deleted keys begin with ${prefix} but not with ${below}, and are`
  const advice = suggestSeparator(directory.prefix)
  return [`${subject} left out: ${keys.format(displayText)}; ${advice}`]
}

/** Says on a terminal how many keys were found, and how far back the search went. */
export function reportSearch(
  ctx: CommandContext,
  { afterRevision, fromTime }: DeletedKeys,
  { prefix, keyCount, isPartial }: { prefix: Buffer; keyCount: number; isPartial?: boolean },
): void {
  // A list that covers the whole history needs no comment.
  if (!ctx.audience.gets('hint') || (keyCount > 0 && afterRevision <= 1)) return
  const keys = keyCount === 0 ? 'no deleted keys' : formatCount(keyCount, 'deleted key')
  const location = prefix.length === 0 ? '' : ` below ${displayText(prefix)}`
  const time =
    fromTime === undefined || keyCount === 0
      ? ''
      : `; deletions before ${formatLocalTime(fromTime)} have no timestamp`
  const found = `${isPartial ? 'at least ' : ''}${keys}${location}`
  ctx.hint(`${found}; searched back to revision ${afterRevision + 1}${time}`)
}

/** Formats the revision of a deletion. In a gap, only a lower bound is known. */
export const formatDeletionRevision = ({ revision, revisionBefore }: Deletion): string =>
  revision === undefined ? `>${revisionBefore}` : String(revision)

/** Formats the time of a deletion, or returns '-' if it is not known. */
export const formatDeletionTime = ({ time }: Deletion): string =>
  time === undefined ? '-' : formatChangeTime(time)

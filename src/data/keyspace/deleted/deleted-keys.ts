// This module finds deleted keys: keys that do not exist in a source, but did exist in the history
// that the source still has. For a cluster, that history includes the backup of its context.
//
// The changes are read once for the deletions and at most once more for the last values, so the
// time follows the number of changes that are searched. Memory is limited by `DeletionWindow`.

import type { KeyRange } from '../../../protocol/etcd/key-range.js'
import { isEtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { directoryRanges, type KeyDirectory } from '../key-directory.js'
import { KeySample } from '../key-sample.js'
import {
  futureRevisionMessage,
  type RecordedHistory,
  type RevisionAtTime,
  type Source,
  SourceError,
} from '../sources/source.js'
import type { MomentSuffix } from '../sources/source-spec.js'
import { formatLocalTime, parseTime } from '../sources/time-spec.js'
import { parseAgeMs } from '../sources/time-syntax.js'
import { type DeletedKey, DeletionWindow, type WindowOptions } from './deletion-window.js'
import { gapPeriod, type Period, recordedPeriod } from './periods.js'
import { borrowState, searchAroundDamage } from './recorded-history.js'

export type { DeletedKey, Deletion } from './deletion-window.js'

export interface DeletedKeysQuery {
  readonly directory: KeyDirectory
  /** The keys to search, if they are not those of `directory`. */
  readonly ranges?: readonly KeyRange[]
  /** The first revision or time to search. By default, the whole history is searched. */
  readonly since?: Pick<MomentSuffix, 'revision' | 'time'> | undefined
  /** The present time in milliseconds since the Unix epoch, for a `since` such as `14:05`. */
  readonly now: number
  /** Without values, the keys still have their sizes, revisions and leases. */
  readonly withValues: boolean
  /** The cluster from which the keys are missing, if that is not the source itself. */
  readonly target?: Source | undefined
  /** The memory for the keys of one pass over the changes. */
  readonly windowBytesMax?: number
}

export interface DeletedKeys {
  /** Deletions after this revision are found. */
  readonly afterRevision: number
  /** Deletions from this time on are found. Without `since`, there may be earlier ones too. */
  readonly fromTime: number | undefined
  /** Whether the query also covers deletions up to `afterRevision`, which are not recorded. */
  readonly isHistoryCut: boolean
  /** Set if a part of the period of `since` is not recorded. See `describeIncompletePeriod`. */
  readonly incompleteness: string | undefined
  /** The last revision of the newest gap that is searched, or 0 without one. */
  readonly lastGapEnd: number
  /** Deleted keys that exist again. If the keys need several passes, only some are included. */
  readonly recreatedKeys: KeySample
  /** Sentences that say where the result is incomplete or inexact. */
  readonly warnings: readonly string[]
  /** Yields the keys in key order. Every call yields the same keys, while the source is open. */
  read(): AsyncIterable<readonly DeletedKey[]>
  /** Returns the granted TTL in seconds of a deleted key's lease, if it is known. */
  ttlOf(lease: bigint): Promise<number | undefined>
}

/** This is enough for about 750,000 short keys. Values that do not fit go to a temporary file. */
const windowBytesDefault = 40 * 1024 * 1024

/**
 * Makes the first pass over the changes; `read` makes any further ones. If that pass finds a file
 * of a backup damaged, it is repeated without the lost revisions. Throws SourceError.
 */
export async function findDeletedKeys(
  source: Source,
  query: DeletedKeysQuery,
): Promise<DeletedKeys> {
  const history = await readHistory(source, query)
  return searchAroundDamage(history, (intact) => searchHistory(source, intact, query))
}

async function searchHistory(
  source: Source,
  history: RecordedHistory,
  query: DeletedKeysQuery,
): Promise<DeletedKeys> {
  const { directory, target, withValues, windowBytesMax = windowBytesDefault } = query
  const { ranges = directoryRanges(directory) } = query
  const since = await resolveSince(source, history, query)
  const { spans } = history
  const periods: Period[] = []
  const warnings = [history.warnings ?? [], since.warning ?? []].flat()
  let lastGapEnd = 0
  for (const [index, span] of spans.entries()) {
    const previous = spans[index - 1]
    if (previous !== undefined && Math.max(previous.to, since.revision) < span.after) {
      periods.push(gapPeriod(previous, () => span.openState(span.after)))
      warnings.push(describeGap(previous.to + 1, span.after))
      lastGapEnd = span.after
    }
    const after = Math.max(span.after, since.revision)
    if (after < span.to) periods.push(recordedPeriod({ ...span, after }))
  }
  const last = spans.at(-1)
  if (target !== undefined && last !== undefined) {
    periods.push(gapPeriod(last, async () => borrowState(target)))
  }
  const oldestRevision = spans[0]?.after ?? 0
  const isHistoryCut = since.revision < oldestRevision && oldestRevision > 1
  return {
    afterRevision: Math.max(oldestRevision, since.revision),
    fromTime: query.since === undefined ? history.firstTime : since.time,
    isHistoryCut,
    lastGapEnd,
    // Nearly every cluster has been compacted, so only a period that the user has named counts.
    incompleteness: query.since && describeIncompletePeriod(source, history, since),
    warnings,
    ...(await createReader(periods, ranges, { bytesMax: windowBytesMax, withValues })),
    async ttlOf(lease) {
      for (const span of spans.toReversed()) {
        const ttl = await span.ttlOf(lease)
        if (ttl !== undefined) return ttl
      }
      return undefined
    },
  }
}

async function readHistory(
  source: Source,
  { directory, target }: DeletedKeysQuery,
): Promise<RecordedHistory> {
  const history = await source.recordedHistory?.(directoryRanges(directory))
  if (history !== undefined) return history
  if (target === undefined) throw new SourceError(`${source.name} is an export: it has no history`)
  const revision = await source.revision()
  const span = {
    after: revision,
    to: revision,
    changes: (range: KeyRange) => source.changes(range),
    openState: async () => borrowState(source),
    ttlOf: (lease: bigint) => source.ttlOf(lease),
  }
  return { spans: [span] }
}

/** Returns the revision after which the search begins, and its time if that is known. */
export async function resolveSince(
  source: Source,
  { firstTime, revisionAt, warnings = [] }: RecordedHistory,
  { since, now }: Pick<DeletedKeysQuery, 'since' | 'now'>,
): Promise<Omit<RevisionAtTime, 'time'> & { time: number | undefined }> {
  const { name } = source
  if (since?.revision !== undefined) {
    const newest = await source.revision()
    // The next revision is accepted, so that a script can continue after its last search.
    if (since.revision <= newest + 1) return { revision: since.revision - 1, time: undefined }
    throw new SourceError(futureRevisionMessage(name, since.revision, newest))
  }
  if (since?.time === undefined) return { revision: 0, time: undefined }
  if (parseAgeMs(since.time) === undefined && parseTime(since.time, now) > now) {
    throw new SourceError(
      `${since.time} is in the future: the current time is ${formatLocalTime(now)}`,
    )
  }
  if (revisionAt === undefined) {
    const [problem = `${name} does not record times (only a continuous backup does)`] = warnings
    throw new SourceError(`${problem}; use a revision instead of ${since.time}, or omit it`)
  }
  const found = await revisionAt(since.time)
  return { ...found, time: Math.max(found.time, firstTime ?? found.time) }
}

/** Returns an error message if the history lacks any change after `since`. */
export function describeIncompletePeriod(
  { name }: Source,
  { spans }: RecordedHistory,
  since: Pick<RevisionAtTime, 'revision' | 'isTooEarly'>,
): string | undefined {
  const afterLastGap =
    spans.findLast(({ after }, index) => after > (spans[index - 1]?.to ?? 0))?.after ?? 0
  const start = since.isTooEarly ? Math.max(afterLastGap, since.revision) : afterLastGap
  // Revision 1 is the empty store, so a history that begins after it is complete.
  if (start <= 1 || (since.revision >= start && !since.isTooEarly)) return undefined
  const problem = `the history of ${name} is complete only after revision ${start}`
  return `${problem}, so the result may lack earlier changes; --since ${start + 1} leaves them out`
}

function describeGap(from: number, to: number): string {
  const revisions = from === to ? `revision ${from}` : `revisions ${from} to ${to}`
  const consequence = 'keys deleted in that gap may be missing here, or have an older value'
  return `the changes of ${revisions} are not recorded: ${consequence}`
}

/**
 * Fills the first window of each range, and returns `DeletedKeys.read`. A range that fits in one
 * window is searched only once, because a plan reads its keys several times.
 */
async function createReader(
  periods: readonly Period[],
  ranges: readonly KeyRange[],
  options: WindowOptions,
): Promise<Pick<DeletedKeys, 'read' | 'recreatedKeys'>> {
  const readFirstWindow = async (
    range: KeyRange,
    recreated?: KeySample,
  ): Promise<DeletionWindow> => {
    const window = new DeletionWindow(options)
    await fillWindow(window, range, { periods, recreated })
    return window
  }
  const firstWindows = new Map<KeyRange, DeletionWindow>()
  const recreatedKeys = new KeySample()
  for (const range of ranges) firstWindows.set(range, await readFirstWindow(range, recreatedKeys))
  async function* read(): AsyncGenerator<readonly DeletedKey[], void, undefined> {
    for (const whole of ranges) {
      const window = firstWindows.get(whole) ?? (await readFirstWindow(whole))
      if (window.rest !== undefined) firstWindows.delete(whole)
      yield* window.batches()
      while (window.rest !== undefined) {
        await fillWindow(window, window.rest, { periods })
        yield* window.batches()
      }
    }
  }
  return { read, recreatedKeys }
}

async function fillWindow(
  window: DeletionWindow,
  range: KeyRange,
  { periods, recreated }: { periods: readonly Period[]; recreated?: KeySample | undefined },
): Promise<void> {
  window.reset(range)
  try {
    for (const period of periods) await period.addDeletions(window)
    if (recreated !== undefined) for (const key of window.recreatedKeys()) recreated.add(key)
    for (const period of periods) await period.addLastStates(window)
  } catch (error) {
    // The directory `/app` includes the key `/app`, which a permission for `/app/` does not cover.
    const isDenied = isEtcdError(error, 'permissionDenied')
    if (!isDenied || range.range_end.length > 0) throw error
    window.reset(range)
  }
}

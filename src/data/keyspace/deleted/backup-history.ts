// This module presents the restorable ranges of one history of a backup as a `RecordedHistory`.

import { basename } from 'node:path'
import type { Clock } from '../../../platform/time/clock.js'
import { prefixRange } from '../../../protocol/etcd/key-range.js'
import { type Chain, finishedFiles, verifyFiles } from '../../backup/chain/chain.js'
import type { Coverage, History } from '../../backup/chain/ranges.js'
import { readKeyHistory, selectExtending } from '../../backup/read/key-history.js'
import { momentAt, momentFrom, openMomentRecords } from '../../backup/read/moment.js'
import type { Position } from '../../backup/read/timeline.js'
import { isDamageError, isUnreadableError, type Store } from '../../backup/store/store.js'
import { toInterval } from '../../snapshot/keys/interval.js'
import { describeEarlierHistory } from '../backups/backup-moment.js'
import {
  describeMissingTime,
  historyNumberOf,
  lookUpTime,
  oldestRevisionOf,
  startRevisionOf,
  toEarlierHistoryError,
} from '../backups/time-lookup.js'
import { mergeByKey } from '../plans/compare.js'
import { RecordsSource } from '../sources/snapshot-source.js'
import {
  type RecordedHistory,
  type RecordedSpan,
  type RevisionAtTime,
  type Source,
  SourceError,
} from '../sources/source.js'

export interface BackupHistoryRef extends Pick<Source, 'writeRefusal'> {
  /** The location of the backup, for messages. */
  readonly path: string
  readonly store: Store
  readonly chain: Chain
  readonly history: History
}

/** Returns what the backup has recorded up to `revision`. */
export function readBackupHistory(
  backup: BackupHistoryRef,
  { revision, clock }: { revision: number; clock: Clock },
): RecordedHistory {
  const { path, store, chain, history } = backup
  const coverages = selectExtending(history.coverages, revision)
  const spans = coverages.map((coverage, index): RecordedSpan => {
    const to = Math.min(coverage.to, revision)
    let ttls: Promise<ReadonlyMap<bigint, number>> | undefined
    return {
      after: Math.max(coverage.from, coverages[index - 1]?.to ?? 0),
      to,
      changes: (range, { after, to: last }, isWanted) =>
        readKeyHistory(store, [coverage], {
          interval: toInterval(range),
          after,
          revision: last,
          isWanted,
        }),
      openState: (stateRevision) => openState(backup, coverage, stateRevision),
      async ttlOf(lease) {
        ttls ??= readLeaseTtls(store, coverage, to)
        return (await ttls).get(lease)
      },
    }
  })
  return {
    spans,
    warnings: [
      ...describeEarlierHistory(chain, backup),
      ...chain.problems.map((problem) => `the result may be incomplete: in ${path}, ${problem}`),
    ],
    firstTime: history.ranges[0]?.fromTime,
    revisionAt: (text) => findRevisionAt(backup, { text, clock }),
    async withoutDamage(error) {
      const verified = await verifyFailedFile(backup, error)
      return verified && readBackupHistory(verified, { revision, clock })
    },
  }
}

/**
 * Verifies the file that caused `error`, because verifying all would read the whole backup. Returns
 * the backup with its damage accounted for, or undefined if it has no new damage.
 */
async function verifyFailedFile(
  backup: BackupHistoryRef,
  error: Error,
): Promise<BackupHistoryRef | undefined> {
  const failedFile = findFailedFile(error)
  if (failedFile === undefined) return undefined
  const { runs, problems } = backup.chain
  const names = finishedFiles(runs)
    .map(({ name }) => name)
    .filter((name) => name === basename(failedFile))
  const chain = await verifyFiles(backup.store, backup.chain, { names })
  const history = chain.histories.find(({ id }) => id === backup.history.id)
  const hasNewDamage = chain.problems.some((problem) => !problems.includes(problem))
  return history !== undefined && hasNewDamage ? { ...backup, chain, history } : undefined
}

/** Returns the path of the file that `error` or one of its causes reports as unusable. */
function findFailedFile(error: unknown): string | undefined {
  if (!(error instanceof Error)) return undefined
  if (isUnreadableError(error) && 'path' in error) return String(error.path)
  return (isDamageError(error) ? error.file : undefined) ?? findFailedFile(error.cause)
}

/** Opens a revision from the nearest snapshot, which may be later than that of `coverage`. */
async function openState(
  { path, store, chain, history }: BackupHistoryRef,
  coverage: Coverage,
  revision: number,
): Promise<RecordsSource> {
  const moment =
    momentAt(chain, { history: history.id, revision }) ?? momentFrom(coverage, revision)
  return new RecordsSource(path, await openMomentRecords(store, moment), revision)
}

async function readLeaseTtls(store: Store, coverage: Coverage, to: number) {
  await using records = await openMomentRecords(store, momentFrom(coverage, to))
  return await records.leaseTtls()
}

/**
 * Returns the revision at a time. Where the backup was not running, it returns the last revision
 * before, so that no deletion is missed. Changes from before its first start are left out instead,
 * because they can be of any age.
 */
async function findRevisionAt(
  backup: BackupHistoryRef,
  { text, clock }: { text: string; clock: Clock },
): Promise<RevisionAtTime> {
  const { path, store, chain, history } = backup
  const query = { path, text, role: 'since', history } as const
  const result = await lookUpTime({ store, chain, clock }, query)
  const { lookup, time } = result
  const problem = describeMissingTime({ path, chain }, result)
  if (lookup.kind === 'ambiguous') throw new SourceError(problem)
  if (lookup.kind === 'tooEarly') {
    const revision = startRevisionOf(history)
    return { revision, time, isTooEarly: true, warning: `${problem}; earlier changes are left out` }
  }
  const position =
    lookup.kind === 'found' ? lookup : lookup.kind === 'tooLate' ? lookup.last : lookup.before
  const number = historyNumberOf(chain, position)
  if (number > history.number) return { revision: history.highestRevision, time }
  const revision =
    number < history.number ? await findInheritedRevision(backup, position) : position.revision
  if (revision === undefined) throw toEarlierHistoryError(query)
  if (lookup.kind === 'found') return { revision, time }
  const consequence = `all deletions after revision ${revision} are included`
  return {
    revision,
    time,
    warning: `${problem}; ${consequence}`,
  }
}

/**
 * Returns the last revision of the selected history that was written up to `earlier`, a position in
 * an earlier history. A backup does not record from what a cluster was restored, so the result is
 * undefined unless both histories have the same state after `earlier`, or at the restore.
 */
async function findInheritedRevision(
  { path, store, chain, history }: BackupHistoryRef,
  earlier: Position,
): Promise<number | undefined> {
  const start = startRevisionOf(history)
  const oldest = oldestRevisionOf(history)
  // Without changes from before its start, the whole history is later than `earlier`.
  if (oldest >= start) return start
  const revision = Math.min(Math.max(earlier.revision + 1, oldest), start)
  const earlierMoment = momentAt(chain, { history: earlier.history, revision })
  const laterMoment = momentAt(chain, { history: history.id, revision })
  if (earlierMoment === undefined || laterMoment === undefined) return undefined
  await using older = await openMomentRecords(store, earlierMoment)
  await using newer = await openMomentRecords(store, laterMoment)
  const range = prefixRange(Buffer.alloc(0))
  const readKeys = (records: typeof older) =>
    new RecordsSource(path, records, revision).keyValues(range, { detail: 'values' })
  for await (const entries of mergeByKey(readKeys(older), readKeys(newer))) {
    const isSame = entries.every(
      ({ before, after }) =>
        before && before.modRevision === after?.modRevision && before.value.equals(after.value),
    )
    if (!isSame) return undefined
  }
  return Math.min(earlier.revision, start)
}

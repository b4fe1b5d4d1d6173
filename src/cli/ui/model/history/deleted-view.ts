// This module holds the rules and texts that the "Deleted" views of both UIs share. It is pure and
// uses no Node APIs, because the web UI also runs it in the browser.
import { formatCount, formatNumber } from '../../../../platform/plural.js'
import { formatAge } from '../format.js'
import type { DeletedList, DeletedRow, RestoreIntent } from '../protocol.js'
import { isApproximate } from './revision-times.js'

/**
 * Returns the selected keys that are still listed. Until the user has made a `choice`, the keys of
 * the newest deletion are selected.
 */
export function selectedDeletedKeys(
  rows: readonly DeletedRow[],
  choice: ReadonlySet<string> | undefined,
): string[] {
  const isSelected = ({ key, revisionBefore }: DeletedRow): boolean =>
    choice?.has(key) ?? revisionBefore === rows[0]?.revisionBefore
  return rows.filter(isSelected).map(({ key }) => key)
}

/** A restore that a "Deleted" view offers, and the number of keys that it covers. */
export interface OfferedRestore {
  readonly intent: RestoreIntent
  readonly count: number
}

/** Offers to restore the deletion of `row` and all later ones, whether their keys are listed. */
export const restoreSince = (prefix: string, row: DeletedRow): OfferedRestore => ({
  intent: { what: 'undelete', prefix, keys: undefined, since: row.revisionBefore + 1 },
  count: row.sinceCount,
})

/**
 * Offers to restore the selection. Until the user has made a `choice`, that is the whole newest
 * deletion, even if the list has only a part of it.
 */
export function restoreSelected(
  prefix: string,
  rows: readonly DeletedRow[],
  choice: ReadonlySet<string> | undefined,
): OfferedRestore {
  const keys = selectedDeletedKeys(rows, choice)
  const [newest] = rows
  if (choice === undefined && newest !== undefined && newest.sinceCount > keys.length)
    return restoreSince(prefix, newest)
  const oldest = rows.findLast(({ key }) => key === keys.at(-1))
  const since = oldest && { since: oldest.revisionBefore + 1 }
  return { intent: { what: 'undelete', prefix, keys, ...since }, count: keys.length }
}

/** Returns the selection with `key` added, or removed if it was selected. */
export function toggleKey(selected: readonly string[], key: string): ReadonlySet<string> {
  const choice = new Set(selected)
  if (!choice.delete(key)) choice.add(key)
  return choice
}

/** Formats when a key was deleted: as an age if that is known, and otherwise as a revision. */
export function formatDeletionMoment(
  { time, revision, revisionBefore }: DeletedRow,
  now: number,
): string {
  if (time !== undefined && !isApproximate(time)) return formatAge(time.to, now)
  return revision === undefined ? `after rev ${revisionBefore}` : `revision ${revision}`
}

/** Keys that had a lease are not listed, but the preview of a restore can include them. */
export const hasDeletedKeys = ({ count, leasedCount }: DeletedList): boolean =>
  count + leasedCount > 0

/** Returns the sentences that say what was searched, and what the list omits. */
export function describeDeletedList(list: DeletedList): string[] {
  const { rows, count, leasedCount, fromRevision, warnings } = list
  const limitNote = rows.length < count ? `; the newest ${formatNumber(rows.length)} are shown` : ''
  const leaseNote =
    leasedCount > 0 ? `; ${formatNumber(leasedCount)} more had a lease and are not listed` : ''
  const total = `${formatCount(count, 'key')} deleted since revision ${fromRevision}`
  return [total + limitNote + leaseNote, ...warnings]
}

// This module holds the rules and texts that the "Deleted" views of both UIs share. It is pure and
// uses no Node APIs, because the web UI also runs it in the browser.
import { formatCount, formatNumber } from '../../../../platform/plural.js'
import { formatAge } from '../format.js'
import type { DeletedList, DeletedRow, RestoreIntent } from '../protocol.js'
import { isApproximate } from './revision-times.js'

/**
 * The keys that the user has checked, or a whole deletion, identified by its `revisionBefore`. It
 * is undefined while no key has been listed.
 */
export type DeletedChoice = ReadonlySet<string> | number | undefined

/**
 * Chooses the newest deletion when keys are first listed. A view keeps the result, so that a later
 * deletion by another client does not move the selection.
 */
export const keepChoice = (choice: DeletedChoice, rows: readonly DeletedRow[]): DeletedChoice =>
  choice ?? rows[0]?.revisionBefore

/** Returns the selected rows that are still listed. */
export const selectedRows = (rows: readonly DeletedRow[], choice: DeletedChoice): DeletedRow[] =>
  rows.filter(({ key, revisionBefore }) =>
    typeof choice === 'number' ? revisionBefore === choice : choice?.has(key),
  )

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

/** Offers to restore the selection. A chosen deletion includes its keys that are not listed. */
export function restoreSelected(
  prefix: string,
  rows: readonly DeletedRow[],
  choice: DeletedChoice,
): OfferedRestore {
  const selected = selectedRows(rows, choice)
  const intent = { what: 'undelete', prefix, keys: selected.map(({ key }) => key) } as const
  const oldest = selected.at(-1)
  if (oldest === undefined) return { intent, count: 0 }
  const since = oldest.revisionBefore + 1
  const isWholeDeletion = typeof choice === 'number'
  const laterCount = rows.findLast((row) => row.revisionBefore >= since)?.sinceCount ?? 0
  const count = isWholeDeletion ? oldest.sinceCount - laterCount : selected.length
  return { intent: { ...intent, since, isWholeDeletion }, count }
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

/** Says what a search or the last changes omit, as `find --deleted` does by default. */
export const describeLeasedKeys = (count: number): string =>
  `${formatCount(count, 'deleted key that had a lease is', 'deleted keys that had a lease are')} ` +
  'not listed; find --deleted --include-leased lists such keys'

/** Returns the sentences that say what was searched, and what the list omits. */
export function describeDeletedList(list: DeletedList): string[] {
  const { rows, count, leasedCount, fromRevision, warnings } = list
  const limitNote = rows.length < count ? `; the newest ${formatNumber(rows.length)} are shown` : ''
  const leaseNote =
    leasedCount > 0 ? `; ${formatNumber(leasedCount)} more had a lease and are not listed` : ''
  const total = `${formatCount(count, 'key')} deleted since revision ${fromRevision}`
  return [total + limitNote + leaseNote, ...warnings]
}

// This module decides, without I/O, whether the newest state of a backup is the one to restore.
// If all members lose their files and start empty, the agent backs up the empty cluster as a new
// history, and the data that the user needs is at the end of an earlier one.
//
// The revision does not distinguish that from a restore, because clients may have written to the
// empty cluster, and a restore may go far back. The Raft index does. Each revision takes a log
// entry, so a cluster that started empty has more entries than revisions. A restore keeps the
// revision and starts a new log.
import type { Chain } from './chain.js'
import { type History, isAfterDamage, isRestorable } from './ranges.js'

/**
 * Returns the restorable histories whose data the cluster lost by starting empty, newest first. If
 * there are any, only the user can say which state to restore. There are none after a restore,
 * because that was the user's choice.
 */
export function findWipedHistories({ histories }: Pick<Chain, 'histories'>): History[] {
  const wiped: History[] = []
  let isBeforeWipe = false
  for (const history of histories.toReversed()) {
    if (isBeforeWipe && hasData(history)) wiped.push(history)
    // Such a history continues the same cluster, so the one before it decides.
    if (isAfterDamage(history)) continue
    if (hasStartedEmpty(history)) isBeforeWipe = true
    else if (!isBeforeWipe || wiped.length > 0) break
  }
  return wiped
}

const emptyRevision = 1

const hasData = ({ ranges }: History): boolean =>
  ranges.some((range) => isRestorable(range) && range.to > emptyRevision)

/** Before its first write, a cluster applies a membership, an election and a member's URLs. */
const startupEntriesMin = 3

/** A busy member reports an index that is older than its revision, by at most this share. */
const indexLagMax = 0.1

function hasStartedEmpty({ runs }: History): boolean {
  const header = runs[0]?.segments[0]?.header
  if (header === undefined) return false
  const { after, appliedIndexOffset } = header
  if (after <= emptyRevision) return true
  if (appliedIndexOffset === undefined) return false
  const writeCount = after - emptyRevision
  return after + appliedIndexOffset >= startupEntriesMin + writeCount * (1 - indexLagMax)
}

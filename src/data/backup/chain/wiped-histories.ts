// This module decides, without I/O, whether the newest state of a backup is the one to restore.
// If all members lose their files and start empty, the agent backs up the empty cluster as a new
// history, and the data that the user needs is at the end of an earlier one.
//
// The revision does not distinguish that from a restore, because clients may have written to the
// empty cluster, and a restore may go far back. The Raft index does: see `hasStartedEmpty`.

import {
  type ClusterPosition,
  emptyRevision,
  hasStartedEmpty,
} from '../../../connection/cluster-position.js'
import { type Chain, lastSegment } from './chain.js'
import { type History, isAfterDamage, isRestorable } from './ranges.js'

/**
 * Returns the restorable histories whose data the cluster lost by starting empty, newest first. If
 * there are any, only the user can say which state to restore. There are none after a restore,
 * because that was the user's choice. `successor` is a running cluster that does not continue the
 * newest history, and has none of its own yet.
 */
export function findWipedHistories(
  { histories }: Pick<Chain, 'histories'>,
  successor?: ClusterPosition,
): History[] {
  if (successor !== undefined && !isEmptiedSuccessor(successor, histories.at(-1))) return []
  const wiped: History[] = []
  let isBeforeWipe = successor !== undefined
  for (const history of histories.toReversed()) {
    if (isBeforeWipe && hasData(history)) wiped.push(history)
    // Such a history continues the same cluster, so the one before it decides.
    if (isAfterDamage(history)) continue
    if (beginsEmpty(history)) isBeforeWipe = true
    else if (!isBeforeWipe || wiped.length > 0) break
  }
  return wiped
}

/** The loss of a cluster's data, as the checks of its backup report it. */
export interface Wipe {
  /** A sentence that says what has happened, and which moments have the data. */
  readonly problem: string
  /** The newest of those moments, as a source. */
  readonly source: string
}

export function findWipe(
  chain: Pick<Chain, 'histories'>,
  { path, successor }: { path: string; successor?: ClusterPosition | undefined },
): Wipe | undefined {
  const sources = findWipedHistories(chain, successor).map(
    ({ number, ranges }) => `${path}@h${number}:${ranges.findLast(isRestorable)?.to}`,
  )
  const [source] = sources
  if (source === undefined) return undefined
  // Clusters with equal peer URLs have one ID, so the context may also name the wrong backup.
  const doubt = successor === undefined ? '' : ", unless this is another cluster's backup"
  const problem = `${wipeMessage}${doubt}; the earlier data is in ${sources.join(' and ')}`
  return { problem, source }
}

export const wipeMessage = 'the cluster has lost its data and started empty'

const hasData = ({ ranges }: History): boolean =>
  ranges.some((range) => isRestorable(range) && range.to > emptyRevision)

function beginsEmpty({ runs }: History): boolean {
  const header = runs[0]?.segments[0]?.header
  if (header === undefined) return false
  return hasStartedEmpty({ revision: header.after, appliedIndexOffset: header.appliedIndexOffset })
}

/** Nearly every cluster once started empty, so one with another ID and with keys is unrelated. */
function isEmptiedSuccessor(successor: ClusterPosition, newest: History | undefined): boolean {
  const isSameCluster = successor.clusterId === (newest && lastSegment(newest)?.header.clusterId)
  return isSameCluster ? hasStartedEmpty(successor) : successor.revision <= emptyRevision
}

// This module supports comparing a revision of a continuous backup with a running cluster. It
// verifies that the cluster is still the one whose changes the backup holds, and uses a watch to
// find the keys that changed after the backup's last revision:
//
//     revision           compared ──────── last in backup ──────── cluster's current
//     changes read from  ├───── the backup ──────┤
//                                                ├────── the watch ──────┤
//
// The watch starts at the backup's last revision, so the backup and the watch both supply the
// changes of that revision. If they disagree, the cluster has a different history (for example, it
// was restored), and the result is discarded.

import type { PastSpan } from '../../../connection/contracts/watch.js'
import type { Clock } from '../../../platform/time/clock.js'
import { openEnd } from '../../../protocol/etcd/key-order.js'
import type { Change } from '../../../protocol/etcd/key-value-view.js'
import { type Chain, lastSegment } from '../../backup/chain/chain.js'
import {
  fetchClusterPosition,
  findHistoryMismatch,
  recordedPositionOf,
} from '../../backup/cluster/history-checks.js'
import {
  checksumsAfter,
  checksumsEqual,
  readLastRevisionChecksums,
} from '../../backup/cluster/last-revision-checksums.js'
import type { Store } from '../../backup/store/store.js'
import { findChangedKeysByWatch } from '../history/touched-keys.js'
import type { Latin1Keys, LiveCluster } from '../sources/source.js'

/** The maximum size of the changes since the end of the backup, including their values. */
const watchBytesMax = 16 * 1024 * 1024

/**
 * The maximum number of status requests for checking that the cluster's position matches the
 * backup. A restored cluster never matches, and more attempts would take longer than comparing all
 * keys.
 */
const statusAttemptsMax = 3

/**
 * The deadline for each call. It is short because, if a member sends no watch events, its keys can
 * still be read and compared.
 */
const callOptions = { deadlineMs: 2000 }

interface BackupDeps {
  store: Store
  chain: Chain
  history: string
  clock: Clock
}

/**
 * Returns the keys that changed between the end of the backup and the cluster's revision. Returns
 * undefined if there are more than `keysMax` changes, or if the cluster cannot be confirmed to be
 * the one that was backed up.
 */
export async function findKeysChangedSinceBackup(
  { store, chain, history, clock }: BackupDeps,
  cluster: LiveCluster,
  keysMax: number,
): Promise<Latin1Keys | undefined> {
  const newest = lastSegment(chain)
  const checksums =
    newest?.header.history === history ? await readLastRevisionChecksums(store, chain) : undefined
  if (newest === undefined || checksums === undefined) return undefined
  const { connection } = cluster
  const revision = await cluster.revision()
  const recorded = recordedPositionOf(newest)
  const pendingPosition = fetchClusterPosition(
    { connection, clock },
    { revision, recorded, maxAttempts: statusAttemptsMax },
  )
  // A user who may not query the cluster's status may still be allowed to read the keys.
  const position = await pendingPosition.catch(() => undefined)
  if (position === undefined || findHistoryMismatch(recorded, position) !== undefined)
    return undefined
  const lastRevisionChanges: Change[] = []
  async function* readChanges(span: PastSpan) {
    // This read fails if the revision before `span.from` was compacted. The compaction may then
    // have removed a deletion at `span.from`, and the watch would wait for an event that never
    // arrives.
    await connection.rangeRaw({ key: openEnd, revision: String(span.from - 1) }, callOptions)
    for await (const changes of connection.pastEvents(span, callOptions)) {
      lastRevisionChanges.push(...changes.filter((change) => change.revision === span.from))
      yield changes
    }
  }
  const span = { first: checksums.revision, last: Math.max(checksums.revision, revision) }
  const limits = { newestRevision: position.revision, changesMax: keysMax, bytesMax: watchBytesMax }
  const allKeys = { key: openEnd, range_end: openEnd }
  const changedKeys = await findChangedKeysByWatch(readChanges, {
    ranges: [allKeys],
    span,
    ...limits,
  })
  return checksumsEqual(checksums, checksumsAfter(undefined, lastRevisionChanges))
    ? changedKeys
    : undefined
}

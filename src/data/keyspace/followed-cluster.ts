// This module supports comparing a continuous backup with a running cluster. It verifies that the
// cluster is still the one whose changes the backup holds, and finds the keys that changed after
// the backup's last revision.
//
//     backup     moment ─── changes ─── last
//     watch                             last ─── now
//
// The watch starts at the backup's last revision. If the changes of that revision differ from those
// in the backup, the result is discarded.

import { openEnd } from '../../connection/key-range.js'
import type { PastSpan } from '../../connection/past-events.js'
import type { Clock } from '../../platform/clock.js'
import type { Change } from '../../protocol/etcd/key-value-view.js'
import { type Chain, lastSegment } from '../backup/chain.js'
import {
  fetchClusterPosition,
  historyMismatch,
  recordedPositionOf,
} from '../backup/cluster-queries.js'
import {
  checksumsAfter,
  checksumsEqual,
  readLastRevisionChecksums,
} from '../backup/last-revision-checksums.js'
import type { Store } from '../backup/store.js'
import type { Latin1Keys, LiveCluster } from './source.js'
import { findTouchedKeys } from './touched-keys.js'

/** The maximum size of the changes since the end of the backup, including their values. */
const watchBytesMax = 16 * 1024 * 1024

/**
 * Sampling a restored cluster more often than this would take longer than comparing all its keys.
 */
const samplesMax = 3

/** The deadline for each call. A member that sends no watch events can still be read. */
const call = { deadlineMs: 2000 }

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
export async function keysChangedSinceBackup(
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
  const known = recordedPositionOf(newest)
  const pendingPosition = fetchClusterPosition(
    { connection, clock },
    { revision, recorded: known, maxSamples: samplesMax },
  )
  // A user who may not query the cluster's status may still be allowed to read the keys.
  const position = await pendingPosition.catch(() => undefined)
  if (position === undefined || historyMismatch(known, position) !== undefined) return undefined
  const lastRevisionChanges: Change[] = []
  async function* readChanges(span: PastSpan) {
    // Fail if the preceding revision was compacted: a deletion may be gone, and the watch would
    // wait for it.
    await connection.rangeRaw({ key: openEnd, revision: String(span.from - 1) }, call)
    for await (const changes of connection.pastEvents(span, call)) {
      lastRevisionChanges.push(...changes.filter((change) => change.revision === span.from))
      yield changes
    }
  }
  const span = { first: checksums.revision, last: Math.max(checksums.revision, revision) }
  const limits = { newest: position.revision, changesMax: keysMax, bytesMax: watchBytesMax }
  const allKeys = { key: openEnd, range_end: openEnd }
  const touched = await findTouchedKeys(readChanges, { ranges: [allKeys], span, ...limits })
  return checksumsEqual(checksums, checksumsAfter(undefined, lastRevisionChanges))
    ? touched
    : undefined
}

// followed-cluster.ts: the cluster that a backup follows, as the backup sees it when both are
// compared: is this still the cluster whose changes it has, and what came behind them?
//
//     backup     moment ─── changes ─── last
//     watch                             last ─── now      unless the last change differs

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

/** Of what came since, with its values. */
const watchBytesMax = 16 * 1024 * 1024

/** To ask a restored cluster more often would take longer than to compare all its keys. */
const samplesMax = 3

/** A member that says nothing can be read all the same. */
const call = { deadlineMs: 2000 }

interface BackupDeps {
  store: Store
  chain: Chain
  history: string
  clock: Clock
}

/**
 * Keys that were changed since the backup ends, up to the revision of the cluster. Undefined: there
 * are more than `keysMax` changes, or nothing says that this is the cluster that was followed.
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
  // Whoever may not ask for it may read the keys all the same.
  const position = await pendingPosition.catch(() => undefined)
  if (position === undefined || historyMismatch(known, position) !== undefined) return undefined
  const lastRevisionChanges: Change[] = []
  async function* readChanges(span: PastSpan) {
    // Behind a compaction a deletion may be gone, and a watch would wait for it.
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

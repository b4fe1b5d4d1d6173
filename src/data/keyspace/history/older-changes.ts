// This module supplements the history of a running cluster from its continuous backup, which has
// the changes that the cluster has compacted and the time of every change. Reading weeks of backup
// would take minutes, so a key's history uses only the newest part. To read the whole backup, the
// user names it with --from.

import type { Clock } from '../../../platform/time/clock.js'
import type { KeyRange } from '../../../protocol/etcd/key-range.js'
import type { Change } from '../../../protocol/etcd/key-value-view.js'
import { readChain } from '../../backup/chain/chain.js'
import { readKeyHistory, selectRecentCoverages } from '../../backup/read/key-history.js'
import { openStore, type StoreDeps } from '../../backup/store/open-store.js'
import { toInterval } from '../../snapshot/keys/interval.js'
import {
  type CheckedConnection,
  describeUncheckedBackup,
  matchCluster,
  selectBackup,
} from '../backups/backup-identity.js'
import { describeMissingChanges } from '../backups/backup-moment.js'
import { isBackup } from '../backups/backup-source.js'
import { type BackupHistoryRef, readBackupHistory } from '../deleted/backup-history.js'
import { type RecordedHistory, SourceError } from '../sources/source.js'
import { formatLocalTime } from '../sources/time-spec.js'

export interface OlderChanges {
  readonly changes: AsyncIterable<readonly Change[]>
  /** The last revision that `changes` covers. */
  readonly lastRevision: number
}

/** The continuous backup that is configured for a cluster. */
export interface ClusterBackup {
  /** The location of the backup: a directory or an s3:// URL. */
  readonly path: string
  /** Warns the user that some history is missing, and why. */
  warn(text: string): void
}

interface OlderChangesDeps extends ClusterBackup, StoreDeps {
  readonly connection: CheckedConnection
  readonly clock: Clock
}

/**
 * The limit on how much of the backup is read, about as much as can be read in one second. The last
 * snapshot and the changes after it are read even if they are larger.
 */
const readBytesMax = 512 * 1024 * 1024

const consequence =
  "the context's backup is ignored, so compacted changes and timestamps are not available"

/**
 * Opens the newest history of the backup. Warns and returns undefined if the backup is unavailable,
 * or if it no longer matches the cluster because the cluster was restored or replaced.
 */
async function openMatchingBackup(deps: OlderChangesDeps): Promise<BackupHistoryRef | undefined> {
  const { path, connection, clock, warn } = deps
  // A backup that is damaged, has a newer format or is unreachable causes a warning instead of an
  // error, because the cluster's own history is still available.
  const backup = await openBackup(path, deps).catch((error) => {
    warn(`${error.message}; ${consequence}`)
    return undefined
  })
  if (backup === undefined) return undefined
  const { store, chain, warnings } = backup
  for (const warning of warnings) warn(warning)
  const history = chain.histories.at(-1)
  if (history === undefined) {
    const [problem = 'it has no data yet'] = chain.problems
    warn(`${path} cannot be read, because ${problem}; ${consequence}`)
    return undefined
  }
  const match = await matchCluster({ store, chain, connection, clock })
  if (match.kind === 'different') {
    warn(`the backup in ${path} does not match this cluster (${match.reason}); ${consequence}`)
    return undefined
  }
  if (match.kind === 'unknown' && history.coverages.length > 0) {
    warn(describeUncheckedBackup(path, match.reason))
  }
  if (history.coverages.length > 0) return { path, store, chain, history }
  warn(`${path} cannot be read, because ${history.ranges.at(-1)?.cause}; ${consequence}`)
  return undefined
}

/**
 * Returns all that the backup has recorded up to `revision`. If it is unusable, the result has no
 * spans, and a warning names the cause.
 */
export async function readOlderHistory(
  deps: OlderChangesDeps,
  revision: number,
): Promise<RecordedHistory> {
  const warnings: string[] = []
  const backup = await openMatchingBackup({ ...deps, warn: (text) => warnings.push(text) })
  if (backup === undefined) return { spans: [], warnings }
  const history = readBackupHistory(backup, { revision, clock: deps.clock })
  return { ...history, warnings: [...warnings, ...(history.warnings ?? [])] }
}

/** Returns the backup's recent changes up to `revision`, or undefined if it is unusable. */
export async function readOlderChanges(
  deps: OlderChangesDeps,
  range: KeyRange,
  revision: number,
): Promise<OlderChanges | undefined> {
  const backup = await openMatchingBackup(deps)
  if (backup === undefined) return undefined
  const { path, store, chain, history } = backup
  const { warn } = deps
  const coverages = selectRecentCoverages(history.coverages, readBytesMax)
  const [first] = coverages
  if (first !== undefined && coverages.length < history.coverages.length) {
    warn(`changes before ${formatLocalTime(first.snapshot.time)} can be read with --from ${path}`)
  }
  const recent = { path, history: { ...history, coverages }, revision }
  for (const text of describeMissingChanges(chain, recent)) warn(text)
  return {
    changes: readKeyHistory(store, coverages, { interval: toInterval(range), revision }),
    lastRevision: Math.max(...coverages.map(({ to }) => to)),
  }
}

async function openBackup(path: string, environment: StoreDeps) {
  if (!(await isBackup(path, environment.files)))
    throw new SourceError(`there is no backup in ${path}`)
  const store = await openStore(path, environment)
  return { store, ...selectBackup(await readChain(store, { keepsSamples: true }), { path }) }
}

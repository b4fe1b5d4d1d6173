// This module decides whether a continuous backup still protects its cluster. `status`, `doctor`
// and both UIs show the result.
import type { Connection } from '../../../connection/connection.js'
import type { Clock } from '../../../platform/time/clock.js'
import { endsAt } from '../../backup/chain/activity.js'
import { type Chain, lastSegment, readChain } from '../../backup/chain/chain.js'
import { isRestorable } from '../../backup/chain/ranges.js'
import {
  type BackupConnection,
  fetchCompactRevision,
} from '../../backup/cluster/cluster-queries.js'
import { type BackupStatus, summarizeChain } from '../../backup/maintenance/status.js'
import { maxClockSkewMs } from '../../backup/read/timeline.js'
import { openStore, type StoreDeps } from '../../backup/store/open-store.js'
import type { Store } from '../../backup/store/store.js'
import { formatLocalTime } from '../sources/time-spec.js'
import { matchCluster } from './backup-identity.js'
import { isBackup } from './backup-source.js'

/**
 * The state of a backup:
 *
 *     current         it records the cluster's changes, and its newest state can be restored
 *     stopped         it has fallen behind
 *     damaged         it is current, but a missing or damaged file has cost an earlier range
 *     unrestorable    its newest state cannot be restored
 *     otherHistory    it belongs to another cluster, or to this one before a restore
 *     wiped           the cluster has lost its data and started empty
 *     unreadable      it does not exist, or cannot be read from this machine
 */
export type BackupState =
  | 'current'
  | 'stopped'
  | 'damaged'
  | 'unrestorable'
  | 'otherHistory'
  | 'wiped'
  | 'unreadable'

export interface BackupHealth {
  readonly state: BackupState
  /** One sentence that names the backup, says how far it reaches, and what is wrong with it. */
  readonly summary: string
  /** In the state `wiped`, the source that has the lost data. */
  readonly lostData?: string
  /** The last restorable range of the newest history. Times are milliseconds since the epoch. */
  readonly reach?: { readonly fromTime: number; readonly toTime: number; readonly revision: number }
}

export interface BackupHealthDeps extends StoreDeps {
  readonly clock: Clock
  /** Allows the cluster more time than `clusterTimeoutMsMin`. */
  readonly timeoutMs?: number
  /** The cluster of the backup. If it is undefined or fails, only the files are judged. */
  readonly connection: (BackupConnection & Pick<Connection, 'kv' | 'userName'>) | undefined
}

/** Returns the health of the backup at `path`. A failure to read it is a result, not an error. */
export async function readBackupHealth(
  deps: BackupHealthDeps,
  path: string,
): Promise<BackupHealth> {
  const unreadable = (reason: string): BackupHealth => ({
    state: 'unreadable',
    summary: `the backup in ${path} cannot be read: ${reason}`,
  })
  // The compaction is queried before the files are read, so that a running agent has passed it.
  const compactRevision = await queryCompactRevision(deps)
  let store: Store
  let chain: Chain
  try {
    if (!(await isBackup(path, deps.files))) return unreadable('there is no backup')
    store = await openStore(path, deps)
    chain = await readChain(store)
  } catch (error) {
    if (error instanceof Error) return unreadable(error.message)
    throw error
  }
  const now = deps.clock.wall()
  const match =
    compactRevision === undefined ? undefined : await findMismatch(deps, { store, chain })
  const successor = match?.position
  const status = summarizeChain(chain, { path, now, verification: undefined, successor })
  if (status === undefined) return unreadable(chain.problems[0] ?? 'it has no data yet')
  const { wipe } = status
  if (wipe !== undefined) return { state: 'wiped', summary: wipe.problem, lostData: wipe.source }
  const { state, problem } = assess(status, { now, compactRevision, mismatch: match?.reason })
  const range = chain.histories.at(-1)?.ranges.findLast(isRestorable)
  const subject = `the backup in ${path}`
  if (range === undefined) return { state, summary: `${subject} ${problem}` }
  const { fromTime, to: revision } = range
  const toTime = Math.min(range.toTime, status.reachedSample?.time ?? range.toTime)
  const times = `from ${formatLocalTime(fromTime)} to ${formatLocalTime(toTime)}`
  const reachText = `covers the time ${times}, up to revision ${revision}`
  const summary = `${subject} ${problem === undefined ? '' : `${problem}; it `}${reachText}`
  return { state, summary, reach: { fromTime, toTime, revision } }
}

interface Observations {
  readonly now: number
  readonly compactRevision: number | undefined
  readonly mismatch: string | undefined
}

/** An agent that writes to a bucket may be this many upload intervals behind. */
const lateUploadsMax = 3

function assess(
  { chain, failure, revision, reachedSample }: BackupStatus,
  { now, compactRevision = 0, mismatch }: Observations,
): { state: BackupState; problem?: string } {
  if (failure !== undefined) return { state: 'unrestorable', problem: `is unusable: ${failure}` }
  if (mismatch !== undefined) {
    return {
      state: 'otherHistory',
      problem:
        'belongs to another cluster, ' +
        `or was made before this cluster was restored: ${mismatch}`,
    }
  }
  const { time = 0, header } = lastSegment(chain) ?? {}
  const uploadDelayMs = lateUploadsMax * (header?.uploadIntervalMs ?? 0)
  const lagMs = now - (reachedSample?.time ?? time)
  if (compactRevision > revision + 1 && lagMs >= uploadDelayMs) {
    const loss = `the cluster has compacted revisions ${revision + 1} to ${compactRevision}`
    return { state: 'stopped', problem: `has stopped, and since then ${loss}` }
  }
  if (lagMs > uploadDelayMs + maxClockSkewMs) return { state: 'stopped', problem: 'has stopped' }
  const [damage] = chain.problems
  return damage === undefined
    ? { state: 'current' }
    : { state: 'damaged', problem: `is damaged: ${damage}` }
}

/** The timeout for the cluster's responses. Its own health is reported separately. */
const clusterTimeoutMsMin = 1000

const clusterTimeout = ({ timeoutMs = 0 }: BackupHealthDeps): AbortSignal =>
  AbortSignal.timeout(Math.max(clusterTimeoutMsMin, Math.ceil(timeoutMs)))

async function queryCompactRevision(deps: BackupHealthDeps): Promise<number | undefined> {
  if (deps.connection === undefined) return undefined
  const { connection, clock } = deps
  const signal = clusterTimeout(deps)
  return fetchCompactRevision({ connection, clock, signal }).catch(() => undefined)
}

async function findMismatch(deps: BackupHealthDeps, backup: { store: Store; chain: Chain }) {
  const { connection, clock } = deps
  if (connection === undefined) return undefined
  const signal = clusterTimeout(deps)
  // A running agent has compared the cluster with the backup itself.
  const isQuick = endsAt(backup.chain, clock.wall())
  const matching = matchCluster({ ...backup, connection, clock, signal }, { isQuick })
  const match = await matching.catch(() => undefined)
  return match?.kind === 'different' ? match : undefined
}

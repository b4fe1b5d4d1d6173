// This module checks that a backup is the one that the user means. Every reader uses it:
//
//     the location has the files of two backups      refused, unless the user names a history
//     a context names another cluster's backup       a warning; commands that write refuse it
//
// A cluster that was just restored also differs from its backup, and reading that backup is how its
// keys are recovered. A backup is therefore refused only on evidence that it is another cluster's.
// A backup that the user names by its location is not compared with any cluster.
//
// If the cluster does not continue the backup, each of these counts as evidence:
//
//   - An agent is still writing the backup.
//   - The oldest of the compared keys was created before the backup's first snapshot, and the
//     backup does not have it.
//   - The ID and the Raft index show no restore, and the backup has that key, but lacks one of its
//     values that the cluster still has.

import type { ClusterPosition } from '../../../connection/cluster-position.js'
import type { Connection } from '../../../connection/connection.js'
import { ContextError } from '../../../platform/abort/context-error.js'
import type { Clock } from '../../../platform/time/clock.js'
import { openEnd } from '../../../protocol/etcd/key-order.js'
import { isBeingWritten } from '../../backup/chain/activity.js'
import { type Chain, lastSegment, toChain } from '../../backup/chain/chain.js'
import {
  findMixedBackups,
  findUnlinkedHistories,
  restrictToHistory,
} from '../../backup/chain/mixed-backups.js'
import type { History } from '../../backup/chain/ranges.js'
import { requestTimeoutMs } from '../../backup/cluster/cluster-queries.js'
import {
  fetchClusterPosition,
  findHistoryMismatch,
  type RecordedPosition,
  recordedPositionOf,
} from '../../backup/cluster/history-checks.js'
import { isDamageError, type Store } from '../../backup/store/store.js'
import { SourceError } from '../sources/source.js'
import { formatLocalTime } from '../sources/time-spec.js'
import {
  compareFirstKeys,
  compareLastPuts,
  type EvidenceDeps,
  findOriginEvidence,
} from './key-evidence.js'

export type CheckedConnection = EvidenceDeps['connection'] & Pick<Connection, 'maintenance'>

/** The cluster whose context names a backup. */
export interface BackupOwner {
  readonly clock: Clock
  /** How long a reader of the backup waits for a cluster that may be down. */
  readonly timeoutMs?: number | undefined
  connect(): Promise<CheckedConnection>
}

export interface SelectedBackup {
  readonly chain: Chain
  readonly warnings: readonly string[]
}

/**
 * Returns the part of `chain` that a reader may use. If the files of several backups are mixed,
 * that is only the history with the number `history`. Throws SourceError if it is undefined then.
 */
export function selectBackup(
  chain: Chain,
  { path, history: number }: { path: string; history?: number | undefined },
): SelectedBackup {
  const [mixture] = findMixedBackups(chain.inventory)
  if (mixture === undefined) return { chain, warnings: describeUnlinkedHistories(chain, path) }
  const history = chain.histories.find((one) => one.number === number)
  if (history === undefined) {
    const choices = chain.histories.map(
      (one) => `\n  ${path}@h${one.number} (${describeOrigin(one)})`,
    )
    const problem = `${path} holds the files of different backups`
    throw new SourceError(
      `${problem}; choose one by using its name as the path:${choices.join('')}`,
    )
  }
  const restricted = toChain(restrictToHistory(chain.inventory, history.id))
  const histories = restricted.histories.map((one) => ({ ...one, number: history.number }))
  const warning =
    `${path} holds the files of different backups; ` +
    `@h${history.number} selects the backup of ${describeOrigin(history)}`
  return { chain: { ...restricted, histories }, warnings: [warning] }
}

const clusterIdOf = (history: History | undefined): string | undefined =>
  history && lastSegment(history)?.header.clusterId

function describeOrigin(history: History): string {
  const time = history.ranges.at(-1)?.toTime
  const end = time === undefined ? '' : `, which ends at ${formatLocalTime(time)}`
  return `cluster ID ${clusterIdOf(history)}${end}`
}

function describeUnlinkedHistories({ inventory }: Chain, path: string): string[] {
  return findUnlinkedHistories(inventory).map(
    ({ earlier }) =>
      `${path} also holds older files that may be from another backup ` +
      `(cluster ID ${earlier.header.clusterId}, up to ${earlier.name}); ` +
      'the newer data does not need them',
  )
}

/** Warns if a time has selected a history of another cluster than the one that is backed up now. */
export function describeEarlierCluster(
  { histories }: Chain,
  { path, history }: { path: string; history: History },
): string[] {
  const [then, now] = [history, histories.at(-1)].map(clusterIdOf)
  if (then === now) return []
  return [
    `reading the data of cluster ${then}, which ${path} backed up at that time ` +
      `(it now backs up cluster ${now})`,
  ]
}

export interface ClusterCheckDeps extends EvidenceDeps {
  readonly connection: CheckedConnection
  readonly clock: Clock
}

/** Whether a cluster continues the newest history of a backup. */
export type ClusterMatch =
  | { readonly kind: 'same' }
  | { readonly kind: 'unknown'; readonly reason: string }
  | {
      readonly kind: 'different'
      readonly reason: string
      /** Whether the ID, the revision or the Raft index differ as they do after a restore. */
      readonly isRestorePlausible: boolean
      readonly position: ClusterPosition
    }

/** With `isQuick`, no snapshot is read, so the result is more often unknown. */
export async function matchCluster(
  deps: ClusterCheckDeps,
  { isQuick = false }: { isQuick?: boolean } = {},
): Promise<ClusterMatch> {
  const segment = lastSegment(deps.chain)
  if (segment === undefined)
    return { kind: 'unknown', reason: 'the backup has no readable change log file' }
  const recorded = recordedPositionOf(segment)
  const position = await fetchSettledPosition(deps, recorded)
  const reason = findHistoryMismatch(recorded, position)
  if (reason !== undefined) return { kind: 'different', reason, isRestorePlausible: true, position }
  try {
    const recent = await compareLastPuts(deps)
    const evidence = recent.kind === 'none' && !isQuick ? await compareFirstKeys(deps) : recent
    if (evidence.kind === 'same') return evidence
    if (evidence.kind === 'none') {
      return {
        kind: 'unknown',
        reason: 'no key of the cluster could be compared with the backup',
      }
    }
    const difference = `the cluster and the backup differ at revision ${evidence.revision}`
    return { kind: 'different', reason: difference, isRestorePlausible: false, position }
  } catch (error) {
    if (!isDamageError(error)) throw error
    return { kind: 'unknown', reason: error.message }
  }
}

/** A member reads its applied index before its revision, so one response may be inconsistent. */
const statusAttemptsMax = 3

async function fetchSettledPosition(
  deps: ClusterCheckDeps,
  recorded: RecordedPosition,
): Promise<ClusterPosition> {
  const { connection, timeoutMs = requestTimeoutMs, signal } = deps
  const fetchPosition = (maxAttempts: number): Promise<ClusterPosition> =>
    fetchClusterPosition(deps, { revision: 0, recorded, maxAttempts, timeoutMs }, signal)
  const position = await fetchPosition(1)
  if (findHistoryMismatch(recorded, position) === undefined) return position
  // A linearizable read makes a lagging member catch up, even if the user may not read the key.
  await connection.kv.range({ key: openEnd }, { signal, deadlineMs: timeoutMs }).catch(() => {})
  return fetchPosition(statusAttemptsMax)
}

export const describeUncheckedBackup = (path: string, reason: string): string =>
  `could not check that ${path} is the backup of the context's cluster: ${reason}`

export interface OwnerCheck {
  readonly warnings: readonly string[]
  /** Set if the cluster does not continue the backup, so that it is not backed up: a sentence. */
  readonly mismatch?: string
  /** The position of the cluster, if there is a mismatch. */
  readonly successor?: ClusterPosition
  /** Set if the backup is that of another cluster: why nothing may be written, and what to do. */
  readonly refusal?: string
}

/**
 * Checks that the backup is that of `owner`. A failure of the check is only a warning, because a
 * backup is needed most when its cluster is down.
 */
export async function checkBackupOwner(
  { store, chain }: { store: Store; chain: Chain },
  { path, owner }: { path: string; owner: BackupOwner },
): Promise<OwnerCheck> {
  const unchecked = (reason: string) => ({ warnings: [describeUncheckedBackup(path, reason)] })
  try {
    const deps = { ...owner, store, chain, connection: await owner.connect() }
    const match = await matchCluster(deps)
    if (match.kind === 'same') return { warnings: [] }
    if (match.kind === 'unknown') return unchecked(match.reason)
    const { isOtherCluster, verdict } = await explainMismatch(deps, match)
    const warnings = [`the backup in ${path} ${verdict}`]
    const successor = match.position
    if (!isOtherCluster) {
      const advice = "start `backup follow` for this cluster, or correct the context's --backup"
      const mismatch = `the context's cluster is not backed up in ${path}; ${advice}`
      return { warnings, mismatch, successor }
    }
    const advice =
      "correct the context's --backup, or, to use this backup anyway, " +
      'name its path in the command (with --from: PATH@TIME instead of @TIME)'
    const refusal = `${path} is not the backup of the context's cluster; ${advice}`
    return { warnings, mismatch: refusal, refusal, successor }
  } catch (error) {
    return unchecked(describeFailure(error))
  }
}

function describeFailure(error: unknown): string {
  if (!(error instanceof Error)) throw error
  return error instanceof ContextError ? 'the cluster does not respond' : error.message
}

/** Decides whether a cluster that does not continue the backup may have been restored from it. */
async function explainMismatch(
  deps: ClusterCheckDeps,
  { isRestorePlausible, reason }: { isRestorePlausible: boolean; reason: string },
): Promise<{ isOtherCluster: boolean; verdict: string }> {
  const origin = await findOriginEvidence(deps).catch(
    (error) => ({ kind: 'none', cause: describeFailure(error) }) as const,
  )
  if (origin.kind === 'foreignKey' || (origin.kind === 'sharedKey' && !isRestorePlausible)) {
    return { isOtherCluster: true, verdict: `belongs to another cluster: ${reason}` }
  }
  if (await isBeingWritten(deps).catch(() => false)) {
    return {
      isOtherCluster: true,
      verdict: 'belongs to another cluster, whose `backup follow` is still running',
    }
  }
  const verdict =
    origin.kind === 'none'
      ? `may belong to another cluster: ${reason}, and ${origin.cause}`
      : `seems to be from before this cluster was restored: ${reason}`
  return { isOtherCluster: false, verdict }
}

// This module checks that a backup is the one that the user means. Every reader uses it:
//
//     the location has the files of two backups      refused, unless the user names a history
//     a context names another cluster's backup       a warning
//
// The second case is not refused, because a cluster that was just restored also differs from its
// backup, and reading that backup is how its keys are recovered. A backup that the user names by
// its location is not compared with any cluster.
import type { Connection } from '../../connection/connection.js'
import { ContextError } from '../../connection/errors.js'
import type { Clock } from '../../platform/clock.js'
import { type Chain, lastSegment, toChain } from '../backup/chain.js'
import {
  fetchClusterPosition,
  findHistoryMismatch,
  recordedPositionOf,
} from '../backup/history-checks.js'
import {
  findMixedBackups,
  findUnlinkedHistories,
  restrictToHistory,
} from '../backup/mixed-backups.js'
import type { History } from '../backup/ranges.js'
import { endTimeOf } from '../backup/runs.js'
import { SourceError } from './source.js'
import { formatLocalTime } from './time-spec.js'

/** The cluster whose context names a backup. */
export interface BackupOwner {
  readonly clock: Clock
  /** How long a reader of the backup waits for a cluster that may be down. */
  readonly timeoutMs?: number | undefined
  connect(): Promise<Pick<Connection, 'maintenance'>>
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
    const choices = chain.histories.map((one) => `${path}@h${one.number} (${describeOrigin(one)})`)
    const advice = `separate them, or name one of ${choices.join(', ')}`
    throw new SourceError(`${path} cannot be read: ${mixture}; ${advice}`)
  }
  const restricted = toChain(restrictToHistory(chain.inventory, history.id))
  const histories = restricted.histories.map((one) => ({ ...one, number: history.number }))
  const choice = `only history ${history.number} is read (${describeOrigin(history)})`
  return { chain: { ...restricted, histories }, warnings: [`in ${path}, ${mixture}; ${choice}`] }
}

const clusterIdOf = (history: History | undefined): string | undefined =>
  history && lastSegment(history)?.header.clusterId

function describeOrigin(history: History): string {
  const segment = lastSegment(history)
  const end = segment === undefined ? '' : `, until ${formatLocalTime(endTimeOf(segment))}`
  return `cluster ${clusterIdOf(history)}${end}`
}

function describeUnlinkedHistories({ inventory }: Chain, path: string): string[] {
  return findUnlinkedHistories(inventory).map(({ earlier, later }) => {
    const [first, second] = [earlier, later].map(
      ({ name, header }) => `${name} (cluster ${header.clusterId})`,
    )
    const reason = `no readable file links ${first} to ${second}`
    return `${path} is damaged, or has the files of two backups: ${reason}`
  })
}

/** Warns if a time has selected a history of another cluster than the one that is backed up now. */
export function describeEarlierCluster(
  { histories }: Chain,
  { path, history }: { path: string; history: History },
): string[] {
  const [then, now] = [history, histories.at(-1)].map(clusterIdOf)
  if (then === now) return []
  const subject = `that time is in history ${history.number} of ${path}`
  return [`${subject}, which is of cluster ${then}; the newest history is of cluster ${now}`]
}

/** A member that lags behind its leader matches the backup after a few attempts. */
const statusAttemptsMax = 3

/** Returns why the cluster does not continue the newest history of the backup, if it does not. */
export async function findClusterMismatch(
  deps: { connection: Pick<Connection, 'maintenance'> } & Omit<BackupOwner, 'connect'>,
  chain: Chain,
  signal?: AbortSignal,
): Promise<string | undefined> {
  const segment = lastSegment(chain)
  if (segment === undefined) return undefined
  const recorded = recordedPositionOf(segment)
  const query = { revision: 0, recorded, maxAttempts: statusAttemptsMax, timeoutMs: deps.timeoutMs }
  return findHistoryMismatch(recorded, await fetchClusterPosition(deps, query, signal))
}

/**
 * Returns a warning if the backup is not that of `owner`, or if that cannot be checked. A failure
 * is not an error, because a backup is needed most when its cluster is down.
 */
export async function checkBackupOwner(
  chain: Chain,
  { path, owner }: { path: string; owner: BackupOwner },
): Promise<string[]> {
  try {
    const connection = await owner.connect()
    const mismatch = await findClusterMismatch({ ...owner, connection }, chain)
    if (mismatch === undefined) return []
    const advice = "unless the cluster was restored, the context names another cluster's backup"
    return [`reading from ${path}, which belongs to another history: ${mismatch}; ${advice}`]
  } catch (error) {
    if (!(error instanceof Error)) throw error
    const reason = error instanceof ContextError ? 'the cluster does not respond' : error.message
    return [`could not check that ${path} is the backup of the context's cluster: ${reason}`]
  }
}

// This module decides, without I/O, what the ID and the counters of a cluster show about its
// history. etcd does not report a restore, so watches, backups and mirrors all depend on it. The
// counters can show that a history has changed, but never that it is the same, because all of them
// can be equal after two restores.
//
// Each revision takes an entry of the Raft log, so a cluster that started empty has more entries
// than revisions. A restore keeps the revision and starts a new log.
import type { StatusResponse } from '../protocol/etcd/gen/rpc.js'

/** Identifies a cluster and how far its revision and its Raft log have advanced. */
export interface ClusterPosition {
  /** The cluster ID, in hexadecimal. */
  readonly clusterId: string
  readonly revision: number
  /**
   * The applied Raft index minus the revision. It never decreases unless the cluster was restored
   * from a snapshot.
   */
  readonly appliedIndexOffset: number
}

export const appliedIndexOffsetOf = ({ header, raftAppliedIndex }: StatusResponse): number =>
  Number(raftAppliedIndex) - Number(header?.revision)

/** The parts of a position that a caller knows. A part that either side lacks is not compared. */
export interface KnownPosition {
  /** Both sides must use the same notation. */
  readonly clusterId: string | undefined
  readonly revision: number | bigint
  readonly raftTerm?: bigint
  readonly appliedIndexOffset?: number | undefined
}

/**
 * Returns the first part of `current` that cannot follow `earlier` in one history, or undefined if
 * there is none. A counter is conclusive only if `current` is not that of a member that lags.
 */
export function findDiscontinuity(
  earlier: KnownPosition,
  current: KnownPosition,
): keyof KnownPosition | undefined {
  const hasIds = earlier.clusterId !== undefined && current.clusterId !== undefined
  if (hasIds && current.clusterId !== earlier.clusterId) return 'clusterId'
  return counters.find((counter) => {
    const [before, now] = [earlier[counter], current[counter]]
    return before !== undefined && now !== undefined && now < before
  })
}

const counters = ['revision', 'raftTerm', 'appliedIndexOffset'] as const

export const emptyRevision = 1

/**
 * Before its first write, a cluster applies a membership, an election and a member's URLs. A single
 * member of the bundled server applies only two entries, so its first nine writes hide an empty
 * start. A lower number would refuse an etcd that was restored from a snapshot of one write, which
 * has the same revision and index.
 */
const startupEntriesMin = 3

/** A busy member reports an index that is older than its revision, by at most this share. */
const indexLagMax = 0.1

/** Returns whether the log is long enough for a cluster that began without keys. */
export function hasStartedEmpty({
  revision,
  appliedIndexOffset,
}: {
  revision: number
  appliedIndexOffset: number | undefined
}): boolean {
  if (revision <= emptyRevision) return true
  if (appliedIndexOffset === undefined) return false
  const writeCount = revision - emptyRevision
  return revision + appliedIndexOffset >= startupEntriesMin + writeCount * (1 - indexLagMax)
}

/**
 * Returns whether the log is too short for the revision, which must then come from a snapshot. It
 * needs no margin, because the committed index, unlike the applied one, is ahead of the revision.
 */
export const hasStartedFromSnapshot = ({ header, raftIndex }: StatusResponse): boolean =>
  BigInt(header?.revision ?? '0') > BigInt(raftIndex) + BigInt(emptyRevision)

/**
 * Returns whether the log is too short for the revisions after `earlier`, so that a restore must
 * have raised the revision since then. kine has no log.
 */
export const hasSkippedRevisions = ({ header, raftIndex }: StatusResponse, earlier: bigint) =>
  raftIndex !== '0' && BigInt(header?.revision ?? '0') > BigInt(raftIndex) + earlier

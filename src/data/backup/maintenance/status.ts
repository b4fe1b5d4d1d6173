// This module summarizes the chain of a backup, and decides whether the backup is healthy.

import type { ClusterPosition } from '../../../connection/cluster-position.js'
import { type Chain, lastSegment } from '../chain/chain.js'
import { findMixedBackups } from '../chain/mixed-backups.js'
import { type BackupRange, formatRevisions, isRestorable, segmentsOf } from '../chain/ranges.js'
import { endTimeOf } from '../chain/runs.js'
import { findWipe, type Wipe } from '../chain/wiped-histories.js'
import type { RevisionSample, SnapshotInfo } from '../format/segment-header.js'
import type { Verification } from '../format/verification-record.js'
import { maxClockSkewMs } from '../read/timeline.js'

export interface BackupStatus {
  readonly chain: Chain
  readonly cluster: string
  /** The last revision in the backup. */
  readonly revision: number
  /**
   * The newest poll of the cluster that the backup has caught up with, if there is one. Its time is
   * corrected for later jumps back. A jump forward counts as lag, because it may be a suspension.
   */
  readonly reachedSample: RevisionSample | undefined
  /** The number of revisions by which the cluster was ahead when it was last polled. */
  readonly lagRevisions: number
  /** The intact snapshots, oldest first. */
  readonly snapshots: readonly SnapshotInfo[]
  /** The lost ranges between the restorable ranges of the newest history. */
  readonly gaps: readonly BackupRange[]
  readonly sizeBytes: number
  /** The last successful comparison of the backup with its cluster, if there has been one. */
  readonly verification: Verification | undefined
  /** Why the backup does not protect the cluster's present state, or undefined if it does. */
  readonly failure: string | undefined
  /** Set if the cluster has started empty. It is no `failure`, because the agent cannot end it. */
  readonly wipe: Wipe | undefined
  /** Descriptions of missing and damaged files, of the failure and of the wipe. */
  readonly problems: readonly string[]
}

interface StatusFacts {
  /** The location of the backup. */
  readonly path: string
  readonly now: number
  readonly verification: Verification | undefined
  readonly successor?: ClusterPosition | undefined
}

/** Returns the status at the time `now`, or undefined if the backup has no readable segment. */
export function summarizeChain(
  chain: Chain,
  { path, now, verification, successor }: StatusFacts,
): BackupStatus | undefined {
  const segment = lastSegment(chain)
  if (segment === undefined) return undefined
  const { lastRevision: revision, lastSample } = segment
  const { ranges = [] } = chain.histories.at(-1) ?? {}
  const wipe = findWipe(chain, { path, successor })
  return {
    chain,
    cluster: segment.header.clusterId,
    revision,
    reachedSample: findReachedSample(chain),
    lagRevisions: Math.max(0, (lastSample?.revision ?? 0) - revision),
    snapshots: chain.runs.flatMap(({ snapshots }) => snapshots),
    gaps: ranges.slice(1, -1).filter((range) => !isRestorable(range)),
    sizeBytes: chain.storedFiles.reduce((sum, { size }) => sum + size, 0),
    verification,
    failure: findFailure(chain, now),
    wipe,
    problems: [...findAllProblems(chain, now), ...(wipe ? [wipe.problem] : [])],
  }
}

function findReachedSample({ histories }: Chain): RevisionSample | undefined {
  const segments = segmentsOf(histories.at(-1)?.runs ?? [])
  const lastRevision = segments.at(-1)?.lastRevision ?? 0
  const isReached = ({ revision }: RevisionSample): boolean => revision <= lastRevision
  let shiftMs = 0
  for (const [index, { scan, header }] of [...segments.entries()].reverse()) {
    const own = scan?.lastSamples.findLast(isReached)
    if (own !== undefined) return { ...own, time: own.time + shiftMs }
    shiftMs += Math.min(0, header.clockJumpMs ?? 0)
    const { sample } = header
    // If the previous header has the same sample, its jump is later than the sample too.
    const isRepeated = sample?.time === segments[index - 1]?.header.sample?.time
    if (sample && isReached(sample) && !isRepeated)
      return { ...sample, time: sample.time + shiftMs }
  }
  return undefined
}

/** Returns why the newest state cannot be restored or cannot be trusted to be current. */
function findFailure(chain: Chain, now: number): string | undefined {
  const [mixture] = findMixedBackups(chain.inventory)
  if (mixture !== undefined) return mixture
  const end = chain.histories.at(-1)?.ranges.at(-1)
  if (end === undefined) return 'nothing can be restored: no change log file can be read'
  const where = chain.histories.length > 1 ? 'in the newest history, ' : ''
  if (!isRestorable(end)) return `${where}${formatRevisions(end)} cannot be restored: ${end.cause}`
  const segment = lastSegment(chain)
  if (segment === undefined || endTimeOf(segment) - now <= maxClockSkewMs) return undefined
  const time = new Date(endTimeOf(segment)).toISOString()
  return `the newest time in the backup, ${time}, is in the future: a clock is wrong`
}

/** Returns the chain's problems, and its failure unless one of them already explains that. */
export function findAllProblems(chain: Chain, now: number): string[] {
  const failure = findFailure(chain, now)
  const isExplained = failure === undefined || chain.problems.some((one) => failure.endsWith(one))
  return isExplained ? [...chain.problems] : [...chain.problems, failure]
}

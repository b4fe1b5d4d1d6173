// This module decides which snapshots are older than a retention period, without I/O. It does not
// trust the time of one snapshot, because the agent's clock may have been wrong when it was taken,
// or may be wrong now. A snapshot is old enough only if both of these hold:
//
// 1. The time that has certainly elapsed since the snapshot is at least the retention period.
// 2. No data that was written before the snapshot has a timestamp within the retention period.
import type { Chain } from '../chain/chain.js'
import { findCertainAges } from '../chain/elapsed-time.js'
import { segmentsOf } from '../chain/ranges.js'
import { endTimeOf } from '../chain/runs.js'
import type { SnapshotInfo } from '../format/segment-header.js'

export interface Retention {
  readonly keepForMs: number
  /** The current time, in milliseconds since the Unix epoch. */
  readonly now: number
}

/** Returns the snapshots that were finished before the retention period began, oldest first. */
export function findExpiredSnapshots(chain: Chain, { keepForMs, now }: Retention): SnapshotInfo[] {
  const segments = segmentsOf(chain.runs)
  const ages = findCertainAges(segments, now)
  const isRecent = (time: number): boolean => time > now - keepForMs && time <= now
  const expired: SnapshotInfo[] = []
  for (const [index, { header, time }] of segments.entries()) {
    const previous = segments[index - 1]
    const hasRecentTime = isRecent(time) || (previous && isRecent(endTimeOf(previous)))
    if (hasRecentTime || (ages[index] ?? 0) < keepForMs) break
    if (header.snapshot !== undefined) expired.push(header.snapshot)
  }
  return expired
}

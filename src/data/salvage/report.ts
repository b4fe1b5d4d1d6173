// `SalvageReport` says what a salvaged snapshot contains, and what it may lack.

import { countWhile } from '../../platform/count-while.js'
import type { MemberCluster } from './log/cluster.js'

/** An inclusive range of revisions. `to` is infinite if the member's last revision is unknown. */
export interface RevisionRange {
  readonly from: number
  readonly to: number
}

export interface Losses {
  /**
   * The revisions whose changes are missing or could not be verified, in ascending order. A key can
   * differ from the member's only if the member or the snapshot has a change of it in one of them.
   */
  readonly revisions: readonly RevisionRange[]
  /** Whether users, roles or the setting that enables authentication may differ. */
  readonly auth: boolean
  /** Whether leases may be missing, may have been revoked, or may have another TTL. */
  readonly leases: boolean
  /** Set if the member had keys of the v2 API, which no snapshot can hold. */
  readonly v2Keys?: true
}

/** A record that was saved, although its value looks damaged. */
export interface DamagedValue {
  readonly key: Buffer
  readonly revision: number
}

/** The state to which the WAL entries were applied. */
export type SalvageBase = 'lastCommit' | 'previousCommit' | 'pages' | 'emptyStore'

export interface SalvageReport {
  readonly revision: number
  readonly keyCount: number
  readonly base: SalvageBase
  readonly replayedEntryCount: number
  readonly losses: Losses
  readonly damagedValues: readonly DamagedValue[]
  readonly isAuthEnabled: boolean
  /** The cluster of a data directory. It has no members if the source is a file. */
  readonly cluster: MemberCluster
  /** Sentences about the causes of losses, and about what was changed or could not be checked. */
  readonly notices: readonly string[]
}

export const isExact = ({ revisions, auth, leases, v2Keys }: Losses): boolean =>
  revisions.length === 0 && !auth && !leases && !v2Keys

/** Sorts ranges, drops the empty ones, and joins those that overlap or touch. */
export function mergeRanges(ranges: readonly RevisionRange[]): RevisionRange[] {
  const merged: RevisionRange[] = []
  for (const range of ranges.filter(({ from, to }) => from <= to).sort((a, b) => a.from - b.from)) {
    const last = merged.at(-1)
    if (last === undefined || range.from > last.to + 1) merged.push(range)
    else merged[merged.length - 1] = { from: last.from, to: Math.max(last.to, range.to) }
  }
  return merged
}

/** The range of a member whose changes after `revision` are unknown. */
export const rangeAfter = (revision: number): RevisionRange => ({
  from: revision + 1,
  to: Number.POSITIVE_INFINITY,
})

/** Returns the parts of the merged `ranges` that lie within `bounds`. */
export function clipRanges(
  ranges: readonly RevisionRange[],
  bounds: RevisionRange,
): RevisionRange[] {
  const start = countWhile(ranges, ({ to }) => to < bounds.from)
  const end = bounds.from > bounds.to ? 0 : countWhile(ranges, ({ from }) => from <= bounds.to)
  return ranges
    .slice(start, end)
    .map(({ from, to }) => ({ from: Math.max(from, bounds.from), to: Math.min(to, bounds.to) }))
}

export function overlapsRanges(ranges: readonly RevisionRange[], bounds: RevisionRange): boolean {
  const next = ranges[countWhile(ranges, ({ to }) => to < bounds.from)]
  return next !== undefined && next.from <= bounds.to
}

export const containsRevision = (ranges: readonly RevisionRange[], revision: number): boolean =>
  overlapsRanges(ranges, { from: revision, to: revision })

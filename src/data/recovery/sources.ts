// This module compares the sources from which a cluster can be restored, without I/O. All sources
// of one cluster hold parts of the same history, so the revisions that each lacks measure its loss.
import {
  clipRanges,
  isExact,
  type Losses,
  mergeRanges,
  type RevisionRange,
  rangeAfter,
} from '../salvage/report.js'

/** What a salvage of a database and a WAL would save. */
export interface MemberSource {
  readonly kind: 'member'
  /** The member or the backup to which the database belongs, as it is shown. */
  readonly name: string
  /** A data directory, or a snapshot of a backup. */
  readonly path: string
  readonly walDir: string | undefined
  /** The member whose WAL is used, if it is not the one whose database is used. */
  readonly walOwner?: string | undefined
  /** The number of replayed entries that the member does not know to be committed. */
  readonly uncommittedCount: number
  readonly revision: number
  /** The last log entry that it reflects. Changes of users and leases have no revision. */
  readonly appliedIndex: number
  readonly keyCount: number
  readonly losses: Losses
  /** Whether the files were checked, and have no damage that the salvage must repair. */
  readonly isIntact?: boolean
}

/** The last state of one history of a continuous backup. */
export interface BackupSource {
  readonly kind: 'backup'
  /** The path as it is shown, with the number of the history if several are. */
  readonly name: string
  readonly path: string
  /** The moment that names this state, such as `h1:120`. */
  readonly moment: string
  readonly revision: number
  readonly timeMs: number
  /** The path of its newest snapshot, if that is a local file. */
  readonly snapshotPath: string | undefined
  /** The highest revision that the backup has seen in any history. */
  readonly highestRevision: number
  /**
   * How it relates to the members. Only in the first case can their revisions be compared.
   *
   *     sameHistory    it has their cluster ID, and none of the sampled writes contradicts that
   *     otherHistory   it has other writes at the same revisions, or another history has theirs
   *     unknown        it may be of another cluster, or of another history
   */
  readonly relation: 'sameHistory' | 'otherHistory' | 'unknown'
  /** Whether it is the newest history, and has other writes than the members. */
  readonly hasDiverged: boolean
}

export type RecoverySource = MemberSource | BackupSource

export interface RankedSource {
  readonly source: RecoverySource
  /**
   * The revisions that the source lacks or cannot verify, up to the highest one of any source.
   * It is undefined for a backup that may not have the history of the members.
   */
  readonly lostRevisions: readonly RevisionRange[] | undefined
  /** Whether it is a member's, and another one reflects later log entries. */
  readonly lacksEntries: boolean
}

/** Orders the sources so that the one that loses least comes first. */
export function rankSources(sources: readonly RecoverySource[]): RankedSource[] {
  const end = Math.max(...sources.filter(isComparable).map(({ revision }) => revision))
  const lastIndex = Math.max(...sources.map(indexOf))
  const ranked = sources.map((source) => {
    const lacksEntries = source.kind === 'member' && source.appliedIndex < lastIndex
    if (!isComparable(source)) return { source, lostRevisions: undefined, lacksEntries }
    const own = source.kind === 'member' ? source.losses.revisions : []
    const all = mergeRanges([...own, rangeAfter(source.revision)])
    return { source, lostRevisions: clipRanges(all, { from: 1, to: end }), lacksEntries }
  })
  const sorted = ranked.toSorted(
    (a, b) =>
      countLost(a) - countLost(b) ||
      tieRank(a.source) - tieRank(b.source) ||
      indexOf(b.source) - indexOf(a.source) ||
      damageRank(a.source) - damageRank(b.source),
  )
  // A combination of two members' files is of interest only if it is better than each alone.
  return sorted.filter(
    ({ source }, index) => index === 0 || source.kind === 'backup' || !source.walOwner,
  )
}

/** Returns whether nothing is known or suspected to be missing from the source. */
export const isComplete = ({ source, lostRevisions, lacksEntries }: RankedSource): boolean =>
  source.kind === 'member' && isExact(source.losses) && lostRevisions?.length === 0 && !lacksEntries

const indexOf = (source: RecoverySource): number =>
  source.kind === 'member' ? source.appliedIndex : 0

export const isComparable = (source: RecoverySource): boolean =>
  source.kind === 'member' || source.relation === 'sameHistory'

const countLost = ({ lostRevisions }: RankedSource): number =>
  lostRevisions?.reduce((sum, { from, to }) => sum + to - from + 1, 0) ?? Number.MAX_SAFE_INTEGER

/** A database has no checksums, so damaged files may have more damage than a salvage can find. */
const damageRank = (source: RecoverySource): number =>
  source.kind === 'member' && source.isIntact ? 0 : 1

/** The users and roles of a backup can be older than its keys, but it has checksums. */
function tieRank(source: RecoverySource): number {
  if (source.kind === 'backup') return 1
  return isExact(source.losses) ? 0 : 2
}

// This module links the files in an `Inventory`, without I/O. The header of each segment (a file of
// changes) names the previous segment, its valid size, and a finished snapshot. Segments of one
// history that have no revisions missing between them form a run. Segments and snapshots are
// numbered in one sequence:
//
//     run 1                                       run 2, after a gap
//     segment 1 ──► segment 3 ──► segment 4       segment 5 ──► segment 7
//                   snapshot 2                                  snapshot 6

import type { RevisionSample, SegmentExtent, SnapshotInfo } from '../format/segment-header.js'
import type { SegmentScan } from '../format/segment-scan.js'
import { missingFileText } from '../store/bucket-layout.js'
import { fileKindOf } from '../store/file-names.js'
import { type Inventory, recordedExtents, type SegmentStart } from './inventory.js'
import { findMixedBackups } from './mixed-backups.js'
import { findUnnamedSnapshots } from './unnamed-snapshots.js'

/** Data that the backup agent wrote and that can no longer be read. */
export interface Loss {
  readonly state: 'missing' | 'damaged'
  /** A sentence that names the file. */
  readonly cause: string
}

export interface LostChanges extends Loss {
  /** The highest revision that the lost data is known to have had, or 0. */
  readonly lastRevision: number
  /** Whether the lost data may have had higher revisions. */
  readonly isOpenEnded: boolean
}

export interface LostSnapshot extends Loss {
  readonly snapshot: SnapshotInfo
}

/** A `.changes` file with an intact header. It holds consecutive revisions of one history. */
export interface Segment extends SegmentStart {
  readonly name: string
  /** The number of bytes at the start of the file that are valid. Later bytes are ignored. */
  readonly validSize: number
  /** The last complete revision in those bytes, or `header.after` if they have none. */
  readonly lastRevision: number
  /** The last sample that was written before the end of those bytes, if it is known. */
  readonly lastSample: RevisionSample | undefined
  /** The result of reading the whole segment, if it was read. */
  readonly scan: SegmentScan | undefined
  /** What was lost between the valid bytes and the next `Segment`. */
  readonly lossAfter: LostChanges | undefined
}

/** Consecutive segments of one history with no revisions missing between them. */
export interface Run {
  readonly history: string
  /** The run's first change has the revision after this one. */
  readonly after: number
  readonly lastRevision: number
  readonly segments: readonly Segment[]
  /** The snapshots that the run's headers name, except for lost and pruned ones. */
  readonly snapshots: readonly SnapshotInfo[]
  readonly lostSnapshots: readonly LostSnapshot[]
}

export interface LinkedFiles {
  /** The runs, oldest first. */
  readonly runs: readonly Run[]
  /** Descriptions of all files that are missing or damaged. */
  readonly problems: readonly string[]
}

export function linkFiles(inventory: Inventory): LinkedFiles {
  const extents = recordedExtents(inventory.starts)
  const segments = linkSegments(inventory, extents)
  const lostSnapshots = findLostSnapshots(inventory, segments)
  const groups: Segment[][] = []
  for (const [index, segment] of segments.entries()) {
    if (!isContinuation(segment, segments[index - 1])) groups.push([])
    groups.at(-1)?.push(segment)
  }
  const problems = [
    ...findSegmentProblems(inventory, extents),
    ...findLostHeaders(inventory, segments, extents),
    ...findMixedBackups(inventory),
    ...[...lostSnapshots.values()].flatMap(
      ({ snapshot, cause }) => inventory.snapshotDamage.get(snapshot.file) ?? cause,
    ),
  ]
  return { runs: groups.flatMap((group) => toRun(group, inventory, lostSnapshots)), problems }
}

const isContinuation = ({ header }: Segment, previous: Segment | undefined): boolean =>
  header.history === previous?.header.history && header.after === previous.lastRevision

function toRun(
  segments: readonly Segment[],
  { files }: Inventory,
  lostSnapshots: ReadonlyMap<string, LostSnapshot>,
): Run[] {
  const [first, last] = [segments[0], segments.at(-1)]
  if (first === undefined || last === undefined) return []
  const named = segments.flatMap(({ header }) => header.snapshot ?? [])
  const run = {
    history: first.header.history,
    after: first.header.after,
    lastRevision: last.lastRevision,
    segments,
    snapshots: named.filter(({ file }) => files.has(file) && !lostSnapshots.has(file)),
    lostSnapshots: named.flatMap(({ file }) => lostSnapshots.get(file) ?? []),
  }
  return [run]
}

type Extents = ReadonlyMap<string, SegmentExtent>

function linkSegments(inventory: Inventory, extents: Extents): Segment[] {
  const starts = [...inventory.starts]
  const headerless = segmentNames(inventory).filter((name) => !inventory.starts.has(name))
  return starts.map(([name, start], index) => {
    const [nextName, next] = starts[index + 1] ?? []
    const [scan, extent] = [inventory.scans.get(name), extents.get(name)]
    const skipped = headerless.filter((other) => other > name && !(nextName && other > nextName))
    const lossAfter = mergeLosses([
      findLossIn(name, inventory, extents) ?? lossSeenByAgent(extent),
      ...skipped.map((other) => findLossIn(other, inventory, extents)),
      next && findMissingPredecessor(nextName ?? '', inventory),
    ])
    const { header } = start
    const isRepeated = next?.header.history === header.history && lossAfter === undefined
    return {
      ...start,
      name,
      validSize: scan?.validSize ?? extent?.size ?? 0,
      lastRevision: Math.max(header.after, scan?.lastRevision ?? extent?.lastRevision ?? 0),
      lastSample: scan?.lastSamples.at(-1) ?? (isRepeated ? next : start).header.sample,
      scan,
      lossAfter,
    }
  })
}

const segmentNames = ({ files }: Inventory): string[] =>
  [...files.keys()].filter((name) => fileKindOf(name) === 'changes')

/** Merges consecutive losses into one, which has the cause of the first. */
function mergeLosses(candidates: readonly (LostChanges | undefined)[]): LostChanges | undefined {
  const losses = candidates.filter((loss) => loss !== undefined)
  const [first] = losses
  return (
    first && {
      ...first,
      lastRevision: Math.max(...losses.map(({ lastRevision }) => lastRevision)),
      isOpenEnded: losses.some(({ isOpenEnded }) => isOpenEnded),
    }
  )
}

/**
 * Returns what is wrong with a segment's file. If no later header records its extent, it may end in
 * the middle of a frame, because the agent is writing it or was killed.
 */
function findLossIn(name: string, inventory: Inventory, extents: Extents): LostChanges | undefined {
  const { size = 0, missingPartName } = inventory.files.get(name) ?? {}
  const [scan, extent] = [inventory.scans.get(name), extents.get(name)]
  const hasHeader = inventory.starts.has(name)
  const end = {
    lastRevision: extent?.lostRevision ?? extent?.lastRevision ?? scan?.damage?.lastRevision ?? 0,
    isOpenEnded: !hasHeader || extent === undefined || extent.lostRevision !== undefined,
  }
  const damaged = (text: string): LostChanges => ({
    state: 'damaged',
    cause: `${name} ${text}`,
    ...end,
  })
  const misplacement = inventory.misplaced.get(name)
  if (misplacement !== undefined) return damaged(misplacement)
  if (scan?.damage) return damaged(`is damaged at byte ${scan.damage.offset}`)
  if (missingPartName !== undefined && size < (extent?.size ?? Number.POSITIVE_INFINITY)) {
    const cause = `${missingPartName} ${missingFileText(inventory.location)}`
    return { state: 'missing', cause, ...end }
  }
  if (scan === undefined || scan.validSize >= (extent?.size ?? 0)) {
    return !hasHeader && scan?.validSize ? damaged('has no header') : undefined
  }
  return size < (extent?.size ?? 0)
    ? damaged(`has ${size} bytes instead of ${extent?.size}`)
    : damaged(`is damaged at byte ${scan.validSize}`)
}

/**
 * Returns the damage that an agent found at the end of a segment when it resumed the backup. The
 * damage is a problem only if the cluster could not send those revisions again.
 */
function lossSeenByAgent(extent: SegmentExtent | undefined): LostChanges | undefined {
  if (extent?.lostRevision === undefined) return undefined
  const cause = `the changes after byte ${extent.size} of ${extent.file} are damaged`
  return { state: 'damaged', cause, lastRevision: extent.lostRevision, isOpenEnded: true }
}

/**
 * Returns why the predecessor of a segment cannot be read, if it may have had `revision` or a later
 * one. Pruning removes a predecessor that ends earlier, even if a gap follows it.
 */
export function findLossBefore(
  { name, header }: Segment,
  revision: number,
  inventory: Inventory,
): Loss | undefined {
  const { previous } = header
  if (previous === undefined || inventory.starts.has(previous.file)) return undefined
  if (previous.lastRevision < revision && previous.lostRevision === undefined) return undefined
  const extents = new Map([[previous.file, previous]])
  return findMissingPredecessor(name, inventory) ?? findLossIn(previous.file, inventory, extents)
}

/** Returns a loss if the segment that the header of `name` refers to does not exist. */
function findMissingPredecessor(
  name: string,
  { files, starts, location }: Inventory,
): LostChanges | undefined {
  const previous = starts.get(name)?.header.previous
  if (previous === undefined || files.has(previous.file)) return undefined
  const cause = `${previous.file} ${missingFileText(location)}`
  // The missing segment's last revision is left out, because its history is not known.
  return { state: 'missing', cause, lastRevision: 0, isOpenEnded: true }
}

/** Returns the names of the segments, without the remains of pruned ones. */
function unprunedSegmentNames(inventory: Inventory, extents: Extents): string[] {
  const names = segmentNames(inventory)
  // An agent that was replaced while suspended may upload a part of a segment that was pruned
  // meanwhile. Such a file lacks its first part, so its size is 0, and it sorts before all other
  // segments. A finished segment that is merely empty was truncated.
  const oldest = names.findIndex((name) => {
    const { size, lacksFirstPart } = inventory.files.get(name) ?? {}
    return size !== 0 || (!lacksFirstPart && extents.has(name))
  })
  return names.slice(Math.max(oldest, 0))
}

function findSegmentProblems(inventory: Inventory, extents: Extents): string[] {
  return unprunedSegmentNames(inventory, extents).flatMap((name, index) => {
    // The predecessor of the oldest segment was removed by pruning.
    const missing = index === 0 ? undefined : findMissingPredecessor(name, inventory)
    return [missing, findLossIn(name, inventory, extents)].flatMap((loss) => loss?.cause ?? [])
  })
}

/** Describes the losses of the oldest or the newest segments, which only a snapshot shows. */
function findLostHeaders(
  inventory: Inventory,
  segments: readonly Segment[],
  extents: Extents,
): string[] {
  const headerless = unprunedSegmentNames(inventory, extents).filter(
    (name) => !inventory.starts.has(name),
  )
  const isExplained = (file: string): boolean => {
    const before = segments.findLast(({ name }) => name < file)
    if (before !== undefined) return before.lossAfter !== undefined
    const oldestReadable = segments[0]?.name ?? ''
    return headerless.some(
      (name) => name > file && name < oldestReadable && findLossIn(name, inventory, extents),
    )
  }
  const missing = missingFileText(inventory.location)
  return findUnnamedSnapshots(inventory)
    .filter(({ file, wasNamed }) => wasNamed && !isExplained(file))
    .map(({ file }) => `the change log file that follows ${file} ${missing}`)
}

function findLostSnapshots(
  { files, snapshotDamage, location }: Inventory,
  segments: readonly Segment[],
): Map<string, LostSnapshot> {
  const oldestStored = [...files.keys()].find((name) => fileKindOf(name) === 'db')
  const lost = new Map<string, LostSnapshot>()
  for (const { header } of segments) {
    const { snapshot } = header
    // Pruning removes snapshots oldest first, and never the last one.
    if (snapshot === undefined || snapshot.file < (oldestStored ?? '')) continue
    const size = files.get(snapshot.file)?.size
    const state = size === undefined ? 'missing' : 'damaged'
    const sizeText =
      size === undefined
        ? missingFileText(location)
        : `has ${size} bytes instead of ${snapshot.size}`
    const cause =
      size === snapshot.size
        ? snapshotDamage.get(snapshot.file)?.[0]
        : `${snapshot.file} ${sizeText}`
    if (cause !== undefined) lost.set(snapshot.file, { state, cause, snapshot })
  }
  return lost
}

/** Returns whether `lastSample` was written to the segment, rather than repeated in its header. */
export const hasOwnSample = ({ scan, lastSample, header }: Segment): boolean =>
  scan ? scan.lastSamples.length > 0 : lastSample?.time !== header.sample?.time

/** Returns the last time at which the agent is known to have been writing the segment. */
export const endTimeOf = (segment: Segment): number =>
  (hasOwnSample(segment) ? segment.lastSample?.time : undefined) ?? segment.time

/** Returns whether the segment only records a jump of the clock, which needs no cluster. */
export const isOnlyClockJump = (segment: Segment): boolean =>
  segment.header.clockJumpMs !== undefined &&
  segment.header.snapshot === undefined &&
  segment.lastRevision === segment.header.after &&
  !hasOwnSample(segment)

/** Returns the last time at which the agent is known to have been in contact with its cluster. */
export function contactTimeOf(segments: readonly Segment[]): number | undefined {
  const segment = segments.findLast((one) => !isOnlyClockJump(one))
  return segment === undefined ? segments[0]?.header.sample?.time : endTimeOf(segment)
}

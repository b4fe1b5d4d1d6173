// This module recognizes, without I/O, that the files of two backups were copied into one location.
// Their names then say nothing about which cluster is meant, or which of its states is the newest.

import type { SegmentHeader } from '../format/segment-header.js'
import { indexedFileName, sequenceNumberOf } from '../store/file-names.js'
import { type Inventory, recordedExtents } from './inventory.js'

type Starts = Pick<Inventory, 'starts'>

/** Describes the problem if the files are certain to belong to more than one backup. */
export function findMixedBackups(inventory: Starts): string[] {
  const names = findSkippedSegment(inventory) ?? findSecondBeginning(inventory)
  if (names === undefined) return []
  return [`the files of different backups are mixed in one folder (such as ${names.join(' and ')})`]
}

/**
 * If the names of two backups interleave, the `previous` link of one header skips a segment that
 * another header links to. An agent that loses a race with another agent also leaves a skipped
 * segment, but that one is harmless: no header links to it, and it may have the same sequence
 * number as the winner's segment.
 */
function findSkippedSegment({ starts }: Starts): [string, string] | undefined {
  const extents = recordedExtents(starts)
  let lastContinued = ''
  for (const [name, { header }] of starts) {
    const previous = header.previous?.file
    const isRace = sequenceNumberOf(name) === sequenceNumberOf(lastContinued)
    if (previous !== undefined && previous < lastContinued && !isRace) return [lastContinued, name]
    if (extents.has(name)) lastContinued = name
  }
  return undefined
}

/**
 * If one of two backups was pruned, their names need not interleave. The later history then follows
 * the earlier one without a link, as it does after the loss of a segment. But a single backup has
 * only one first segment, and its history numbers increase.
 */
function findSecondBeginning(inventory: Starts): [string, string] | undefined {
  const found = findUnlinkedHistories(inventory).find(({ earlier, later }) => {
    const { historyNumber = Number.POSITIVE_INFINITY, previous } = later.header
    return previous === undefined || historyNumber <= (earlier.header.historyNumber ?? 0)
  })
  return found && [found.earlier.name, found.later.name]
}

interface NamedHeader {
  readonly name: string
  readonly header: SegmentHeader
}

/** The last segment of a history, and the first segment of the next one. */
export interface HistoryBoundary {
  readonly earlier: NamedHeader
  readonly later: NamedHeader
}

/**
 * Returns the boundaries at which a history does not continue any readable segment. The loser
 * of a race leaves a history without a snapshot behind, so such a history is ignored unless it is
 * the only trace of its cluster.
 */
export function findUnlinkedHistories({ starts }: Starts): HistoryBoundary[] {
  const all = [...starts].map(([name, { header }]) => ({ name, header }))
  const withSnapshot = all.flatMap(({ header }) => (header.snapshot ? header : []))
  const histories = new Set(withSnapshot.map(({ history }) => history))
  const clusters = new Set(withSnapshot.map(({ clusterId }) => clusterId))
  const segments = all.filter(
    ({ header }) =>
      histories.has(header.history) || (clusters.size > 0 && !clusters.has(header.clusterId)),
  )
  return segments.flatMap((later, index) => {
    const earlier = segments[index - 1]
    if (earlier === undefined || earlier.header.history === later.header.history) return []
    return starts.has(later.header.previous?.file ?? '') ? [] : [{ earlier, later }]
  })
}

/**
 * Returns the inventory without the files of other histories. Segments without a readable header
 * remain, because they may be the end of this history.
 */
export function restrictToHistory(inventory: Inventory, history: string): Inventory {
  const otherFiles = new Set(
    [...inventory.starts].flatMap(([name, { header }]) =>
      header.history === history ? [] : [name, header.snapshot?.file],
    ),
  )
  const isKept = ([name]: readonly [string, unknown]): boolean =>
    !otherFiles.has(indexedFileName(name))
  return {
    ...inventory,
    files: new Map([...inventory.files].filter(isKept)),
    starts: new Map([...inventory.starts].filter(isKept)),
  }
}

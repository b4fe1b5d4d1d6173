// This module reads the files of a backup and records what it finds, without drawing conclusions.
// `readInventory` reads little: the names and sizes, the header of each segment (a file of
// changes), and the whole of a few segments: the last of each history, and those whose valid size
// no later header records or that are shorter than that size. `inspectFiles` reads further files
// completely.
import { CorruptionError } from '../../../storage/errors.js'
import { frameKind, readFrameChunksUntilInvalid } from '../format/frames.js'
import {
  decodeSegmentHeader,
  type SegmentExtent,
  type SegmentHeader,
  type SnapshotInfo,
} from '../format/segment-header.js'
import { isSufficient, type SegmentScan, scanSegment } from '../format/segment-scan.js'
import { findSnapshotDamage } from '../format/snapshot-checks.js'
import { fileKindOf, type StoredFile } from '../store/file-names.js'
import { isUnreadableError, type Store } from '../store/store.js'

export interface SegmentStart {
  readonly header: SegmentHeader
  /** The time at which the segment was started, in milliseconds since the Unix epoch. */
  readonly time: number
}

/** What a reader found in a backup. The keys of all maps are file names, in order of creation. */
export interface Inventory {
  /** The store's location, as shown in messages. */
  readonly location: string
  /** All files that are named like backup files. */
  readonly files: ReadonlyMap<string, StoredFile>
  /** The segments whose header is intact and was not copied from another segment. */
  readonly starts: ReadonlyMap<string, SegmentStart>
  /** The segments that are copies of another segment, each with a description of the problem. */
  readonly misplaced: ReadonlyMap<string, string>
  /** The segments that were read completely. */
  readonly scans: ReadonlyMap<string, SegmentScan>
  /** The snapshots that were read completely, each with descriptions of its damage. */
  readonly snapshotDamage: ReadonlyMap<string, readonly string[]>
}

export interface InventoryOptions {
  /** Keeps all samples of the scanned segments, so that looking up a time need not read them. */
  readonly keepsSamples?: boolean
  /** What an earlier read has found. The bytes that it has parsed need only a checksum. */
  readonly earlier?: Inventory | undefined
  /** Does not read the segments that were finished in `earlier`, so new damage there is missed. */
  readonly trustsFinished?: boolean
}

/** Returns the names of the segments to which `trustsFinished` applies. */
function findTrusted(
  files: Inventory['files'],
  { earlier, trustsFinished }: InventoryOptions,
): Set<string> {
  if (earlier === undefined || !trustsFinished) return new Set()
  const isUnchanged = (name: string): boolean =>
    files.get(name)?.size === earlier.files.get(name)?.size && !earlier.scans.get(name)?.damage
  return new Set([...recordedExtents(earlier.starts).keys()].filter(isUnchanged))
}

/** Throws NewerFormatError, or an error with the code ENOENT if a file is removed meanwhile. */
export async function readInventory(
  store: Store,
  listing: readonly StoredFile[],
  options: InventoryOptions = {},
): Promise<Inventory> {
  const backupFiles = listing.filter(({ name }) => fileKindOf(name) !== undefined)
  const segmentFiles = backupFiles.filter(({ name }) => fileKindOf(name) === 'changes')
  const files = new Map(backupFiles.map((file) => [file.name, file]))
  const trusted = findTrusted(files, options)
  const starts = await readSegmentStarts(segmentFiles, async (name) => {
    const known = trusted.has(name) ? options.earlier?.starts.get(name) : undefined
    return known ?? readSegmentStart(store, name)
  })
  const misplaced = findMisplacedSegments(starts)
  for (const name of misplaced.keys()) starts.delete(name)
  const extents = recordedExtents(starts)
  const needsScan = ({ name, size }: StoredFile, index: number): boolean => {
    const history = starts.get(name)?.header.history
    const nextHistory = starts.get(segmentFiles[index + 1]?.name ?? '')?.header.history
    // A header repeats the last sample of the previous segment only within one history, so the last
    // segment of a history has to be scanned for that sample.
    const isLastOfHistory = history === undefined || history !== nextHistory
    return isLastOfHistory || size < (extents.get(name)?.size ?? Number.POSITIVE_INFINITY)
  }
  const inventory: Inventory = {
    location: store.name,
    files,
    starts,
    misplaced,
    scans: new Map(),
    snapshotDamage: new Map(),
  }
  const names = segmentFiles.filter(needsScan).map(({ name }) => name)
  return inspectFiles(store, inventory, { ...options, names })
}

/** Returns the extent that a later header records for each finished segment. */
export function recordedExtents(starts: Inventory['starts']): Map<string, SegmentExtent> {
  const extents = new Map<string, SegmentExtent>()
  for (const { header } of starts.values()) {
    if (header.previous !== undefined) extents.set(header.previous.file, header.previous)
  }
  return extents
}

export interface InspectOptions extends InventoryOptions {
  /** The segments and recorded snapshots to read. Those that were read before are skipped. */
  readonly names: readonly string[]
  /** Describes the damage of a snapshot. By default, only its digest is checked. */
  readonly findDamage?: (store: Store, snapshot: SnapshotInfo) => Promise<readonly string[]>
  /** Reports each file before it is read. */
  readonly onFile?: (name: string) => void
}

/** Reads files completely, and returns the inventory with the results added. */
export async function inspectFiles(
  store: Store,
  inventory: Inventory,
  options: InspectOptions,
): Promise<Inventory> {
  const { names, findDamage = findSnapshotDamage, keepsSamples, onFile } = options
  const trusted = findTrusted(inventory.files, options)
  const extents = recordedExtents(inventory.starts)
  const scans = new Map(inventory.scans)
  const snapshotDamage = new Map(inventory.snapshotDamage)
  const snapshots = [...inventory.starts.values()].flatMap(({ header }) => header.snapshot ?? [])
  for (const name of names) {
    if (isSufficient(scans.get(name), options) || snapshotDamage.has(name)) continue
    onFile?.(name)
    const snapshot = snapshots.find(({ file }) => file === name)
    if (snapshot !== undefined) {
      snapshotDamage.set(name, await findDamage(store, snapshot))
      continue
    }
    // The agent may have written the header since it was looked for, so later bytes are ignored.
    const listedSize = inventory.starts.has(name) ? undefined : inventory.files.get(name)?.size
    const maxBytes = extents.get(name)?.size ?? listedSize
    const earlier = options.earlier?.scans.get(name)
    if (trusted.has(name) && isSufficient(earlier, options)) scans.set(name, earlier)
    else scans.set(name, await scanSegment(store, name, { maxBytes, keepsSamples, earlier }))
  }
  return { ...inventory, scans, snapshotDamage }
}

/**
 * Finds the segments whose content was written under another name, and describes each. Early tsctl
 * releases did not record the file name in the header. Such a segment is recognized as a copy if
 * its header equals an earlier one, or if its `previous` file does not sort before it.
 */
function findMisplacedSegments(starts: Inventory['starts']): Map<string, string> {
  const misplaced = new Map<string, string>()
  const namesByStart = new Map<string, string>()
  for (const [name, start] of starts) {
    const { file, previous } = start.header
    const key = JSON.stringify(start)
    const original = file ?? namesByStart.get(key) ?? name
    if (original !== name) misplaced.set(name, `is a copy of ${original}`)
    else if (previous && previous.file >= name) misplaced.set(name, 'is a copy of a later file')
    else namesByStart.set(key, name)
  }
  return misplaced
}

/**
 * The number of segment headers that are read concurrently. Reading them one by one would be slow,
 * because an S3 round trip takes as long as reading 1 MB.
 */
const headerReadConcurrency = 32
/** The number of bytes that are read to get a header frame, which is smaller than this. */
const headerReadBytes = 4096

async function readSegmentStarts(
  files: readonly StoredFile[],
  readStart: (name: string) => Promise<SegmentStart | undefined>,
): Promise<Map<string, SegmentStart>> {
  const starts = new Map<string, SegmentStart>()
  for (let index = 0; index < files.length; index += headerReadConcurrency) {
    const reads = files
      .slice(index, index + headerReadConcurrency)
      .map(async ({ name }) => ({ name, start: await readStart(name) }))
    for (const { name, start } of await Promise.all(reads)) if (start) starts.set(name, start)
  }
  return starts
}

/** Returns undefined if the header is incomplete or damaged. Throws NewerFormatError. */
export async function readSegmentStart(
  store: Store,
  name: string,
): Promise<SegmentStart | undefined> {
  await using handle = await store.open(name)
  const options = { end: await handle.size(), chunkSize: headerReadBytes }
  try {
    for await (const { bytes, frames } of readFrameChunksUntilInvalid(handle, options)) {
      const [first] = frames
      if (first?.kind !== frameKind.header) break
      const content = bytes.subarray(first.from, first.to)
      return { header: decodeSegmentHeader(content, `${store.name}/${name}`), time: first.time }
    }
  } catch (error) {
    if (!(error instanceof CorruptionError || isUnreadableError(error))) throw error
  }
  return undefined
}

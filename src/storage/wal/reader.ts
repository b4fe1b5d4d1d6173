// This module replays the records of a write-ahead log (WAL) to recover its metadata, its hard
// state and its entries.
//
// An entry replaces the existing entry with the same index and all later ones, because a new leader
// may overwrite uncommitted entries. Apart from that, indexes must be contiguous.
//
// The checksums do not cover a record's type. A record that is read as the wrong type shows up as a
// hard state or term that moves backward, or as an entry that replaces a committed one. All of
// these are treated as corruption.
import { Entry, HardState } from '../../protocol/etcd/gen/raft.js'
import { Metadata, SnapshotRecord } from '../../protocol/etcd/gen/wal.js'
import { CorruptionError } from '../errors.js'
import { type LogRecord, RecordType, type SnapshotPosition, type WalMetadata } from './record.js'
import { type SegmentEnd, scanSegment } from './scan.js'
import { listSegments, type Segment, type WalOptions } from './segment.js'

export type { SnapshotPosition, WalMetadata } from './record.js'
export type { WalOptions } from './segment.js'

type EntryFilter = (entry: Entry) => boolean

/** The contents of a WAL up to its last valid record. */
export interface WalContents {
  metadata: WalMetadata
  hardState: HardState
  /** The contiguous entries after the requested snapshot. */
  entries: Entry[]
  /** All snapshot records that were read, in file order. */
  snapshots: SnapshotPosition[]
  /** The index of the last entry in the log, or the snapshot's index if that is higher. */
  lastIndex: number
  /** All segments in the directory, oldest first. */
  segments: Segment[]
  lastSegment: Segment
  /** Where and how the valid records of the last segment end. */
  end: SegmentEnd
}

/**
 * Returns the positions of all snapshot records whose entry is known to be committed, in ascending
 * order. It reads the whole WAL and verifies every checksum, but it tolerates a torn write at the
 * end.
 */
export async function readWalSnapshots(
  dir: string,
  options: WalOptions,
): Promise<SnapshotPosition[]> {
  const content = await readWal(dir, undefined, options)
  const { commit } = content.hardState
  return content.snapshots
    .filter(({ index }) => index <= commit)
    .sort((a, b) => a.index - b.index || a.term - b.term)
}

/**
 * Reads the WAL after the snapshot `from`. If `from` is undefined, it verifies all remaining
 * segments and returns no entries. The entries that `keepsData` rejects are returned without their
 * data, so that a large log does not have to fit in memory.
 */
export async function readWal(
  dir: string,
  from: SnapshotPosition | undefined,
  options: WalOptions & { keepsData?: EntryFilter },
): Promise<WalContents> {
  const segments = await listSegments(dir, options)
  const replayer = new WalReplayer(from, options.keepsData)
  let end: SegmentEnd = { offset: 0, torn: undefined, crc: 0 }
  let last: Segment | undefined
  for (const segment of segmentsFrom(dir, segments, from)) {
    const file = `${dir}/${segment.name}`
    const isLast = segment === segments.at(-1)
    const handle = await options.files.open(file, 'read')
    try {
      end = await scanSegment({ handle, file, isLast }, end.crc, (record, offset) => {
        replayer.applyRecord(record, { file, offset })
      })
    } finally {
      await handle.close()
    }
    last = segment
  }
  if (last === undefined) throw missingSegmentError(dir, 'no segment', 'a log')
  const endLocation = { file: `${dir}/${last.name}`, offset: end.offset }
  return {
    ...replayer.finish(endLocation, end.torn !== undefined),
    segments,
    lastSegment: last,
    end,
  }
}

/**
 * Returns the segments that are needed to read from entry `from.index + 1`, and checks that their
 * sequence numbers are contiguous.
 */
function segmentsFrom(
  dir: string,
  allSegments: readonly Segment[],
  from: SnapshotPosition | undefined,
) {
  const start =
    from === undefined ? 0 : allSegments.findLastIndex(({ firstIndex }) => firstIndex <= from.index)
  if (start < 0) {
    const first = allSegments[0]?.name ?? 'no segment'
    throw missingSegmentError(dir, first, `a segment that holds entry ${(from?.index ?? 0) + 1}`)
  }
  const segments = allSegments.slice(start)
  segments.forEach((segment, position) => {
    const expected = (segments[0]?.sequence ?? 0) + position
    if (segment.sequence === expected) return
    throw missingSegmentError(
      `${dir}/${segment.name}`,
      `sequence ${segment.sequence}`,
      `${expected}`,
    )
  })
  return segments
}

/** A position in a WAL segment file. */
interface RecordLocation {
  file: string
  offset: number
}

/** Accumulates the contents of a WAL from its records, which must be applied in file order. */
class WalReplayer {
  readonly #startSnapshot: SnapshotPosition | undefined
  readonly #keepsData: EntryFilter | undefined
  readonly #entries: Entry[] = []
  readonly #snapshots: SnapshotPosition[] = []
  #metadata: { data: Buffer; value: WalMetadata } | undefined
  #hardState: HardState = { term: 0, vote: 0n, commit: 0 }
  /** The term of the entry at the snapshot's index, according to the records read so far. */
  #termAtSnapshot: number | undefined
  /** The index of the last entry read, including entries that are not retained. */
  #lastIndex = 0

  constructor(from: SnapshotPosition | undefined, keepsData: EntryFilter | undefined) {
    this.#keepsData = keepsData
    this.#startSnapshot = from
  }

  applyRecord(record: LogRecord, location: RecordLocation): void {
    const { data } = record
    switch (record.type) {
      case RecordType.metadata:
        this.#applyMetadata(data, location)
        break
      case RecordType.entry:
        this.#applyEntry(
          decodeOrThrow(() => Entry.decode(data), 'an entry', location),
          location,
        )
        break
      case RecordType.state:
        this.#applyState(
          decodeOrThrow(() => HardState.decode(data), 'a state', location),
          location,
        )
        break
      case RecordType.snapshot:
        this.#applySnapshot(
          decodeOrThrow(() => SnapshotRecord.decode(data), 'a snapshot', location),
          location,
        )
        break
      default:
        throw corruptionError(location, `record of type ${record.type}`, 'type 1 to 5')
    }
  }

  #applyMetadata(data: Buffer, location: RecordLocation): void {
    const { NodeID, ClusterID } = decodeOrThrow(() => Metadata.decode(data), 'metadata', location)
    if (this.#metadata !== undefined && !this.#metadata.data.equals(data)) {
      throw corruptionError(
        location,
        data.toString('hex'),
        `metadata ${this.#metadata.data.toString('hex')}`,
      )
    }
    this.#metadata = { data, value: { nodeId: NodeID, clusterId: ClusterID } }
  }

  #applyState(state: HardState, location: RecordLocation): void {
    const { term, commit } = this.#hardState
    if (state.term < term) throw corruptionError(location, `term ${state.term}`, `at least ${term}`)
    if (state.commit < commit)
      throw corruptionError(location, `commit ${state.commit}`, `at least ${commit}`)
    this.#hardState = state
  }

  #applyEntry(entry: Entry, location: RecordLocation): void {
    const { commit } = this.#hardState
    if (entry.Index <= commit && commit <= this.#lastIndex) {
      throw corruptionError(
        location,
        `entry ${entry.Index}`,
        `one after ${commit}, which was committed`,
      )
    }
    this.#lastIndex = entry.Index
    if (this.#startSnapshot === undefined) return
    const position = entry.Index - this.#startSnapshot.index - 1
    if (position < 0) {
      // An entry at or before the snapshot's index overwrites all later entries, so discard those
      // collected so far.
      this.#entries.length = 0
      this.#termAtSnapshot = position === -1 ? entry.Term : undefined
      return
    }
    if (position > this.#entries.length) {
      const next = this.#startSnapshot.index + 1 + this.#entries.length
      throw corruptionError(location, `entry ${entry.Index}`, `entry ${next} or one before it`)
    }
    const previousTerm = this.#entries[position - 1]?.Term ?? this.#termAtSnapshot ?? 0
    if (entry.Term < previousTerm)
      throw corruptionError(location, `term ${entry.Term}`, `at least ${previousTerm}`)
    this.#entries.length = position
    this.#entries.push(this.#reduce(entry))
  }

  #reduce(entry: Entry): Entry {
    if (this.#keepsData === undefined || entry.Data === undefined) return entry
    // `Data` is a view of a whole read buffer, which a copy lets the garbage collector free.
    return { ...entry, Data: this.#keepsData(entry) ? Buffer.from(entry.Data) : undefined }
  }

  #applySnapshot(
    { index, term, conf_state: confState }: SnapshotRecord,
    location: RecordLocation,
  ): void {
    this.#snapshots.push({ index, term, confState })
    if (this.#startSnapshot?.index !== index) return
    if (this.#startSnapshot.term !== term) {
      throw corruptionError(
        location,
        `snapshot ${index} of term ${term}`,
        `term ${this.#startSnapshot.term}`,
      )
    }
    // If the log does not match the snapshot, the snapshot came from a leader and replaced the
    // whole log.
    if (this.#termAtSnapshot !== term) {
      this.#entries.length = 0
      this.#lastIndex = index
    }
    this.#termAtSnapshot = term
  }

  /**
   * Checks that the log is complete and returns its contents. `isTorn` means that a partially
   * written record follows `end`. It affects only the error message, because that record may be the
   * missing entry.
   */
  finish(
    end: RecordLocation,
    isTorn: boolean,
  ): Omit<WalContents, 'segments' | 'lastSegment' | 'end'> {
    if (this.#metadata === undefined) throw corruptionError(end, 'the end', 'metadata')
    const from = this.#startSnapshot
    if (from !== undefined && !this.#snapshots.some((snapshot) => snapshot.index === from.index)) {
      throw corruptionError(end, 'the end', `a record of snapshot ${from.index}`)
    }
    const { commit } = this.#hardState
    const last = Math.max(from?.index ?? 0, this.#lastIndex)
    if (from !== undefined && commit > last) {
      const found = isTorn ? `a torn record after entry ${last}` : `the end after entry ${last}`
      throw corruptionError(end, found, `entry ${commit}, which was committed`)
    }
    return {
      metadata: this.#metadata.value,
      hardState: this.#hardState,
      entries: this.#entries,
      snapshots: this.#snapshots,
      lastIndex: last,
    }
  }
}

function decodeOrThrow<T>(decode: () => T, description: string, location: RecordLocation): T {
  try {
    return decode()
  } catch (cause) {
    throw new CorruptionError(
      'wal',
      { ...location, expected: description, found: 'invalid data' },
      cause,
    )
  }
}

function corruptionError(
  location: RecordLocation,
  found: string,
  expected: string,
): CorruptionError {
  return new CorruptionError('wal', { ...location, expected, found })
}

function missingSegmentError(file: string, found: string, expected: string): CorruptionError {
  return new CorruptionError('wal', { file, offset: 0, expected, found })
}

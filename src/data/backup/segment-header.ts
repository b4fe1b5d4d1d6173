// begin.ts: what a file of changes says about itself in its first frame: which history it is of,
// where it goes on, how much of the file before it counts, and which snapshots are finished. So a
// file tells of those before it, never of itself: whatever was written when a process was killed
// is told by the next one.
import { CorruptionError } from '../../storage/errors.js'

export interface SegmentHeader {
  /** Made up when the follower met this history of this cluster for the first time. */
  readonly history: string
  /** ID of the cluster, in hexadecimal. */
  readonly cluster: string
  /** The first change in the file has the next revision. */
  readonly after: number
  /** Absent in the first file of all. */
  readonly previous?: SegmentExtent
  /** Of this history, finished since the file before this one was begun. */
  readonly snapshot?: SnapshotInfo
  /** What was heard last of this history. */
  readonly sample?: RevisionSample
  /**
   * Position in the log of the cluster, less its revision. It never falls, unless the cluster was
   * made anew from a snapshot.
   */
  readonly appliedIndexOffset?: number
}

export interface SegmentExtent {
  readonly file: string
  /** Bytes that count. */
  readonly size: number
  /**
   * Its last revision. Where the new file goes on after a later one, the changes between them are
   * lost: they were compacted while nobody listened.
   */
  readonly lastRevision: number
}

export interface SnapshotInfo {
  readonly file: string
  readonly size: number
  readonly revision: number
  /** Everything since then is in it; -1: everything. */
  readonly compacted: number
  /** When it was finished. */
  readonly time: number
  readonly auth: AuthState
}

/** What a cluster says about its users and roles as a whole. */
export interface AuthState {
  readonly isEnabled: boolean
  readonly revision: number
}

/** A reading that was asked for at this time was of that revision. */
export interface RevisionSample {
  readonly time: number
  readonly revision: number
  /** Of the last compaction by then; -1: there was none. */
  readonly compacted: number
}

/** Raised when older readers would get something wrong. */
const format = 1

/** Persisted format: the JSON in the first frame of a `.changes` file. */
interface StoredSegmentHeader {
  readonly format: number
  readonly history: string
  readonly cluster: string
  readonly after: number
  readonly slack?: number | undefined
  readonly heard?: StoredRevisionSample | undefined
  readonly snapshot?: StoredSnapshotInfo | undefined
  readonly previous?: StoredPreviousSegment | undefined
}

/** Persisted format: the field `heard` of StoredSegmentHeader. */
interface StoredRevisionSample {
  readonly time: number
  readonly revision: number
  readonly compacted: number
}

/** Persisted format: the field `snapshot` of StoredSegmentHeader. */
interface StoredSnapshotInfo {
  readonly file: string
  readonly size: number
  readonly time: number
  readonly revision: number
  readonly compacted: number
  readonly auth: StoredAuthState
}

/** Persisted format: the field `auth` of StoredSnapshotInfo. */
interface StoredAuthState {
  readonly isEnabled: boolean
  readonly revision: number
}

/** Persisted format: the field `previous` of StoredSegmentHeader. */
interface StoredPreviousSegment {
  readonly file: string
  readonly size: number
  readonly last: number
}

export const encodeSegmentHeader = (header: SegmentHeader): Buffer =>
  Buffer.from(JSON.stringify(toStored(header)))

function toStored(header: SegmentHeader): StoredSegmentHeader {
  const { sample, snapshot, previous } = header
  return {
    format,
    history: header.history,
    cluster: header.cluster,
    after: header.after,
    slack: header.appliedIndexOffset,
    heard: sample && { time: sample.time, revision: sample.revision, compacted: sample.compacted },
    snapshot: snapshot && {
      file: snapshot.file,
      size: snapshot.size,
      time: snapshot.time,
      revision: snapshot.revision,
      compacted: snapshot.compacted,
      auth: { isEnabled: snapshot.auth.isEnabled, revision: snapshot.auth.revision },
    },
    previous: previous && { file: previous.file, size: previous.size, last: previous.lastRevision },
  }
}

function fromStored(stored: StoredSegmentHeader): SegmentHeader {
  // Optional fields are assigned, not spread, so that the compiler checks their names.
  const header: { -readonly [Name in keyof SegmentHeader]: SegmentHeader[Name] } = {
    history: stored.history,
    cluster: stored.cluster,
    after: stored.after,
  }
  const { slack, heard, snapshot, previous } = stored
  if (slack !== undefined) header.appliedIndexOffset = slack
  if (heard) {
    header.sample = { time: heard.time, revision: heard.revision, compacted: heard.compacted }
  }
  if (snapshot) {
    header.snapshot = {
      file: snapshot.file,
      size: snapshot.size,
      time: snapshot.time,
      revision: snapshot.revision,
      compacted: snapshot.compacted,
      auth: { isEnabled: snapshot.auth.isEnabled, revision: snapshot.auth.revision },
    }
  }
  if (previous)
    header.previous = { file: previous.file, size: previous.size, lastRevision: previous.last }
  return header
}

/** A file of a later format. */
export class NewerFormatError extends Error {
  override readonly name = 'NewerFormatError'
}

export function decodeSegmentHeader(content: Buffer, file: string): SegmentHeader {
  const parsed: unknown = JSON.parse(content.toString())
  const fields = isObject(parsed) ? parsed : {}
  if (typeof fields.format === 'number' && fields.format > format) {
    throw new NewerFormatError(
      `${file} has format ${fields.format}: it was written by a newer tsctl, which has to read it`,
    )
  }
  if (fields.format === format && isStoredHeader(fields)) return fromStored(fields)
  const expected = 'the beginning of a file of changes'
  throw new CorruptionError('backup', { file, offset: 0, expected, found: 'something else' })
}

type Fields = Readonly<Record<string, unknown>>

const isObject = (value: unknown): value is Fields => typeof value === 'object' && value !== null

/** The checksum says that the text is as it was written; this, that one of ours wrote it. */
const isStoredHeader = (fields: Fields): fields is Fields & StoredSegmentHeader =>
  typeof fields.history === 'string' &&
  typeof fields.cluster === 'string' &&
  Number.isSafeInteger(fields.after)

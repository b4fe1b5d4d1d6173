// This module encodes and decodes the header of a segment (a `.changes` file of a continuous
// backup). The header records the cluster and the history (sequence of revisions) that the segment
// belongs to, the revision after which it starts, how much of the previous segment is valid, and
// which snapshot has been completed. A header is written first and never updated, so it cannot
// describe the contents of its own segment. The valid size of a segment is therefore recorded in
// the header of the next one.
//
// Files thus need not be renamed or truncated, which a bucket cannot do. The cost is that a reader
// opens every file.
import { OperatingError } from '../../../platform/operating-error.js'
import { CorruptionError } from '../../../storage/errors.js'

/** The first frame of a segment, which links the segment to the earlier files of the backup. */
export interface SegmentHeader {
  /** The name under which the segment was written. Early tsctl releases did not record it. */
  readonly file?: string
  /**
   * The ID of the history (one unbroken sequence of revisions; restoring a cluster starts a new
   * one). The backup agent generates it at random when it first encounters the history.
   */
  readonly history: string
  /** The cluster ID, in hexadecimal. */
  readonly clusterId: string
  /** The revision after which the segment starts: its first change has the next revision. */
  readonly after: number
  /** The valid extent of the previous segment. It is absent in the first segment of a backup. */
  readonly previous?: SegmentExtent
  /** A snapshot of this history that was completed since the previous segment was started. */
  readonly snapshot?: SnapshotInfo
  /** The latest revision sample of this history. */
  readonly sample?: RevisionSample
  /**
   * The cluster's applied Raft index minus its revision. It never decreases unless the cluster was
   * restored from a snapshot.
   */
  readonly appliedIndexOffset?: number
  /** The number of the history, counted from 1. Early tsctl releases did not record it. */
  readonly historyNumber?: number
  /** The highest revision of all earlier histories, including pruned ones. */
  readonly earlierRevision?: number
  /**
   * The jump of the agent's clock just before this segment was started. It is negative if the clock
   * was set back.
   */
  readonly clockJumpMs?: number
  /**
   * Set if the agent has been running since the previous segment, and so has seen every jump of its
   * clock. Early tsctl releases did not record it.
   */
  readonly isSameAgent?: boolean
  /** The agent's interval between uploads, if it writes to a bucket. */
  readonly uploadIntervalMs?: number
  /**
   * Set if the agent resumed while `sample` was ahead of the stored data: the revision up to which
   * the history is known to be unbroken. Earlier samples of higher revisions are void, because a
   * restore may have given those revisions to other changes.
   */
  readonly verifiedRevision?: number
  /**
   * Set in the first segment of a history that began because the previous one was too damaged to be
   * compared with the cluster.
   */
  readonly isAfterDamage?: boolean
}

/** The part of a segment that is valid. Any bytes beyond it are ignored. */
export interface SegmentExtent {
  readonly file: string
  /** The number of valid bytes. */
  readonly size: number
  /**
   * The last complete revision. If the next segment starts after a later revision, the changes in
   * between are lost: they were compacted while no backup agent was watching.
   */
  readonly lastRevision: number
  /**
   * The highest revision known to have been in the data after the valid bytes, or 0 if none is
   * known. The field is present only if that data is damaged.
   */
  readonly lostRevision?: number
}

/** Describes a completed snapshot file of the backup. */
export interface SnapshotInfo {
  readonly file: string
  readonly size: number
  readonly revision: number
  /**
   * The snapshot's compaction revision, or -1 if it was never compacted. The snapshot contains
   * every revision from that one on.
   */
  readonly compactRevision: number
  /** The time at which the snapshot was completed, in milliseconds since the Unix epoch. */
  readonly time: number
  readonly auth: AuthState
  /**
   * Set if authentication is enabled in this snapshot and not in the previous one: the last time at
   * which the agent saw it disabled, if it did.
   */
  readonly authDisabledAt?: number
  /** The SHA-256 at the end of the file, in hexadecimal. Early tsctl releases did not record it. */
  readonly digest?: string
}

/**
 * Whether authentication is enabled, and the auth revision, which increases when users or roles
 * change.
 */
export interface AuthState {
  readonly isEnabled: boolean
  readonly revision: number
  /** The result of `digestOfAccess`. Early tsctl releases did not record it. */
  readonly digest?: string
}

/**
 * The cluster's revision as returned by a read that was sent at `time` (milliseconds since the Unix
 * epoch).
 */
export interface RevisionSample {
  readonly time: number
  readonly revision: number
  /** The revision of the last compaction at that time, or -1 if there was none. */
  readonly compactRevision: number
}

/** The format version. Increase it for any change that older readers would misinterpret. */
const format = 1

/**
 * Persisted format: the JSON in the first frame of a `.changes` file. `slack` stores
 * `appliedIndexOffset`, and `heard` stores `sample`.
 */
interface StoredSegmentHeader {
  readonly format: number
  readonly history: string
  readonly cluster: string
  readonly after: number
  readonly slack?: number | undefined
  readonly heard?: StoredRevisionSample | undefined
  readonly snapshot?: StoredSnapshotInfo | undefined
  readonly previous?: StoredPreviousSegment | undefined
  readonly historyNumber?: number | undefined
  readonly earlierRevision?: number | undefined
  readonly clockJumpMs?: number | undefined
  readonly uploadIntervalMs?: number | undefined
  readonly file?: string | undefined
  readonly verifiedRevision?: number | undefined
  readonly isAfterDamage?: boolean | undefined
  readonly isSameAgent?: boolean | undefined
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
  readonly authDisabledAt?: number | undefined
  readonly digest?: string | undefined
}

/** Persisted format: the field `auth` of StoredSnapshotInfo. */
interface StoredAuthState {
  readonly isEnabled: boolean
  readonly revision: number
  readonly digest?: string | undefined
}

/** Persisted format: the field `previous` of StoredSegmentHeader. */
interface StoredPreviousSegment {
  readonly file: string
  readonly size: number
  readonly last: number
  readonly lost?: number | undefined
}

export const encodeSegmentHeader = (header: SegmentHeader): Buffer =>
  Buffer.from(JSON.stringify(toStored(header)))

function toStored(header: SegmentHeader): StoredSegmentHeader {
  const { sample, snapshot, previous } = header
  return {
    format,
    history: header.history,
    cluster: header.clusterId,
    after: header.after,
    slack: header.appliedIndexOffset,
    heard: sample && {
      time: sample.time,
      revision: sample.revision,
      compacted: sample.compactRevision,
    },
    snapshot: snapshot && {
      file: snapshot.file,
      size: snapshot.size,
      time: snapshot.time,
      revision: snapshot.revision,
      compacted: snapshot.compactRevision,
      auth: copyAuthState(snapshot.auth),
      authDisabledAt: snapshot.authDisabledAt,
      digest: snapshot.digest,
    },
    previous: previous && {
      file: previous.file,
      size: previous.size,
      last: previous.lastRevision,
      lost: previous.lostRevision,
    },
    historyNumber: header.historyNumber,
    earlierRevision: header.earlierRevision,
    clockJumpMs: header.clockJumpMs,
    uploadIntervalMs: header.uploadIntervalMs,
    file: header.file,
    verifiedRevision: header.verifiedRevision,
    isAfterDamage: header.isAfterDamage,
    isSameAgent: header.isSameAgent,
  }
}

/** `AuthState` and `StoredAuthState` have the same fields, so this converts in both directions. */
const copyAuthState = ({ isEnabled, revision, digest }: StoredAuthState): AuthState => ({
  isEnabled,
  revision,
  ...(digest !== undefined && { digest }),
})

function fromStored(stored: StoredSegmentHeader): SegmentHeader {
  // Optional fields are assigned, not spread, so that the compiler checks their names.
  const header: { -readonly [Name in keyof SegmentHeader]: SegmentHeader[Name] } = {
    history: stored.history,
    clusterId: stored.cluster,
    after: stored.after,
  }
  const { slack, heard, snapshot, previous } = stored
  if (slack !== undefined) header.appliedIndexOffset = slack
  if (heard) {
    header.sample = { time: heard.time, revision: heard.revision, compactRevision: heard.compacted }
  }
  if (snapshot) {
    header.snapshot = {
      file: snapshot.file,
      size: snapshot.size,
      time: snapshot.time,
      revision: snapshot.revision,
      compactRevision: snapshot.compacted,
      auth: copyAuthState(snapshot.auth),
      ...(snapshot.authDisabledAt !== undefined && { authDisabledAt: snapshot.authDisabledAt }),
      ...(snapshot.digest !== undefined && { digest: snapshot.digest }),
    }
  }
  if (previous) {
    const extent = { file: previous.file, size: previous.size, lastRevision: previous.last }
    const { lost } = previous
    header.previous = lost === undefined ? extent : { ...extent, lostRevision: lost }
  }
  if (stored.historyNumber !== undefined) header.historyNumber = stored.historyNumber
  if (stored.earlierRevision !== undefined) header.earlierRevision = stored.earlierRevision
  if (stored.clockJumpMs !== undefined) header.clockJumpMs = stored.clockJumpMs
  if (stored.uploadIntervalMs !== undefined) header.uploadIntervalMs = stored.uploadIntervalMs
  if (stored.file !== undefined) header.file = stored.file
  if (stored.verifiedRevision !== undefined) header.verifiedRevision = stored.verifiedRevision
  if (stored.isAfterDamage !== undefined) header.isAfterDamage = stored.isAfterDamage
  if (stored.isSameAgent !== undefined) header.isSameAgent = stored.isSameAgent
  return header
}

/** Thrown when a file was written in a newer format than this version of tsctl can read. */
export class NewerFormatError extends OperatingError {
  readonly code = 'newerFormat'
}

/**
 * Parses a header; `file` is used in error messages. Throws NewerFormatError or CorruptionError.
 */
export function decodeSegmentHeader(content: Buffer, file: string): SegmentHeader {
  const parsed: unknown = JSON.parse(content.toString())
  const fields = isObject(parsed) ? parsed : {}
  if (typeof fields.format === 'number' && fields.format > format) {
    const advice = 'it was written by a newer tsctl; upgrade tsctl to read it'
    throw new NewerFormatError(`${file} has format ${fields.format}: ${advice}`)
  }
  if (fields.format === format && isStoredHeader(fields)) return fromStored(fields)
  const expected = 'a segment header'
  throw new CorruptionError('backup', { file, offset: 0, expected, found: 'invalid data' })
}

type Fields = Readonly<Record<string, unknown>>

const isObject = (value: unknown): value is Fields => typeof value === 'object' && value !== null

/**
 * The frame's checksum already verifies that the JSON is intact, so this only checks that it is a
 * segment header.
 */
const isStoredHeader = (fields: Fields): fields is Fields & StoredSegmentHeader =>
  typeof fields.history === 'string' &&
  typeof fields.cluster === 'string' &&
  Number.isSafeInteger(fields.after)

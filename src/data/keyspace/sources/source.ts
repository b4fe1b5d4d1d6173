// A `Source` is a read-only view of a set of keys, wherever they are stored. The commands that
// browse, compare and copy keys read from a source without knowing its kind:
//
//     ClusterSource     a cluster, at its current or an older revision
//     SnapshotSource    a snapshot file or the data directory of a stopped member
//     BackupSource      a continuous backup at any moment that it covers
//     ExportSource      a file or directory written by `export`
//
// A source returns everything at one revision, so concurrent writes never appear halfway through a
// listing. Memory use does not grow with the number of keys, because key-values arrive in batches.
// The key-values of a batch share a buffer, so a caller that keeps a key-value for long must copy
// it.

import type { Connection } from '../../../connection/connection.js'
import { OperatingError } from '../../../platform/operating-error.js'
import type { KeyRange } from '../../../protocol/etcd/key-range.js'
import type { Change, KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import type { KeyUsage } from '../../snapshot/keys/key-reader.js'
import type { ChangeFilter } from '../../snapshot/keys/record.js'

export type { KeyUsage } from '../../snapshot/keys/key-reader.js'

/**
 * What to read for each key besides its name, revisions and version: nothing ('keys'), the value
 * size and the lease ('sizes'), or the value as well ('values'). A source that is a file can report
 * the sizes without reading the values.
 */
export type ReadDetail = 'keys' | 'sizes' | 'values'

export interface ReadOptions {
  /** The default is 'keys'. */
  detail?: ReadDetail
  /**
   * A filter: key-values for which it returns false are skipped, which saves allocating an object
   * for each. When the filter returns false, the `kv` object is reused for the next key-value, so
   * the filter must not keep it.
   */
  isWanted?: (kv: KeyValueView) => boolean
  /**
   * The maximum number of key-values to read before the first batch is yielded. A caller that may
   * stop early sets it to the number that it certainly needs.
   */
  firstBatchMax?: number
}

export interface LookupOptions {
  /** If true, only the revisions are needed, not the values. */
  keysOnly?: boolean
}

/**
 * The results of a lookup, in the order of the requested keys. An entry is undefined if its key
 * does not exist.
 */
export type LookupResults = readonly (KeyValueView | undefined)[]

/** The first keys of a range, and whether more follow. */
export interface FirstKeys {
  readonly keys: readonly Buffer[]
  readonly hasMore: boolean
  /** The number of keys in the whole range, if it is known. */
  readonly count?: number
}

/**
 * A key prefix that is treated as a directory: `/app` covers the key `/app` and all keys below
 * `/app/`, but not `/application`.
 */
export interface KeyDirectory {
  /** The prefix as the user typed it. An empty prefix means all keys. */
  readonly prefix: Buffer
  /** The separator between path segments, at least one byte long. */
  readonly separator: Buffer
  /** Whether the directory has every key that starts with `prefix`, so no separator is added. */
  readonly isExact?: boolean
}

export interface Source {
  /** The name used in messages, such as `backup.db` or `http://10.0.0.7:2379`. */
  readonly name: string
  /**
   * Identifies the history that the revisions belong to. If two sources have the same timeline, a
   * key with the same `modRevision` in both has the same value, which then need not be read.
   */
  readonly timeline: object | string
  /**
   * Set only for an export: the directory that was exported. The key-values of an export have no
   * revisions.
   */
  readonly directory?: KeyDirectory
  /** False for any other input of `import`, which also has a `directory`. */
  readonly isExport?: boolean
  /** Only for a backup that is not read in its newest history: the number of the history. */
  readonly earlierHistory?: number | undefined
  /** Sentences that tell the user which state was opened, where the argument leaves that open. */
  readonly notices?: readonly string[]
  /** Whether the source is a crashed member whose last writes were left out. */
  readonly mayLackWrites?: boolean
  /** Returns the revision at which everything is read, or 0 if the source has no revisions. */
  revision(): Promise<number>
  /**
   * Returns the oldest revision at which the same store can be read. Absent if there is only one
   * revision. A cluster finds it by reading `key`, so the user must be allowed to read that key.
   */
  oldestRevision?(key?: Buffer): Promise<number>
  /** Yields the key-values of `range` in key order. */
  keyValues(range: KeyRange, options?: ReadOptions): AsyncIterable<readonly KeyValueView[]>
  /**
   * Like `keyValues`, but reuses one object, so each key-value is valid only until the next. Absent
   * if that would save nothing.
   */
  transientKeyValues?(range: KeyRange, options?: ReadOptions): AsyncIterable<Iterable<KeyValueView>>
  /** Returns up to `max` first keys of each range, in one call. Only clusters implement it. */
  firstKeys?(ranges: readonly KeyRange[], max: number): Promise<readonly FirstKeys[]>
  /**
   * Yields every retained change to the keys of `range`, oldest first, up to the source's revision.
   * A key that was last written before the oldest retained revision appears as a put at its mod
   * revision. An export has no history and throws SourceError.
   */
  changes(range: KeyRange): AsyncIterable<readonly Change[]>
  /**
   * Returns the past of the source, in which `findDeletedKeys` searches. Absent for an export.
   * `ranges` are the keys that will be read, because the user may not be allowed to read others.
   */
  recordedHistory?(ranges: readonly KeyRange[]): Promise<RecordedHistory>
  /** Only for a backup: returns sentences that name the changes which `changes` leaves out. */
  describeMissingChanges?(): readonly string[]
  /**
   * Set for a backup that the user may not have meant, such as that of another cluster or of an
   * emptied one: the error with which every write of its keys fails.
   */
  readonly writeRefusal?: SourceError | AmbiguousSourceError | undefined
  /** Only for a backup: returns whether the cluster continues the history that is read. */
  isBackupOf?(connection: Connection): Promise<boolean>
  /** Returns whether a running cluster has compacted the revision of this source. */
  isCompacted?(): Promise<boolean>
  /** Whether changes come with their times, as far as a backup has recorded them. */
  readonly hasChangeTimes?: boolean
  /**
   * Yields the space used by each key of `range`, in key order. A snapshot or backup also reports
   * the space used by old revisions.
   */
  usage(range: KeyRange): AsyncIterable<readonly KeyUsage[]>
  /**
   * Returns the key-values of `keys`, with their values, in the same order. An entry is undefined
   * if its key does not exist.
   */
  get(keys: readonly Buffer[]): Promise<(KeyValueView | undefined)[]>
  /** Like `get`, but for any number of keys, in batches. Call it through `lookUpKeys`. */
  getInBatches?(keys: readonly Buffer[], options?: LookupOptions): AsyncIterable<LookupResults>
  /**
   * Returns, sorted, the keys that changed between this source and `other`. The list includes every
   * changed key of `range`, but may include others. Returns undefined if they cannot be determined,
   * or if comparing all keys is cheaper.
   */
  findChangedKeys?(range: KeyRange, other: ComparableSource): Promise<Latin1Keys | undefined>
  /**
   * Only for a backup: yields the changes after the source's revision, up to `to`. Returns
   * undefined if the backup lacks some of them.
   */
  changesUntil?(range: KeyRange, to: number): AsyncIterable<readonly Change[]> | undefined
  /**
   * Set only for a running cluster. When a backup is compared with this source, the backup uses
   * `liveCluster` to check that it was made from the same cluster.
   */
  readonly liveCluster?: LiveCluster
  /**
   * Returns the TTL in seconds that `lease` was granted with, or undefined if the lease no longer
   * exists.
   */
  ttlOf(lease: bigint): Promise<number | undefined>
  /** Returns the number of keys in each range. */
  countKeys(ranges: readonly KeyRange[]): Promise<number[]>
  /**
   * Only for a snapshot file: throws SourceError if its digest is wrong. Reading a value does this
   * too, so only a caller that writes something before its first value needs to call it.
   */
  checkDigest?(): Promise<void>
  /** Closes the source's files. Connections are closed by the code that opened them. */
  close(): Promise<void>
}

/**
 * Sorted keys as latin1 strings, one character per byte. As Buffers they would take several times
 * the memory.
 */
export type Latin1Keys = readonly string[]

/** The part of `Source` that a comparison needs from each side. */
export type ComparableSource = Pick<
  Source,
  'timeline' | 'keyValues' | 'get' | 'findChangedKeys' | 'liveCluster'
>

export interface LiveCluster extends Pick<Source, 'revision' | 'countKeys'> {
  readonly connection: Connection
}

/** The keys at one revision. */
export type PastState = Pick<Source, 'keyValues' | 'get' | 'getInBatches' | 'liveCluster' | 'close'>

/** The revisions from `after` (exclusive) to `to` (inclusive). It is empty if both are equal. */
export interface ChangeSpan {
  readonly after: number
  readonly to: number
}

export interface RecordedSpan extends ChangeSpan {
  /**
   * Yields the changes to `range` in a part of the span that is not empty, oldest first. Changes
   * that `mayMatter` rejects may be left out.
   */
  changes(
    range: KeyRange,
    part: ChangeSpan,
    mayMatter: ChangeFilter,
  ): AsyncIterable<readonly Change[]>
  /** Opens the state at a revision from `after` to `to`. The caller closes it. */
  openState(revision: number): Promise<PastState>
  /** Returns the granted TTL in seconds of a lease that existed in the span, if it is known. */
  ttlOf(lease: bigint): Promise<number | undefined>
}

/** The revision that a store had at a time. */
export interface RevisionAtTime {
  /** Set if the time precedes the first one that is recorded, to which it then resolves. */
  readonly isTooEarly?: true
  /** The time in milliseconds since the Unix epoch. */
  readonly time: number
  readonly revision: number
  /** Says why the revision is not exact, if it is not. */
  readonly warning?: string
}

/**
 * What a source knows about its past: spans of revisions in which every change is recorded. Between
 * two spans that do not touch lies a gap, of which only the states at both ends are known:
 *
 *     revision     100 ────────── 180         230 ────────── 260 ────────── 265
 *     span         ├─── backup ────┤    gap    ├─── backup ────┼── cluster ──┤
 */
export interface RecordedHistory {
  /** At least one span, oldest first. The last one ends at the source's revision. */
  readonly spans: readonly RecordedSpan[]
  /** Sentences that name a part of the past that the spans leave out. */
  readonly warnings?: readonly string[]
  /** The first time that was recorded, in milliseconds since the Unix epoch. */
  readonly firstTime?: number | undefined
  /** Looks up a time as the user gave it. Absent if no times are recorded. Throws SourceError. */
  readonly revisionAt?: ((time: string) => Promise<RevisionAtTime>) | undefined
  /**
   * Returns this history without the damaged part of a backup that made a read fail with `error`.
   * Returns undefined if the error has another cause.
   */
  withoutDamage?(error: Error): Promise<RecordedHistory | undefined>
}

/** The source does not exist, is invalid, or does not have the requested revision. */
export class SourceError extends OperatingError {
  override readonly name = 'SourceError'
  readonly code = 'invalidSource'
}

export interface SourceChoice {
  /** The path with a moment, such as `/backup/prod@h1`. */
  readonly name: string
  readonly description: string
}

/** The user has given only `path`, and must name one of the `choices` instead. */
export class AmbiguousSourceError extends OperatingError {
  override readonly name = 'AmbiguousSourceError'
  readonly code = 'ambiguousSource'
  readonly path: string
  readonly choices: readonly SourceChoice[]

  constructor(problem: string, path: string, choices: readonly SourceChoice[]) {
    super(`${problem}; specify ${choices.map(({ name }) => name).join(' or ')}`)
    this.path = path
    this.choices = choices
  }
}

/** Where a time was given: as the moment of a source, or as the flag of that name. */
export type TimeRole = 'source' | 'since' | 'until'

/** The revision at `time` is not known. Each of the `choices` can replace `time`. */
export class UnknownElapsedTimeError extends SourceError {
  readonly time: string
  readonly role: TimeRole
  readonly choices: readonly SourceChoice[]

  constructor(
    message: string,
    details: Pick<UnknownElapsedTimeError, 'time' | 'role' | 'choices'>,
  ) {
    super(message)
    this.time = details.time
    this.role = details.role
    this.choices = details.choices
  }
}

/** Returns the error message for a revision that was compacted. */
export const compactedRevisionMessage = (
  name: string,
  revision: number,
  oldest: number | undefined,
): string => {
  const oldestNote = oldest === undefined ? '' : `; the oldest available revision is ${oldest}`
  return `${name}: revision ${revision} was compacted${oldestNote}`
}

/** Returns the error message for a revision that does not exist yet. */
export const futureRevisionMessage = (name: string, revision: number, newest: number): string =>
  `${name}: revision ${revision} does not exist yet; the newest is ${newest}`

/** Throws if the keys of `source` must not be written to a cluster or a snapshot. */
export function requireIntendedSource({ writeRefusal }: Pick<Source, 'writeRefusal'>): void {
  if (writeRefusal !== undefined) throw writeRefusal
}

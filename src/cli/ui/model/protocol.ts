// This module declares the protocol between a UI and a `SourceSession`: the methods that a UI can
// call, and their results. The web UI calls them over HTTP, and the terminal UI calls them
// directly. Results are ready to render.
//
// A source is a cluster, a file or a backup. A directory is a key prefix that ends with `/`, or
// one that the user's role grants.
//
// Keys are sent as strings. A byte that is not part of valid UTF-8 is encoded as the lone surrogate
// U+DC00 + byte, as in command-line arguments, so every key survives a round trip.
import type { Shell } from '../../command-line/arguments/shell-quote.js'
import type { ClusterMethods } from './cluster/protocol.js'
import type { DeletedList, EditingMethods, WriteResult } from './editing/protocol.js'
import type { Interval, RevisionObservation } from './history/revision-times.js'
import type {
  ChangeCounts,
  ChangeKind,
  Moment,
  Preview,
  ValueComparison,
  ValueDetails,
} from './keys/protocol.js'

export type * from './cluster/protocol.js'
export type * from './editing/protocol.js'
export type * from './keys/protocol.js'

/** The request/response methods, each with its parameters and its result. */
export interface Methods extends ClusterMethods, EditingMethods {
  /** Describes the source, and includes its first rows if `includeRows` is set. */
  start: { params: { includeRows?: boolean }; result: SessionInfo }
  /** Lists the other sources that the UI can switch to. */
  sources: { params: object; result: SourceList }
  /** Returns the revisions that can be viewed, and their times. */
  timeline: { params: object; result: Timeline }
  /** Resolves a moment to its revision and the time at which that revision was written. */
  moment: { params: { at: string }; result: { revision: number; time: Interval | undefined } }
  /** Finds the last change below a prefix before a moment, or the first one after it. */
  adjacentChange: { params: { prefix: string; at: Moment; step: 1 | -1 }; result: AdjacentChange }
  /** Resolves a typed path. The result is undefined if there is no such key or directory. */
  locate: { params: { path: string; at: Moment }; result: PathLocation | undefined }
  /** Lists the subdirectories of a prefix. */
  levels: {
    params: { prefix: string; at: Moment }
    result: { names: string[]; isTruncated: boolean }
  }
  /**
   * Lists a page of a directory's entries in order. With `before`, it lists the last entries before
   * that path, or the very last ones if `before` is ''. With `isShort`, one screenful is enough.
   */
  names: { params: EntriesParams & { isShort?: true; before?: string }; result: EntryPage }
  /** Counts the keys below each prefix. */
  counts: { params: { prefixes: string[]; at: Moment }; result: { counts: number[] } }
  /** Lists a page of the keys below a prefix, with previews of their values. */
  rows: { params: RowsParams; result: RowPage }
  /** Returns the given keys with previews of their values. A key that does not exist is null. */
  previews: { params: { keys: string[]; at: Moment }; result: { rows: (Row | null)[] } }
  /** Lists the most recently changed keys below a prefix. */
  recent: { params: { prefix: string }; result: RecentChanges }
  /**
   * Lists the keys below a prefix that were deleted and do not exist now. With `isRecent`, only the
   * latest revisions are searched, which is cheap enough to do without being asked.
   */
  deleted: { params: { prefix: string; isRecent: boolean }; result: DeletedList }
  /** Returns the final result of the stream `changes`. */
  changedRows: { params: { prefix: string; at: string }; result: RowPage }
  /** Counts the keys below each prefix that were added, changed or deleted since a moment. */
  marks: { params: { prefixes: string[]; at: string }; result: { marks: ChangeCounts[] } }
  /** Returns the value and metadata of one key, or undefined if it does not exist. */
  value: {
    params: { key: string; at: Moment; isRevealed?: boolean }
    result: ValueDetails | undefined
  }
  /** Returns the time that a lease has left. Only the present state of a cluster has one. */
  ttl: { params: { lease: string }; result: { seconds: number | undefined } }
  history: { params: { key: string }; result: KeyHistory }
  /** Compares the values of a key at two moments. */
  difference: { params: { key: string; from: string; to: Moment }; result: ValueComparison }
}

/** The streaming methods, which deliver their results as they become available. */
export interface StreamMethods {
  /**
   * Searches below a prefix for keys whose name or value contains the text. In the latest state,
   * the matching deleted keys follow the existing ones. The matches at a past moment are
   * compared with the latest state, as in `rows`.
   */
  find: { params: { prefix: string; text: string; at: Moment }; result: SearchBatch }
  /**
   * Like `rows`, but returns only keys that changed since the moment `at`. Each result contains all
   * rows found so far.
   */
  changes: { params: RowsParams; result: RowPage & { scannedCount: number } }
  /** Streams the changes that clients make from now on. */
  live: { params: object; result: LiveUpdate }
}

/** The clusters and backups that the user's contexts refer to. */
export interface SourceList {
  /**
   * The name of the source that the UI was started with. It is undefined if that source is a
   * context, because `clusters` then lists it.
   */
  initialSource: string | undefined
  clusters: { name: string; endpoints: string[]; isReadOnly: boolean; protected: string[] }[]
  backups: {
    folder: string
    /** The name of the context whose cluster is backed up. */
    of: string
    /** The first and last times recorded in the backup, or undefined if it cannot be read. */
    span: Interval | undefined
  }[]
  /** The error message if the contexts cannot be read. */
  problem: string | undefined
}

export interface Timeline {
  /** The first revision that can be viewed. */
  oldest: number
  /** The last revision that can be viewed. */
  newest: number
  /**
   * The inclusive ranges of revisions between `oldest` and `newest` that neither the cluster nor
   * the backup has.
   */
  gaps: Interval[]
  /** The ranges that the backup cannot restore. The cluster may still have them. */
  backupLosses: BackupLoss[]
  /** The revisions of the backup's snapshots. */
  snapshots: number[]
  /**
   * The known times of revisions, as observed by `tsctl backup follow` or by this session's watch.
   */
  observations: RevisionObservation[]
  /** The error message if the cluster's backup cannot be read. */
  problem: string | undefined
}

export interface AdjacentChange {
  revision: number
  /** Whether no change was found, and `revision` is only as far as one request searches. */
  isLimitReached: boolean
}

/** A directory, and the key to select in it, if any. */
export interface PathLocation {
  prefix: string
  key: string | undefined
}

/** An inclusive range of revisions that a backup lacks, because of a gap or of damage. */
export interface BackupLoss extends Interval {
  /** A sentence that names the revisions and the cause. */
  description: string
}

/**
 * The description of a session's source and initial view. It is the first thing that a UI requests.
 */
export interface SessionInfo {
  version: string
  /** The name of the source, as shown in the header. */
  name: string
  kind: 'cluster' | 'file'
  /**
   * The start of every tsctl command that the UI shows as the equivalent of a view, such as `tsctl
   * --context prod`.
   */
  command: string
  /** The shell for which the UI quotes its commands. The default is `posix`. */
  shell?: Shell
  /**
   * The value of `--from` in the commands that start with `command`, or undefined if the source is
   * a cluster.
   */
  from: string | undefined
  /** The directory to show first. */
  prefix: string
  /** The key to select first in the directory `prefix`, if any. */
  key: string | undefined
  at: Moment
  canWrite: boolean
  /**
   * The reason why the context's guard (its configured write restrictions) rejects all writes, if
   * it does.
   */
  refusal: string | undefined
  /** The prefixes below which keys cannot be deleted. */
  protected: string[]
  /** The directories and other keys that the user may read. It is undefined if that is all keys. */
  readablePaths?: DirectoryEntry[] | undefined
  revision: number
  /** The writes made in this session, newest first. */
  writes: WriteResult[]
  rows?: RowPage | undefined
}

export interface EntriesParams {
  prefix: string
  /** The result starts after this path. */
  after: string | undefined
  at: Moment
}

export type EntryPage = { names: DirectoryEntry[]; hasMore: boolean }

/** An entry of a directory, which is either a key or a subdirectory. */
export interface DirectoryEntry {
  /** The full path. That of a subdirectory ends with `/`. */
  path: string
  isDirectory: boolean
}

export interface RowsParams extends EntriesParams {
  /** The last key that the result may include. */
  until?: string | undefined
  /** The number of keys to skip. */
  skip?: number
  /** A key to center the page on, unless it falls within the first page. It overrides `skip`. */
  near?: string | undefined
  /** The maximum number of rows. The default is a full page. */
  max?: number
}

export interface RowPage {
  rows: Row[]
  hasMore: boolean
  revision: number
  /** The number of keys that were skipped before the first row. */
  skipped: number
  /** The last skipped key, or the `after` of the request if none was skipped. */
  after: string | undefined
}

/** A key in a list, with a preview of its value. */
export interface Row {
  key: string
  /** The size of the value in bytes. */
  size: number
  /** The revision of the last change, or 0 if it is unknown. */
  revision: number
  /** The preview of the value, or undefined if the key has been deleted. */
  value: Preview | undefined
  /**
   * If the rows are compared with a past moment, the value at that moment. It is undefined if the
   * key did not exist then.
   */
  oldValue?: Preview | undefined
  /**
   * If the rows are compared with a past moment, how the key has changed since then. It is
   * undefined for an unchanged key.
   */
  mark?: ChangeKind | undefined
}

export interface RecentChanges {
  /** The total number of keys below the prefix. */
  count: number
  /** The most recently changed keys, newest first. It is empty for a very large directory. */
  rows: Row[]
}

export interface KeyHistory {
  /** The changes, newest first. */
  changes: KeyChange[]
  /** Whether older changes exist but are omitted. */
  isTruncated: boolean
  /** Whether earlier changes were lost to compaction. */
  isCompacted: boolean
}

export interface KeyChange {
  revision: number
  // A revision at which the key can be read as it was before the change. It equals `to` if the
  // earlier state is unknown.
  from: number
  /** A revision at which the key can be read as it was after the change. */
  to: number
  /** The time of the change in milliseconds since the Unix epoch, if it is known. */
  time: number | undefined
  /**
   * Whether `time` is only an upper bound, because the cluster was not observed for a while before
   * it.
   */
  isApproximate?: boolean
  isDeletion: boolean
  /** A one-line summary of the change, such as `burst 400 → 1200`. */
  summary: string
}

/** One batch of search results, with the number of keys scanned so far. */
export interface SearchBatch {
  rows: Row[]
  scannedCount: number
  isDone: boolean
  /** Set in the last batch if matches are omitted, or the deleted keys could not be searched. */
  warning?: string
}

/** A batch of changes that the watch has observed, or a change of `outage`. */
export interface LiveUpdate {
  revision: number
  /** The changed keys, or undefined if there are too many and the UI must reload what it shows. */
  rows: Row[] | undefined
  /**
   * How often the cluster was restored or replaced during the session, if it was. Revisions from
   * before and after such an event cannot be compared.
   */
  restoreCount?: number
  /** Set while changes may go unnoticed. */
  outage?: Outage
}

/** The reason why a UI does not follow its cluster. */
export interface Outage {
  /** Only the web UI can be `disconnected`, which is from the `tsctl ui` process. */
  cause:
    | ('connecting' | 'interrupted' | 'loginRejected' | 'watchDenied')
    | ('unreachable' | 'noQuorum' | 'disconnected')
  /** When the UI was last known to be current, in milliseconds since the Unix epoch. */
  sinceMs: number
}

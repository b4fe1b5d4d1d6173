// This module declares the protocol between a UI and a `SourceSession`: the methods that a UI can
// call, and their results. The web UI calls them over HTTP, and the terminal UI calls them
// directly. Results are ready to render.
//
// A source is a cluster, a file or a backup. A directory is a key prefix that ends with `/`.
//
// Keys are sent as strings. A byte that is not part of valid UTF-8 is encoded as the lone surrogate
// U+DC00 + byte, as in command-line arguments, so every key survives a round trip.
import type { Shell } from '../../framework/suggested/shell-quote.js'
import type { Interval, RevisionObservation } from './history/revision-times.js'

/**
 * A point in a source's history: a revision such as `1800`, or a time. It has the same syntax as
 * the part after `@` in `--from backup@20m`. Undefined means the latest state.
 */
export type Moment = string | undefined

/** The request/response methods, each with its parameters and its result. */
export interface Methods {
  /** Describes the source, and includes its first rows if `includeRows` is set. */
  start: { params: { includeRows?: boolean }; result: SessionInfo }
  /** Lists the other sources that the UI can switch to. */
  sources: { params: object; result: SourceList }
  /** Returns the revisions that can be viewed, and their times. */
  timeline: { params: object; result: Timeline }
  /** Resolves a moment to its revision and the time at which that revision was written. */
  moment: { params: { at: string }; result: { revision: number; time: Interval | undefined } }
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
  deleted: { params: { prefix: string; isRecent: boolean }; result: DeletedList & ReloadHint }
  /** Returns the final result of the stream `changes`. */
  changedRows: { params: { prefix: string; at: string }; result: RowPage & ReloadHint }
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
  /** Returns the space that each entry of a directory uses. */
  space: { params: { prefix: string; at: Moment }; result: SpaceUsage }
  /** Describes a member's database file. The result is undefined if the source is not a cluster. */
  file: { params: object; result: DatabaseFile | undefined }
  /**
   * Downloads a copy of a member's database (see `DatabaseCopy`). After that, `space` also reports
   * the size of old revisions.
   */
  oldRevisions: { params: object; result: { revision: number } }
  cluster: { params: object; result: ClusterHealth }
  /** Returns the figures of `tsctl top`. They are collected only while this is called regularly. */
  activity: { params: object; result: ClusterActivity }
  /** Reports on the backup of the cluster's context. The result is undefined if there is none. */
  backup: { params: object; result: BackupReport | undefined }
  findings: { params: object; result: { findings: Finding[] } }
  access: { params: object; result: AccessOverview }
  /** Prepares a change and returns its preview without writing anything. */
  plan: { params: ChangeIntent; result: Plan }
  /** Executes a plan exactly as it was previewed. */
  write: { params: { plan: number }; result: WriteResult }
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

/** An inclusive range of revisions that a backup lacks, because of a gap or of damage. */
export interface BackupLoss extends Interval {
  /** A sentence that names the revisions and the cause. */
  description: string
}

export interface BackupReport {
  /** A few words for a header, such as `backup stopped`. It is undefined if all is well. */
  warning: string | undefined
  /** A sentence that says how far the backup reaches, and what is wrong with it. */
  summary: string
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
  /** The full path. It ends with `/` if the entry is a directory. */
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

export interface ReloadHint {
  /**
   * How long a UI waits after a live update before it repeats this expensive request. The delay
   * grows with the duration of the request, which limits the load on a busy cluster.
   */
  reloadDelayMs: number
}

export interface DeletedList {
  /** The most recently deleted keys, newest first. Keys that had a lease are omitted. */
  rows: DeletedRow[]
  /** The number of deleted keys without a lease, including those that `rows` omits. */
  count: number
  leasedCount: number
  /** The first revision that was searched. */
  fromRevision: number
  /** The last revision that was searched. */
  revision: number
  /** Sentences that say where the list is incomplete. */
  warnings: string[]
}

export interface DeletedRow {
  key: string
  /** The size and the preview of the last value. */
  size: number
  value: Preview
  /** The revision of the deletion, or undefined if it happened in a gap of the history. */
  revision: number | undefined
  /** The last revision at which the key can be read. The keys of one deletion share it. */
  revisionBefore: number
  time: Interval | undefined
}

export type ChangeKind = 'added' | 'changed' | 'deleted'

export type ChangeCounts = Record<ChangeKind, number>

/**
 * The start of a value on one line. If `isDescription` is set, `text` describes the value instead,
 * as in `gzip` or `secret`.
 */
export interface Preview {
  text: string
  isDescription: boolean
}

export interface ValueDetails {
  key: string
  /** The type of the value, such as `JSON`, `text`, `v1 ConfigMap` or `PNG image`. */
  kind: string
  size: number
  /** The revision at which the key was created. */
  createRevision: number
  /** The revision of the key's last change. */
  revision: number
  version: number
  lease: { id: string } | undefined
  /**
   * The decoded, multi-line form of a structured value, or undefined if it would add nothing to
   * `stored`.
   */
  decoded: string | undefined
  /** The stored text, or a dump of the bytes of a binary value. */
  stored: string
  /** Whether writing `stored` back produces the same bytes, so that the value can be edited. */
  isText: boolean
  /** Whether `stored` has only the start of the value. `decoded` is always complete. */
  isTruncated: boolean
  /**
   * Whether the value is withheld because it is a secret. A request with `isRevealed` returns the
   * value.
   */
  isMasked: boolean
  /** For an object that only Kubernetes should change, the kubectl command that changes it. */
  kubectlHint: string | undefined
  /** The value as a `data:` URL, if it is an image. */
  imageUrl: string | undefined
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

export interface ValueComparison {
  lines: { mark: ' ' | '+' | '-'; text: string }[]
  /** The mod revision of the key on the old side, or 0 if the key does not exist on that side. */
  from: number
  /** The mod revision of the key on the new side, or 0 if the key does not exist on that side. */
  to: number
}

export interface SpaceUsage {
  /** The entries of the directory, largest first. */
  entries: Usage[]
  /** The sum of the entries that are too small to be listed. */
  rest: Usage
  total: Usage
}

export interface DatabaseFile {
  size: number
  inUse: number
  quota: number | undefined
  /** The copy that can be downloaded, or undefined if no member can provide one now. */
  copy: DatabaseCopy | undefined
}

/**
 * A copy of a member's database. Only a complete database shows which keys the old revisions belong
 * to.
 */
export interface DatabaseCopy {
  memberName: string
  /** The member's role: `follower`, or `leader` if no follower is available. */
  role: string
  /** The number of bytes that are downloaded and stored temporarily on this machine. */
  size: number
  /** The revision of the copy, or undefined if it has not been downloaded yet. */
  revision: number | undefined
}

export interface Usage {
  /**
   * The full path. It is empty if this `Usage` is the sum of the entries that are too small to
   * show.
   */
  name: string
  keyCount: number
  bytes: number
  /** The size of old revisions, or undefined if only current values are known. */
  pastBytes: number | undefined
  /** The largest entries of this directory, followed by the sum of the rest. */
  children?: Usage[]
}

export interface ClusterHealth {
  /** A short summary of the cluster's health, for display. */
  verdict: string
  state: 'good' | 'worse' | 'bad'
  members: MemberHealth[]
  /** The results of polling the cluster since the UI started, oldest first. */
  samples: HealthSample[]
}

export interface MemberHealth {
  name: string
  address: string
  /** The member's ID in decimal. */
  id: string
  role: string | undefined
  version: string | undefined
  size: number | undefined
  inUse: number | undefined
  quota: number | undefined
  raftLag: number | undefined
  // The member's response time. If it is undefined but the other metrics are set, the member is
  // responding slowly and those metrics are from an earlier poll.
  roundTripMs: number | undefined
  // Problems of a member that does respond, such as no leader, a full disk or alarms.
  warnings: string[]
  /** The reason why the member's status is unavailable. */
  problem: string | undefined
}

/**
 * The metrics from one poll. `members` is keyed by member name, and has null for a member that did
 * not respond.
 */
export interface HealthSample {
  time: number
  revision: number | null
  members: Record<string, { roundTripMs: number; raftLag: number; size: number } | null>
}

export interface ClusterActivity {
  samples: ActivitySample[]
  /** The length of the period that `prefixes` and `findings` describe. It is 0 at first. */
  seconds: number
  prefixes: PrefixActivity[]
  findings: { message: string; remedy?: string | undefined }[]
}

/** One second of the members' metrics. A figure is undefined if it could not be measured. */
export interface ActivitySample {
  time: number
  members: {
    name: string
    readsPerSecond: number | undefined
    fsyncP99Ms: number | undefined
    commitP99Ms: number | undefined
    watchers: number | undefined
  }[]
}

export interface PrefixActivity {
  /** It is undefined in the row that sums up all other prefixes. */
  prefix: string | undefined
  writesPerSecond: number
  bytesPerSecond: number
  keys: number
  isKeyCountExact: boolean
  unchangedPercent: number | undefined
  /** One rate for each second of the period. */
  recentBytesPerSecond: number[]
}

/** The result of one check of `tsctl doctor`. */
export interface Finding {
  /** The name of the check. */
  step: string
  result: 'ok' | 'warning' | 'failure'
  /** What the check observed. */
  seen: string
  remedy: string | undefined
}

export interface AccessOverview {
  /**
   * Whether authentication is enabled, or undefined if the user may not see that or the source does
   * not report it.
   */
  isEnabled: boolean | undefined
  /** The error message if the users and roles cannot be read. */
  problem: string | undefined
  users: { name: string; roles: string[] }[]
  roles: { name: string; grants: Grant[] }[]
  leases: LeaseSummary[]
  /** Whether some users, roles or leases were omitted because there are too many. */
  isTruncated: boolean
}

/** A role's permission on a key range. */
export interface Grant {
  canRead: boolean
  canWrite: boolean
  /** The range as text, such as `/app/` or `/a to /b`. It is empty for all keys. */
  range: string
  key: string
  /**
   * The `range_end`, as in an etcd request: empty for a single key, and NUL for all keys from `key`
   * on.
   */
  end: string
}

export interface LeaseSummary {
  id: string
  secondsLeft: number
  secondsGranted: number
  keys: string[]
  /** Whether the lease has more keys than `keys` lists. */
  isTruncated: boolean
}

/** A change that the user wants to make. The `plan` method turns it into a `Plan`. */
export type ChangeIntent =
  /** `revision` is the mod revision that the user saw, or 0 if the key must not exist. */
  | { what: 'put'; key: string; value: string; revision: number }
  | { what: 'delete'; key: string }
  | { what: 'deleteLevel'; prefix: string }
  /** Restores a key or a directory to its state at a moment. */
  | { what: 'restore'; key: string | undefined; prefix: string; at: string }
  /** Restores the given deleted keys below a prefix, or all of them if `keys` is undefined. */
  | { what: 'undelete'; prefix: string; keys: string[] | undefined }
  | { what: 'undo'; write: number }

/** The preview of a prepared change. */
export interface Plan {
  /** The ID to pass to `write`. */
  id: number
  title: string
  /** The planned changes. For a large plan, only the first ones are listed. */
  items: PlanItem[]
  /** The diff of the value, if the plan changes a single key. */
  lines: ValueComparison['lines']
  /** The number of keys that the plan creates or changes. */
  writtenCount: number
  /** How many of those keys it creates. */
  addedCount: number
  deletedCount: number
  /** Notes on which keys stay unchanged, and why. */
  notes: string[]
  /** The reason why the plan cannot be executed, if there is one. */
  refusal: string | undefined
  /** The equivalent tsctl command. */
  command: string
}

export interface PlanItem {
  key: string
  mark: ChangeKind
  summary: string
}

export interface WriteResult {
  /** The ID to pass in an `undo` intent. */
  id: number
  title: string
  /** The number of keys that were created or changed. */
  writtenCount: number
  deletedCount: number
  revision: number
  /**
   * The keys that were skipped because another client changed them or the user may not write them.
   */
  skippedKeys: { key: string; reason: 'changed' | 'denied' }[]
}

/** One batch of search results, with the number of keys scanned so far. */
export interface SearchBatch {
  rows: Row[]
  scannedCount: number
  isDone: boolean
  /** Set in the last batch if the deleted keys could not be searched. */
  warning?: string
}

/** A batch of changes that the watch has observed. */
export interface LiveUpdate {
  revision: number
  /** The changed keys, or undefined if there are too many and the UI must reload what it shows. */
  rows: Row[] | undefined
  /**
   * How often the cluster was restored or replaced during the session, if it was. Revisions from
   * before and after such an event cannot be compared.
   */
  restoreCount?: number
}

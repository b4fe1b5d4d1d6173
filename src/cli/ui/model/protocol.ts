// protocol.ts: what a screen may ask, and what it gets. The page in the browser asks these
// questions over HTTP; the answers are what it draws, and leave nothing to be worked out.
//
// Keys travel as text. A byte that is no part of valid UTF-8 is the lone surrogate U+DC00 + byte,
// as in the words of a command line, so that every key comes back as it was.
import type { Interval, RevisionObservation } from './revision-times.js'

/** The newest state, or a moment: what stands behind `@` in a source, as `1800`. */
export type Moment = string | undefined

export interface Methods {
  /** What this screen is about; with its first rows, if they are wanted. */
  start: { params: { includeRows?: boolean }; result: SessionInfo }
  /** What else it can be about. */
  sources: { params: object; result: SourceList }
  /** Every moment that can be gone to. */
  timeline: { params: object; result: Timeline }
  /** The revision that there was at a time, and when it came. */
  moment: { params: { at: string }; result: { revision: number; time: Interval | undefined } }
  /** The names one level below a prefix that have keys below them. */
  levels: {
    params: { prefix: string; at: Moment }
    result: { names: string[]; isTruncated: boolean }
  }
  /** Everything on a level, in order; or its last names before one, '' for the very last. */
  names: { params: EntriesParams & { isShort?: true; before?: string }; result: EntryPage }
  /** How many keys there are below each prefix. */
  counts: { params: { prefixes: string[]; at: Moment }; result: { counts: number[] } }
  /** Keys below a prefix, with the beginnings of their values. */
  rows: { params: RowsParams; result: RowPage }
  /** These keys, with the beginnings of their values; null: not there. */
  previews: { params: { keys: string[]; at: Moment }; result: { rows: (Row | null)[] } }
  /** What was changed last below a prefix. */
  recent: { params: { prefix: string }; result: RecentChanges }
  /** What has changed since a moment below each prefix. */
  marks: { params: { prefixes: string[]; at: string }; result: { marks: ChangeCounts[] } }
  /** One key, whole; undefined: it is not there. */
  value: {
    params: { key: string; at: Moment; isRevealed?: boolean }
    result: ValueDetails | undefined
  }
  history: { params: { key: string }; result: KeyHistory }
  /** What two moments make of a value. */
  difference: { params: { key: string; from: string; to: Moment }; result: ValueComparison }
  /** What the names on a level take. */
  space: { params: { prefix: string; at: Moment }; result: SpaceUsage }
  /** The database file of a member; undefined: the source is no cluster. */
  file: { params: object; result: DatabaseFile | undefined }
  /** Reads what `copy` of the database file offers: from then on `space` tells of old revisions. */
  oldRevisions: { params: object; result: { revision: number } }
  cluster: { params: object; result: ClusterHealth }
  findings: { params: object; result: { findings: Finding[] } }
  access: { params: object; result: AccessOverview }
  /** Prepares changes and shows them. Nothing is written yet. */
  plan: { params: ChangeIntent; result: Plan }
  /** Carries out a plan as it was shown. */
  write: { params: { plan: number }; result: WriteResult }
}

/** Questions with many answers, which come as they are found. */
export interface StreamMethods {
  /** Keys below a prefix whose name or value has the text. */
  find: { params: { prefix: string; text: string; at: Moment }; result: SearchBatch }
  /** Of a page of `rows`, only what has changed since the moment: each time all so far. */
  changes: { params: RowsParams; result: RowPage & { scannedCount: number } }
  /** What others change, from now on. */
  live: { params: object; result: LiveUpdate }
}

/** The clusters and backups that contexts name. */
export interface SourceList {
  /** What the screen was started for, where that has no context. */
  initialSource: string | undefined
  clusters: { name: string; endpoints: string[]; isReadOnly: boolean; protected: string[] }[]
  backups: {
    folder: string
    /** The cluster that it follows. */
    of: string
    /** The first and the last time that it knows of; undefined: it cannot be read. */
    span: Interval | undefined
  }[]
  /** Why the contexts cannot be read. */
  problem: string | undefined
}

export interface Timeline {
  /** The first revision that can be looked at, and the last. */
  oldest: number
  newest: number
  /** Between those: revisions that nobody has any more, both ends included. */
  gaps: Interval[]
  /** Revisions of the snapshots of a backup. */
  snapshots: number[]
  /** When revisions came, as far as somebody has listened: see readings.ts. */
  observations: RevisionObservation[]
  /** Why the backup of the cluster tells nothing. */
  problem: string | undefined
}

export interface SessionInfo {
  version: string
  /** The source, as the head shows it. */
  name: string
  kind: 'cluster' | 'file'
  /** What a command that does the same begins with: `tsctl --context prod`. */
  command: string
  /** Its value of `--from`, where the source is no cluster. */
  from: string | undefined
  /** Where to begin: a level, or a key on it. */
  prefix: string
  key: string | undefined
  at: Moment
  canWrite: boolean
  /** Why nothing can be written, whatever the page does. */
  refusal: string | undefined
  /** Prefixes below which nothing is deleted. */
  protected: string[]
  revision: number
  /** What was changed from here, the newest first. */
  writes: WriteResult[]
  rows?: RowPage | undefined
}

export interface EntriesParams {
  prefix: string
  /** Only what stands behind this name. */
  after: string | undefined
  at: Moment
}

export type EntryPage = { names: DirectoryEntry[]; hasMore: boolean }

export interface DirectoryEntry {
  /** The whole path. It ends with the separator when there are keys below it. */
  path: string
  isDirectory: boolean
}

export interface RowsParams extends EntriesParams {
  /** Only keys up to this one. */
  until?: string | undefined
  /** So many of them are left out. */
  skip?: number
  /** Those around this key instead, if it is no row of the first page. */
  near?: string | undefined
  /** A page if it is absent. */
  max?: number
}

export interface RowPage {
  rows: Row[]
  hasMore: boolean
  revision: number
  /** Rows that were left out, and the last one of them; or `after` as it was asked. */
  skipped: number
  after: string | undefined
}

export interface Row {
  key: string
  /** Of the value. */
  size: number
  /** When it was changed last; 0: not known. */
  revision: number
  isLeased?: boolean
  /** Undefined: not there any more. */
  value: Preview | undefined
  /** With a moment: what it was then; undefined: not there yet. */
  oldValue?: Preview | undefined
  /** With a moment: what has become of it. */
  mark?: ChangeKind | undefined
}

export interface RecentChanges {
  /** Of all keys there. */
  count: number
  /** The newest first; none in a level of very many keys. */
  rows: Row[]
}

export type ChangeKind = 'added' | 'changed' | 'deleted'

export type ChangeCounts = Record<ChangeKind, number>

/** The beginning of a value on one line, or what it is if it is no text. */
export interface Preview {
  text: string
  isDescription: boolean
}

export interface ValueDetails {
  key: string
  /** `JSON`, `text`, `v1 ConfigMap`, `PNG image`. */
  kind: string
  size: number
  created: number
  revision: number
  version: number
  /** `seconds` is what it was granted for; undefined: it is gone. */
  lease: { id: string; seconds: number | undefined } | undefined
  /** What it says, in lines; undefined: what is stored says as much. */
  decoded: string | undefined
  /** The text that is stored, or a listing of its bytes. */
  stored: string
  /** The same bytes come back when `stored` is written. */
  isText: boolean
  /** Only the beginning is here. */
  isTruncated: boolean
  /** It is a secret, and shown when asked for. */
  isMasked: boolean
  /** Changed by Kubernetes alone; the command that does it. */
  managedBy: string | undefined
  /** A `data:` URL. */
  imageUrl: string | undefined
}

export interface KeyHistory {
  /** The newest first. */
  changes: KeyChange[]
  /** There are older ones, but no more are shown. */
  isTruncated: boolean
  /** What was before is compacted. */
  isCompacted: boolean
}

export interface KeyChange {
  revision: number
  from: number // Before it. Both can be read, and are the same if nobody knows what was before.
  to: number
  /** Milliseconds since 1970, where it is known. */
  time: number | undefined
  /** It came by then, and nobody listened for a while before. */
  isApproximate?: boolean
  isDeletion: boolean
  /** What it did: `burst 400 → 1200`. */
  summary: string
}

export interface ValueComparison {
  lines: { mark: ' ' | '+' | '-'; text: string }[]
  /** Revisions of the value at both ends; 0: not there. */
  from: number
  to: number
}

export interface SpaceUsage {
  /** The largest first. */
  names: Usage[]
  rest: Usage
  total: Usage
}

export interface DatabaseFile {
  size: number
  inUse: number
  quota: number | undefined
  /** Undefined: no member can give one now. */
  copy: DatabaseCopy | undefined
}

/** Of a member: only its whole database tells whose the old revisions are. */
export interface DatabaseCopy {
  name: string
  /** `follower`, or `leader` where there is no other. */
  role: string
  /** So much is read, and stored here for a while. */
  size: number
  /** Undefined: it was not read yet. */
  revision: number | undefined
}

export interface Usage {
  /** The whole path; empty: names that are too small to be shown. */
  name: string
  keyCount: number
  bytes: number
  /** Undefined: only the present is known. */
  pastBytes: number | undefined
  /** Of the names one level below, the largest, and the rest. */
  children?: Usage[]
}

export interface ClusterHealth {
  verdict: string
  state: 'good' | 'worse' | 'bad'
  members: MemberHealth[]
  /** Looks at the cluster since the screen was started, the oldest first. */
  samples: HealthSample[]
}

export interface MemberHealth {
  name: string
  address: string
  /** The first of its addresses for clients, whole. */
  url: string
  role: string | undefined
  version: string | undefined
  size: number | undefined
  inUse: number | undefined
  quota: number | undefined
  raftLag: number | undefined
  roundTripMs: number | undefined // Undefined beside other figures: late, and those are older.
  warnings: string[] // Although it answers: no leader, a full disk, alarms.
  /** Why it told nothing. */
  problem: string | undefined
}

/** Of each member by its name; null: it gave no answer. */
export interface HealthSample {
  time: number
  revision: number | null
  members: Record<string, { roundTripMs: number; raftLag: number; size: number } | null>
}

export interface Finding {
  step: string
  result: 'ok' | 'warning' | 'failure'
  seen: string
  remedy: string | undefined
}

export interface AccessOverview {
  /** Undefined: this user may not see it, or the source knows none. */
  isEnabled: boolean | undefined
  problem: string | undefined
  users: { name: string; roles: string[] }[]
  roles: { name: string; grants: Grant[] }[]
  leases: LeaseSummary[]
  /** There are more. */
  isTruncated: boolean
}

export interface Grant {
  canRead: boolean
  canWrite: boolean
  /** As text: `/app/`, `/a to /b`; empty: everything. */
  range: string
  key: string
  /** As in a request: empty: the one key; NUL: everything behind the key. */
  end: string
}

export interface LeaseSummary {
  id: string
  secondsLeft: number
  secondsGranted: number
  keys: string[]
  isTruncated: boolean
}

/** What somebody wants to change. */
export type ChangeIntent =
  /** `revision` is the one that was shown; 0: the key must not exist. */
  | { what: 'put'; key: string; value: string; revision: number }
  | { what: 'delete'; key: string }
  | { what: 'deleteLevel'; prefix: string }
  /** Makes a key, or a level, as it was at a moment. */
  | { what: 'putBack'; key: string | undefined; prefix: string; at: string }
  | { what: 'undo'; write: number }

export interface Plan {
  /** For `write`. */
  id: number
  title: string
  /** The first ones. */
  items: PlanItem[]
  /** Of a single key: what becomes of its value, in lines. */
  lines: ValueComparison['lines']
  undoableWrites: number
  deleted: number
  /** What is left as it is, and why. */
  notes: string[]
  /** Why it is not carried out. */
  refusal: string | undefined
  /** What does the same. */
  command: string
}

export interface PlanItem {
  key: string
  mark: ChangeKind
  summary: string
}

export interface WriteResult {
  /** For `undo`. */
  id: number
  title: string
  undoableWrites: number
  deleted: number
  revision: number
  /** Keys that somebody else has changed meanwhile, or that this user may not write. */
  skippedKeys: { key: string; reason: 'changed' | 'denied' }[]
}

export interface SearchBatch {
  rows: Row[]
  scannedCount: number
  isDone: boolean
}

export interface LiveUpdate {
  revision: number
  /** Undefined: more than fit here; what is shown has to be asked for again. */
  rows: Row[] | undefined
}

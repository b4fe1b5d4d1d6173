// This module declares the part of the UI protocol behind the Space, Cluster and Access views.
import type { Moment } from '../keys/protocol.js'

export interface ClusterMethods {
  /** Returns the space that each entry of a directory uses. */
  space: { params: { prefix: string; at: Moment; usesCopy?: boolean }; result: SpaceUsage }
  /** Describes a member's database file. The result is undefined if the source is not a cluster. */
  file: { params: object; result: DatabaseFile | undefined }
  /**
   * Downloads a copy of a member's database (see `DatabaseCopy`). With `usesCopy`, `space` then
   * measures the copy instead of the latest state, and also reports the size of old revisions.
   */
  oldRevisions: { params: object; result: { revision: number } }
  /** Deletes that copy, so that `space` measures the latest state again. */
  discardCopy: { params: object; result: undefined }
  cluster: { params: object; result: ClusterHealth }
  /** Returns the figures of `tsctl top`. They are collected only while this is called regularly. */
  activity: { params: { order: PrefixOrder }; result: ClusterActivity }
  /** Reports on the backup of the cluster's context. The result is undefined if there is none. */
  backup: { params: object; result: BackupReport | undefined }
  /** Runs the checks of `tsctl doctor`. `checkedAt` is in milliseconds since the Unix epoch. */
  findings: { params: object; result: { findings: Finding[]; checkedAt: number } }
  /** Returns the users, roles and leases. No live update reports their changes, so a UI polls. */
  access: { params: object; result: AccessOverview }
  /** Lists all users whose roles allow an operation on one key, even if the table omits them. */
  whoCan: { params: { operation: 'read' | 'write'; key: string }; result: AllowedUser[] }
}

export interface BackupReport {
  /** A few words for a header, such as `backup stopped`. It is undefined if all is well. */
  warning: string | undefined
  /** A sentence that says how far the backup reaches, and what is wrong with it. */
  summary: string
}

export interface SpaceUsage {
  /** The entries of the directory, largest first. */
  entries: Usage[]
  /** The sum of the entries that are too small to be listed. */
  rest: Usage
  total: Usage
  /** The revision that was measured, or 0 if the source has no revisions. */
  revision: number
  /** Whether the figures are those of the `DatabaseCopy`, which does not follow the cluster. */
  isFromCopy: boolean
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
}

export interface Usage {
  /**
   * The full path. It is empty if this `Usage` is the sum of the entries that are too small to
   * show.
   */
  name: string
  /** The last segment of the path, or the full path of a key that is named like its directory. */
  label: string
  isDirectory: boolean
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

/** The figure by which the busiest prefixes are chosen and ordered. */
export type PrefixOrder = 'bytes' | 'writes'

export interface ClusterActivity {
  samples: ActivitySample[]
  /** The length of the period that `prefixes` and `findings` describe. It is 0 at first. */
  seconds: number
  /** The busiest prefixes, or undefined if no writes could be watched in the period. */
  prefixes: PrefixActivity[] | undefined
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
  /** For each second of the period, the rate by which the prefixes are ordered. */
  recentRates: number[]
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
  permissions: PermissionTable | Unknown
  leases: LeaseList | Unknown
  /** The time of the read, in milliseconds since the Unix epoch. */
  readAt: number
}

/** Stands for data that could not be read. */
export interface Unknown {
  problem: string
}

export interface PermissionTable {
  /** Whether authentication is enabled. */
  isEnabled: boolean
  /** The first of the `rangeCount` ranges that roles refer to, such as `/app/` or `key /app/`. */
  ranges: string[]
  rangeCount: number
  /** The first of the `userCount` users. */
  users: UserAccess[]
  userCount: number
  /** The roles, with grants such as `read /app/`. */
  roles: { name: string; grants: string[] }[]
}

export interface UserAccess {
  name: string
  roles: string[]
  /** For each of the table's ranges, what the user may do with every key in it. */
  access: ('read' | 'write' | 'readwrite' | null)[]
}

export interface AllowedUser {
  name: string
  /** Those of the user's roles that allow the operation. */
  roles: string[]
}

export interface LeaseList {
  /** Some or all of the `count` leases, ordered by their remaining time. */
  listed: LeaseSummary[]
  count: number
}

export interface LeaseSummary {
  id: string
  secondsLeft: number
  secondsGranted: number
  /** The first of the lease's `keyCount` keys. */
  keys: string[]
  keyCount: number
}

// `Evidence` is everything that could be read from a damaged member, and `Recovery` is one state
// that can be derived from it.
import type { Random } from '../../platform/random.js'
import type { Commit } from './database/commits.js'
import type { KeyLeaf } from './database/key-leaf.js'
import type { LeafStore } from './database/leaf-store.js'
import type { PageScan } from './database/page-scan.js'
import type { LogSurvey } from './log/survey.js'
import type { ApplyRules } from './replay/apply-rules.js'
import type { DamagedValue, Losses, SalvageBase } from './report.js'
import type { Settings } from './settings/settings.js'

export interface Evidence {
  readonly scan: PageScan
  readonly store: LeafStore
  readonly commits: readonly Commit[]
  /** All intact leaves of the `key` bucket, in use or free, ordered by their first record. */
  readonly allLeaves: readonly KeyLeaf[]
  readonly survey: LogSurvey
  /** The last entry of the log that is committed, and may therefore be replayed. */
  readonly endIndex: number
  /** Whether the log begins with the first entry of a cluster that was not restored. */
  readonly startsEmpty: boolean
  readonly rules: ApplyRules
  /** Provides the salts for the passwords that etcd 3.4 has logged as plain text. */
  readonly random: Random
}

export interface Recovery {
  readonly base: SalvageBase
  readonly leaves: readonly KeyLeaf[]
  readonly revision: number
  readonly compactRevision: number
  /** The last log entry that the state reflects. */
  readonly appliedIndex: number
  readonly settings: Settings
  readonly keyCount: number
  readonly replayedEntryCount: number
  readonly losses: Losses
  readonly damagedValues: readonly DamagedValue[]
  /** Whether the log has confirmed that the database's newest records are those of its commit. */
  readonly isConfirmed: boolean
  /** The leases that have keys, but no record. */
  readonly missingLeases: readonly bigint[]
  readonly notices: readonly string[]
}

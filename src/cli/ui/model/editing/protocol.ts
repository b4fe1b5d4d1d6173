// This module declares the part of the UI protocol that previews and makes changes.
import type { Interval } from '../history/revision-times.js'
import type { ChangeKind, Preview, ValueComparison } from '../keys/protocol.js'

export interface EditingMethods {
  /** Prepares a change and returns its preview without writing anything. */
  plan: { params: ChangeIntent; result: Plan }
  /** Executes a plan exactly as it was previewed. After a failure, a further call finishes it. */
  write: { params: { plan: number }; result: WriteResult }
  /** Lists the writes that can be undone, newest first, including those that failed halfway. */
  writes: { params: object; result: WriteResult[] }
}

/** A change that the user wants to make. The `plan` method turns it into a `Plan`. */
export type ChangeIntent =
  | PutIntent
  | { what: 'delete'; key: string }
  | { what: 'deleteLevel'; prefix: string }
  | RestoreIntent
  | { what: 'undo'; write: number }

export interface PutIntent {
  what: 'put'
  key: string
  value: string
  /**
   * The mod revision that the user saw, or 0 if the key must not exist. With `any`, the user has
   * chosen to overwrite whichever value the key has when it is written.
   */
  revision: number | 'any'
}

export type RestoreIntent = { include?: OptionalKind[] } & (
  | /** Restores a key or a directory to its state at a moment. */
  { what: 'restore'; key: string | undefined; prefix: string; at: string }
  /**
   * Restores the given deleted keys below a prefix. If `keys` is undefined, it restores all that
   * were deleted at the revision `since` or later, or at any revision without `since`. Keys with a
   * lease cannot be selected, so with `keys`, those deleted since `since` are offered too.
   */
  | {
      what: 'undelete'
      prefix: string
      keys: string[] | undefined
      since?: number
      /** Adds all keys of the deletion at `since` to `keys`, because a list may omit some. */
      isWholeDeletion?: boolean
    }
)

/**
 * The keys that a restore changes only on request: those that were added since the moment, as with
 * `--prune`, and those that have a lease then or now, as with `--leases keep`.
 */
export type OptionalKind = 'added' | 'leased'

export interface OptionalKeys {
  kind: OptionalKind
  count: number
  firstKeys: string[]
}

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
  /** Whether a key that changes after the preview is written anyway, instead of being skipped. */
  isOverwrite?: boolean
  /** For a restore, what it was planned for, and the keys that the user may include in it. */
  restore?: { intent: RestoreIntent; options: OptionalKeys[] } | undefined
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
   * The keys that were skipped because another client changed them, the user may not write them,
   * or their lease has ended.
   */
  skippedKeys: { key: string; reason: 'changed' | 'denied' | 'leaseEnded' }[]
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
  /** The number of keys in this deletion and all later ones, including unlisted keys. */
  sinceCount: number
  time: Interval | undefined
}

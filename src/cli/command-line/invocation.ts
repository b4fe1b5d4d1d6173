// An `Invocation` is a command line that `decideLine()` has accepted. It is all that `runtime/`
// knows of the line.

import type { Audience } from '../output/audience.js'
import type { ParsedArgs } from './arguments/parse.js'
import type { Settings } from './flags/global-flags.js'
import type { PendingNotices, PlannedRows } from './planned-rows.js'

/** The flag or the variable that has turned strict mode on. */
export type StrictOrigin = '--strict' | 'TSCTL_STRICT'

export interface Invocation {
  /** All arguments after the program name, as typed. */
  readonly argv: readonly string[]
  /** The full names of the command, such as `['member', 'list']`. */
  readonly path: readonly string[]
  readonly parsed: ParsedArgs
  readonly strictOrigin: StrictOrigin | undefined
  /** See `CommandContext.isDropIn`. */
  readonly isDropIn: boolean
  /** Whether the command has no `origin`, so that no script for etcdctl reads its output. */
  readonly isTsctlOnly: boolean
  readonly audience: Audience
  readonly rows: PlannedRows
  readonly pending: PendingNotices
  /** It throws if a variable or the context is invalid, which only matters to some commands. */
  settings(): Settings
}

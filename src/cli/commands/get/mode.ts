// This module decides how `get` prints its result.

import { UsageError } from '../../errors.js'
import type { OutputPlan } from '../../output/plan.js'

/**
 * - `response`: the server's response, from its bytes.
 * - `rows`: the keys as rows, which pass the stages of the output.
 * - `countRow`: their number as a row with the column `count`.
 * - `bareCount`: only that number.
 * - `raw`: the bytes of one value, or of one of its fields.
 */
export type Mode = 'response' | 'rows' | 'countRow' | 'bareCount' | 'raw'

interface ModeFlags {
  readonly countOnly: boolean
  readonly valuesOnly: boolean
  readonly hasRevisionFilter: boolean
  /** Whether --where, --require or --columns is given. */
  readonly hasRowFlags: boolean
  readonly isDropIn: boolean
}

export interface ChosenMode {
  readonly mode: Mode
  /** Why the flags do not suit the format. */
  readonly refusal?: UsageError | undefined
}

export function chooseMode(flags: ModeFlags, plan: OutputPlan): ChosenMode {
  const { isText, replacesText } = plan.format
  const { mode, refusal }: ChosenMode = flags.countOnly
    ? chooseCountMode(flags, plan)
    : { mode: plan.isRaw ? 'response' : 'rows' }
  if (refusal !== undefined || !flags.valuesOnly || isText || replacesText) return { mode, refusal }
  return { mode, refusal: new UsageError('print-value-only is only for `--write-out=simple`') }
}

function chooseCountMode(flags: ModeFlags, { format, isRaw }: OutputPlan): ChosenMode {
  const { hasRowFlags, isDropIn, hasRevisionFilter } = flags
  if (!hasRowFlags && format.isForTerminal && !isDropIn) return { mode: 'bareCount' }
  const mode = isRaw ? 'response' : 'countRow'
  if (isRaw && hasRevisionFilter && !isDropIn) {
    const problem = "this format prints etcd's own count, which ignores a revision filter"
    return { mode, refusal: new UsageError(`${problem}; use -w simple`) }
  }
  if (hasRowFlags || !format.refusesCount) return { mode }
  const inRows = format.isForTerminal ? '' : ' with -w jsonl'
  const hint = `to print the number, add --columns count${inRows}`
  const message = '--count-only is only for `--write-out=fields`'
  return { mode, refusal: new UsageError(message, 'invalidArguments', hint) }
}

// This module declares and decides the --exit-code of the commands that execute a plan. A dry run
// fails if the target differs from the source, and any other run if it has skipped a key, even
// on request, or has found nothing to work on.

import type { SkipReason } from '../../../data/keyspace/plans/plan.js'
import { ExitCode } from '../../../platform/process/exit-codes.js'
import { CommandError, CommandExit } from '../../command.js'

export const exitCodeFlag = [
  '--exit-code',
  'exit with code 7 after any skip or if no key is found; with --dry-run, if there are changes',
  false,
] as const

/**
 * 'leased' is a change that only the lease rule prevents, so a dry run counts it too. 'unrequested'
 * is a key whose deletion the command line does not ask for.
 */
const skipKinds: Readonly<Record<SkipReason, 'leased' | 'skipped' | 'unrequested'>> = {
  leasedWrite: 'leased',
  leasedDeletion: 'leased',
  there: 'skipped',
  newer: 'skipped',
  oldNameUsed: 'skipped',
  renamed: 'skipped',
  extra: 'unrequested',
  leasedExtra: 'unrequested',
  leasedOmission: 'unrequested',
}

export interface PlanOutcome {
  readonly changeCount: number
  readonly skipReasons: readonly SkipReason[]
  /** Whether keys were skipped because their leases have ended. */
  readonly hasEndedLeases: boolean
  /** See `Plan.shortfall`. */
  readonly shortfall: string | undefined
}

/** Throws if --exit-code turns `outcome` into exit code 7. The keys were reported before. */
export function checkExitCode(
  { changeCount, skipReasons, hasEndedLeases, shortfall }: PlanOutcome,
  { exitCode, dryRun }: { exitCode?: boolean; dryRun: boolean },
): void {
  if (!exitCode) return
  const kinds = skipReasons.map((reason) => skipKinds[reason])
  const skipsLeased = hasEndedLeases || kinds.includes('leased')
  if (dryRun) {
    if (changeCount > 0 || skipsLeased) throw new CommandExit(ExitCode.conditionNotMet)
    return
  }
  const problem = skipsLeased || kinds.includes('skipped') ? 'some keys were skipped' : shortfall
  if (problem !== undefined) throw new CommandError(problem, { code: 'conditionNotMet' })
}

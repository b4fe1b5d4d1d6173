// This module executes a plan: the set of changes that a bulk command such as `import`, `copy` or
// `rollback` is about to make. It validates the plan (and prints it for --dry-run), confirms
// deletions, and writes without overwriting concurrent changes. On a terminal, it then prints the
// command that undoes the result.
//
// The command exits with code 7 if the plan was not confirmed, or if it has done only a part of
// what the line asks for. exit-code.ts has the further cases of --exit-code.

import type { KeyDirectory } from '../../../data/keyspace/key-directory.js'
import { KeySample } from '../../../data/keyspace/key-sample.js'
import { type ApplyResult, applyChanges } from '../../../data/keyspace/plans/apply.js'
import {
  changesByKey,
  type LeaseRule,
  leaseRules,
  type PlanItem,
} from '../../../data/keyspace/plans/plan.js'
import {
  effectiveChanges,
  type PlannedChanges,
  type PlanSummary,
  requireWritePermission,
  summarizePlan,
} from '../../../data/keyspace/plans/plan-checks.js'
import type { Move } from '../../../data/keyspace/plans/plan-move.js'
import { requireIntendedSource, type Source } from '../../../data/keyspace/sources/source.js'
import { formatCount, formatNumber } from '../../../platform/plural.js'
import { type CommandContext, CommandError, UsageError } from '../../command.js'
import type { ArgsDeclaration } from '../../command-line/arguments/declaration.js'
import { parseChoice } from '../../command-line/arguments/flag-values.js'
import type { SupportedFormats } from '../../command-line/flags/supported-formats.js'
import { changeColumns, createChangeWriter, noChanges } from '../../output/changes/change-rows.js'
import { loadValueComparer } from '../../output/changes/load-comparer.js'
import type { ValueChange } from '../../output/changes/value-change.js'
import { displayText } from '../../output/text/display-text.js'
import { checkDryRunRefusal } from '../contexts/dry-run-refusal.js'
import { checkHasKeys } from '../guards/empty-sources.js'
import type { Destination } from '../sources/destination.js'
import { startProgressBar, startProgressLine, withoutProgress } from '../terminal/progress-line.js'
import { checkExitCode, exitCodeFlag, type PlanOutcome } from './exit-code.js'
import {
  describeUnwantedSkips,
  formatKeyCount,
  formatKubernetesWarning,
  type PluralForms,
  refuseLostObjects,
  reportEndedLeases,
  reportLostLeases,
  reportSkipped,
} from './plan-notices.js'
import { markOutcomeReported } from './unknown-outcome.js'

/** The flags that are shared by the commands that execute a plan. */
export interface PlanFlags {
  dryRun: boolean
  diff?: boolean
  exitCode?: boolean
  yes: boolean
  /** Without it, leased keys are skipped too, but the command then fails. */
  leases?: LeaseRule | undefined
}

/** Declares the flags of `PlanFlags`. */
export const declarePlanFlags = <Flags>(command: ArgsDeclaration<Flags>) =>
  command
    .option('--dry-run', 'print the changes without applying them', false)
    .option('--diff', 'with --dry-run: also print a diff of each value', false)
    .option(...exitCodeFlag)
    .option('--yes', 'do not ask for confirmation', false)
    .option(
      '--leases <rule>',
      'for leased keys: skip, keep (same lease), renew (new lease) or drop (no lease)',
      parseChoice(leaseRules),
    )

/** A dry run prints the plan as rows. Otherwise the command prints only a summary. */
export const planFormats = ({ dryRun }: Pick<PlanFlags, 'dryRun'>): SupportedFormats =>
  dryRun ? 'rows' : 'any'

export async function planRows(flags: Pick<PlanFlags, 'dryRun' | 'diff'>) {
  if (!flags.dryRun) return undefined
  const comparer = flags.diff ? await loadValueComparer() : undefined
  return { columns: changeColumns({ names: changeNames, comparer }) }
}

const changeNames = { '+': 'add', '-': 'delete', '~': 'change' }

/** The changes that a bulk command is about to make, and the cluster to make them in. */
export interface Plan extends PlannedChanges {
  destination: Destination
  /**
   * Set if changes of existing values must be confirmed, not only deletions: on a terminal, or with
   * 'confirmAlways' also by a script.
   */
  overwrites?: 'confirm' | 'confirmAlways'
  /** Prints the command's own notices about the plan. It is called after a complete pass. */
  printNotices?(): void
  /** Replaces the line that counts the written and the deleted keys. */
  printResult?(result: ApplyResult): Promise<void>
  /** A further confirmation before the first write, which --yes skips. It throws to refuse. */
  confirm?(): Promise<void>
  /** What the command does besides changing keys, as a verb phrase. It must be confirmed too. */
  sideEffect?: string | undefined
  /** Called after all checks and confirmations, directly before the first write. */
  beforeWrite?(): Promise<void>
  /** Called for each transaction that was committed, or may have been, or may still be. */
  onPossibleWrite?(): void
  /** The source that the keys come from. Without it, --leases keep is refused. */
  source?: Source
  /** Set if the source is not expected to name TTLs, so that --leases renew is not suggested. */
  lacksTtls?: boolean
  /** Set if a lease rule other than 'skip' lets the plan delete any leased key of the target. */
  prunesLeasedKeys?: boolean
  /** Why the plan may lack changes. The command fails with it at its end, also in a dry run. */
  incompleteness?: string | undefined
  /** What the plan fails to do besides its skipped keys, as the error of --exit-code. */
  shortfall?: string | undefined
  /** The keys that are read from `source`, if it is a mistake that there are none. */
  sourceDirectory?: KeyDirectory | undefined
  /** Set if the plan restores an earlier state, to which running programs do not return. */
  isRollback?: boolean
  /** Set if keys of Kubernetes go to a cluster that no API server uses yet, which is safe. */
  movesKubernetes?: boolean
  /** Set if the plan is refused if it replaces a Kubernetes object with a value that is none. */
  keepsKubernetesObjects?: boolean
  /** Set if the plan renames keys, so that its undo treats both names of a key as one. */
  move?: Move | undefined
}

/** The maximum number of keys listed in an error. */
const listedKeysMax = 10

/**
 * Validates a plan, confirms its deletions and applies it. With --dry-run, prints it instead of
 * applying it.
 */
export async function executePlan(
  ctx: CommandContext,
  requested: Plan,
  flags: PlanFlags,
): Promise<void> {
  if (flags.diff && !flags.dryRun) throw new UsageError('--diff needs --dry-run')
  if (requested.source !== undefined && !flags.dryRun) requireIntendedSource(requested.source)
  const endedLeaseKeys = new KeySample()
  const plan = flags.leases === 'keep' ? await keepLeases(requested, endedLeaseKeys) : requested
  if (flags.dryRun) await printPlan(ctx, plan, flags)
  const { guard } = plan.destination.connection
  let changeCount = 0
  // The rows of a dry run may still be on their way to the terminal.
  const progressDeps = flags.dryRun ? withoutProgress(ctx) : ctx
  const progress = await startProgressLine(progressDeps, () => `Planning: ${changeCount} changes`)
  const summary = await summarizePlan(
    plan,
    { guard, limit: ctx.globals.maxRequestBytes },
    (count) => {
      changeCount += count
    },
  ).finally(() => progress.stop())
  plan.printNotices?.()
  reportEndedLeases(ctx, endedLeaseKeys)
  await reportSkipped(ctx, plan, summary.skipped)
  reportLostLeases(ctx, summary.losingLease)
  if (summary.kubernetesKeys && !plan.movesKubernetes) {
    ctx.warning(formatKubernetesWarning(summary.kubernetesKeys))
  }
  if (plan.keepsKubernetesObjects) refuseLostObjects(summary.lostObjects)
  const total = summary.written + summary.deleted.count
  const { source, sourceDirectory: directory } = plan
  const emptiness =
    total === 0 && source && directory
      ? await checkHasKeys(ctx, [{ source, directory }], { getsNewPrefix: !plan.isRollback })
      : undefined
  const shortfall = plan.shortfall ?? emptiness
  const outcome = {
    changeCount: total,
    skipReasons: [...summary.skipped.keys()],
    hasEndedLeases: endedLeaseKeys.count > 0,
    shortfall: plan.source?.mayLackWrites ? 'the source may lack writes' : shortfall,
  }
  let failure = plan.incompleteness
  if (flags.dryRun) checkDryRunRefusal(guard, summary.guardError)
  else {
    // Leases are looked up before the first write, because more of them may end during a long run.
    failure ??= await describeUnwantedSkips(plan, outcome.skipReasons, flags)
    if (total === 0 && !flags.yes) await confirmLosses(ctx, plan, summary)
    if (total === 0) await ctx.out.write('nothing to change\n')
    else if ((await confirmAndApply(ctx, plan, { summary, flags })).hasEndedLeases)
      outcome.hasEndedLeases = true
    if (plan.move !== undefined && (summary.skipped.size > 0 || outcome.hasEndedLeases))
      failure = 'some keys were not moved'
    if (outcome.hasEndedLeases && !plan.isRollback) failure ??= 'some keys were skipped'
  }
  if (failure !== undefined) throw new CommandError(failure, { code: 'conditionNotMet' })
  checkExitCode(outcome, flags)
}

async function confirmAndApply(
  ctx: CommandContext,
  plan: Plan,
  { summary, flags }: { summary: PlanSummary; flags: PlanFlags },
): Promise<Pick<PlanOutcome, 'hasEndedLeases'>> {
  // Fail before the first write rather than partway through.
  if (summary.guardError !== undefined) throw summary.guardError
  await requireWritePermission(plan, plan.destination)
  if (!flags.yes) {
    await plan.confirm?.()
    await confirmLosses(ctx, plan, summary)
  }
  await plan.beforeWrite?.()
  return applyPlan(ctx, plan, {
    total: summary.written + summary.deleted.count,
    leases: flags.leases ?? 'skip',
  })
}

/** Returns the plan for --leases keep, which adds the keys whose lease has ended to `ended`. */
async function keepLeases(plan: Plan, ended: KeySample): Promise<Plan> {
  const { LiveLeases, requireSameCluster } = await import(
    '../../../data/keyspace/plans/kept-leases.js'
  )
  await requireSameCluster(plan.source, plan.destination)
  const liveLeases = new LiveLeases(plan.destination)
  let isFirstPass = true
  async function* changes(): AsyncGenerator<readonly PlanItem[], void, undefined> {
    yield* liveLeases.filterPlan(plan.changes(), (key) => {
      if (isFirstPass) ended.add(key)
    })
    isFirstPass = false
  }
  return { ...plan, changes, fetchLeaseTtl: undefined }
}

async function printPlan(ctx: CommandContext, plan: Plan, { diff }: PlanFlags): Promise<void> {
  const comparer = diff ? await loadValueComparer() : undefined
  async function* rows(): AsyncGenerator<readonly ValueChange[]> {
    for await (const changes of effectiveChanges(plan)) {
      yield changesByKey(changes).map(({ key, before, value }) => ({
        key,
        before: before?.value,
        after: value,
      }))
    }
  }
  const columns = changeColumns({ names: changeNames, comparer })
  await ctx.out.printRows(columns, rows(), createChangeWriter(comparer), noChanges)
}

const conflictMessage: PluralForms = [
  'was modified concurrently and skipped',
  'were modified concurrently and skipped',
]

/**
 * Confirms the plan's deletions and, where `Plan.overwrites` says so, its overwrites. On a
 * terminal, any change of Kubernetes objects needs a confirmation too.
 */
async function confirmLosses(ctx: CommandContext, plan: Plan, summary: PlanSummary): Promise<void> {
  const { written } = summary
  const deleted = summary.deleted.count
  // A script that needs --yes only for deletions also learns of the overwrites.
  const needsConfirmation = ctx.isInteractive || deleted > 0 || plan.overwrites === 'confirmAlways'
  const overwritten =
    plan.overwrites !== undefined && needsConfirmation ? summary.replaced.count : 0
  const confirm = (change?: string): Promise<void> => {
    const action = [plan.sideEffect, change].filter(Boolean).join(', and ')
    return confirmAction(ctx, { action, targetName: plan.destination.name })
  }
  if (deleted + overwritten === 0) {
    if (plan.sideEffect !== undefined) return confirm()
    if (summary.kubernetesKeys === undefined || plan.movesKubernetes || !ctx.isInteractive) return
    return confirm('bypass the Kubernetes API server')
  }
  const overwriting = `overwrite ${formatCount(overwritten, 'existing value')}`
  const deleting = `delete ${formatCount(deleted, 'key')}`
  if (overwritten === 0) {
    if (ctx.isInteractive) ctx.writeStderr(formatKeyList(summary.deleted, ''))
    return confirm(`${deleting} and write ${written}`)
  }
  ctx.writeStderr(formatKeyList(summary.replaced, '~ ') + formatKeyList(summary.deleted, '- '))
  const created = written - overwritten
  const others = [deleted > 0 && deleting, created > 0 && `create ${created}`].filter(Boolean)
  const last = others.pop()
  await confirm([overwriting, ...others].join(', ') + (last ? ` and ${last}` : ''))
}

/** Formats the first keys, one on each line. */
const formatKeyList = (keys: KeySample, mark: string): string =>
  keys.count === 0 ? '' : `  ${keys.format((key) => mark + displayText(key), '\n  ')}\n`

/** Asks whether to do `action`. Throws if the reply is no, or if there is no terminal to ask on. */
export async function confirmAction(
  ctx: CommandContext,
  { action, targetName }: { action: string; targetName: string },
): Promise<void> {
  if (!ctx.isInteractive) {
    const advice = 'use --yes to confirm or --dry-run to preview'
    throw new CommandError(`nothing written: this would ${action}; ${advice}`, {
      code: 'conditionNotMet',
    })
  }
  if (await ctx.input.confirm(`This will ${action} in ${targetName}. Continue?`)) return
  throw new CommandError('nothing written', { code: 'conditionNotMet' })
}

/** Writes a plan that has been checked and confirmed, and prints its result and its undo. */
export async function applyPlan(
  ctx: CommandContext,
  plan: Plan,
  { total, leases: rule }: { total: number; leases: LeaseRule },
): Promise<Pick<PlanOutcome, 'hasEndedLeases'>> {
  const { connection, call } = plan.destination
  const leases = new Map<bigint, Promise<string>>()
  const grant = async (lease: bigint): Promise<string> => {
    if (plan.fetchLeaseTtl === undefined) return String(lease)
    const ttl = await plan.fetchLeaseTtl(lease)
    return (await connection.lease.leaseGrant({ TTL: String(ttl ?? 1) }, call)).ID
  }
  const endedLeaseKeys = new KeySample()
  let doneCount = 0
  let hasUnconfirmed = false
  const undo = ctx.isInteractive
    ? (await import('./undo.js')).createUndoRecorder(plan.destination.ctx, { move: plan.move })
    : undefined
  const progress = await startProgressBar(ctx, { title: 'Applying', total, unit: 'keys' })
  // SIGINT and SIGTERM let the transactions in flight end, so that the error and the undo cover
  // them. A second signal ends the process at once.
  const interruption = new AbortController()
  const stopCatching = ctx.onInterrupt(() => {
    stopCatching()
    interruption.abort()
  })
  const pendingResult = applyChanges(connection, effectiveChanges(plan), {
    call,
    signal: interruption.signal,
    leaseFor(lease) {
      const leaseId = leases.get(lease) ?? grant(lease)
      leases.set(lease, leaseId)
      return leaseId
    },
    onProgress(count) {
      doneCount += count
      progress.advance(count)
    },
    async onWritten(changes, commit) {
      plan.onPossibleWrite?.()
      await undo?.add(changes, commit)
    },
    onUnconfirmed(changes) {
      plan.onPossibleWrite?.()
      hasUnconfirmed = true
      undo?.addUnconfirmed(changes)
    },
    ...(rule === 'keep' && { onLeaseEnded: (key: Buffer) => endedLeaseKeys.add(key) }),
  }).finally(() => {
    stopCatching()
    progress.stop()
    reportEndedLeases(ctx, endedLeaseKeys)
  })
  const result = await pendingResult.catch(async (error) => {
    const isInterrupted = interruption.signal.aborted && error === interruption.signal.reason
    const advice = 'run the command again to finish'
    if (hasUnconfirmed || (doneCount > 0 && !isInterrupted)) {
      ctx.warning(`some changes may have been applied; ${advice}`)
      markOutcomeReported(error)
    }
    await undo?.finish()
    if (!isInterrupted) throw error
    const done = `${formatNumber(doneCount)} of ${formatCount(total, 'change')}`
    throw new CommandError(`interrupted after ${done}; ${advice}`, { code: 'interrupted' })
  })
  const { writtenCount, deletedCount, conflictingKeys, deniedKeys } = result
  await (plan.printResult?.(result) ??
    ctx.out.write(`${writtenCount} written, ${deletedCount} deleted\n`))
  await undo?.finish()
  const formatKeys = (keys: readonly Buffer[]): string =>
    keys.slice(0, listedKeysMax).map(displayText).join(', ')
  if (deniedKeys.length > 0) {
    const message = `${formatCount(deniedKeys.length, 'key')} cannot be written by this user`
    throw new CommandError(`${message}: ${formatKeys(deniedKeys)}`)
  }
  if (conflictingKeys.length > 0) {
    const message = formatKeyCount(conflictingKeys.length, conflictMessage)
    throw new CommandError(`${message}: ${formatKeys(conflictingKeys)}`, {
      code: 'conditionNotMet',
    })
  }
  return { hasEndedLeases: endedLeaseKeys.count > 0 }
}

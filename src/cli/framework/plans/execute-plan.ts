// This module executes a plan: the set of changes that a bulk command such as `import`, `copy` or
// `rollback` is about to make. It validates the plan (and prints it for --dry-run), confirms
// deletions, and writes without overwriting concurrent changes. On a terminal, it then prints the
// command that undoes the result.
//
// The command exits with code 7 if the plan was not confirmed, keys were modified concurrently, or
// a move has left keys behind.

import type { GuardError } from '../../../connection/guard.js'
import type { KeyRange } from '../../../connection/key-range.js'
import { fetchTtls } from '../../../data/keyspace/export/lease-ttls.js'
import { directoryRanges, type KeyDirectory } from '../../../data/keyspace/key-directory.js'
import { KeySample } from '../../../data/keyspace/key-sample.js'
import { applyChanges, findDeniedKey } from '../../../data/keyspace/plans/apply.js'
import {
  changesByKey,
  isSkipped,
  type LeaseRule,
  leaseRules,
  type PlanItem,
  type PlannedChange,
  type SkippedKey,
  type SkipReason,
} from '../../../data/keyspace/plans/plan.js'
import type { Move } from '../../../data/keyspace/plans/plan-move.js'
import type { Source } from '../../../data/keyspace/sources/source.js'
import { requireIntendedSource } from '../../../data/keyspace/sources/source.js'
import { belongsToKubernetes } from '../../../data/kubernetes/recognize.js'
import { ExitCode } from '../../../platform/exit-codes.js'
import { formatCount } from '../../../platform/plural.js'
import { quoteGoString } from '../../../protocol/etcd/quote.js'
import { changeColumns, createChangeWriter } from '../../output/change-rows.js'
import { displayText } from '../../output/display-text.js'
import type { ValueChange } from '../../output/value-diff.js'
import { ValueError } from '../arguments/flag-values.js'
import type { ArgsDeclaration } from '../arguments/parse.js'
import { type CommandContext, CommandError, CommandExit, UsageError } from '../command.js'
import type { SupportedFormats } from '../flags/supported-formats.js'
import { markOutcomeReported } from '../hints/unknown-outcome.js'
import type { Destination } from '../sources/destination.js'
import { startProgressBar, startProgressLine, withoutProgress } from '../terminal/progress-line.js'
import { formatKubernetesWarning, type KubernetesKeys } from './kubernetes-warning.js'
import {
  formatKeyCount,
  type PluralForms,
  reportEndedLeases,
  reportLostLeases,
  reportSkipped,
} from './plan-notices.js'

/** The flags that are shared by the commands that execute a plan. */
export interface PlanFlags {
  dryRun: boolean
  diff?: boolean
  /** Whether a dry run exits with code 7 if the plan has changes. */
  exitCode?: boolean
  yes: boolean
  leases: LeaseRule
}

/** Declares the flags of `PlanFlags`. */
export const declarePlanFlags = <Flags>(command: ArgsDeclaration<Flags>) =>
  command
    .option('--dry-run', 'print the changes without applying them', false)
    .option('--diff', 'with --dry-run: also print a diff of each value', false)
    .option('--yes', 'do not ask for confirmation', false)
    .option(
      '--leases <rule>',
      'for leased keys: skip, keep (same lease), renew (new lease) or drop (no lease)',
      parseLeaseRule,
      'skip',
    )

/** A dry run prints the plan as rows. Otherwise the command prints only a summary. */
export const planFormats = ({ dryRun }: Pick<PlanFlags, 'dryRun'>): SupportedFormats =>
  dryRun ? 'rows' : 'any'

function parseLeaseRule(text: string): LeaseRule {
  const rule = leaseRules.find((candidate) => candidate === text)
  if (rule !== undefined) return rule
  throw new ValueError(`must be one of ${leaseRules.join(', ')}`)
}

/** The changes that a bulk command is about to make, and the cluster to make them in. */
export interface Plan {
  destination: Destination
  /** Set if a user on a terminal must confirm changes of existing values, not only deletions. */
  overwrites?: 'confirm'
  /** Prints the command's own notices about the plan. It is called after a complete pass. */
  printNotices?(): void
  /** A further confirmation before the first write, which --yes skips. It throws to refuse. */
  confirm?(): Promise<void>
  /** Called after all checks and confirmations, directly before the first write. */
  beforeWrite?(): Promise<void>
  /**
   * Yields the planned changes in batches, with a `SkippedKey` in place of each key that is
   * skipped. It is called several times and must yield the same items each time.
   */
  changes(): AsyncIterable<readonly PlanItem[]>
  /**
   * Returns the TTL in seconds of a lease in the source (the cluster or file that the keys come
   * from), or undefined if the TTL is unknown. The TTL is used to grant an equivalent lease in the
   * target.
   *
   * The field itself is undefined if the leases already belong to the target. The keys then keep
   * their leases.
   */
  fetchLeaseTtl: ((lease: bigint) => Promise<number | undefined>) | undefined
  /** The source that the keys come from. Without it, --leases keep is refused. */
  source?: Source
  /** Set if the source is not expected to name TTLs, so that --leases renew is not suggested. */
  lacksTtls?: boolean
  /** Set if the plan renames keys, so that its undo treats both names of a key as one. */
  move?: Move | undefined
}

interface PlanSummary {
  written: number
  /** How many of the written keys already exist. */
  replaced: number
  deleted: number
  skipped: Map<SkipReason, KeySample>
  /** The leased keys that are deleted or lose their lease, apart from the old names of a move. */
  losingLease: KeySample
  /** The first `listedKeysMax` keys that would be deleted. */
  listedDeletions: Buffer[]
  /** The first `listedKeysMax` keys whose values would be replaced. */
  listedOverwrites: Buffer[]
  /** The changed keys that only the Kubernetes API server should write, if there are any. */
  kubernetesKeys?: KubernetesKeys
  /**
   * The error from the guard (the read-only and protected-prefix rules of a context), if the guard
   * forbids the plan.
   */
  guardError: GuardError | undefined
}

/** The maximum number of keys listed in a prompt or an error. */
const listedKeysMax = 10

/** The default request size limit of an etcd server. */
const requestBytesMax = 1.5 * 1024 * 1024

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
  if (flags.exitCode && !flags.dryRun) throw new UsageError('--exit-code needs --dry-run')
  if (requested.source !== undefined && !flags.dryRun) requireIntendedSource(requested.source)
  const endedLeaseKeys = new KeySample()
  const plan =
    flags.leases === 'keep' ? await keepLeases(ctx, requested, endedLeaseKeys) : requested
  if (flags.dryRun) await printPlan(ctx, plan, flags)
  let changeCount = 0
  // The rows of a dry run may still be on their way to the terminal.
  const progressDeps = flags.dryRun ? withoutProgress(ctx) : ctx
  const progress = await startProgressLine(progressDeps, () => `Planning: ${changeCount} changes`)
  const summary = await summarizePlan(ctx, plan, (count) => {
    changeCount += count
  }).finally(() => progress.stop())
  plan.printNotices?.()
  reportEndedLeases(ctx, endedLeaseKeys)
  await reportSkipped(ctx, plan, summary.skipped)
  reportLostLeases(ctx, summary.losingLease)
  if (summary.kubernetesKeys) ctx.warning(formatKubernetesWarning(summary.kubernetesKeys))
  const { written, deleted } = summary
  if (flags.exitCode && written + deleted > 0) throw new CommandExit(ExitCode.conditionNotMet)
  if (flags.dryRun) {
    // A read-only context is the usual way to preview a change, so it needs no warning.
    const isReadOnly = plan.destination.connection.guard?.refusal() !== undefined
    const refusal = isReadOnly ? undefined : summary.guardError?.message
    if (refusal !== undefined) ctx.warning(`without --dry-run, this would fail with: ${refusal}`)
    return
  }
  if (written + deleted === 0) await ctx.write('nothing to change\n')
  else await confirmAndApply(ctx, plan, { summary, flags })
  const hasSkipped = summary.skipped.size > 0 || endedLeaseKeys.count > 0
  if (plan.move !== undefined && hasSkipped) throw notMovedError()
}

async function confirmAndApply(
  ctx: CommandContext,
  plan: Plan,
  { summary, flags }: { summary: PlanSummary; flags: PlanFlags },
): Promise<void> {
  const { written, deleted } = summary
  // Fail before the first write rather than partway through.
  if (summary.guardError !== undefined) throw summary.guardError
  await requireWritePermission(ctx, plan)
  if (!flags.yes) {
    await plan.confirm?.()
    await confirmLosses(ctx, plan, summary)
  }
  await plan.beforeWrite?.()
  await applyPlan(ctx, plan, { total: written + deleted, leases: flags.leases })
}

/** Returns the plan for --leases keep, which adds the keys whose lease has ended to `ended`. */
async function keepLeases(ctx: CommandContext, plan: Plan, ended: KeySample): Promise<Plan> {
  const { LiveLeases, requireSameCluster } = await import(
    '../../../data/keyspace/plans/kept-leases.js'
  )
  const target = {
    connection: plan.destination.connection,
    call: { deadlineMs: ctx.globals.commandTimeoutMs },
  }
  await requireSameCluster(plan.source, target)
  const liveLeases = new LiveLeases(target)
  let isFirstPass = true
  async function* changes(): AsyncGenerator<readonly PlanItem[], void, undefined> {
    yield* liveLeases.filterPlan(plan.changes(), (key) => {
      if (isFirstPass) ended.add(key)
    })
    isFirstPass = false
  }
  return { ...plan, changes, fetchLeaseTtl: undefined }
}

/** Yields the batches of a plan without the skipped keys, which are passed to `onSkipped`. */
async function* effectiveChanges(
  plan: Plan,
  onSkipped: (skipped: SkippedKey) => void = () => undefined,
): AsyncGenerator<readonly PlannedChange[], void, undefined> {
  for await (const batch of plan.changes()) {
    const changes: PlannedChange[] = []
    for (const change of batch) {
      if (isSkipped(change)) onSkipped(change)
      else changes.push(change)
    }
    if (changes.length > 0) yield changes
  }
}

async function printPlan(ctx: CommandContext, plan: Plan, { diff }: PlanFlags): Promise<void> {
  const names = { '+': 'add', '-': 'delete', '~': 'change' }
  const valueDiff = diff
    ? await (await import('../../output/value-diff.js')).createValueDiff()
    : undefined
  async function* rows(): AsyncGenerator<readonly ValueChange[]> {
    for await (const changes of effectiveChanges(plan)) {
      yield changesByKey(changes).map(({ key, before, value }) => ({
        key,
        before: before?.value,
        after: value,
      }))
    }
  }
  const columns = changeColumns({ names, hasValues: diff === true })
  await ctx.printRows(columns, rows(), createChangeWriter(valueDiff))
}

/**
 * Counts the changes. It throws, before anything is written, if a key and its value exceed the
 * request size limit or the TTL of a lease is unknown.
 */
async function summarizePlan(
  ctx: CommandContext,
  plan: Plan,
  onProgress: (changeCount: number) => void,
): Promise<PlanSummary> {
  const summary: PlanSummary = {
    written: 0,
    replaced: 0,
    deleted: 0,
    skipped: new Map(),
    losingLease: new KeySample(),
    listedDeletions: [],
    listedOverwrites: [],
    guardError: undefined,
  }
  const { guard } = plan.destination.connection
  const limit = ctx.globals.maxRequestBytes || requestBytesMax
  const leases = new Map<bigint, Buffer>()
  const onSkipped = ({ key, skipReason }: SkippedKey): void => {
    const keys = summary.skipped.get(skipReason) ?? new KeySample()
    summary.skipped.set(skipReason, keys)
    keys.add(key)
  }
  for await (const changes of effectiveChanges(plan, onSkipped)) {
    onProgress(changes.length)
    for (const { key, before, lease } of changes) {
      const staysOnLease = lease === before?.lease && plan.fetchLeaseTtl === undefined
      if (before !== undefined && before.lease !== 0n && !staysOnLease) summary.losingLease.add(key)
    }
    for (const { key, before, value, lease } of changesByKey(changes)) {
      if (lease !== 0n && !leases.has(lease)) leases.set(lease, key)
      const deletion = value === undefined ? { key, range_end: Buffer.alloc(0) } : undefined
      summary.guardError = guard?.refusal(deletion, summary.guardError)
      if (belongsToKubernetes(key, value) || (before && belongsToKubernetes(key, before.value))) {
        summary.kubernetesKeys ??= { firstKey: Buffer.from(key), count: 0 }
        summary.kubernetesKeys.count++
      }
      if (value === undefined) {
        summary.deleted++
        if (summary.listedDeletions.length < listedKeysMax) summary.listedDeletions.push(key)
        continue
      }
      summary.written++
      if (before !== undefined && summary.replaced++ < listedKeysMax) {
        summary.listedOverwrites.push(key)
      }
      if (key.length + value.length <= limit) continue
      const size = `${key.length + value.length} bytes, but the request limit is ${limit}`
      const hint = 'raise --max-request-bytes on the client and the server'
      throw new CommandError(`nothing written: ${displayText(key)} has ${size} (${hint})`)
    }
  }
  const ttls = plan.fetchLeaseTtl && (await fetchTtls(new Map(), leases.keys(), plan.fetchLeaseTtl))
  for (const [lease, key] of leases) {
    if (ttls === undefined || ttls.get(lease) !== undefined) continue
    const message = `nothing written: the TTL of the lease on ${displayText(key)} is unknown`
    throw new CommandError(
      `${message}; use --leases skip to leave out leased keys, ` +
        'or --leases drop to write them without a lease',
    )
  }
  return summary
}

/**
 * Throws unless the user may write every key of the plan, so that a missing permission is found
 * before the first write.
 */
async function requireWritePermission(ctx: CommandContext, plan: Plan): Promise<void> {
  const callOptions = { deadlineMs: ctx.globals.commandTimeoutMs }
  // The permission check below is unnecessary if authentication is disabled. With authentication
  // enabled, only administrators may call AuthStatus, so a failure of that call is ignored and the
  // check runs.
  const authStatus = await plan.destination.connection.auth
    .authStatus(callOptions)
    .catch(() => undefined)
  if (authStatus?.enabled === false) return
  const deniedKey = await findDeniedKey(
    plan.destination.connection,
    effectiveChanges(plan),
    callOptions,
  )
  if (deniedKey === undefined) return
  const message = `nothing written: this user has no write permission for ${displayText(deniedKey)}`
  throw new CommandError(message)
}

/**
 * Pins the revision of a source (a cluster or file to read keys from), so that every pass over a
 * plan sees the same state. A source keeps the revision of its first read, so any query pins that
 * revision. The query used here covers only `ranges`, because the user may not be allowed to read
 * other keys.
 */
export async function pinRevision(
  source: Pick<Source, 'countKeys'>,
  ranges: readonly KeyRange[],
): Promise<void> {
  await source.countKeys(ranges)
}

/**
 * Throws if the source has no keys under the prefix. With --prune, an empty source (after a typo,
 * for example) would delete every key in the target.
 */
export async function requireNonEmptySource(
  source: Pick<Source, 'name' | 'countKeys'>,
  directory: KeyDirectory,
): Promise<void> {
  const counts = await source.countKeys(directoryRanges(directory))
  if (counts.some((count) => count > 0)) return
  const location = directory.prefix.length === 0 ? '' : ` below ${quoteGoString(directory.prefix)}`
  const problem = `${source.name} has no keys${location}, so --prune could only delete keys`
  throw new CommandError(`nothing written: ${problem}; if that is intended, use \`tsctl del\``)
}

const deniedMessage: PluralForms = [
  'cannot be written by this user',
  'cannot be written by this user',
]

const conflictMessage: PluralForms = [
  'was modified concurrently and skipped',
  'were modified concurrently and skipped',
]

/**
 * Confirms the plan's deletions and, where `Plan.overwrites` says so, its overwrites. On a
 * terminal, any change of Kubernetes objects needs a confirmation too.
 */
async function confirmLosses(ctx: CommandContext, plan: Plan, summary: PlanSummary): Promise<void> {
  const { written, replaced, deleted, listedDeletions, listedOverwrites } = summary
  // A script may overwrite without --yes. If it needs --yes for deletions, it learns of both.
  const needsConfirmation = ctx.isInteractive || deleted > 0
  const overwritten = plan.overwrites === 'confirm' && needsConfirmation ? replaced : 0
  const targetName = plan.destination.name
  if (deleted + overwritten === 0) {
    if (summary.kubernetesKeys === undefined || !ctx.isInteractive) return
    return confirmAction(ctx, { action: 'bypass the Kubernetes API server', targetName })
  }
  const overwriting = `overwrite ${formatValueCount(overwritten)}`
  const deleting = `delete ${formatCount(deleted, 'key')}`
  if (overwritten === 0) {
    if (ctx.isInteractive)
      ctx.writeStderr(formatKeyList(listedDeletions, { count: deleted, mark: '' }))
    return confirmAction(ctx, { action: `${deleting} and write ${written}`, targetName })
  }
  ctx.writeStderr(formatKeyList(listedOverwrites, { count: overwritten, mark: '~ ' }))
  ctx.writeStderr(formatKeyList(listedDeletions, { count: deleted, mark: '- ' }))
  const created = written - overwritten
  const others = [deleted > 0 && deleting, created > 0 && `create ${created}`].filter(Boolean)
  const last = others.pop()
  const action = [overwriting, ...others].join(', ') + (last ? ` and ${last}` : '')
  await confirmAction(ctx, { action, targetName })
}

const formatValueCount = (count: number): string => formatCount(count, 'existing value')

/** Formats the first of `count` keys, one on each line. */
function formatKeyList(keys: readonly Buffer[], { count, mark }: { count: number; mark: string }) {
  const more = count > keys.length ? `  and ${count - keys.length} more\n` : ''
  return keys.map((key) => `  ${mark}${displayText(key)}\n`).join('') + more
}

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
  if (await ctx.confirm(`This will ${action} in ${targetName}. Continue?`)) return
  throw new CommandError('nothing written', { code: 'conditionNotMet' })
}

async function applyPlan(
  ctx: CommandContext,
  plan: Plan,
  { total, leases: rule }: { total: number; leases: LeaseRule },
): Promise<void> {
  const { connection } = plan.destination
  const callOptions = { deadlineMs: ctx.globals.commandTimeoutMs }
  const leases = new Map<bigint, Promise<string>>()
  const grant = async (lease: bigint): Promise<string> => {
    if (plan.fetchLeaseTtl === undefined) return String(lease)
    const ttl = await plan.fetchLeaseTtl(lease)
    return (await connection.lease.leaseGrant({ TTL: String(ttl ?? 1) }, callOptions)).ID
  }
  const endedLeaseKeys = new KeySample()
  let doneCount = 0
  let hasUnconfirmed = false
  const undo = ctx.isInteractive
    ? (await import('./undo.js')).createUndoRecorder(plan.destination.ctx, { move: plan.move })
    : undefined
  const progress = await startProgressBar(ctx, { title: 'Applying', total, unit: 'keys' })
  // Ctrl-C lets the transactions in flight end, so that the undo covers them. A second Ctrl-C ends
  // the process at once.
  const interruption = new AbortController()
  const stopCatching =
    undo &&
    ctx.onInterrupt(() => {
      stopCatching?.()
      interruption.abort(
        new CommandError('interrupted: some keys were not written', { code: 'interrupted' }),
      )
    })
  const pendingResult = applyChanges(connection, effectiveChanges(plan), {
    call: callOptions,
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
    onWritten: async (changes, commit) => undo?.add(changes, commit),
    onUnconfirmed(changes) {
      hasUnconfirmed = true
      undo?.addUnconfirmed(changes)
    },
    ...(rule === 'keep' && { onLeaseEnded: (key: Buffer) => endedLeaseKeys.add(key) }),
  }).finally(() => {
    stopCatching?.()
    progress.stop()
    reportEndedLeases(ctx, endedLeaseKeys)
  })
  const result = await pendingResult.catch(async (error) => {
    // The error of an interruption already says that the plan is incomplete.
    if (hasUnconfirmed || (doneCount > 0 && error !== interruption.signal.reason)) {
      ctx.warning('some changes may have been applied; run the command again to finish')
      markOutcomeReported(error)
    }
    await undo?.finish()
    throw error
  })
  const { writtenCount, deletedCount, conflictingKeys, deniedKeys } = result
  await ctx.write(`${writtenCount} written, ${deletedCount} deleted\n`)
  await undo?.finish()
  const formatKeys = (keys: readonly Buffer[]): string =>
    keys.slice(0, listedKeysMax).map(displayText).join(', ')
  if (deniedKeys.length > 0) {
    const message = formatKeyCount(deniedKeys.length, deniedMessage)
    throw new CommandError(`${message}: ${formatKeys(deniedKeys)}`)
  }
  if (conflictingKeys.length > 0) {
    const message = formatKeyCount(conflictingKeys.length, conflictMessage)
    throw new CommandError(`${message}: ${formatKeys(conflictingKeys)}`, {
      code: 'conditionNotMet',
    })
  }
  if (plan.move !== undefined && endedLeaseKeys.count > 0) throw notMovedError()
}

const notMovedError = (): Error =>
  new CommandError('some keys were not moved', { code: 'conditionNotMet' })

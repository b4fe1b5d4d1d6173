// This module executes a plan: the set of changes that a bulk command such as `import`, `copy` or
// `rollback` wants to make. It validates the plan or prints it for --dry-run, confirms deletions,
// writes without overwriting concurrent changes, and prints the command that undoes the result.
import type { Connection } from '../../connection/connect.js'
import type { KeyRange } from '../../connection/key-range.js'
import { applyChanges, findDeniedKey } from '../../data/keyspace/apply.js'
import { directoryRanges, type KeyDirectory } from '../../data/keyspace/key-directory.js'
import { fetchTtls } from '../../data/keyspace/lease-ttls.js'
import {
  type LeaseRule,
  leaseRules,
  type PlanItem,
  type PlannedChange,
  type SkipReason,
} from '../../data/keyspace/plan.js'
import type { Source } from '../../data/keyspace/source.js'
import type { OtherCluster } from '../../data/keyspace/source-spec.js'
import { changeColumns, newChangeWriter } from '../output/change-rows.js'
import { displayText } from '../output/display-text.js'
import type { ValueChange } from '../output/value-diff.js'
import { type CommandContext, CommandError, UsageError } from './command.js'
import { ValueError } from './flag-values.js'
import type { ArgsDeclaration } from './parse.js'
import { startProgressLine } from './progress-line.js'
import { requireSingleCluster } from './single-cluster.js'

export interface PlanFlags {
  dryRun: boolean
  diff?: boolean
  yes: boolean
  leases: LeaseRule
}

/** Declares the flags of `PlanFlags`. */
export const declarePlanFlags = <Flags>(command: ArgsDeclaration<Flags>) =>
  command
    .option('--dry-run', 'print the changes without applying them', false)
    .option('--diff', 'with --dry-run: also print a diff of each value', false)
    .option('--yes', 'delete keys without confirmation', false)
    .option(
      '--leases <rule>',
      'how to handle leased keys: skip, renew (grant a new lease) or drop (write without one)',
      parseLeaseRule,
      'skip',
    )

function parseLeaseRule(text: string): LeaseRule {
  const rule = leaseRules.find((candidate) => candidate === text)
  if (rule !== undefined) return rule
  throw new ValueError(`must be one of ${leaseRules.join(', ')}`)
}

/** The changes that a bulk command wants to make, and the cluster to make them in. */
export interface Plan {
  /** The name of the target cluster, for the confirmation prompt. */
  target: string
  /** The target cluster, if it is not the one that the global flags describe. */
  otherCluster?: OtherCluster | undefined
  connection: Connection
  /**
   * Whether the command exists to replace values, as `edit` does. It suppresses the notice of how
   * many values change.
   */
  expectsOverwrites?: boolean
  /**
   * Yields the planned changes in batches. It is called several times and must yield the same
   * changes each time.
   */
  changes(): AsyncIterable<readonly PlanItem[]>
  /**
   * Returns the TTL in seconds of a lease in the source, or undefined if it is unknown. If the
   * function itself is undefined, the leases belong to the target and the keys keep them.
   */
  ttlOf: ((lease: bigint) => Promise<number | undefined>) | undefined
}

interface PlanSummary {
  written: number
  /** How many of the written keys already exist. */
  replaced: number
  deleted: number
  omitted: Record<SkipReason, number>
  /** The first `listedKeysMax` keys that would be deleted. */
  deletions: Buffer[]
  /** The error from the context's guard, if it forbids the plan. */
  guardError: Error | undefined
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
  plan: Plan,
  flags: PlanFlags,
): Promise<void> {
  if (flags.diff && !flags.dryRun) throw new UsageError('--diff needs --dry-run')
  await requireSingleCluster(ctx, plan.otherCluster)
  if (flags.dryRun) await printPlan(ctx, plan, flags)
  const summary = await summarizePlan(ctx, plan)
  reportOmitted(ctx, summary)
  if (flags.dryRun) return
  const { written, replaced, deleted } = summary
  if (written + deleted === 0) return ctx.write('nothing to change\n')
  if (ctx.isInteractive && replaced > 0 && !plan.expectsOverwrites) {
    const values = replaced === 1 ? '1 existing value' : `${replaced} existing values`
    ctx.warn(`this changes ${values}\n`)
  }
  // Fail before the first write rather than partway through.
  if (summary.guardError !== undefined) throw summary.guardError
  await requireWritePermission(ctx, plan)
  if (deleted > 0) await confirmDeletions(ctx, summary, { plan, isSure: flags.yes })
  await applyPlan(ctx, plan, written + deleted)
}

async function* effectiveChanges(
  plan: Plan,
  onOmitted: (reason: SkipReason) => void = () => undefined,
): AsyncGenerator<readonly PlannedChange[], void, undefined> {
  for await (const batch of plan.changes()) {
    const changes: PlannedChange[] = []
    for (const change of batch) {
      if (typeof change === 'string') onOmitted(change)
      else changes.push(change)
    }
    if (changes.length > 0) yield changes
  }
}

async function printPlan(ctx: CommandContext, plan: Plan, { diff }: PlanFlags): Promise<void> {
  const names = { '+': 'add', '-': 'delete', '~': 'change' }
  const valueDiff = diff
    ? await (await import('../output/value-diff.js')).newValueDiff()
    : undefined
  async function* rows(): AsyncGenerator<readonly ValueChange[]> {
    for await (const changes of effectiveChanges(plan)) {
      yield changes.map(({ key, before, value }) => ({ key, before: before?.value, after: value }))
    }
  }
  const columns = changeColumns({ names, hasValues: diff === true })
  await ctx.printRows(columns, rows(), newChangeWriter(valueDiff, await ctx.loadPaint()))
}

/**
 * Counts the changes. It throws, before anything is written, if a value is too large or the TTL of
 * a lease is unknown.
 */
async function summarizePlan(ctx: CommandContext, plan: Plan): Promise<PlanSummary> {
  const omitted = { leased: 0, extra: 0, there: 0, newer: 0 }
  const counts = { written: 0, replaced: 0, deleted: 0, omitted }
  const summary: PlanSummary = { ...counts, deletions: [], guardError: undefined }
  const { guard } = plan.connection
  const limit = ctx.globals.maxRequestBytes || requestBytesMax
  const leases = new Map<bigint, Buffer>()
  for await (const changes of effectiveChanges(plan, (reason) => omitted[reason]++)) {
    for (const { key, before, value, lease } of changes) {
      if (lease !== 0n && !leases.has(lease)) leases.set(lease, key)
      const deletion = value === undefined ? { key, range_end: Buffer.alloc(0) } : undefined
      summary.guardError ??= guard?.refusal(deletion)
      if (value === undefined) {
        summary.deleted++
        if (summary.deletions.length < listedKeysMax) summary.deletions.push(key)
        continue
      }
      summary.written++
      if (before !== undefined) summary.replaced++
      if (key.length + value.length <= limit) continue
      const size = `${key.length + value.length} bytes, but the request limit is ${limit}`
      const hint = '--max-request-bytes on client and server'
      throw new CommandError(`nothing written: ${displayText(key)} has ${size} (${hint})`, {
        exitCode: 1,
      })
    }
  }
  const ttls = plan.ttlOf && (await fetchTtls(new Map(), leases.keys(), plan.ttlOf))
  for (const [lease, key] of leases) {
    if (ttls === undefined || ttls.get(lease) !== undefined) continue
    const message = `nothing written: the TTL of the lease on ${displayText(key)} is unknown`
    throw new CommandError(`${message}; choose --leases skip or drop`, { exitCode: 1 })
  }
  return summary
}

/**
 * Throws unless the user may write every key of the plan, so that a plan is never partly applied
 * for lack of permission.
 */
async function requireWritePermission(ctx: CommandContext, plan: Plan): Promise<void> {
  const callOptions = { deadlineMs: ctx.globals.commandTimeoutMs }
  // With authentication enabled, only administrators may call AuthStatus, so a failure is ignored.
  const authStatus = await plan.connection.auth.authStatus(callOptions).catch(() => undefined)
  if (authStatus?.enabled === false) return
  const deniedKey = await findDeniedKey(plan.connection, effectiveChanges(plan), callOptions)
  if (deniedKey === undefined) return
  const message = `nothing written: this user may not write ${displayText(deniedKey)}`
  throw new CommandError(message, { exitCode: 1 })
}

/**
 * Pins the revision of a source (a cluster or file to read keys from), so that every pass over a
 * plan sees the same state. It queries only `ranges`, because the user may not be allowed to read
 * other keys.
 */
export async function pinRevision(
  source: Pick<Source, 'counts'>,
  ranges: readonly KeyRange[],
): Promise<void> {
  await source.counts(ranges)
}

/**
 * Throws if the source has no keys under the prefix. With --prune, an empty source (after a typo,
 * for example) would delete every key in the target.
 */
export async function requireNonEmptySource(
  source: Pick<Source, 'name' | 'counts'>,
  directory: KeyDirectory,
): Promise<void> {
  const counts = await source.counts(directoryRanges(directory))
  if (counts.some((count) => count > 0)) return
  const location = directory.prefix.length === 0 ? '' : ` below ${displayText(directory.prefix)}`
  const message = `nothing written: ${source.name} has no keys${location}`
  throw new CommandError(`${message}; to delete them all use \`tsctl del\``, { exitCode: 1 })
}

/** The singular and plural forms of a message about keys. */
type PluralForms = readonly [one: string, many: string]

const formatKeyCount = (count: number, [singular, plural]: PluralForms): string =>
  count === 1 ? `1 key ${singular}` : `${count} keys ${plural}`

const omissionMessages: Readonly<Record<SkipReason, PluralForms>> = {
  leased: [
    'has a lease and is skipped; see --leases',
    'have a lease and are skipped; see --leases',
  ],
  extra: [
    'is not in the source and is kept; --prune deletes it',
    'are not in the source and are kept; --prune deletes them',
  ],
  newer: ['has changed since and is kept', 'have changed since and are kept'],
  there: ['already exists and is kept', 'already exist and are kept'],
}

const deniedMessage: PluralForms = [
  'cannot be written by this user',
  'cannot be written by this user',
]

const conflictMessage: PluralForms = [
  'was modified concurrently and skipped',
  'were modified concurrently and skipped',
]

function reportOmitted(ctx: CommandContext, { omitted }: PlanSummary): void {
  for (const reason of ['leased', 'extra', 'newer', 'there'] as const) {
    if (omitted[reason] > 0)
      ctx.warn(`${formatKeyCount(omitted[reason], omissionMessages[reason])}\n`)
  }
}

async function confirmDeletions(
  ctx: CommandContext,
  { written, deleted, deletions }: PlanSummary,
  { plan, isSure }: { plan: Plan; isSure: boolean },
): Promise<void> {
  if (isSure) return
  const action = `delete ${deleted} ${deleted === 1 ? 'key' : 'keys'} and write ${written}`
  if (!ctx.isInteractive) {
    const advice = 'use --yes to confirm or --dry-run to preview'
    const message = `nothing written: this would ${action}; ${advice}`
    throw new CommandError(message, { exitCode: 7 })
  }
  const more = deleted > deletions.length ? `  and ${deleted - deletions.length} more\n` : ''
  ctx.warn(deletions.map((key) => `  ${displayText(key)}\n`).join('') + more)
  if (await ctx.confirm(`This will ${action} in ${plan.target}. Continue?`)) return
  throw new CommandError('nothing written', { exitCode: 7 })
}

async function applyPlan(ctx: CommandContext, plan: Plan, total: number): Promise<void> {
  const { connection } = plan
  const callOptions = { deadlineMs: ctx.globals.commandTimeoutMs }
  const leases = new Map<bigint, Promise<string>>()
  const grant = async (lease: bigint): Promise<string> => {
    if (plan.ttlOf === undefined) return String(lease)
    const ttl = await plan.ttlOf(lease)
    return (await connection.lease.leaseGrant({ TTL: String(ttl ?? 1) }, callOptions)).ID
  }
  let doneCount = 0
  const undo = ctx.isInteractive ? (await import('./undo.js')).createUndoRecorder(ctx) : undefined
  const progress = await startProgressLine(ctx, () => `${doneCount} of ${total} keys`)
  const pendingResult = applyChanges(connection, effectiveChanges(plan), {
    call: callOptions,
    leaseFor(lease) {
      const leaseId = leases.get(lease) ?? grant(lease)
      leases.set(lease, leaseId)
      return leaseId
    },
    onDone(count) {
      doneCount += count
    },
    async onWritten(changes, commit) {
      const keys = changes.map((change) => ({ ...change, isDeleted: change.value === undefined }))
      await undo?.add(keys, commit)
    },
  }).finally(() => progress.stop())
  const result = await pendingResult.catch(async (error) => {
    await undo?.finish(plan.otherCluster)
    throw error
  })
  const { written, deleted, conflicts, denied } = result
  await ctx.write(`${written} written, ${deleted} deleted\n`)
  await undo?.finish(plan.otherCluster)
  const formatKeys = (keys: readonly Buffer[]): string =>
    keys.slice(0, listedKeysMax).map(displayText).join(', ')
  if (denied.length > 0) {
    const message = formatKeyCount(denied.length, deniedMessage)
    throw new CommandError(`${message}: ${formatKeys(denied)}`, { exitCode: 1 })
  }
  if (conflicts.length > 0) {
    const message = formatKeyCount(conflicts.length, conflictMessage)
    throw new CommandError(`${message}: ${formatKeys(conflicts)}`, { exitCode: 7 })
  }
}

// plans.ts: how every command that changes many keys goes about it: it says what it would do, asks
// before it deletes, writes without overwriting anybody's work, and tells how to undo it.
import type { Connection } from '../../connection/connect.js'
import type { KeyRange } from '../../connection/key-range.js'
import { applyChanges, firstDenied } from '../../data/keyspace/apply.js'
import { learnTtls } from '../../data/keyspace/lease-ttls.js'
import { type Level, rangesOf } from '../../data/keyspace/level.js'
import {
  type LeaseRule,
  leaseRules,
  type Omission,
  type Planned,
  type PlannedChange,
} from '../../data/keyspace/plan.js'
import type { Source } from '../../data/keyspace/source.js'
import type { OtherCluster } from '../../data/keyspace/source-word.js'
import { changeColumns, writeChange } from '../output/change-rows.js'
import { shownText } from '../output/shown-text.js'
import type { Versions } from '../output/value-diff.js'
import { type CommandContext, CommandError, UsageError } from './context.js'
import { refuseMix } from './one-cluster.js'
import type { Declaration } from './parse.js'
import { startProgressLine } from './progress-line.js'
import { ValueError } from './values.js'

export interface PlanFlags {
  dryRun: boolean
  diff?: boolean
  yes: boolean
  leases: LeaseRule
}

export const planWords = <Flags>(command: Declaration<Flags>) =>
  command
    .option('--dry-run', 'only print what would change', false)
    .option('--diff', 'with --dry-run: also print how the values would change', false)
    .option('--yes', 'delete without asking', false)
    .option(
      '--leases <rule>',
      'keys with a lease: skip them, renew (give a new lease) or drop (write without one)',
      leaseRule,
      'skip',
    )

function leaseRule(text: string): LeaseRule {
  const rule = leaseRules.find((one) => one === text)
  if (rule !== undefined) return rule
  throw new ValueError(`must be one of ${leaseRules.join(', ')}`)
}

export interface Plan {
  /** The cluster that is written to, as the question names it. */
  target: string
  /** Where that is, unless it is the cluster that the flags name. */
  place?: OtherCluster | undefined
  connection: Connection
  /** To change what is there is what the command is for: nobody needs to hear how much it is. */
  isAboutValues?: boolean
  /** Every difference, the same each time. */
  changes(): AsyncIterable<readonly Planned[]>
  /**
   * Seconds that a lease of the source lives; undefined: nobody knows any more. Without it the
   * leases are those of the target itself, and keys keep them.
   */
  ttlOf: ((lease: bigint) => Promise<number | undefined>) | undefined
}

interface Summary {
  written: number
  /** Of them, those with a value that is there now. */
  replaced: number
  deleted: number
  omitted: Record<Omission, number>
  /** The first keys that would be deleted. */
  deletions: Buffer[]
  /** Why the context does not allow it. */
  refusal: Error | undefined
}

/** Named in a question. */
const namedKeysMax = 10

/** Servers take requests of 1.5 MiB unless they are told otherwise. */
const requestBytesMax = 1.5 * 1024 * 1024

export async function carryOut(ctx: CommandContext, plan: Plan, flags: PlanFlags): Promise<void> {
  if (flags.diff && !flags.dryRun) throw new UsageError('--diff needs --dry-run')
  await refuseMix(ctx, plan.place)
  if (flags.dryRun) await printPlan(ctx, plan, flags)
  const summary = await summaryOf(ctx, plan)
  tellOmitted(ctx, summary)
  if (flags.dryRun) return
  const { written, replaced, deleted } = summary
  if (written + deleted === 0) return ctx.write('nothing to change\n')
  if (ctx.isWatched && replaced > 0 && !plan.isAboutValues) {
    const values = replaced === 1 ? '1 existing value' : `${replaced} existing values`
    ctx.warn(`this changes ${values}\n`)
  }
  // Before the first write, not in the middle.
  if (summary.refusal !== undefined) throw summary.refusal
  await refuseDenied(ctx, plan)
  if (deleted > 0) await ask(ctx, summary, { plan, isSure: flags.yes })
  await write(ctx, plan, written + deleted)
}

async function* changesOf(
  plan: Plan,
  onOmitted: (why: Omission) => void = () => undefined,
): AsyncGenerator<readonly PlannedChange[], void, undefined> {
  for await (const found of plan.changes()) {
    const changes: PlannedChange[] = []
    for (const change of found) {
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
  async function* rows(): AsyncGenerator<readonly Versions[]> {
    for await (const changes of changesOf(plan)) {
      yield changes.map(({ key, before, value }) => ({ key, before: before?.value, after: value }))
    }
  }
  const columns = changeColumns({ names, hasValues: diff === true })
  await ctx.printRows(columns, rows(), writeChange(valueDiff, await ctx.loadPaint()))
}

/** Everything that can be refused is refused here, before the first write. */
async function summaryOf(ctx: CommandContext, plan: Plan): Promise<Summary> {
  const omitted = { leased: 0, extra: 0, there: 0, newer: 0 }
  const counts = { written: 0, replaced: 0, deleted: 0, omitted }
  const summary: Summary = { ...counts, deletions: [], refusal: undefined }
  const { guard } = plan.connection
  const limit = ctx.globals.maxRequestBytes || requestBytesMax
  const leases = new Map<bigint, Buffer>()
  for await (const changes of changesOf(plan, (why) => omitted[why]++)) {
    for (const { key, before, value, lease } of changes) {
      if (lease !== 0n && !leases.has(lease)) leases.set(lease, key)
      const deletion = value === undefined ? { key, range_end: Buffer.alloc(0) } : undefined
      summary.refusal ??= guard?.refusal(deletion)
      if (value === undefined) {
        summary.deleted++
        if (summary.deletions.length < namedKeysMax) summary.deletions.push(key)
        continue
      }
      summary.written++
      if (before !== undefined) summary.replaced++
      if (key.length + value.length <= limit) continue
      const size = `${key.length + value.length} bytes, but a request may have only ${limit}`
      throw new CommandError(
        `nothing written: ${shownText(key)} has ${size} (--max-request-bytes, also of the server)`,
        { exitCode: 1 },
      )
    }
  }
  const ttls = plan.ttlOf && (await learnTtls(new Map(), leases.keys(), plan.ttlOf))
  for (const [lease, key] of leases) {
    if (ttls === undefined || ttls.get(lease) !== undefined) continue
    const problem = `nothing written: how long the lease of ${shownText(key)} lives is not known`
    throw new CommandError(`${problem}; choose --leases skip or drop`, { exitCode: 1 })
  }
  return summary
}

/** A user may be allowed to write some of the keys. Then none is written. */
async function refuseDenied(ctx: CommandContext, plan: Plan): Promise<void> {
  const call = { deadlineMs: ctx.globals.commandTimeoutMs }
  // Where there are users, only administrators get an answer.
  const answer = await plan.connection.auth.authStatus(call).catch(() => undefined)
  if (answer?.enabled === false) return
  const denied = await firstDenied(plan.connection, changesOf(plan), call)
  if (denied === undefined) return
  const problem = `nothing written: this user may not write ${shownText(denied)}`
  throw new CommandError(problem, { exitCode: 1 })
}

/**
 * Fixes the revision of a source, so that each reading of a plan sees the same state. It asks only
 * for keys of the plan, because a user may be allowed to read nothing else.
 */
export async function settle(
  source: Pick<Source, 'counts'>,
  ranges: readonly KeyRange[],
): Promise<void> {
  await source.counts(ranges)
}

/** With --prune a source without keys, as by a wrong name, would delete all that is there. */
export async function refuseEmpty(
  source: Pick<Source, 'name' | 'counts'>,
  level: Level,
): Promise<void> {
  const counts = await source.counts(rangesOf(level))
  if (counts.some((count) => count > 0)) return
  const where = level.prefix.length === 0 ? '' : ` below ${shownText(level.prefix)}`
  const problem = `nothing written: ${source.name} has no keys${where}`
  throw new CommandError(`${problem}; to delete them all use \`tsctl del\``, { exitCode: 1 })
}

/** What is said of one key, and of several. */
type Said = readonly [one: string, many: string]

const keysText = (count: number, [one, many]: Said): string =>
  count === 1 ? `1 key ${one}` : `${count} keys ${many}`

const omissions: Readonly<Record<Omission, Said>> = {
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

const forbidden: Said = ['is not permitted to this user', 'are not permitted to this user']

const changed: Said = ['was changed meanwhile and is kept', 'were changed meanwhile and are kept']

function tellOmitted(ctx: CommandContext, { omitted }: Summary): void {
  for (const why of ['leased', 'extra', 'newer', 'there'] as const) {
    if (omitted[why] > 0) ctx.warn(`${keysText(omitted[why], omissions[why])}\n`)
  }
}

async function ask(
  ctx: CommandContext,
  { written, deleted, deletions }: Summary,
  { plan, isSure }: { plan: Plan; isSure: boolean },
): Promise<void> {
  if (isSure) return
  const what = `delete ${deleted} ${deleted === 1 ? 'key' : 'keys'} and write ${written}`
  if (!ctx.isWatched) {
    const problem = `nothing written: this would ${what}; --yes allows it, --dry-run shows it`
    throw new CommandError(problem, { exitCode: 7 })
  }
  const more = deleted > deletions.length ? `  and ${deleted - deletions.length} more\n` : ''
  ctx.warn(deletions.map((key) => `  ${shownText(key)}\n`).join('') + more)
  if (await ctx.confirm(`This will ${what} in ${plan.target}. Continue?`)) return
  throw new CommandError('nothing written', { exitCode: 7 })
}

async function write(ctx: CommandContext, plan: Plan, total: number): Promise<void> {
  const { connection } = plan
  const call = { deadlineMs: ctx.globals.commandTimeoutMs }
  const leases = new Map<bigint, Promise<string>>()
  const grant = async (lease: bigint): Promise<string> => {
    if (plan.ttlOf === undefined) return String(lease)
    const ttl = await plan.ttlOf(lease)
    return (await connection.lease.leaseGrant({ TTL: String(ttl ?? 1) }, call)).ID
  }
  let done = 0
  const undo = ctx.isWatched ? (await import('./undo.js')).newUndo(ctx) : undefined
  const line = await startProgressLine(ctx, () => `${done} of ${total} keys`)
  const applying = applyChanges(connection, changesOf(plan), {
    call,
    leaseFor(lease) {
      const granted = leases.get(lease) ?? grant(lease)
      leases.set(lease, granted)
      return granted
    },
    onDone(count) {
      done += count
    },
    async onWritten(changes, where) {
      const keys = changes.map((one) => ({ ...one, isDeleted: one.value === undefined }))
      await undo?.add(keys, where)
    },
  }).finally(() => line.stop())
  const applied = await applying.catch(async (error) => {
    await undo?.tell(plan.place)
    throw error
  })
  const { written, deleted, conflicts, denied } = applied
  await ctx.write(`${written} written, ${deleted} deleted\n`)
  await undo?.tell(plan.place)
  const named = (keys: readonly Buffer[]): string =>
    keys.slice(0, namedKeysMax).map(shownText).join(', ')
  if (denied.length > 0) {
    const problem = keysText(denied.length, forbidden)
    throw new CommandError(`${problem}: ${named(denied)}`, { exitCode: 1 })
  }
  if (conflicts.length > 0) {
    const problem = keysText(conflicts.length, changed)
    throw new CommandError(`${problem}: ${named(conflicts)}`, { exitCode: 7 })
  }
}

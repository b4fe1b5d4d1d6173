// defrag --cluster --rolling: every member, one after the other, so that the cluster goes on as if
// nothing happened. Each has to be healthy and to have caught up before the next one begins.
//
// The leader comes last. While a real etcd rewrites its database it applies nothing, and a leader
// in that state holds up every write. So it hands over first, unless the others have shown that it
// takes no time worth speaking of: writes that come in the middle of a handover are lost, and their
// clients wait for seconds to hear of it.

import type { MemberView } from '../../../connection/diagnosis/cluster-view.js'
import { isHealthy, isLeader, isVoter } from '../../../connection/diagnosis/majority.js'
import { durationText } from '../../../protocol/etcd/duration.js'
import { type CommandContext, CommandError } from '../../framework/context.js'
import { messageOf, surveyed, withEndpoint } from '../../framework/endpoints.js'
import { humanSize } from '../../output/numbers.js'

/** How long a member may take to catch up, and a new leader to be known to all. */
const settleMsMax = 60_000

/** A wait that no client takes for a failure. */
const holdUpMsMax = 1000

/** Between two looks at that. */
const lookMs = 100

export async function runRollingDefrag(ctx: CommandContext): Promise<void> {
  let reports = await look(ctx)
  checkHealthy(reports)
  await ctx.write(planText(reports))
  const waiting = new Set(reports.map(({ member }) => member.ID))
  let slowestMs = 0
  while (waiting.size > 0) {
    const next = nextOf(reports, waiting)
    try {
      const isInTheWay = isLeader(next) && slowestMs > holdUpMsMax
      const heir = isInTheWay ? heirOf(next, reports) : undefined
      if (heir !== undefined) await handOver(ctx, next, heir)
      const start = ctx.clock.now()
      await defragment(ctx, next)
      const tookMs = ctx.clock.now() - start
      slowestMs = Math.max(slowestMs, tookMs)
      reports = await caughtUp(ctx, next)
      await ctx.write(doneText(next, reports, tookMs))
    } catch (error) {
      throw stopped(error, reports, waiting)
    }
    waiting.delete(next.member.ID)
  }
}

const look = (ctx: CommandContext): Promise<readonly MemberView[]> =>
  surveyed(ctx, { limitMs: ctx.globals.commandTimeoutMs })

const nameOf = ({ member: { name, ID } }: MemberView): string => name || BigInt(ID).toString(16)

function checkHealthy(reports: readonly MemberView[]): void {
  const ill = reports.find((report) => !isHealthy(report))
  if (ill === undefined) return
  const why = ill.problem ?? 'it knows of no leader'
  throw new Error(`member ${nameOf(ill)} is not healthy: ${why}`)
}

/** Who leads may change meanwhile, so the order is found anew each time. */
function nextOf(reports: readonly MemberView[], waiting: ReadonlySet<string>): MemberView {
  const left = reports.filter(({ member }) => waiting.has(member.ID))
  const next = left.find((report) => !isLeader(report)) ?? left[0]
  if (next !== undefined) return next
  throw new Error('the members have changed')
}

/** The voter that has applied most; undefined for a leader that nobody can follow. */
function heirOf(leader: MemberView, reports: readonly MemberView[]): MemberView | undefined {
  const others = reports.filter((report) => report !== leader && isVoter(report))
  return others.toSorted((one, other) => appliedBy(other) - appliedBy(one))[0]
}

const appliedBy = ({ answer }: MemberView): number => Number(answer?.status.raftAppliedIndex ?? 0)

function planText(reports: readonly MemberView[]): string {
  const [leader] = reports.filter(isLeader)
  const others = reports.filter((report) => report !== leader).map(nameOf)
  if (leader === undefined) return `One after the other: ${others.join(', ')}\n`
  const name = nameOf(leader)
  if (heirOf(leader, reports) === undefined) {
    const last = [...others, name].join(', ')
    return `${last}: nobody else can lead, so clients may have to wait\n`
  }
  const limit = `${holdUpMsMax / 1000}s`
  return (
    `One after the other: ${others.join(', ')}, then ${name}, which leads. ` +
    `It hands over first if the others took longer than ${limit}\n`
  )
}

async function handOver(ctx: CommandContext, leader: MemberView, heir: MemberView): Promise<void> {
  await withEndpoint(ctx, leader.answer?.endpoint ?? '', ({ maintenance }) =>
    maintenance.moveLeader({ targetID: heir.member.ID }, ctx.commandBudget()()),
  )
  await settled(ctx, `every member follows ${nameOf(heir)}`, (reports) =>
    reports.every(({ answer }) => answer?.status.leader === heir.member.ID),
  )
  await ctx.write(`${nameOf(leader)} has handed over to ${nameOf(heir)}\n`)
}

async function defragment(ctx: CommandContext, { answer }: MemberView): Promise<void> {
  const { commandTimeoutGiven, commandTimeoutMs } = ctx.globals
  // A call that is given up here goes on there, and the next member must not begin meanwhile.
  const limit = commandTimeoutGiven ? { deadlineMs: commandTimeoutMs } : {}
  await withEndpoint(ctx, answer?.endpoint ?? '', ({ maintenance }) =>
    maintenance.defragment(limit),
  )
}

/** Up to what the cluster had agreed upon at the first look. */
function caughtUp(ctx: CommandContext, done: MemberView): Promise<readonly MemberView[]> {
  let target: number | undefined
  return settled(ctx, `${nameOf(done)} has caught up`, (reports) => {
    target ??= Math.max(...reports.map(({ answer }) => Number(answer?.status.raftIndex ?? 0)))
    const now = same(done, reports)
    return reports.every(isHealthy) && now !== undefined && appliedBy(now) >= target
  })
}

const same = ({ member }: MemberView, reports: readonly MemberView[]) =>
  reports.find((report) => report.member.ID === member.ID)

function doneText(before: MemberView, reports: readonly MemberView[], tookMs: number): string {
  const sizeOf = (report: MemberView | undefined) => humanSize(report?.answer?.status.dbSize ?? 0)
  const sizes = `${sizeOf(same(before, reports))}, before ${sizeOf(before)}`
  const took = durationText(BigInt(Math.round(tookMs)) * 1_000_000n)
  return `${nameOf(before)} is done: ${sizes}; took ${took}\n`
}

/** Looks until it is so. @throws Error that names who is not healthy, or what did not come to be */
async function settled(
  ctx: CommandContext,
  what: string,
  isSo: (reports: readonly MemberView[]) => boolean,
): Promise<readonly MemberView[]> {
  const end = ctx.clock.now() + settleMsMax
  while (true) {
    const reports = await look(ctx)
    if (isSo(reports)) return reports
    if (ctx.clock.now() >= end) {
      checkHealthy(reports)
      throw new Error(`after ${settleMsMax / 1000}s it is still not true that ${what}`)
    }
    await new Promise<void>((resolve) => ctx.clock.after(lookMs, resolve))
  }
}

function stopped(error: unknown, reports: readonly MemberView[], waiting: ReadonlySet<string>) {
  const left = reports.filter(({ member }) => waiting.has(member.ID)).map(nameOf)
  const problem = `stopped: ${messageOf(error)}; not done: ${left.join(', ')}`
  return new CommandError(problem, { exitCode: 1, cause: error })
}

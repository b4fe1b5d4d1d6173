// defrag --cluster --rolling: every member, one after the other, so that the cluster goes on as if
// nothing happened. Each has to be healthy and to have caught up before the next one begins.
//
// The leader comes last. While a real etcd rewrites its database it applies nothing, and a leader
// in that state holds up every write. So it hands over first, unless the others have shown that it
// takes no time worth speaking of: writes that come in the middle of a handover are lost, and their
// clients wait for seconds to hear of it.

import { isHealthy, isLeader, isVoter } from '../../../connection/diagnosis/cluster-health.js'
import type { MemberView } from '../../../connection/diagnosis/cluster-view.js'
import { formatGoDuration } from '../../../protocol/etcd/duration.js'
import { type CommandContext, CommandError } from '../../framework/command.js'
import { errorMessage, surveyMembers, withEndpoint } from '../../framework/endpoints.js'
import { humanSize } from '../../output/numbers.js'

/** How long a member may take to catch up, and a new leader to be known to all. */
const waitTimeoutMs = 60_000

/** A wait that no client takes for a failure. */
const leaderPauseMsMax = 1000

/** Between two looks at that. */
const pollIntervalMs = 100

export async function runRollingDefrag(ctx: CommandContext): Promise<void> {
  let views = await pollMembers(ctx)
  checkHealthy(views)
  await ctx.write(formatPlan(views))
  const pendingIds = new Set(views.map(({ member }) => member.ID))
  let slowestMs = 0
  while (pendingIds.size > 0) {
    const next = pickNextMember(views, pendingIds)
    try {
      const shouldTransfer = isLeader(next) && slowestMs > leaderPauseMsMax
      const successor = shouldTransfer ? pickSuccessor(next, views) : undefined
      if (successor !== undefined) await transferLeadership(ctx, next, successor)
      const startMs = ctx.clock.now()
      await defragment(ctx, next)
      const tookMs = ctx.clock.now() - startMs
      slowestMs = Math.max(slowestMs, tookMs)
      views = await waitForCatchUp(ctx, next)
      await ctx.write(formatMemberResult(next, views, tookMs))
    } catch (error) {
      throw stoppedError(error, views, pendingIds)
    }
    pendingIds.delete(next.member.ID)
  }
}

const pollMembers = (ctx: CommandContext): Promise<readonly MemberView[]> =>
  surveyMembers(ctx, { timeoutMs: ctx.globals.commandTimeoutMs })

const memberName = ({ member: { name, ID } }: MemberView): string => name || BigInt(ID).toString(16)

function checkHealthy(views: readonly MemberView[]): void {
  const unhealthy = views.find((view) => !isHealthy(view))
  if (unhealthy === undefined) return
  const reason = unhealthy.problem ?? 'it knows of no leader'
  throw new Error(`member ${memberName(unhealthy)} is not healthy: ${reason}`)
}

/** Who leads may change meanwhile, so the order is found anew each time. */
function pickNextMember(views: readonly MemberView[], pendingIds: ReadonlySet<string>): MemberView {
  const remaining = views.filter(({ member }) => pendingIds.has(member.ID))
  const next = remaining.find((view) => !isLeader(view)) ?? remaining[0]
  if (next !== undefined) return next
  throw new Error('the members have changed')
}

/** The voter that has applied most; undefined for a leader that nobody can follow. */
function pickSuccessor(leader: MemberView, views: readonly MemberView[]): MemberView | undefined {
  const others = views.filter((view) => view !== leader && isVoter(view))
  return others.toSorted((a, b) => appliedIndex(b) - appliedIndex(a))[0]
}

const appliedIndex = ({ result }: MemberView): number =>
  Number(result?.status.raftAppliedIndex ?? 0)

function formatPlan(views: readonly MemberView[]): string {
  const [leader] = views.filter(isLeader)
  const others = views.filter((view) => view !== leader).map(memberName)
  if (leader === undefined) return `One after the other: ${others.join(', ')}\n`
  const name = memberName(leader)
  if (pickSuccessor(leader, views) === undefined) {
    const order = [...others, name].join(', ')
    return `${order}: nobody else can lead, so clients may have to wait\n`
  }
  const limit = `${leaderPauseMsMax / 1000}s`
  return (
    `One after the other: ${others.join(', ')}, then ${name}, which leads. ` +
    `It hands over first if the others took longer than ${limit}\n`
  )
}

async function transferLeadership(
  ctx: CommandContext,
  leader: MemberView,
  successor: MemberView,
): Promise<void> {
  await withEndpoint(ctx, leader.result?.endpoint ?? '', ({ maintenance }) =>
    maintenance.moveLeader({ targetID: successor.member.ID }, ctx.commandBudget()()),
  )
  await waitUntil(ctx, `every member follows ${memberName(successor)}`, (views) =>
    views.every(({ result }) => result?.status.leader === successor.member.ID),
  )
  await ctx.write(`${memberName(leader)} has handed over to ${memberName(successor)}\n`)
}

async function defragment(ctx: CommandContext, { result }: MemberView): Promise<void> {
  const { isCommandTimeoutSet, commandTimeoutMs } = ctx.globals
  // A call that is given up here goes on there, and the next member must not begin meanwhile.
  const callOptions = isCommandTimeoutSet ? { deadlineMs: commandTimeoutMs } : {}
  await withEndpoint(ctx, result?.endpoint ?? '', ({ maintenance }) =>
    maintenance.defragment(callOptions),
  )
}

/** Up to what the cluster had agreed upon at the first look. */
function waitForCatchUp(ctx: CommandContext, member: MemberView): Promise<readonly MemberView[]> {
  let targetIndex: number | undefined
  return waitUntil(ctx, `${memberName(member)} has caught up`, (views) => {
    targetIndex ??= Math.max(...views.map(({ result }) => Number(result?.status.raftIndex ?? 0)))
    const current = findSameMember(member, views)
    return views.every(isHealthy) && current !== undefined && appliedIndex(current) >= targetIndex
  })
}

const findSameMember = ({ member }: MemberView, views: readonly MemberView[]) =>
  views.find((view) => view.member.ID === member.ID)

function formatMemberResult(
  before: MemberView,
  views: readonly MemberView[],
  tookMs: number,
): string {
  const sizeOf = (view: MemberView | undefined) => humanSize(view?.result?.status.dbSize ?? 0)
  const sizes = `${sizeOf(findSameMember(before, views))}, before ${sizeOf(before)}`
  const took = formatGoDuration(BigInt(Math.round(tookMs)) * 1_000_000n)
  return `${memberName(before)} is done: ${sizes}; took ${took}\n`
}

/** Looks until it is so. @throws Error that names who is not healthy, or what did not come to be */
async function waitUntil(
  ctx: CommandContext,
  condition: string,
  isMet: (views: readonly MemberView[]) => boolean,
): Promise<readonly MemberView[]> {
  const deadlineMs = ctx.clock.now() + waitTimeoutMs
  while (true) {
    const views = await pollMembers(ctx)
    if (isMet(views)) return views
    if (ctx.clock.now() >= deadlineMs) {
      checkHealthy(views)
      throw new Error(`after ${waitTimeoutMs / 1000}s it is still not true that ${condition}`)
    }
    await new Promise<void>((resolve) => ctx.clock.after(pollIntervalMs, resolve))
  }
}

function stoppedError(
  error: unknown,
  views: readonly MemberView[],
  pendingIds: ReadonlySet<string>,
) {
  const remaining = views.filter(({ member }) => pendingIds.has(member.ID)).map(memberName)
  const message = `stopped: ${errorMessage(error)}; not done: ${remaining.join(', ')}`
  return new CommandError(message, { exitCode: 1, cause: error })
}

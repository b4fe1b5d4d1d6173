// `defrag --cluster --rolling` defragments one member at a time, so that the cluster stays
// available. Each member must be healthy and caught up before the next one starts.
//
// The leader goes last. etcd applies nothing while it rewrites its database, so a leader in that
// state blocks all writes. The leader therefore transfers leadership first. A transfer has its own
// cost: writes that arrive during it are lost, and their clients wait seconds for the error. The
// transfer is therefore skipped if no other member took longer than `leaderPauseMsMax` to
// defragment. If --min-free has skipped all others, the pause is unknown, and the leader transfers.

import { diagnose } from '../../../connection/diagnosis/diagnosis.js'
import { hasNoId, isRefusedByLearner } from '../../../connection/diagnosis/endpoint-query.js'
import type { AssessedMember, ClusterHealth } from '../../../health/cluster-health.js'
import { targetOf } from '../../../health/cluster-view.js'
import { isVoter, nameOrId } from '../../../health/member-status.js'
import { errorMessage } from '../../../platform/error-message.js'
import { pause } from '../../../platform/time/pause.js'
import { formatGoDuration } from '../../../protocol/etcd/duration.js'
import { type CommandContext, CommandError } from '../../command.js'
import { escapeControlCharacters } from '../../output/text/display-text.js'
import { humanSize } from '../../output/text/numbers.js'
import { connectToMember } from '../../runtime/cluster/member-endpoints.js'
import { surveyHealth } from '../../runtime/cluster/member-survey.js'
import { shouldDefragment, type Threshold } from './min-free.js'
import { refuseUnlistedMembers } from './reachable.js'
import { rollingCallOptions } from './timeouts.js'

/** How long to wait for a member to catch up, or for all members to recognize a new leader. */
const waitTimeoutMs = 60_000

/** The longest pause in writes that clients are assumed to tolerate. */
const leaderPauseMsMax = 1000

/** The interval at which member status is polled while waiting. */
const pollIntervalMs = 100

/** Returns the members, or throws if a rolling run must not begin. */
export async function requireHealthyMembers(
  ctx: CommandContext,
): Promise<readonly AssessedMember[]> {
  const health = await pollHealth(ctx)
  if (health.members.some(({ member }) => hasNoId(member))) await refuseUnlistedMembers(ctx)
  checkHealthy(health)
  return health.members
}

export async function runRollingDefrag(ctx: CommandContext, threshold?: Threshold): Promise<void> {
  let views = await requireHealthyMembers(ctx)
  const selected = views.filter(
    (view) =>
      threshold === undefined ||
      shouldDefragment(ctx, { name: memberName(view), status: view.result?.status }, threshold),
  )
  if (selected.length === 0) return
  await ctx.out.write(formatPlan(selected, views))
  const pendingIds = new Set(selected.map(({ member }) => member.ID))
  const skipped: string[] = []
  let slowestMs: number | undefined
  while (pendingIds.size > 0) {
    const next = pickNextMember(views, pendingIds)
    try {
      const shouldTransfer =
        isLeader(next) && (slowestMs === undefined || slowestMs > leaderPauseMsMax)
      const successor = shouldTransfer ? pickSuccessor(next, views) : undefined
      if (successor !== undefined) await transferLeadership(ctx, { leader: next, successor }, views)
      const startMs = ctx.clock.now()
      await defragment(ctx, next, views)
      const tookMs = ctx.clock.now() - startMs
      slowestMs = Math.max(slowestMs ?? 0, tookMs)
      views = await waitForCatchUp(ctx, next)
      await ctx.out.write(formatMemberResult(next, views, tookMs))
    } catch (error) {
      if (!isRefusedByLearner(error)) throw stoppedError(error, views, pendingIds)
      skipped.push(memberName(next))
    }
    pendingIds.delete(next.member.ID)
  }
  if (skipped.length === 0) return
  const message = `etcd cannot defragment a learner, so these were skipped: ${skipped.join(', ')}`
  throw new CommandError(message)
}

const pollHealth = (ctx: CommandContext): Promise<ClusterHealth> =>
  surveyHealth(ctx, { timeoutMs: ctx.globals.commandTimeoutMs })

const isHealthy = ({ state }: AssessedMember): boolean => state === 'healthy'
const isLeader = (view: AssessedMember): boolean => view.isLeader

const memberName = ({ member }: AssessedMember): string => escapeControlCharacters(nameOrId(member))

/** An alarm is no obstacle, because a defragmentation is part of the remedy for NOSPACE. */
function checkHealthy({ members, violations }: ClusterHealth): void {
  const unhealthy = members.find((view) => !isHealthy(view))
  if (unhealthy === undefined) return
  const violation = violations.find(({ memberIds }) => memberIds.includes(unhealthy.member.ID))
  const reason = unhealthy.problem ?? (violation ? diagnose(violation).cause : 'it has no leader')
  const finding = unhealthy.hasNoRoute ? 'was not checked' : 'is not healthy'
  throw new CommandError(`member ${memberName(unhealthy)} ${finding}: ${reason}`)
}

/**
 * Picks the next member, preferring followers. It is called for each step, because the leader may
 * change.
 */
function pickNextMember(
  views: readonly AssessedMember[],
  pendingIds: ReadonlySet<string>,
): AssessedMember {
  const remaining = views.filter(({ member }) => pendingIds.has(member.ID))
  const next = remaining.find((view) => !isLeader(view)) ?? remaining[0]
  if (next !== undefined) return next
  throw new CommandError('the cluster membership has changed')
}

/**
 * Returns the other voting member with the highest applied index, or undefined if there is none.
 */
function pickSuccessor(
  leader: AssessedMember,
  views: readonly AssessedMember[],
): AssessedMember | undefined {
  const others = views.filter((view) => view !== leader && isVoter(view))
  return others.toSorted((a, b) => appliedIndex(b) - appliedIndex(a))[0]
}

const appliedIndex = ({ result }: AssessedMember): number =>
  Number(result?.status.raftAppliedIndex ?? 0)

function formatPlan(selected: readonly AssessedMember[], views: readonly AssessedMember[]): string {
  const leader = selected.find(isLeader)
  const others = selected.filter((view) => view !== leader).map(memberName)
  if (leader === undefined) return `Order: ${others.join(', ')}\n`
  const name = memberName(leader)
  const order = `Order: ${[...others, name].join(', ')} (leader)\n`
  if (pickSuccessor(leader, views) === undefined) {
    const consequence = 'clients will wait while it is defragmented'
    return `${order}${name} is the only voting member, so ${consequence}\n`
  }
  const condition =
    others.length === 0
      ? ''
      : `, but only if defragmenting a follower takes more than ${leaderPauseMsMax / 1000}s`
  return (
    `${order}${name} is the leader, ` +
    `and will transfer leadership before it is defragmented${condition}\n`
  )
}

async function transferLeadership(
  ctx: CommandContext,
  { leader, successor }: { leader: AssessedMember; successor: AssessedMember },
  views: readonly AssessedMember[],
): Promise<void> {
  const { connection } = await connectToMember(ctx, targetOf(leader, views))
  await connection.maintenance
    .moveLeader({ targetID: successor.member.ID }, ctx.commandTimeout())
    .finally(() => connection.close())
  await waitUntil(ctx, `${memberName(successor)} is the leader`, (views) =>
    views.every(({ result }) => result?.status.leader === successor.member.ID),
  )
  await ctx.out.write(
    `Transferred leadership from ${memberName(leader)} to ${memberName(successor)}\n`,
  )
}

async function defragment(
  ctx: CommandContext,
  view: AssessedMember,
  views: readonly AssessedMember[],
): Promise<void> {
  const { connection } = await connectToMember(ctx, targetOf(view, views))
  await connection.maintenance.defragment(rollingCallOptions(ctx)).finally(() => connection.close())
}

/**
 * Waits until all members are healthy and `member` has applied the highest Raft index seen at the
 * first poll.
 */
function waitForCatchUp(
  ctx: CommandContext,
  member: AssessedMember,
): Promise<readonly AssessedMember[]> {
  let targetIndex: number | undefined
  return waitUntil(ctx, `${memberName(member)} has caught up`, (views) => {
    targetIndex ??= Math.max(...views.map(({ result }) => Number(result?.status.raftIndex ?? 0)))
    const current = findSameMember(member, views)
    return views.every(isHealthy) && current !== undefined && appliedIndex(current) >= targetIndex
  })
}

const findSameMember = ({ member }: AssessedMember, views: readonly AssessedMember[]) =>
  views.find((view) => view.member.ID === member.ID)

function formatMemberResult(
  before: AssessedMember,
  views: readonly AssessedMember[],
  tookMs: number,
): string {
  const sizeOf = (view: AssessedMember | undefined) => humanSize(view?.result?.status.dbSize ?? 0)
  const sizes = `from ${sizeOf(before)} to ${sizeOf(findSameMember(before, views))}`
  const took = formatGoDuration(BigInt(Math.round(tookMs)) * 1_000_000n)
  return `Defragmented ${memberName(before)} ${sizes} in ${took}\n`
}

/**
 * Polls the members until `isMet` returns true.
 * @throws Error on timeout, naming an unhealthy member or the unmet `condition`
 */
async function waitUntil(
  ctx: CommandContext,
  condition: string,
  isMet: (views: readonly AssessedMember[]) => boolean,
): Promise<readonly AssessedMember[]> {
  const deadlineMs = ctx.clock.now() + waitTimeoutMs
  while (true) {
    const health = await pollHealth(ctx)
    if (isMet(health.members)) return health.members
    if (ctx.clock.now() >= deadlineMs) {
      checkHealthy(health)
      throw new CommandError(`timed out after ${waitTimeoutMs / 1000}s waiting until ${condition}`)
    }
    await pause(ctx, pollIntervalMs)
  }
}

function stoppedError(
  error: unknown,
  views: readonly AssessedMember[],
  pendingIds: ReadonlySet<string>,
) {
  const remaining = views.filter(({ member }) => pendingIds.has(member.ID)).map(memberName)
  const message = `stopped: ${errorMessage(error)}; not yet defragmented: ${remaining.join(', ')}`
  return new CommandError(message, { cause: error })
}

// This module chooses the member whose database `snapshot save` stores, among several endpoints.

import { diagnose } from '../../../connection/diagnosis/diagnosis.js'
import { type EndpointView, queryEndpoint } from '../../../connection/diagnosis/endpoint-query.js'
import { isKineHeader } from '../../../connection/kine/known-server.js'
import { detectMixedClusters } from '../../../health/cluster-view.js'
import { alarmsIn } from '../../../health/member-status.js'
import { errorMessage } from '../../../platform/error-message.js'
import type { StatusResponse } from '../../../protocol/etcd/gen/rpc.js'
import { type CommandContext, CommandError } from '../../command.js'
import { createQueryDeps } from '../../runtime/cluster/member-timeout.js'

/**
 * Returns the endpoint of the healthy member that has applied the most.
 * @throws CommandError if there is none, or if the endpoints belong to different clusters
 */
export async function chooseHealthyEndpoint(
  ctx: CommandContext,
  { isRotating = false } = {},
): Promise<string> {
  const endpoints = await ctx.endpoints()
  // A long --command-timeout is meant for the download, not for a member that hangs.
  const timeoutMs = Math.min(ctx.globals.commandTimeoutMs, statusTimeoutMs)
  const deps = createQueryDeps(ctx, { timeoutMs, ignoresCommandTimeout: true })
  // A member that is cut off can still report a leader, but serves no linearizable read.
  Object.assign(deps, { readCheck: 'full' })
  const views = await Promise.all(endpoints.map((endpoint) => queryEndpoint(endpoint, deps)))
  const mismatch = detectMixedClusters(views)
  if (mismatch !== undefined) throw new CommandError(diagnose(mismatch).cause, notSaved)
  const [chosen] = views
    .filter((view) => findProblem(view) === undefined)
    .sort((one, other) => appliedIndex(other) - appliedIndex(one))
  if (chosen === undefined) {
    for (const { result } of views) refuseKine(result?.status)
    const problems = views.map(describeProblem).join('; ')
    const flagAdvice = isRotating ? 'save to a file with --consistency s' : 'add --consistency s'
    const advice = `to use a member anyway, pass only its endpoint and ${flagAdvice}`
    throw new CommandError(`no member is healthy (${problems}); ${advice}`, notSaved)
  }
  return chosen.endpoint
}

const statusTimeoutMs = 5000

/** etcdctl exits with 5 whenever it saves no snapshot. */
const notSaved = { code: 'interrupted' } as const

const appliedIndex = ({ result }: EndpointView): number => Number(result?.status.raftAppliedIndex)

/** A dial error already begins with the address. */
function describeProblem(view: EndpointView): string {
  const problem = findProblem(view) ?? ''
  const address = view.endpoint.replace(/^https?:\/\//, '')
  return problem.startsWith(`${address}: `) ? problem : `${view.endpoint}: ${problem}`
}

/** Returns why a member's data may be unavailable, stale or wrong. A full database is no reason. */
function findProblem({ result, error }: EndpointView): string | undefined {
  if (result === undefined) return errorMessage(error)
  return result.isServing === false ? 'it serves no reads' : findStatusProblem(result.status)
}

/** kine reports no leader, but that is not why it sends no snapshot. */
export function refuseKine(status: StatusResponse | undefined): void {
  if (!isKineHeader(status?.header)) return
  const advice = 'back up its SQL database, or save the keys with `export`'
  throw new CommandError(`the server is kine, which has no snapshots; ${advice}`, notSaved)
}

export function findStatusProblem(status: StatusResponse): string | undefined {
  const { leader, isLearner, header } = status
  if (isLearner) return 'it is a learner'
  if (leader === '0') return 'it has no leader'
  const isCorrupt = alarmsIn(status).some(
    ({ memberId, type }) => memberId === header?.member_id && type === 'CORRUPT',
  )
  return isCorrupt ? 'it has a CORRUPT alarm' : undefined
}

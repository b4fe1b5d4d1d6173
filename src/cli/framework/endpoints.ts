// endpoints.ts: for commands that ask each endpoint or each member of a cluster by itself.

import type { Connection, ConnectOptions } from '../../connection/connect.js'
import {
  detectMixedClusters,
  type MemberView,
  queryEndpoints,
  queryMembers,
} from '../../connection/diagnosis/cluster-view.js'
import { diagnose } from '../../connection/diagnosis/diagnosis.js'
import { ConnectionError } from '../../connection/errors.js'
import type { Member } from '../../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { type CommandContext, CommandError } from './command.js'

/** Those of --endpoints or, with --cluster, every client URL of every member. */
export async function listEndpoints(
  ctx: CommandContext,
  { cluster }: { cluster: boolean },
): Promise<readonly string[]> {
  if (!cluster) return ctx.globals.endpoints
  const connection = await ctx.connect().catch((error) => {
    if (!(error instanceof ConnectionError)) throw error
    // The one place where etcdctl does not tell this failure apart by its exit code.
    throw new CommandError(error.message, { exitCode: 1, cause: error })
  })
  try {
    const request = { linearizable: true }
    const { members } = await connection.cluster.memberList(request, ctx.commandBudget()())
    return members.flatMap(({ clientURLs }) => clientURLs)
  } catch (error) {
    const message = `failed to fetch endpoints from etcd cluster member list: ${errorMessage(error)}`
    throw new CommandError(message, { exitCode: 1, cause: error })
  }
}

/** A connection to one endpoint only, closed when the work is done. */
export async function withEndpoint<T>(
  ctx: CommandContext,
  endpoint: string,
  action: (connection: Connection) => Promise<T>,
  overrides: Partial<ConnectOptions> = {},
): Promise<T> {
  const connection = await ctx.connect({ ...overrides, endpoints: [endpoint] })
  try {
    return await action(connection)
  } finally {
    await connection.close()
  }
}

/** A connection that cannot even be made (bad TLS files, a wrong password) fails for all. */
export const isFatal = (error: unknown): boolean => error instanceof Error && 'exitCode' in error

export const errorMessage = (error: unknown): string =>
  error instanceof Error ? error.message : String(error)

/** Since `startMs` of the clock, in nanoseconds. */
export const elapsedNs = (ctx: CommandContext, startMs: number): bigint =>
  BigInt(Math.round((ctx.clock.now() - startMs) * 1e6))

interface SurveyOptions {
  timeoutMs: number
  /** Whom to ask when the cluster does not tell who its members are. */
  fallbackMembers?: readonly Member[] | undefined
}

/**
 * How every member is, in the order in which the cluster lists them.
 * @throws CommandError where the endpoints are of several clusters, which says where each belongs
 */
export async function surveyMembers(
  ctx: CommandContext,
  options: SurveyOptions,
): Promise<readonly MemberView[]> {
  const probeDeps = { open: ctx.connect, clock: ctx.clock, timeoutMs: options.timeoutMs }
  const endpointProbes = queryEndpoints(await ctx.endpoints(), probeDeps)
  const views = await queryMembers(await listMembers(ctx, options), endpointProbes, probeDeps)
  const clusterMismatch = detectMixedClusters(await Promise.all(endpointProbes.values()))
  if (clusterMismatch !== undefined)
    throw new CommandError(diagnose(clusterMismatch).cause, { exitCode: 1 })
  return views
}

/** Any member tells, with or without a leader. */
async function listMembers(
  ctx: CommandContext,
  { timeoutMs, fallbackMembers }: SurveyOptions,
): Promise<readonly Member[]> {
  const callOptions =
    fallbackMembers === undefined ? ctx.commandBudget()() : { deadlineMs: timeoutMs }
  const listAs = async (credentials: Partial<ConnectOptions>): Promise<readonly Member[]> => {
    const connection = await ctx.connect(credentials)
    try {
      return (await connection.cluster.memberList({ linearizable: false }, callOptions)).members
    } finally {
      await connection.close()
    }
  }
  try {
    // Without a leader nobody can log in, so that is done only where the list is refused.
    return await listAs({ user: undefined, token: undefined }).catch((error) => {
      if (error instanceof EtcdError && error.code === 'userEmpty') return listAs({})
      throw error
    })
  } catch (error) {
    if (fallbackMembers === undefined) throw error
    return fallbackMembers
  }
}

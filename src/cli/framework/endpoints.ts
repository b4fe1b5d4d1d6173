// endpoints.ts: for commands that ask each endpoint or each member of a cluster by itself.

import type { Connection, ConnectOptions } from '../../connection/connect.js'
import {
  doorsAt,
  type MemberView,
  memberViews,
  mixOf,
} from '../../connection/diagnosis/cluster-view.js'
import { diagnosis } from '../../connection/diagnosis/diagnosis.js'
import { ConnectionError } from '../../connection/errors.js'
import type { Member } from '../../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { type CommandContext, CommandError } from './context.js'

/** Those of --endpoints or, with --cluster, every client URL of every member. */
export async function endpointList(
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
    const problem = `failed to fetch endpoints from etcd cluster member list: ${messageOf(error)}`
    throw new CommandError(problem, { exitCode: 1, cause: error })
  }
}

/** A connection to one endpoint only, closed when the work is done. */
export async function withEndpoint<T>(
  ctx: CommandContext,
  endpoint: string,
  work: (connection: Connection) => Promise<T>,
  changes: Partial<ConnectOptions> = {},
): Promise<T> {
  const connection = await ctx.connect({ ...changes, endpoints: [endpoint] })
  try {
    return await work(connection)
  } finally {
    await connection.close()
  }
}

/** A connection that cannot even be made (bad TLS files, a wrong password) fails for all. */
export const isFatal = (error: unknown): boolean => error instanceof Error && 'exitCode' in error

export const messageOf = (error: unknown): string =>
  error instanceof Error ? error.message : String(error)

/** Since `startMs` of the clock, in nanoseconds. */
export const elapsedNs = (ctx: CommandContext, startMs: number): bigint =>
  BigInt(Math.round((ctx.clock.now() - startMs) * 1e6))

interface SurveyOptions {
  limitMs: number
  /** Whom to ask when the cluster does not tell who its members are. */
  known?: readonly Member[] | undefined
}

/**
 * How every member is, in the order in which the cluster lists them.
 * @throws CommandError where the endpoints are of several clusters, which says where each belongs
 */
export async function surveyed(
  ctx: CommandContext,
  options: SurveyOptions,
): Promise<readonly MemberView[]> {
  const looker = { open: ctx.connect, clock: ctx.clock, limitMs: options.limitMs }
  const doors = doorsAt(await ctx.endpoints(), looker)
  const views = await memberViews(await memberList(ctx, options), doors, looker)
  const mix = mixOf(await Promise.all(doors.values()))
  if (mix !== undefined) throw new CommandError(diagnosis(mix).cause, { exitCode: 1 })
  return views
}

/** Any member tells, with or without a leader. */
async function memberList(
  ctx: CommandContext,
  { limitMs, known }: SurveyOptions,
): Promise<readonly Member[]> {
  const budget = known === undefined ? ctx.commandBudget()() : { deadlineMs: limitMs }
  const listFor = async (who: Partial<ConnectOptions>): Promise<readonly Member[]> => {
    const connection = await ctx.connect(who)
    try {
      return (await connection.cluster.memberList({ linearizable: false }, budget)).members
    } finally {
      await connection.close()
    }
  }
  try {
    // Without a leader nobody can log in, so that is done only where the list is refused.
    return await listFor({ user: undefined, token: undefined }).catch((error) => {
      if (error instanceof EtcdError && error.code === 'userEmpty') return listFor({})
      throw error
    })
  } catch (error) {
    if (known === undefined) throw error
    return known
  }
}

// This module supports commands that query each endpoint individually.

import type { Connection } from '../../../connection/connect.js'
import type { ReachedMember } from '../../../connection/reach-member.js'
import { GeneralError } from '../../../platform/operating-error.js'
import { hexId } from '../../../protocol/etcd/ids.js'
import type { CommandContext } from '../../command.js'
import { ownExitCodeOf } from '../../errors.js'
import type { EndpointTarget } from './member-endpoints.js'

export type { EndpointTarget }

/** Returns the command's endpoints or, with --cluster, every client URL of every member. */
export async function listEndpoints(
  ctx: CommandContext,
  { cluster, includesUnstarted = false }: { cluster: boolean; includesUnstarted?: boolean },
): Promise<readonly EndpointTarget[]> {
  if (!cluster) return (await ctx.endpoints()).map((endpoint) => ({ endpoint }))
  return (await import('./member-endpoints.js')).listMemberEndpoints(ctx, { includesUnstarted })
}

/** Opens a separate connection. The result names another endpoint if that was used instead. */
export async function connectToEndpoint(
  ctx: CommandContext,
  { endpoint, target }: EndpointTarget,
): Promise<ReachedMember> {
  if (target === undefined)
    return { endpoint, connection: await ctx.connect({ endpoints: [endpoint] }) }
  const { ID, clientURLs } = target.member
  if (clientURLs.length === 0)
    throw new GeneralError(`member ${hexId(ID)} has not started; start it, or remove it`)
  const { connectToMember } = await import('./member-endpoints.js')
  const reached = await connectToMember(ctx, target)
  return clientURLs.includes(reached.endpoint) ? { ...reached, endpoint } : reached
}

/** Calls `action` with the result of `connectToEndpoint`, and closes the connection afterwards. */
export async function withEndpoint<T>(
  ctx: CommandContext,
  target: EndpointTarget,
  action: (connection: Connection, endpoint: string) => Promise<T>,
): Promise<T> {
  const { connection, endpoint } = await connectToEndpoint(ctx, target)
  try {
    return await action(connection, endpoint)
  } finally {
    await connection.close()
  }
}

/**
 * Returns whether an error should end the command instead of being reported for one endpoint. That
 * is the case for errors with their own exit code: a connection that cannot be set up (bad TLS
 * files, a wrong password) would fail for every endpoint.
 */
export const isFatalError = (error: unknown): boolean => ownExitCodeOf(error) !== undefined

/** Returns the nanoseconds since `startMs`, a value of `ctx.clock.now()`. */
export const elapsedNs = (ctx: CommandContext, startMs: number): bigint =>
  BigInt(Math.round((ctx.clock.now() - startMs) * 1e6))

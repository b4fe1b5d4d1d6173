// This module supports commands that query each endpoint individually.

import type { Connection, ConnectOptions } from '../../../connection/connect.js'
import { ConnectionError } from '../../../connection/errors.js'
import { errorMessage } from '../../../platform/error-message.js'
import { type CommandContext, CommandError } from '../command.js'
import { ownExitCodeOf } from '../errors.js'

/** Returns the command's endpoints or, with --cluster, every client URL of every member. */
export async function listEndpoints(
  ctx: CommandContext,
  { cluster }: { cluster: boolean },
): Promise<readonly string[]> {
  if (!cluster) return ctx.endpoints()
  const connection = await ctx.connect().catch((error) => {
    if (!(error instanceof ConnectionError)) throw error
    // etcdctl exits with 1 here, although it exits with 2 for other connection failures.
    throw new CommandError(error.message, { cause: error })
  })
  try {
    const request = { linearizable: true }
    const { members } = await connection.cluster.memberList(request, ctx.startCommandTimeout()())
    return members.flatMap(({ clientURLs }) => clientURLs)
  } catch (error) {
    const reason = errorMessage(error)
    const message = `failed to fetch endpoints from etcd cluster member list: ${reason}`
    throw new CommandError(message, { cause: error })
  }
}

/** Calls `action` with a connection to a single endpoint, and closes the connection afterwards. */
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

/**
 * Returns whether an error should end the command instead of being reported for one endpoint. That
 * is the case for errors with their own exit code: a connection that cannot be set up (bad TLS
 * files, a wrong password) would fail for every endpoint.
 */
export const isFatalError = (error: unknown): boolean => ownExitCodeOf(error) !== undefined

/** Returns the nanoseconds since `startMs`, a value of `ctx.clock.now()`. */
export const elapsedNs = (ctx: CommandContext, startMs: number): bigint =>
  BigInt(Math.round((ctx.clock.now() - startMs) * 1e6))

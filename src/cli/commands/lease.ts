// `tsctl lease` grants, renews, inspects and revokes leases. Lease IDs are hexadecimal on the
// command line and decimal in API messages.

import type { Connection } from '../../connection/connect.js'
import { errorMessage } from '../../platform/error-message.js'
import {
  type CommandContext,
  CommandError,
  defineGroup,
  etcdctl,
  parseLeaseId,
  subcommand,
  UsageError,
} from '../command.js'
import { parseDecimalInt64, ValueError } from '../command-line/arguments/flag-values.js'
import { requireOneArg } from '../command-line/arguments/text-argument.js'
import { durationToSeconds } from '../command-line/arguments/ttl-argument.js'

interface LeaseOptions {
  /** The lease ID in decimal. */
  leaseId: string
}

/** Parses the lease ID, which is the only argument of most lease commands. */
function parseLeaseOptions(args: readonly string[], usageMessage: string): LeaseOptions {
  const id = requireOneArg(args, usageMessage)
  return { leaseId: parseLeaseId(id).toString() }
}

export function parseGrantOptions(args: readonly string[]): { ttlSeconds: string } {
  const ttl = requireOneArg(args, 'lease grant command needs TTL argument')
  try {
    return { ttlSeconds: parseDecimalInt64(durationToSeconds(ttl)).toString() }
  } catch (error) {
    if (!(error instanceof ValueError)) throw error
    throw new UsageError(`bad TTL (${error.message})`)
  }
}

export const leaseCommand = defineGroup({
  grant: subcommand('Creates a lease', {
    origin: etcdctl(),
    declareArgs: (command) => command.argument('<ttl>'),
    options: (_flags, args) => parseGrantOptions(args),
    outcome: { kind: 'leaseGrant' },
    async run(ctx, { ttlSeconds }) {
      const budget = ctx.startCommandTimeout()
      const { lease } = await ctx.connect()
      const response = await withErrorPrefix('failed to grant lease', () =>
        lease.leaseGrant({ TTL: ttlSeconds }, budget()),
      )
      await ctx.out.print({ kind: 'leaseGrant', response })
    },
  }),
  'keep-alive': subcommand('Keeps a lease alive by renewing it', {
    origin: etcdctl('once'),
    declareArgs: (command) =>
      command
        .argument('<leaseID>', 'lease')
        .option('--once', 'renew the lease once and exit', false),
    options: ({ once }: { once: boolean }, args): KeepAliveOptions => ({
      ...parseLeaseOptions(args, 'lease keep-alive command needs lease ID as argument'),
      once,
    }),
    outcome: { kind: 'leaseKeepAlive' },
    isLongRunning: true,
    run: runKeepAlive,
  }),
  list: subcommand('Prints the IDs of all leases', {
    origin: etcdctl(),
    options: () => undefined,
    rows: { kind: 'leaseList' },
    async run(ctx) {
      const response = await connectAndCall(ctx, ({ lease }, options) => lease.leaseLeases(options))
      const { printLeases } = await import('./lease/list.js')
      await printLeases(ctx, response)
    },
  }),
  revoke: subcommand('Revokes a lease and deletes its keys', {
    origin: etcdctl(),
    declareArgs: (command) => command.argument('<leaseID>', 'lease'),
    options: (_flags, args) => parseLeaseOptions(args, 'lease revoke command needs 1 argument'),
    outcome: { kind: 'leaseRevoke' },
    async run(ctx, { leaseId }) {
      const budget = ctx.startCommandTimeout()
      const { lease } = await ctx.connect()
      const response = await withErrorPrefix('failed to revoke lease', () =>
        lease.leaseRevoke({ ID: leaseId }, budget()),
      )
      await ctx.out.print({ kind: 'leaseRevoke', response, leaseId })
    },
  }),
  timetolive: subcommand('Prints the remaining time to live of a lease', {
    origin: etcdctl('keys'),
    declareArgs: (command) =>
      command
        .argument('<leaseID>', 'lease')
        .option('--keys', 'print the keys attached to the lease', false),
    options: ({ keys }: { keys: boolean }, args) => ({
      ...parseLeaseOptions(args, 'lease timetolive command needs lease ID as argument'),
      keys,
    }),
    rows: { kind: 'leaseTimeToLive' },
    sorting: 'none',
    async run(ctx, { leaseId, keys }) {
      const needsKeys = keys || (await ctx.out.namedColumns()).has('keys')
      const response = await connectAndCall(ctx, ({ lease }, options) =>
        lease.leaseTimeToLive({ ID: leaseId, keys: needsKeys }, options),
      )
      await ctx.out.print({ kind: 'leaseTimeToLive', response, withKeys: keys })
    },
  }),
})

/**
 * Runs `call` and prefixes any error message, as etcdctl does for `lease grant` and `lease revoke`.
 */
async function withErrorPrefix<T>(prefix: string, call: () => Promise<T>): Promise<T> {
  try {
    return await call()
  } catch (error) {
    throw new CommandError(`${prefix} (${errorMessage(error)})`, { cause: error })
  }
}

/**
 * Connects and makes one call. Any failure of the call exits with code 2, like a connection error.
 */
async function connectAndCall<T>(
  ctx: CommandContext,
  call: (connection: Connection, options: { deadlineMs: number }) => Promise<T>,
): Promise<T> {
  const connection = await ctx.connect()
  try {
    return await call(connection, ctx.commandTimeout())
  } catch (error) {
    throw new CommandError(errorMessage(error), {
      code: 'noConnection',
      cause: error,
    })
  }
}

interface KeepAliveOptions extends LeaseOptions {
  once: boolean
}

/**
 * Renews the lease until the command is interrupted or the lease expires or is revoked; none of
 * these is an error. With --once, it renews the lease one time and fails if the lease does not
 * exist.
 */
async function runKeepAlive(ctx: CommandContext, { leaseId, once }: KeepAliveOptions) {
  if (once) {
    const response = await connectAndCall(ctx, async (connection, { deadlineMs }) => {
      const options = { once, deadlineMs, signal: ctx.signal }
      for await (const renewal of connection.keepAlive(leaseId, options)) {
        return renewal
      }
      return undefined
    })
    if (response !== undefined) await ctx.out.print({ kind: 'leaseKeepAlive', response })
    return
  }
  const { renewUntilEnd } = await import('./lease/keep-alive.js')
  await renewUntilEnd(ctx, leaseId)
}

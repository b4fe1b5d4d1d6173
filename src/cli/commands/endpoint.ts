// `endpoint health|status|hashkv` queries each endpoint individually and prints the results
// together.

import type { Connection } from '../../connection/connect.js'
import { ConnectionError, UnsupportedError } from '../../connection/errors.js'
import type { ReachedMember } from '../../connection/reach-member.js'
import { shortageOf } from '../../health/member-status.js'
import { errorMessage } from '../../platform/error-message.js'
import { ExitCode } from '../../platform/process/exit-codes.js'
import type {
  AlarmMember,
  HashKVResponse,
  ResponseHeader,
  StatusResponse,
} from '../../protocol/etcd/gen/rpc.js'
import { AlarmType } from '../../protocol/etcd/gen/rpc_alarm_type.js'
import { AlarmRequest_AlarmAction as Action } from '../../protocol/etcd/gen/rpc_maintenance.js'
import { EtcdError, isEtcdError } from '../../protocol/etcd/rpc-errors.js'
import {
  type CommandContext,
  CommandError,
  CommandExit,
  type CommandLine,
  defineGroup,
  type Environment,
  etcdctl,
  goQuote,
  subcommand,
  UsageError,
} from '../command.js'
import { parseBool, parseInt64 } from '../command-line/arguments/flag-values.js'
import { parseEnvVariable } from '../command-line/flags/settings.js'
import { alarmName } from '../output/formats/response-text.js'
import type { EndpointHealth, EndpointResponse } from '../output/result.js'
import {
  connectToEndpoint,
  type EndpointTarget,
  elapsedNs,
  isFatalError,
  listEndpoints,
  withEndpoint,
} from '../runtime/cluster/endpoints.js'
import { describeMixedClusters } from '../runtime/cluster/single-cluster.js'

export interface EndpointOptions {
  /**
   * Whether to query the endpoints of all cluster members instead of those given by --endpoints.
   */
  cluster: boolean
}

/**
 * Reads --cluster or, if that flag is absent, the environment variable ETCDCTL_CLUSTER. The command
 * must read the variable itself, because the argument parser applies ETCDCTL_ variables only to
 * global flags.
 */
function parseEndpointOptions({ explicitFlags, values, env }: CommandLine): EndpointOptions {
  const flagValue = explicitFlags.has('cluster') ? values.cluster : undefined
  return {
    cluster: (flagValue ?? parseEnvVariable({ name: 'cluster', parse: parseBool }, env)) === true,
  }
}

/** Returns whether TSCTL_STATUS_COLUMNS names an etcdctl from before the columns were changed. */
function selectsLegacyColumns({ TSCTL_STATUS_COLUMNS: version }: Environment): boolean {
  if (!version) return false
  const [, minor] = /^3\.([4-7])(\.\d+)?$/.exec(version.trim()) ?? []
  if (minor !== undefined) return Number(minor) <= 5
  throw new UsageError(
    `TSCTL_STATUS_COLUMNS is ${goQuote(version)}, but must be a version of etcdctl from 3.4 to 3.7`,
  )
}

async function listTargets(ctx: CommandContext, options: EndpointOptions) {
  // etcdctl omits a member that has not started.
  const targets = await listEndpoints(ctx, {
    ...options,
    includesUnstarted: !ctx.isDropIn,
  })
  const isUnlisted = options.cluster && targets.some(({ target }) => target === undefined)
  // Kine lists itself in the same way, but has no members behind it.
  if (
    isUnlisted &&
    (await (await ctx.connect()).abilities.has('administration', ctx.commandTimeout()))
  )
    ctx.mistake('Warning: the endpoint is a proxy that lists itself instead of the members')
  return targets
}

async function checkHealth(
  ctx: CommandContext,
  target: EndpointTarget,
  onFailure: (error: unknown) => void,
): Promise<EndpointHealth> {
  const openedAtMs = ctx.clock.now()
  let reached: ReachedMember
  try {
    reached = await connectToEndpoint(ctx, target)
  } catch (error) {
    // Usage errors (exit code 128) end the command. Only a check of a member's ID is a request.
    const isRequest = !(error instanceof ConnectionError)
    if (
      isRequest
        ? !target.target || isFatalError(error)
        : error.exitCode === ExitCode.invalidArguments
    )
      throw error
    onFailure(error)
    const tookNs = isRequest ? elapsedNs(ctx, openedAtMs) : undefined
    return { endpoint: target.endpoint, health: false, tookNs, error: errorMessage(error) }
  }
  const { connection, endpoint } = reached
  const budget = ctx.startCommandTimeout()
  const startMs = ctx.clock.now()
  const failure = await probeRead(connection, budget)
  const tookNs = elapsedNs(ctx, startMs)
  if (failure !== undefined) onFailure(failure)
  const error =
    failure === undefined
      ? (await describeAlarms(connection, budget)) || (await describeShortage(connection, budget))
      : errorMessage(failure)
  return { endpoint, health: error === '', tookNs, error }
}

type Budget = () => { deadlineMs: number }

/** Performs a linearizable read and returns its error, or undefined if it succeeded. */
async function probeRead({ kv }: Connection, budget: Budget): Promise<unknown> {
  try {
    await kv.range({ key: Buffer.from('health') }, budget())
    return undefined
  } catch (error) {
    // "Permission denied" counts as healthy, because the request went through consensus before it
    // was rejected.
    const isPermissionDenied = isEtcdError(error, 'permissionDenied')
    return isPermissionDenied ? undefined : error
  }
}

/** Unlike in `alarm list`, etcdctl prints one name here for every other type. */
const healthAlarmName = ({ alarm }: AlarmMember): string =>
  alarm === AlarmType.NOSPACE || alarm === AlarmType.CORRUPT ? alarmName(alarm) : 'UNKNOWN'

/** Returns etcdctl's text for the active alarms, or an empty string if there are none. */
async function describeAlarms({ maintenance }: Connection, budget: Budget): Promise<string> {
  try {
    const { alarms } = await maintenance.alarm({ action: Action.GET }, budget())
    if (alarms.length === 0) return ''
    const names = alarms.map((alarm) => `${healthAlarmName(alarm)} `)
    return `Active Alarm(s): ${names.join('')}`
  } catch (error) {
    return error instanceof UnsupportedError ? '' : 'Unable to fetch the alarm list'
  }
}

/**
 * Returns the error with which the bundled server refuses writes while its disk or memory is full,
 * which no alarm need show. Returns an empty string if it reports none.
 */
async function describeShortage({ maintenance }: Connection, budget: Budget): Promise<string> {
  // etcdctl does not request the status, so a server that refuses that request is still healthy.
  const shortage = shortageOf(await maintenance.status(budget()).catch(() => undefined))
  return shortage === undefined ? '' : new EtcdError(shortage).message
}

interface EndpointQuery<T> {
  /** What is requested, such as `status` or `hash`, for error messages. */
  subject: string
  send(connection: Connection, budget: Budget): Promise<T>
}

const loadLoginFailures = () => import('./endpoint/login-failures.js')

const findLoginFailure = async (failures: readonly unknown[]): Promise<unknown> =>
  (await loadLoginFailures()).chooseLoginFailure(failures.filter(isFatalError))

/**
 * Sends a request to each endpoint in turn. A failure is reported immediately and does not stop the
 * loop, unless `isFatalError` classifies it as fatal. As in etcdctl, that includes a login at a
 * member that is down. On a terminal, the caller throws that error only after the rows.
 */
async function queryEachEndpoint<T extends { header?: ResponseHeader | undefined }>(
  ctx: CommandContext,
  options: EndpointOptions,
  { subject, send }: EndpointQuery<T>,
): Promise<{ rows: EndpointResponse<T>[]; failures: unknown[] }> {
  const rows: EndpointResponse<T>[] = []
  const failures: unknown[] = []
  for (const target of await listTargets(ctx, options)) {
    try {
      await withEndpoint(ctx, target, async (connection, endpoint) =>
        rows.push({ endpoint, response: await send(connection, ctx.startCommandTimeout()) }),
      )
    } catch (error) {
      const { isLoginUnavailable } = await loadLoginFailures()
      if (isFatalError(error) && !(ctx.audience.gets('hint') && isLoginUnavailable(error)))
        throw error
      ctx.writeStderr(
        `Failed to get the ${subject} of endpoint ${target.endpoint} (${errorMessage(error)})\n`,
      )
      failures.push(error)
    }
  }
  if (rows.length > 1 && !ctx.isDropIn) {
    const problem = await describeMixedClusters(
      rows.map(({ endpoint, response }) => ({ endpoint, clusterId: response.header?.cluster_id })),
    )
    if (problem !== undefined) ctx.mistake(problem)
  }
  return { rows, failures }
}

export const endpointCommand = defineGroup(
  {
    health: subcommand('Checks whether each endpoint can commit a request', {
      origin: etcdctl('cluster'),
      declareArgs: (command) =>
        command
          .option(
            '--local',
            'check only that the member is alive; needs no credentials or leader',
            false,
          )
          .conflicts('local', ['cluster'], 'checks only the given endpoints'),
      options: ({ local: isLocal }, _args, line) => ({ ...parseEndpointOptions(line), isLocal }),
      rows: { kind: 'endpointHealth' },
      printsData: true,
      isCheck: true,
      async run(ctx, options) {
        if (options.isLocal) return (await import('./endpoint/local-health.js')).runLocalHealth(ctx)
        const endpoints = await listTargets(ctx, options)
        const rows: EndpointHealth[] = [] // in order of completion
        const failures: unknown[] = []
        await Promise.all(
          endpoints.map(async (endpoint) =>
            rows.push(await checkHealth(ctx, endpoint, (error) => failures.push(error))),
          ),
        )
        await ctx.out.print({ kind: 'endpointHealth', rows })
        if (rows.every((row) => row.health)) return
        const cause = new AggregateError(failures)
        throw new CommandError('unhealthy cluster', { cause })
      },
    }),
    status: subcommand('Prints version, size, leader and log position of each endpoint', {
      origin: etcdctl('cluster'),
      options: (_flags, _args, line) => ({
        ...parseEndpointOptions(line),
        isLegacy: selectsLegacyColumns(line.env),
      }),
      rows: { kind: 'endpointStatus' },
      printsData: true,
      async run(ctx, options) {
        const { rows, failures } = await queryEachEndpoint<StatusResponse>(ctx, options, {
          subject: 'status',
          send: ({ maintenance }, budget) => maintenance.status(budget()),
        })
        // Only these formats are read by position.
        const hasLegacyColumns = options.isLegacy && ctx.out.format.isForTerminal
        await ctx.out.print({ kind: 'endpointStatus', rows, hasLegacyColumns })
        if (failures.length === 0) return
        const cause = new AggregateError(failures)
        throw (await findLoginFailure(failures)) ?? new CommandExit(ExitCode.failure, { cause })
      },
    }),
    hashkv: subcommand('Prints the hash of the key-value history of each endpoint', {
      origin: etcdctl('cluster', 'rev'),
      declareArgs: (command) =>
        command.option('--rev <int>', 'last revision to hash (0 means all)', parseInt64, 0n),
      options: ({ rev: revision }, _args, line) => ({ ...parseEndpointOptions(line), revision }),
      rows: { kind: 'endpointHashKv' },
      async run(ctx, options) {
        const request = { revision: String(options.revision) }
        const { rows, failures } = await queryEachEndpoint<HashKVResponse>(ctx, options, {
          subject: 'hash',
          send: ({ maintenance }, budget) => maintenance.hashKV(request, budget()),
        })
        await ctx.out.print({ kind: 'endpointHashKv', rows })
        if (failures.length > 0) throw (await findLoginFailure(failures)) ?? failures.at(-1)
      },
    }),
  },
  (command) => command.option('--cluster', 'use the endpoints of all cluster members', false),
)

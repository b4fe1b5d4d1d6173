// `mirror follow <prefix> [new-prefix]` runs the mirror agent, which copies a prefix and then every
// change to another cluster until it is stopped.

import { hostname } from 'node:os'
import { waitForLogin } from '../../../connection/auth/login.js'
import { GuardError } from '../../../connection/contracts/guard.js'
import { isTransientFailure } from '../../../connection/failure-rules.js'
import {
  maxTimeoutMs,
  retryBackoff,
  runMirrorAgent,
} from '../../../data/mirror/agent/mirror-agent.js'
import { requireNoOverlap } from '../../../data/mirror/overlap.js'
import type { Position } from '../../../data/mirror/position.js'
import { LinkedAbortController } from '../../../platform/abort/linked-abort.js'
import { errorMessage } from '../../../platform/error-message.js'
import type { Log } from '../../../platform/log.js'
import { backoffMs } from '../../../platform/time/backoff.js'
import { pause } from '../../../platform/time/pause.js'
import { type CommandContext, defineCommand } from '../../command.js'
import { optionalText } from '../../command-line/arguments/flag-values.js'
import { declareLogFlags, resolveAgentLog, runWithLog } from '../../runtime/agents/agent-log.js'
import {
  formatGauges,
  type Gauge,
  parseMetricsAddress,
  serveMetrics,
} from '../../runtime/agents/metrics-server.js'
import { type Destination, openDestination } from '../../runtime/sources/destination.js'
import { logOutages } from '../../runtime/waiting-notice.js'
import { explainDenial, explainFailure } from './advice.js'
import {
  declareLeasesFlag,
  declareMirrorArgs,
  type MirrorOptions,
  parseMirrorOptions,
} from './arguments.js'
import { findTarget, type MirrorTarget, openMirror } from './clusters.js'

interface FollowOptions extends MirrorOptions {
  metrics: { host: string; port: number } | undefined
}

export const mirrorFollowCommand = defineCommand({
  declareArgs: (command) =>
    declareMirrorArgs(command)
      .add(declareLeasesFlag)
      .option('--metrics <address>', 'serve Prometheus metrics at HOST:PORT/metrics', optionalText)
      .add(declareLogFlags),
  options: (flags, args) => ({
    ...parseMirrorOptions(flags, args),
    leases: flags.leases,
    metrics: flags.metrics === undefined ? undefined : parseMetricsAddress(flags.metrics),
    log: resolveAgentLog(flags),
  }),
  formats: 'any',
  isLongRunning: true,
  printsData: true,
  run: (ctx, options) =>
    runWithLog(ctx, { name: 'mirror agent', config: options.log }, (log) =>
      follow(ctx, options, log),
    ),
})

async function follow(ctx: CommandContext, options: FollowOptions, log: Log): Promise<void> {
  const { clock, random } = ctx
  const destination = await openDestination(ctx, options.to, { logsInLazily: true })
  const { connection } = destination
  using _destinationOutages = logOutages({ clock, log }, connection, 'the destination')
  let position: Position | undefined
  const format = () => formatGauges('tsctl_mirror_', gauges, position)
  const metricsServer = options.metrics && (await serveMetrics(format, options.metrics))
  // `ctx.catchInterrupts()` would also cancel the call with which the agent releases the mirror.
  const interruption = new LinkedAbortController(ctx.signal)
  const { signal } = interruption
  const stopCatching = ctx.onInterrupt(() => {
    stopCatching()
    interruption.abort()
  })
  const { dialTimeoutMs } = ctx.globals
  const wait = { waitMs: Number.POSITIVE_INFINITY, dialTimeoutMs, signal }
  try {
    await waitForLogin(connection, wait)
    const call = { ...destination.call, signal }
    const target = await waitForTarget(
      ctx,
      { ...destination, call },
      { request: options, log },
    ).catch(explainDenial(options))
    const { mirror, source } = await openMirror(ctx, target, { logsInLazily: true })
    using _sourceOutages = logOutages({ clock, log }, source, 'the source')
    await waitForLogin(source, wait)
    await requireNoOverlap(mirror)
    // A context that forbids deletions would otherwise end the agent only at the first of them.
    for (const range of mirror.destination.ranges) {
      const refusal = connection.guard?.refusal(range)
      if (refusal === undefined) continue
      const problem = 'the agent has not started, because it must write and delete keys'
      throw new GuardError(`${problem}, but ${refusal.message}`, refusal)
    }
    await runMirrorAgent({
      mirror,
      log,
      owner: { agent: hostname(), agentId: random.bytes(8).toString('hex') },
      onPosition(current) {
        position = current
      },
    }).catch(async (error) => {
      throw await explainFailure(ctx, error, { action: 'follow', target, position })
    })
  } catch (error) {
    if (!signal.aborted) throw error
  } finally {
    stopCatching()
    metricsServer?.close()
  }
  log.info('mirror agent stopped')
}

/** The settings come from the position, so the agent waits until it can read the destination. */
async function waitForTarget(
  ctx: CommandContext,
  destination: Destination,
  { request, log }: { request: MirrorOptions; log: Log },
): Promise<MirrorTarget> {
  // The agent would lengthen a timeout that is too short for the link, so this is its longest.
  const call = { ...destination.call, deadlineMs: maxTimeoutMs }
  for (let failureCount = 1; ; failureCount++) {
    try {
      const target = await findTarget(ctx, { ...destination, call }, request)
      return { ...target, call: destination.call }
    } catch (error) {
      if (call.signal?.aborted || !isTransientFailure(error)) throw error
      log.warn('failed to read the position; retrying', { error: errorMessage(error) })
      await pause(ctx, backoffMs(retryBackoff, failureCount), call)
    }
  }
}

const gauges: readonly Gauge<Position>[] = [
  {
    name: 'reached_timestamp_seconds',
    help: 'The time up to which the copy is complete; 0 until the first copy has finished.',
    value: ({ reachedMs = 0 }) => reachedMs / 1000,
  },
  {
    name: 'revision',
    help: 'The last source revision that was copied completely.',
    value: ({ revision }) => revision,
  },
  {
    name: 'following',
    help: 'Whether the copy equals the source at that revision.',
    value: ({ state }) => Number(state === 'following'),
  },
]

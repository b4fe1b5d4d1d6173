// `mirror follow <prefix> [new-prefix]` runs the mirror agent, which copies a prefix and then every
// change to another cluster until it is stopped.

import { hostname } from 'node:os'
import { LinkedAbortController } from '../../../connection/linked-abort.js'
import { runMirrorAgent } from '../../../data/mirror/agent/mirror-agent.js'
import { type MirrorSettings, ResetRequiredError } from '../../../data/mirror/mirror.js'
import { requireNoOverlap } from '../../../data/mirror/overlap.js'
import type { Position } from '../../../data/mirror/position.js'
import type { Log } from '../../../platform/log.js'
import { type CommandContext, defineCommand } from '../../framework/command.js'
import { logOutages } from '../../framework/hints/waiting-notice.js'
import { declareLogFlags, resolveAgentLog, runWithLog } from '../../framework/log/agent-log.js'
import {
  formatGauges,
  type Gauge,
  parseMetricsAddress,
  serveMetrics,
} from '../../framework/metrics-server.js'
import {
  declareMirrorArgs,
  type MirrorOptions,
  parseMirrorLeases,
  parseMirrorOptions,
} from './arguments.js'
import { connectToTarget, explainDenial, formatMirrorCommand, openMirror } from './clusters.js'

interface FollowOptions extends MirrorOptions, MirrorSettings {
  metrics: { host: string; port: number } | undefined
}

export const mirrorFollowCommand = defineCommand({
  declareArgs: (command) =>
    declareLogFlags(
      declareMirrorArgs(command)
        .option(
          '--leases <rule>',
          'for leased keys: skip, or drop (copy them without a lease)',
          parseMirrorLeases,
          'skip',
        )
        .option('--metrics <address>', 'serve Prometheus metrics at HOST:PORT/metrics'),
    ),
  options: (flags, args) => ({
    ...parseMirrorOptions(flags, args),
    leases: flags.leases,
    metrics: flags.metrics === undefined ? undefined : parseMetricsAddress(flags.metrics),
    log: resolveAgentLog(flags),
  }),
  formats: 'any',
  run: (ctx, options) =>
    runWithLog(ctx, { name: 'mirror agent', config: options.log }, (log) =>
      follow(ctx, options, log),
    ),
})

async function follow(ctx: CommandContext, options: FollowOptions, log: Log): Promise<void> {
  const { clock, random } = ctx
  const target = await connectToTarget(ctx, options)
  const { mirror, source } = await openMirror(ctx, target, options)
  await requireNoOverlap(mirror)
  const { connection } = target.destination
  // A context that forbids deletions would otherwise end the agent only at the first of them.
  for (const range of mirror.destination.ranges) {
    const refusal = connection.guard?.refusal(range)
    if (refusal !== undefined) throw refusal
  }
  using _sourceOutages = logOutages({ clock, log }, source, 'the source')
  using _destinationOutages = logOutages({ clock, log }, connection, 'the destination')
  let position: Position | undefined
  const format = () => formatGauges('tsctl_mirror_', gauges, position)
  const metricsServer = options.metrics && (await serveMetrics(format, options.metrics))
  // `ctx.catchInterrupts()` would also cancel the call with which the agent releases the mirror.
  const interruption = new LinkedAbortController(ctx.signal)
  const stopCatching = ctx.onInterrupt(() => {
    stopCatching()
    interruption.abort()
  })
  try {
    await runMirrorAgent({
      mirror: { ...mirror, call: { ...mirror.call, signal: interruption.signal } },
      log,
      owner: { agent: hostname(), agentId: random.bytes(8).toString('hex') },
      onPosition(current) {
        position = current
      },
    })
    log.info('mirror agent stopped')
  } catch (error) {
    if (!(error instanceof ResetRequiredError)) throw explainDenial(error, mirror)
    const reset = formatMirrorCommand(ctx, 'reset', { target, settings: options })
    const advice =
      'to mirror with these arguments, first run `mirror reset`, ' +
      "which overwrites the destination with the source's keys; " +
      `preview it with:\n  ${reset} --dry-run`
    throw new ResetRequiredError(`${error.message}\n${advice}`)
  } finally {
    stopCatching()
    metricsServer?.close()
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

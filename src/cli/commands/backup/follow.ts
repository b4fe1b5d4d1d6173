// `backup follow <folder>` runs the backup agent, which takes a snapshot and then records every
// change until it is stopped.

import type { Server } from 'node:http'
import { waitForLogin } from '../../../connection/auth/login.js'
import { runBackupAgent } from '../../../data/backup/agent/backup-agent.js'
import { JumpDetector } from '../../../data/backup/agent/jump-detector.js'
import type { BackupMonitor } from '../../../data/backup/agent/monitor.js'
import { lockStore } from '../../../data/backup/store/lock.js'
import { openStore } from '../../../data/backup/store/open-store.js'
import { isOutage } from '../../../data/s3/errors.js'
import { forSingleWriter } from '../../../data/s3/single-writer.js'
import type { Log } from '../../../platform/log.js'
import { dayMs } from '../../../platform/time/durations.js'
import { pause } from '../../../platform/time/pause.js'
import { type CommandContext, defineCommand, UsageError } from '../../command.js'
import { optionalText, parseLongDurationMs } from '../../command-line/arguments/flag-values.js'
import {
  declareLogFlags,
  type LogFlags,
  resolveAgentLog,
  runWithLog,
} from '../../runtime/agents/agent-log.js'
import { parseMetricsAddress, serveMetrics } from '../../runtime/agents/metrics-server.js'
import type { LogConfig } from '../../runtime/log/log-settings.js'
import { logOutages } from '../../runtime/waiting-notice.js'
import { requireFolderArg } from './folder.js'
import { formatMetrics } from './metrics.js'

interface FollowFlags extends LogFlags {
  snapshotEvery?: number | undefined
  uploadEvery?: number | undefined
  keepFor?: number | undefined
  singleWriter?: boolean | undefined
  metrics?: string | undefined
}

export interface FollowOptions {
  folder: string
  snapshotEveryMs: number
  /** The interval between uploads. It applies only to a backup in an S3 bucket. */
  uploadEveryMs: number
  /** The retention period. Without one, nothing is pruned. */
  keepForMs: number | undefined
  /** Whether the user promises that no other agent writes to the bucket. */
  isSingleWriter: boolean
  /** The address on which to serve Prometheus metrics. */
  metrics?: { host: string; port: number }
  log: LogConfig
}

const reopenDelayMs = 2000
/**
 * The agent reads segments back to check them. Larger downloads live long enough to stay in memory
 * until a full garbage collection, and so add up to a second copy of the segment.
 */
const maxReadAheadBytes = 2 * 1024 * 1024

export const followCommand = defineCommand({
  declareArgs: (command) =>
    command
      .argument('<folder>', 'path')
      .option(
        '--snapshot-every <duration>',
        'interval between snapshots (default 1d)',
        parseLongDurationMs,
      )
      .option(
        '--upload-every <duration>',
        'interval between uploads to S3 (default 5s)',
        parseLongDurationMs,
      )
      .option(
        '--keep-for <duration>',
        'remove data older than this (e.g. 14d)',
        parseLongDurationMs,
      )
      .option(
        '--single-writer',
        'allow S3 without conditional writes; you must ensure a single writer',
      )
      .option('--metrics <address>', 'serve Prometheus metrics at HOST:PORT/metrics', optionalText)
      .add(declareLogFlags),
  options: parseFollowOptions,
  formats: 'any',
  isLongRunning: true,
  printsData: true,
  async run(ctx, options) {
    // A signal is the normal way to stop the agent. Catch it, so that the changes received so far
    // are synced before the process exits.
    ctx.catchInterrupts()
    await runWithLog(ctx, { name: 'backup agent', config: options.log }, async (log) => {
      const { signal } = ctx
      // The clock may jump while the agent waits to open the backup.
      const jumpDetector = new JumpDetector(ctx.clock)
      // A running agent retries by itself. This loop covers the requests that open the backup.
      while (!signal.aborted) {
        try {
          return await follow(ctx, options, { log, jumpDetector })
        } catch (error) {
          if (signal.aborted || !isOutage(error)) throw error
          log.warn('failed to open the backup; retrying', { error: error.message })
          await pause(ctx, reopenDelayMs, { signal }).catch(() => {})
        }
      }
    })
  },
})

async function follow(
  ctx: CommandContext,
  options: FollowOptions,
  { log, jumpDetector }: { log: Log; jumpDetector: JumpDetector },
): Promise<void> {
  const { folder, snapshotEveryMs, uploadEveryMs, keepForMs, isSingleWriter } = options
  const { clock, random, signal, files } = ctx
  const openBucket: CommandContext['openBucket'] = isSingleWriter
    ? async (name, endpoint) => forSingleWriter(await ctx.openBucket(name, endpoint))
    : ctx.openBucket
  const uploadOptions = { clock, intervalMs: uploadEveryMs, signal, log }
  const { store, unlock } = await lockStore(folder, { files, openBucket }, uploadOptions)
  let metricsServer: Server | undefined
  try {
    let monitor: Pick<BackupMonitor, 'status'> | undefined
    const format = () => formatMetrics(monitor?.status)
    metricsServer = options.metrics && (await serveMetrics(format, options.metrics))
    const readStore = await openStore(folder, ctx, { maxReadAheadBytes })
    const connection = await ctx.connect({ logsInLazily: true })
    using _outages = logOutages({ clock, log }, connection)
    const { dialTimeoutMs } = ctx.globals
    try {
      await waitForLogin(connection, { waitMs: Number.POSITIVE_INFINITY, dialTimeoutMs })
    } catch (error) {
      if (signal.aborted) return
      throw error
    }
    await runBackupAgent({
      store,
      readStore,
      connection,
      clock,
      random,
      signal,
      log,
      jumpDetector,
      snapshotEveryMs,
      keepForMs,
      onOpen(opened) {
        monitor = opened
      },
    })
    log.info('backup agent stopped')
  } finally {
    metricsServer?.close()
    await unlock()
  }
}

/**
 * The shortest allowed interval between snapshots. With a shorter one, the agent would do little
 * but take snapshots.
 */
const snapshotEveryMsMin = 60_000
/**
 * The default interval between uploads. A longer one loses more changes if this machine fails, and
 * a shorter one costs more S3 requests.
 */
const uploadEveryMsDefault = 5000
const uploadEveryMsMin = 100

export function parseFollowOptions(
  {
    snapshotEvery: snapshotEveryMs = dayMs,
    uploadEvery: uploadEveryMs = uploadEveryMsDefault,
    keepFor: keepForMs,
    singleWriter: isSingleWriter = false,
    metrics,
    ...logFlags
  }: FollowFlags,
  args: readonly string[],
): FollowOptions {
  const folder = requireFolderArg(args, 'follow')
  if (snapshotEveryMs < snapshotEveryMsMin)
    throw new UsageError('--snapshot-every must be at least 1m')
  if (uploadEveryMs < uploadEveryMsMin)
    throw new UsageError('--upload-every must be at least 100ms')
  if (keepForMs !== undefined && keepForMs <= 0) throw new UsageError('--keep-for must be positive')
  return {
    folder,
    keepForMs,
    isSingleWriter,
    snapshotEveryMs,
    uploadEveryMs,
    log: resolveAgentLog(logFlags),
    ...(metrics && { metrics: parseMetricsAddress(metrics) }),
  }
}

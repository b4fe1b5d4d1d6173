// backup follow <folder>: a snapshot, then every change as it happens, until it is stopped.
import type { Server } from 'node:http'
import { type FollowParts, follow } from '../../../data/backup/follower.js'
import { lockedStore } from '../../../data/backup/lock.js'
import { storeAt } from '../../../data/backup/place.js'
import { defineCommand, UsageError } from '../../framework/context.js'
import { longDurationMs } from '../../framework/values.js'
import { folderIn } from './folder.js'
import { addressOf, knownStatus, serveMetrics } from './metrics.js'

interface FollowFlags {
  snapshotEvery?: number | undefined
  uploadEvery?: number | undefined
  metrics?: string | undefined
}

export interface FollowOptions {
  folder: string
  snapshotEveryMs: number
  /** Only for a bucket. */
  uploadEveryMs: number
  /** Where to answer Prometheus. */
  metrics?: { host: string; port: number }
}

export const followCommand = defineCommand({
  words: (command) =>
    command
      .argument('<folder>')
      .option(
        '--snapshot-every <duration>',
        'time between two snapshots, 1d if left out',
        longDurationMs,
      )
      .option(
        '--upload-every <duration>',
        'time between two uploads to a bucket, 5s if left out',
        longDurationMs,
      )
      .option('--metrics <address>', 'answer Prometheus at HOST:PORT, path /metrics'),
  options: followOptions,
  async run(ctx, options) {
    const { folder, snapshotEveryMs, uploadEveryMs } = options
    // A stop is no failure, and what has come is synced first.
    ctx.catchInterrupts()
    const { clock, random, signal } = ctx
    const tell = (text: string): void =>
      ctx.warn(`${new Date(clock.wall()).toISOString().replace(/\.\d+/, '')} ${text}\n`)
    const uploading = { clock, everyMs: uploadEveryMs, signal, tell }
    const { store, unlock } = await lockedStore(folder, ctx, uploading)
    let answering: Server | undefined
    try {
      let journal: Parameters<NonNullable<FollowParts['onOpen']>>[0] | undefined
      const status = knownStatus(store, { clock, reach: () => journal?.reach })
      answering = options.metrics && (await serveMetrics(status, options.metrics))
      const connection = await ctx.connect()
      const reading = await storeAt(folder, ctx)
      const onOpen: FollowParts['onOpen'] = (opened) => {
        journal = opened
      }
      const parts = { store, reading, clock, random, signal, tell, connection, snapshotEveryMs }
      await follow({ ...parts, onOpen })
      tell('stopped')
    } finally {
      answering?.close()
      await unlock()
    }
  },
})

const dayMs = 24 * 60 * 60 * 1000
/** More would do nothing else than take snapshots. */
const snapshotEveryMsMin = 60_000
/** The loss of the machine costs so much; each upload costs, too. */
const uploadEveryMsUsual = 5000
const uploadEveryMsMin = 100

export function followOptions(
  {
    snapshotEvery: snapshotEveryMs = dayMs,
    uploadEvery: uploadEveryMs = uploadEveryMsUsual,
    metrics,
  }: FollowFlags,
  args: readonly string[],
): FollowOptions {
  const folder = folderIn(args, 'follow')
  if (snapshotEveryMs < snapshotEveryMsMin) throw new UsageError('--snapshot-every is at least 1m')
  if (uploadEveryMs < uploadEveryMsMin) throw new UsageError('--upload-every is at least 100ms')
  return { folder, snapshotEveryMs, uploadEveryMs, ...(metrics && { metrics: addressOf(metrics) }) }
}

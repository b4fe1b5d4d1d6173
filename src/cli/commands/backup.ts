// `backup follow|status|verify|prune` manages a continuous backup, which records every change to a
// cluster. This module contains only the command-line interface, not the backup format.

import { pause } from '../../connection/retry.js'
import { readChain } from '../../data/backup/chain.js'
import { prunableFiles } from '../../data/backup/prune.js'
import { readVerification } from '../../data/backup/verification-record.js'
import { compareWithCluster, verifyBackup } from '../../data/backup/verify.js'
import {
  type CommandContext,
  CommandError,
  defineGroup,
  subcommand,
  UsageError,
} from '../framework/command.js'
import { parseLongDurationMs } from '../framework/flag-values.js'
import { startProgressLine } from '../framework/progress-line.js'
import { humanSize } from '../output/numbers.js'
import { openBackupStore, requireFolderArg } from './backup/folder.js'
import { followCommand } from './backup/follow.js'
import { backupStatusCommand } from './backup/status.js'

/**
 * The interval at which `verify --live` checks whether the backup has caught up with the cluster.
 */
const pollIntervalMs = 200

/**
 * Compares the hash of the backup with that of the running cluster. Throws if they differ or if the
 * backup does not catch up.
 */
async function compareWithLiveCluster(
  ctx: CommandContext,
  deps: Omit<Parameters<typeof compareWithCluster>[0], 'connection'>,
): Promise<void> {
  const comparison = await compareWithCluster({ ...deps, connection: await ctx.connect() })
  const { revision } = comparison
  if (comparison.kind === 'same') {
    return ctx.write(`the cluster has the same hash at revision ${revision}\n`)
  }
  if (comparison.kind === 'different') throw new CommandError(comparison.problem, { exitCode: 1 })
  const lagText = `the backup ends at revision ${comparison.last}, the cluster is at ${revision}`
  throw new CommandError(`${lagText}: is \`backup follow\` running?`, { exitCode: 1 })
}

export const backupCommand = defineGroup({
  follow: {
    summary: 'Backs up a cluster continuously until it is stopped',
    command: followCommand,
  },
  status: {
    summary: 'Prints how current a backup is and whether it has gaps',
    command: backupStatusCommand,
  },
  verify: subcommand('Checks that a backup can be read and matches the cluster', {
    declareArgs: (command) =>
      command
        .argument('<folder>')
        .option('--live', 'also compare the backup with the running cluster by hash', false),
    options: ({ live }, args) => ({ folder: requireFolderArg(args, 'verify'), isLive: live }),
    /**
     * Reads the whole backup, and checks each snapshot by rebuilding it from the previous snapshot
     * and the recorded changes. With --live, also compares the backup with the running cluster.
     */
    async run(ctx, options) {
      const { folder, isLive } = options
      const store = await openBackupStore(ctx, folder)
      const { clock, files } = ctx
      let step = folder
      const progress = await startProgressLine(ctx, () => `Verifying ${step}`)
      const onStep = (next: string): void => {
        step = next
      }
      const { snapshotCount, comparedCount, problems } = await verifyBackup({
        store,
        files,
        onStep,
      }).finally(() => progress.stop())
      for (const problem of problems) await ctx.write(`${problem}\n`)
      const rebuiltText = `${comparedCount} made again from the changes`
      const snapshots = `${snapshotCount} snapshot${snapshotCount === 1 ? '' : 's'}`
      await ctx.write(`${snapshots}, ${rebuiltText}, ${problems.length} problems\n`)
      if (isLive)
        await compareWithLiveCluster(ctx, {
          store,
          wall: clock.wall,
          pause: () => pause(ctx, pollIntervalMs),
        })
      if (problems.length === 0) return
      throw new CommandError(`${problems.length} problems found in ${folder}`, { exitCode: 1 })
    },
  }),
  prune: subcommand('Removes the oldest part of a backup', {
    declareArgs: (command) =>
      command
        .argument('<folder>')
        .option('--keep-for <duration>', 'retention period (e.g. 14d, 12h)', parseLongDurationMs)
        .option('--dry-run', 'list the files without removing them', false),
    options(flags, args) {
      const folder = requireFolderArg(args, 'prune')
      const { keepFor: keepMs, dryRun: isDryRun } = flags
      if (keepMs === undefined)
        throw new UsageError('a retention period is required: --keep-for 14d')
      if (keepMs < 0) throw new UsageError('--keep-for cannot be negative')
      return { folder, keepMs, isDryRun }
    },
    /** Removes old snapshots, each together with the changes up to the next snapshot. */
    async run(ctx, options) {
      const { folder, keepMs, isDryRun } = options
      const store = await openBackupStore(ctx, folder)
      const chain = await readChain(store)
      const time = ctx.clock.wall() - keepMs
      const expiredFiles = prunableFiles(chain, {
        time,
        verification: await readVerification(store),
      })
      // Remove the oldest files first, so that what remains after an interruption is still a valid
      // backup.
      for (const { name, size } of expiredFiles) {
        await ctx.write(`${name} ${humanSize(size)}\n`)
        if (!isDryRun) await store.remove(name)
      }
      const size = humanSize(expiredFiles.reduce((sum, file) => sum + file.size, 0))
      const outcome = isDryRun ? 'would be removed' : 'removed'
      await ctx.write(`${expiredFiles.length} files ${outcome}, ${size}\n`)
    },
  }),
})

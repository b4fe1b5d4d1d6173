// backup follow|status|verify|prune: a backup that keeps every change of a cluster. How its files
// belong together is in src/data/backup/; here is what a person types and reads.

import { pause } from '../../connection/retry.js'
import { readChain } from '../../data/backup/chain.js'
import { proofIn } from '../../data/backup/proof.js'
import { prunable } from '../../data/backup/prune.js'
import { compareLive, verifyBackup } from '../../data/backup/verify.js'
import {
  type CommandContext,
  CommandError,
  defineGroup,
  subcommand,
  UsageError,
} from '../framework/context.js'
import { startProgressLine } from '../framework/progress-line.js'
import { longDurationMs } from '../framework/values.js'
import { humanSize } from '../output/numbers.js'
import { folderIn, storeOf } from './backup/folder.js'
import { followCommand } from './backup/follow.js'
import { statusCommand } from './backup/status.js'

const lookMs = 200

async function compare(
  ctx: CommandContext,
  parts: Omit<Parameters<typeof compareLive>[0], 'connection'>,
): Promise<void> {
  const found = await compareLive({ ...parts, connection: await ctx.connect() })
  const { revision } = found
  if (found.kind === 'same') {
    return ctx.write(`the cluster has the same hash at revision ${revision}\n`)
  }
  if (found.kind === 'different') throw new CommandError(found.problem, { exitCode: 1 })
  const reach = `the backup ends at revision ${found.last}, the cluster is at ${revision}`
  throw new CommandError(`${reach}: does \`backup follow\` run?`, { exitCode: 1 })
}

export const backupCommand = defineGroup({
  follow: {
    summary: 'Keeps a backup of a cluster up to date until it is stopped',
    command: followCommand,
  },
  status: {
    summary: 'Prints how recent a backup is, and what it lacks',
    command: statusCommand,
  },
  verify: subcommand('Checks that a backup can be read and matches the cluster', {
    words: (command) =>
      command
        .argument('<folder>')
        .option('--live', 'also compare it with the hash of the running cluster', false),
    options: ({ live }, args) => ({ folder: folderIn(args, 'verify'), isLive: live }),
    /**
     * Reads all of a backup and makes each of its snapshots again from the one before. With --live
     * it is compared with the running cluster, too.
     */
    async run(ctx, options) {
      const { folder, isLive } = options
      const store = await storeOf(ctx, folder)
      const { clock, files } = ctx
      let step = folder
      const line = await startProgressLine(ctx, () => `Verifying ${step}`)
      const tell = (next: string): void => {
        step = next
      }
      const { snapshotCount, comparedCount, problems } = await verifyBackup({
        ...{ store, files, tell },
      }).finally(() => line.stop())
      for (const problem of problems) await ctx.write(`${problem}\n`)
      const again = `${comparedCount} made again from the changes`
      const snapshots = `${snapshotCount} snapshot${snapshotCount === 1 ? '' : 's'}`
      await ctx.write(`${snapshots}, ${again}, ${problems.length} problems\n`)
      if (isLive) await compare(ctx, { store, wall: clock.wall, pause: () => pause(ctx, lookMs) })
      if (problems.length === 0) return
      throw new CommandError(`${problems.length} problems found in ${folder}`, { exitCode: 1 })
    },
  }),
  prune: subcommand('Removes the oldest part of a backup', {
    words: (command) =>
      command
        .argument('<folder>')
        .option('--keep-for <duration>', 'how much history to keep: 14d, 12h', longDurationMs)
        .option('--dry-run', 'only print what would be removed', false),
    options(flags, args) {
      const folder = folderIn(args, 'prune')
      const { keepFor: keepMs, dryRun: isDry } = flags
      if (keepMs === undefined) throw new UsageError('say how much history to keep: --keep-for 14d')
      if (keepMs < 0) throw new UsageError('--keep-for cannot be negative')
      return { folder, keepMs, isDry }
    },
    /** Removes whole snapshots with the changes up to the next one. */
    async run(ctx, options) {
      const { folder, keepMs, isDry } = options
      const store = await storeOf(ctx, folder)
      const chain = await readChain(store)
      const time = ctx.clock.wall() - keepMs
      const old = prunable(chain, { time, proof: await proofIn(store) })
      // The oldest first: whatever ends this, the rest is a backup.
      for (const { name, size } of old) {
        await ctx.write(`${name} ${humanSize(size)}\n`)
        if (!isDry) await store.remove(name)
      }
      const size = humanSize(old.reduce((sum, file) => sum + file.size, 0))
      const done = isDry ? 'would be removed' : 'removed'
      await ctx.write(`${old.length} files ${done}, ${size}\n`)
    },
  }),
})

// `backup prune <folder>` removes the snapshots and changes that only states before the retention
// period need, and says why it keeps the rest.
import { readChain } from '../../../data/backup/chain.js'
import { planPrune, removePrunedFiles } from '../../../data/backup/prune.js'
import { defineCommand, UsageError } from '../../framework/command.js'
import { parseLongDurationMs } from '../../framework/flag-values.js'
import { humanSize } from '../../output/numbers.js'
import { openBackupStore, requireFolderArg } from './folder.js'

export const pruneCommand = defineCommand({
  declareArgs: (command) =>
    command
      .argument('<folder>')
      .option('--keep-for <duration>', 'retention period (e.g. 14d, 12h)', parseLongDurationMs)
      .option('--dry-run', 'list the files without removing them', false),
  options(flags, args) {
    const folder = requireFolderArg(args, 'prune')
    const { keepFor: keepForMs, dryRun: isDryRun } = flags
    if (keepForMs === undefined)
      throw new UsageError('a retention period is required: --keep-for 14d')
    if (keepForMs < 0) throw new UsageError('--keep-for cannot be negative')
    return { folder, keepForMs, isDryRun }
  },
  async run(ctx, { folder, keepForMs, isDryRun }) {
    const store = await openBackupStore(ctx, folder)
    const plan = await planPrune(store, await readChain(store), {
      keepForMs,
      now: ctx.clock.wall(),
    })
    for (const reason of plan.reasons) ctx.warn(`${reason}\n`)
    for (const { name, size } of plan.files) await ctx.write(`${name} ${humanSize(size)}\n`)
    if (!isDryRun) await removePrunedFiles(store, plan)
    const size = humanSize(plan.files.reduce((sum, file) => sum + file.size, 0))
    const outcome = isDryRun ? 'would be removed' : 'removed'
    await ctx.write(`${plan.files.length} files ${outcome}, ${size}\n`)
  },
})

// `backup prune [folder]` removes the snapshots and changes that only states before the retention
// period need, and says why it keeps the rest.

import path from 'node:path'
import { readChain } from '../../../data/backup/chain/chain.js'
import {
  type PruneResult,
  planPrune,
  removePrunedFiles,
} from '../../../data/backup/maintenance/prune.js'
import { parseS3Location } from '../../../data/s3/location.js'
import { formatCount } from '../../../platform/plural.js'
import {
  type CommandContext,
  CommandError,
  defineCommand,
  explicitFormat,
  UsageError,
} from '../../command.js'
import { parseLongDurationMs } from '../../command-line/arguments/flag-values.js'
import { bytesKind, type Column } from '../../output/columns/column.js'
import { humanSize } from '../../output/text/numbers.js'
import { openFolder, optionalFolderArg } from './folder.js'

export const pruneCommand = defineCommand({
  declareArgs: (command) =>
    command
      .argument('[folder]', 'path')
      .option('--keep-for <duration>', 'retention period (e.g. 14d, 12h)', parseLongDurationMs)
      .option('--dry-run', 'list the files without removing them', false),
  options(flags, args, line) {
    const folder = optionalFolderArg(args, 'prune')
    const { keepFor: keepForMs, dryRun: isDryRun } = flags
    if (keepForMs === undefined)
      throw new UsageError('specify how far back the backup must reach, such as --keep-for 14d')
    if (keepForMs < 0) throw new UsageError('--keep-for cannot be negative')
    const hasFormat = explicitFormat(line)?.isText === false
    const printsRows = isDryRun && (hasFormat || line.explicitFlags.has('columns'))
    return { folder, keepForMs, isDryRun, printsRows }
  },
  formats: ({ isDryRun }) => (isDryRun ? 'rows' : 'any'),
  outcome: ({ dryRun }) => (dryRun ? { columns: fileColumns } : undefined),
  async run(ctx, options) {
    const { keepForMs, isDryRun } = options
    const { path: folder, store } = await openFolder(ctx, options.folder, {
      failsOn: isDryRun ? undefined : 'refusal',
    })
    const plan = await planPrune(store, await readChain(store), {
      keepForMs,
      now: ctx.clock.wall(),
    })
    for (const problem of plan.problems) ctx.warning(problem)
    if (plan.files.length === 0 && plan.reason !== undefined && ctx.audience.gets('hint'))
      ctx.hint(plan.reason)
    const versionsNote = plan.files[0] && (await describeVersions(ctx, folder, plan.files[0].name))
    const { removed, refusal }: PruneResult = isDryRun
      ? { removed: plan.files }
      : await removePrunedFiles(store, plan)
    if (options.printsRows) await ctx.out.printRows(fileColumns, [removed])
    else {
      if (ctx.out.isTerminal && removed.length > 0)
        await ctx.out.write(isDryRun ? 'Files to remove:\n' : 'Removed files:\n')
      for (const { name, size } of removed) await ctx.out.write(`${name} ${humanSize(size)}\n`)
      const size = humanSize(removed.reduce((sum, file) => sum + file.size, 0))
      const outcome = isDryRun ? 'would be removed' : 'removed'
      const count = formatCount(removed.length, 'file')
      await ctx.out.write(`${count} ${outcome}, ${size}\n`)
    }
    if (versionsNote !== undefined && removed.length > 0) ctx.warning(versionsNote)
    if (refusal !== undefined) throw new CommandError(refusal)
  },
})

/** Public format: the fields of `backup prune --dry-run`. */
const fileColumns: readonly Column<{ name: string; size: number }>[] = [
  { name: 'name', isLeftAligned: true, value: ({ name }) => name },
  { name: 'size', kind: bytesKind, value: ({ size }) => size, cell: ({ size }) => humanSize(size) },
]

/** Returns a warning if the backup is in a bucket that keeps the content of deleted objects. */
async function describeVersions(
  ctx: CommandContext,
  folder: string,
  oldestFile: string,
): Promise<string | undefined> {
  const location = parseS3Location(folder)
  if (location === undefined) return undefined
  const bucket = await ctx.openBucket(location.bucket, location.endpoint)
  const object = await bucket.stat(path.posix.join(location.objectName, oldestFile))
  if (!object?.isVersioned) return undefined
  const note =
    `${bucket.name} has versioning enabled, ` +
    'so the removed files use space until a lifecycle rule deletes them'
  const until = object.retainedUntil?.toISOString().replace(/\.\d+/, '')
  return until === undefined ? note : `${note}; Object Lock protects the oldest file until ${until}`
}

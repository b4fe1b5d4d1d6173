// `backup verify [folder]` reads a whole backup, and checks each snapshot by rebuilding it from the
// previous one and the recorded changes. With --live, it also compares the backup with the cluster.

import { findUnnamedSnapshots } from '../../../data/backup/chain/unnamed-snapshots.js'
import { writeVerification } from '../../../data/backup/format/verification-record.js'
import { compareWithCluster, verifyBackup } from '../../../data/backup/maintenance/verify.js'
import type { Store } from '../../../data/backup/store/store.js'
import { errorMessage } from '../../../platform/error-message.js'
import { formatCount } from '../../../platform/plural.js'
import { pause } from '../../../platform/time/pause.js'
import { type CommandContext, CommandError, defineCommand, explicitFormat } from '../../command.js'
import { booleanKind, type Column } from '../../output/columns/column.js'
import { startProgressLine } from '../../runtime/terminal/progress-line.js'
import { openFolder, optionalFolderArg } from './folder.js'
import { formatRangesTable } from './ranges.js'

export const verifyCommand = defineCommand({
  declareArgs: (command) =>
    command
      .argument('[folder]', 'path')
      .option('--live', 'also compare the backup with the running cluster by hash', false),
  options: ({ live }, args, line) => ({
    folder: optionalFolderArg(args, 'verify'),
    isLive: live,
    printsRow:
      explicitFormat(line)?.isText === false ||
      line.values.countOnly === true ||
      ['columns', 'where', 'require'].some((name) => line.explicitFlags.has(name)),
  }),
  formats: 'rows',
  rows: () => ({ columns, isSimpleText: true }),
  sorting: 'none',
  isCheck: true,
  async run(ctx, options) {
    const { isLive, printsRow } = options
    const writeText = async (text: string): Promise<void> =>
      printsRow ? undefined : ctx.out.write(text)
    const { path: folder, store } = await openFolder(ctx, options.folder, { failsOn: undefined })
    const { clock } = ctx
    let step = folder
    const progress = await startProgressLine(ctx, () => `Verifying ${step}`)
    const onStep = (next: string): void => {
      step = next
    }
    const verifying = verifyBackup({ store, wall: clock.wall, onStep })
    const { chain, snapshotCount, comparedCount, problems } = await verifying.finally(() =>
      progress.stop(),
    )
    for (const problem of problems) await writeText(`${problem}\n`)
    for (const { file, wasNamed } of findUnnamedSnapshots(chain.inventory)) {
      const cause = 'no change log file refers to it'
      const advice = 'this is normal if `backup follow` is still saving it or was interrupted'
      if (!wasNamed)
        ctx.warning(`restores ignore the snapshot ${file}, because ${cause}; ${advice}`)
    }
    const snapshots = formatCount(snapshotCount, 'snapshot')
    const compared = `, ${comparedCount} compared with a replay of the change log`
    const summary = `${snapshots} checked${comparedCount === 0 ? '' : compared}`
    const problemCount = formatCount(problems.length, 'problem')
    const isIntactOnTerminal = problems.length === 0 && ctx.out.isTerminal
    await writeText(
      isIntactOnTerminal ? `The backup is intact: ${summary}\n` : `${summary}, ${problemCount}\n`,
    )
    // `status --ranges` reads too little to know this damage, so show what it has cost.
    if (problems.length > 0) ctx.writeStderr(formatRangesTable(chain, clock.wall()))
    const row: VerifyRow = { snapshotCount, comparedCount, problems }
    try {
      if (isLive) row.liveRevision = await compareWithLiveCluster(ctx, store, writeText)
    } catch (error) {
      row.liveProblem = errorMessage(error)
      throw error
    } finally {
      if (printsRow) await ctx.out.printRows(columns, [[row]])
      else ctx.out.countRows(1)
    }
    if (problems.length === 0) return
    throw new CommandError(`${problemCount} found in ${folder}`)
  },
})

interface VerifyRow {
  readonly snapshotCount: number
  readonly comparedCount: number
  readonly problems: readonly string[]
  /** The revision at which the cluster has the same hash, if --live has confirmed that. */
  liveRevision?: number
  /** Why --live has failed, for example because the hashes differ. */
  liveProblem?: string
}

/** Public format: the fields of `backup verify`. */
const columns: readonly Column<VerifyRow>[] = [
  {
    name: 'intact',
    kind: booleanKind,
    isLeftAligned: true,
    value: ({ problems }) => problems.length === 0,
  },
  { name: 'snapshots', value: ({ snapshotCount }) => snapshotCount },
  { name: 'rebuiltSnapshots', value: ({ comparedCount }) => comparedCount },
  { name: 'problems', isLeftAligned: true, value: ({ problems }) => problems },
  { name: 'liveRevision', value: ({ liveRevision }) => liveRevision },
  { name: 'liveProblem', isLeftAligned: true, value: ({ liveProblem }) => liveProblem },
]

/** The interval at which --live checks whether the backup has caught up with the cluster. */
const pollIntervalMs = 200

/** Returns the cluster's revision. Throws unless the backup can restore it with the same hash. */
async function compareWithLiveCluster(
  ctx: CommandContext,
  store: Store,
  writeText: (text: string) => Promise<void>,
): Promise<number> {
  const comparison = await compareWithCluster({
    store,
    connection: await ctx.connect(),
    wall: ctx.clock.wall,
    pause: () => pause(ctx, pollIntervalMs),
    signal: ctx.signal,
  })
  const { revision } = comparison
  if (comparison.kind === 'different') throw new CommandError(comparison.problem)
  if (comparison.kind === 'behind') {
    const lagText = `the backup ends at revision ${comparison.last}, the cluster is at ${revision}`
    throw new CommandError(`${lagText}: is \`backup follow\` running?`)
  }
  if (comparison.kind === 'unrestorable') {
    const problem = `the backup cannot restore the cluster's revision ${revision}`
    throw new CommandError(`${problem}; \`backup status --ranges\` lists what can be restored`)
  }
  await writeText(`the backup matches the cluster: same hash at revision ${revision}\n`)
  // A monitor may be allowed only to read the backup, and the comparison holds without a record.
  await writeVerification(store, comparison.verification).catch((error) => {
    ctx.warning(
      'could not save the result in the backup, so `backup status` will not show it: ' +
        `${error.message}`,
    )
  })
  return revision
}

// backup status <folder>: how far a backup reaches. With --max-lag it is a probe: exit code 1 when
// the backup has fallen behind.
import { type BackupStatus, backupStatus } from '../../../data/backup/status.js'
import { localText } from '../../../data/keyspace/time-word.js'
import { CommandError, defineCommand } from '../../framework/context.js'
import { longDurationMs } from '../../framework/values.js'
import type { Column } from '../../output/column.js'
import { humanSize } from '../../output/numbers.js'
import { folderIn, storeOf } from './folder.js'

interface Row extends BackupStatus {
  lagSeconds: number | undefined
}

export const statusCommand = defineCommand({
  words: (command) =>
    command
      .argument('<folder>')
      .option(
        '--max-lag <duration>',
        'fail if the backup is further behind than this: 1m',
        longDurationMs,
      ),
  options: ({ maxLag }: { maxLag: number | undefined }, args) => {
    return { folder: folderIn(args, 'status'), maxLagMs: maxLag }
  },
  async run(ctx, options) {
    const { folder, maxLagMs } = options
    const status = await backupStatus(await storeOf(ctx, folder))
    if (status === undefined)
      throw new CommandError(`${folder} has no changes yet`, { exitCode: 1 })
    const { reached } = status
    const lagMs = reached && Math.max(0, ctx.clock.wall() - reached.time)
    const lagSeconds = lagMs === undefined ? undefined : Math.round(lagMs / 100) / 10
    await ctx.printRows(columns, [[{ ...status, lagSeconds }]], (out, row) => {
      for (const line of linesOf(row)) out.text(`${line}\n`)
    })
    if (maxLagMs === undefined || (lagMs !== undefined && lagMs <= maxLagMs)) return
    const ends = reached === undefined ? 'has not begun' : `ends at ${localText(reached.time)}`
    const problem = `the backup ${ends}: does \`backup follow\` run, and does the cluster answer?`
    throw new CommandError(problem, { exitCode: 1 })
  },
})

const iso = (time: number | undefined): string | undefined =>
  time === undefined ? undefined : new Date(time).toISOString()

const columns: readonly Column<Row>[] = [
  { name: 'cluster', isLeft: true, value: ({ cluster }) => cluster },
  { name: 'revision', value: ({ revision }) => revision },
  { name: 'reaches', isLeft: true, value: ({ reached }) => iso(reached?.time) },
  { name: 'lagSeconds', value: ({ lagSeconds }) => lagSeconds },
  { name: 'lagRevisions', value: ({ behind }) => behind },
  { name: 'snapshots', value: ({ snapshots }) => snapshots.length },
  {
    name: 'lastSnapshot',
    isLeft: true,
    value: ({ snapshots }) => iso(snapshots.at(-1)?.time),
  },
  { name: 'gaps', value: ({ gaps }) => gaps.length },
  { name: 'sizeBytes', value: ({ sizeBytes }) => sizeBytes },
  { name: 'verified', isLeft: true, value: ({ proof }) => iso(proof?.time) },
  { name: 'problems', value: ({ problems }) => problems.length },
]

function linesOf(row: Row): string[] {
  const { cluster, revision, reached, lagSeconds, behind, snapshots, proof } = row
  const ahead = behind === 0 ? '' : `; the cluster was ${behind} revisions ahead`
  const reach = reached
    ? `${localText(reached.time)}, ${lagSeconds} s ago${ahead}`
    : 'nobody has listened yet'
  const last = snapshots.at(-1)
  const newest = last ? `, the last at ${localText(last.time)}, revision ${last.revision}` : ''
  const since = snapshots[0] ? ` since ${localText(snapshots[0].time)}` : ''
  const proved = proof && `${localText(proof.time)}, at revision ${proof.revision}`
  return [
    `cluster      ${cluster}${since}`,
    `reaches      ${reach}`,
    `revision     ${revision}`,
    `snapshots    ${snapshots.length}${newest}`,
    `size         ${humanSize(row.sizeBytes)} in ${row.fileCount} files`,
    `compared     ${proved ?? 'never: see backup verify --live'}`,
    ...(row.historyCount > 1 ? [`histories    ${row.historyCount}: the cluster was restored`] : []),
    ...row.gaps.map(({ from, to }) => `gap          revisions ${from} to ${to} are lost`),
    ...row.problems.map((problem) => `problem      ${problem}`),
  ]
}

// `backup status <folder>` prints how current and complete a backup is. With --max-lag, it exits
// with 1 if the backup has fallen behind, for use in monitoring.
import { type BackupStatus, readBackupStatus } from '../../../data/backup/status.js'
import { formatLocalTime } from '../../../data/keyspace/time-spec.js'
import { CommandError, defineCommand } from '../../framework/command.js'
import { parseLongDurationMs } from '../../framework/flag-values.js'
import type { Column } from '../../output/column.js'
import { humanSize } from '../../output/numbers.js'
import { openBackupStore, requireFolderArg } from './folder.js'

interface StatusRow extends BackupStatus {
  lagSeconds: number | undefined
}

export const backupStatusCommand = defineCommand({
  declareArgs: (command) =>
    command
      .argument('<folder>')
      .option(
        '--max-lag <duration>',
        'fail if the backup is further behind than this (e.g. 1m)',
        parseLongDurationMs,
      ),
  options: ({ maxLag }: { maxLag: number | undefined }, args) => {
    return { folder: requireFolderArg(args, 'status'), maxLagMs: maxLag }
  },
  async run(ctx, options) {
    const { folder, maxLagMs } = options
    const status = await readBackupStatus(await openBackupStore(ctx, folder))
    if (status === undefined)
      throw new CommandError(`${folder} has no changes yet`, { exitCode: 1 })
    const { reachedSample } = status
    const lagMs = reachedSample && Math.max(0, ctx.clock.wall() - reachedSample.time)
    const lagSeconds = lagMs === undefined ? undefined : Math.round(lagMs / 100) / 10
    await ctx.printRows(columns, [[{ ...status, lagSeconds }]], (out, row) => {
      for (const line of formatStatusLines(row)) out.text(`${line}\n`)
    })
    if (maxLagMs === undefined || (lagMs !== undefined && lagMs <= maxLagMs)) return
    const state =
      reachedSample === undefined
        ? 'has not started'
        : `ends at ${formatLocalTime(reachedSample.time)}`
    const advice = 'check that `backup follow` is running and can reach the cluster'
    const message = `the backup ${state}: ${advice}`
    throw new CommandError(message, { exitCode: 1 })
  },
})

const formatIsoTime = (time: number | undefined): string | undefined =>
  time === undefined ? undefined : new Date(time).toISOString()

const columns: readonly Column<StatusRow>[] = [
  { name: 'cluster', isLeftAligned: true, value: ({ cluster }) => cluster },
  { name: 'revision', value: ({ revision }) => revision },
  {
    name: 'reaches',
    isLeftAligned: true,
    value: ({ reachedSample }) => formatIsoTime(reachedSample?.time),
  },
  { name: 'lagSeconds', value: ({ lagSeconds }) => lagSeconds },
  { name: 'lagRevisions', value: ({ lagRevisions }) => lagRevisions },
  { name: 'snapshots', value: ({ snapshots }) => snapshots.length },
  {
    name: 'lastSnapshot',
    isLeftAligned: true,
    value: ({ snapshots }) => formatIsoTime(snapshots.at(-1)?.time),
  },
  { name: 'gaps', value: ({ gaps }) => gaps.length },
  { name: 'sizeBytes', value: ({ sizeBytes }) => sizeBytes },
  {
    name: 'verified',
    isLeftAligned: true,
    value: ({ verification }) => formatIsoTime(verification?.time),
  },
  { name: 'problems', value: ({ problems }) => problems.length },
]

function formatStatusLines(row: StatusRow): string[] {
  const { cluster, revision, reachedSample, lagSeconds, lagRevisions, snapshots, verification } =
    row
  const lagSuffix = lagRevisions === 0 ? '' : `; the cluster was ${lagRevisions} revisions ahead`
  const coverageText = reachedSample
    ? `${formatLocalTime(reachedSample.time)}, ${lagSeconds} s ago${lagSuffix}`
    : 'nobody has listened yet'
  const lastSnapshot = snapshots.at(-1)
  const lastSnapshotSuffix = lastSnapshot
    ? `, the last at ${formatLocalTime(lastSnapshot.time)}, revision ${lastSnapshot.revision}`
    : ''
  const sinceSuffix = snapshots[0] ? ` since ${formatLocalTime(snapshots[0].time)}` : ''
  const verifiedText =
    verification && `${formatLocalTime(verification.time)}, at revision ${verification.revision}`
  return [
    `cluster      ${cluster}${sinceSuffix}`,
    `reaches      ${coverageText}`,
    `revision     ${revision}`,
    `snapshots    ${snapshots.length}${lastSnapshotSuffix}`,
    `size         ${humanSize(row.sizeBytes)} in ${row.fileCount} files`,
    `compared     ${verifiedText ?? 'never: see backup verify --live'}`,
    ...(row.historyCount > 1 ? [`histories    ${row.historyCount}: the cluster was restored`] : []),
    ...row.gaps.map(({ from, to }) => `gap          revisions ${from} to ${to} are lost`),
    ...row.problems.map((problem) => `problem      ${problem}`),
  ]
}

// `backup status [folder]` prints how current and complete a backup is. It exits with 1 if the
// backup cannot be restored or has fallen behind by more than --max-lag, for use in monitoring.

import type { Chain } from '../../../data/backup/chain/chain.js'
import { findMixedBackups } from '../../../data/backup/chain/mixed-backups.js'
import { describeBreak } from '../../../data/backup/chain/ranges.js'
import { readVerification } from '../../../data/backup/format/verification-record.js'
import { type BackupStatus, summarizeChain } from '../../../data/backup/maintenance/status.js'
import { maxClockSkewMs } from '../../../data/backup/read/timeline.js'
import { formatLocalTime } from '../../../data/keyspace/sources/time-spec.js'
import { formatDuration } from '../../../platform/time/durations.js'
import { CommandError, defineCommand } from '../../command.js'
import { parseLongDurationMs } from '../../command-line/arguments/flag-values.js'
import { bytesKind, type Column, secondsKind } from '../../output/columns/column.js'
import { humanSize } from '../../output/text/numbers.js'
import { optionalFolderArg, readFolder } from './folder.js'
import { printRanges, printRangesTable, rangeColumns } from './ranges.js'

interface StatusRow extends BackupStatus {
  lagSeconds: number | undefined
}

export const backupStatusCommand = defineCommand({
  declareArgs: (command) =>
    command
      .argument('[folder]', 'path')
      .option(
        '--max-lag <duration>',
        'fail if the backup is further behind than this (e.g. 1m)',
        parseLongDurationMs,
      )
      .option('--ranges', 'list the ranges that can be restored, and why others cannot', false),
  options: ({ maxLag, ranges }: { maxLag: number | undefined; ranges: boolean }, args) => {
    return { folder: optionalFolderArg(args, 'status'), maxLagMs: maxLag, listsRanges: ranges }
  },
  formats: 'rows',
  rows: ({ ranges }) => ({ columns: ranges ? rangeColumns : columns, isSimpleText: true }),
  isCheck: true,
  async run(ctx, options) {
    const { maxLagMs, listsRanges } = options
    const { path: folder, store, chain, readAt: now, check } = await readFolder(ctx, options.folder)
    const verification = await readVerification(store)
    const { successor } = check
    const status = summarizeChain(chain, { path: folder, now, verification, successor })
    if (status === undefined) {
      const [problem] = chain.problems
      const state =
        problem === undefined ? 'contains no revisions yet' : `cannot be read: ${problem}`
      throw new CommandError(`${folder} ${state}`)
    }
    const { wipe } = status
    if (wipe !== undefined) ctx.warning(`warning: ${wipe.problem}`)
    for (const warning of check.warnings) ctx.warning(warning)
    const lagMs = status.reachedSample && now - status.reachedSample.time
    if (listsRanges) await printRanges(ctx, chain, now)
    else {
      const lagSeconds = lagMs === undefined ? undefined : Math.round(Math.max(0, lagMs) / 100) / 10
      await ctx.out.printRows(columns, [[{ ...status, lagSeconds }]], (out, row) => {
        for (const line of formatStatusLines(row, { isTerminal: ctx.out.isTerminal, now }))
          out.text(`${line}\n`)
      })
      if (ctx.isInteractive && ctx.out.format.isText) {
        await ctx.out.write('\n')
        await printRangesTable(ctx, chain, now)
      }
    }
    // Until the agent has seen the loss, it looks like the backup of a cluster with the same ID.
    const alternative = 'if the cluster has lost its data, `doctor` prints the remedy; otherwise, '
    if (check.mismatch !== undefined)
      throw new CommandError(`${wipe === undefined ? '' : alternative}${check.mismatch}`)
    // A liveness probe names the folder, and restarting the agent would not bring the data back.
    if (wipe !== undefined && options.folder === undefined)
      throw new CommandError("the context's cluster lacks the data of its backup")
    if (status.failure !== undefined) throw new CommandError(status.failure)
    const problem = maxLagMs === undefined ? undefined : findLagProblem(status, { now, maxLagMs })
    if (problem !== undefined) throw new CommandError(problem)
  },
})

function findLagProblem(
  { reachedSample }: BackupStatus,
  { now, maxLagMs }: { now: number; maxLagMs: number },
): string | undefined {
  const advice = 'check that `backup follow` is running and can reach the cluster'
  if (reachedSample === undefined) return `the backup has not started: ${advice}`
  const state = `the backup ends at ${formatLocalTime(reachedSample.time)}`
  if (now - reachedSample.time > maxLagMs) return `${state}, more than --max-lag ago: ${advice}`
  return reachedSample.time - now > maxLagMs
    ? `${state}, in the future: a clock is wrong`
    : undefined
}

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
  { name: 'lagSeconds', kind: secondsKind, value: ({ lagSeconds }) => lagSeconds },
  { name: 'lagRevisions', value: ({ lagRevisions }) => lagRevisions },
  { name: 'snapshots', value: ({ snapshots }) => snapshots.length },
  {
    name: 'lastSnapshot',
    isLeftAligned: true,
    value: ({ snapshots }) => formatIsoTime(snapshots.at(-1)?.time),
  },
  { name: 'gaps', fit: { isRequired: true }, value: ({ gaps }) => gaps.length },
  { name: 'sizeBytes', kind: bytesKind, value: ({ sizeBytes }) => sizeBytes },
  {
    name: 'verified',
    isLeftAligned: true,
    value: ({ verification }) => formatIsoTime(verification?.time),
  },
  { name: 'problems', fit: { isRequired: true }, value: ({ problems }) => problems.length },
]

const describeGap = ({ from, to }: { from: number; to: number | undefined }): string =>
  from === to ? `revision ${from} is lost` : `revisions ${from} to ${to} are lost`

function describeHistoryStarts({ histories, inventory }: Chain): string {
  const advice = '--ranges lists each history'
  if (findMixedBackups(inventory).length > 0)
    return `${histories.length}: from different backups, which need a folder each; ${advice}`
  const causes = histories.slice(1).map(describeBreak)
  const when = [...new Set(causes)].join(', and when ')
  return `${histories.length}: a new one began when ${when}; ${advice}`
}

/** Scripts read the labels and the values by position, so only a terminal gets clearer lines. */
function formatStatusLines(
  row: StatusRow,
  { isTerminal, now }: { isTerminal: boolean; now: number },
): string[] {
  const { cluster, revision, reachedSample, lagSeconds, lagRevisions, snapshots, verification } =
    row
  const { histories, storedFiles } = row.chain
  const lagSuffix = lagRevisions === 0 ? '' : `; the cluster was ${lagRevisions} revisions ahead`
  const lag = isTerminal ? formatDuration(Math.round(lagSeconds ?? 0)) : `${lagSeconds} s`
  const isFuture = reachedSample !== undefined && reachedSample.time - now > maxClockSkewMs
  const age = isFuture ? 'which is in the future' : `${lag} ago`
  const lead = isTerminal ? 'until ' : ''
  const coverageText = reachedSample
    ? `${lead}${formatLocalTime(reachedSample.time)}, ${age}${lagSuffix}`
    : 'never (the backup agent has not reached the cluster yet)'
  const lastSnapshot = snapshots.at(-1)
  const lastSnapshotSuffix = lastSnapshot
    ? `, the last at ${formatLocalTime(lastSnapshot.time)}, revision ${lastSnapshot.revision}`
    : ''
  const sinceSuffix = snapshots[0]
    ? `${isTerminal ? '; the backup begins at' : ' since'} ${formatLocalTime(snapshots[0].time)}`
    : ''
  const verifiedText = verification
    ? `${formatLocalTime(verification.time)}, ` +
      `${isTerminal ? 'matched the cluster ' : ''}at revision ${verification.revision}`
    : 'never; run `backup verify --live` to compare it with the cluster'
  return [
    `${isTerminal ? 'cluster ID' : 'cluster   '}   ${cluster}${sinceSuffix}`,
    `${isTerminal ? 'backed up ' : 'reaches   '}   ${coverageText}`,
    `revision     ${revision}`,
    `snapshots    ${snapshots.length}${lastSnapshotSuffix}`,
    `size         ${humanSize(row.sizeBytes)} in ${storedFiles.length} files`,
    `${isTerminal ? 'verified' : 'compared'}     ${verifiedText}`,
    ...(histories.length > 1 ? [`histories    ${describeHistoryStarts(row.chain)}`] : []),
    ...row.gaps.map((gap) => `gap          ${describeGap(gap)}`),
    ...row.problems.map((problem) => `problem      ${problem}`),
  ]
}

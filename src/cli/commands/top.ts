// `top [prefix]` shows the busiest prefixes and why the cluster is slow: as a live screen, as a
// report on the next seconds, or as a report on a past period of a backup.

import type { WriteGrouping } from '../../data/keyspace/writes/write-counter.js'
import { writeOrders } from '../../data/keyspace/writes/write-tally.js'
import { argToBytes, defineCommand, UsageError } from '../command.js'
import {
  parseSafeInt,
  parseShortDurationMs,
  ValueError,
} from '../command-line/arguments/flag-values.js'
import { metricsEndpointsFlag } from '../command-line/flags/metrics-flag.js'
import { sortByFlag } from '../command-line/flags/sort-flags.js'
import { separatorFlag } from '../command-line/flags/source-flag.js'
import { findWord } from '../output/plan.js'
import { parsePeriodBound } from '../runtime/sources/deleted-flags.js'
import { parseSeparator, parseSourceFlag } from '../runtime/sources/sources.js'
import { describeCluster } from './top/cluster-name.js'
import { checkReportFormat, flatColumns, loadPrefixOrder, printReport } from './top/print.js'

export const topCommand = defineCommand({
  declareArgs: (command) =>
    command
      .argument('[prefix]', 'prefix')
      .option('--for <duration>', 'measure for this long and print one report', parseDurationMs)
      .option('--depth <int>', 'group keys by this many path segments', parseSafeInt, 2)
      .option(...sortByFlag('sort by bytes (the default) or writes, most first, or by a field'))
      .option('--limit <int>', 'number of prefixes in a report', parseSafeInt, 20)
      .option(...separatorFlag)
      .option(...metricsEndpointsFlag)
      .option('--from <backup>', 'report past writes from this continuous backup', parseSourceFlag)
      .option(
        '--since <moment>',
        'start of the period in the backup: a time (2h, 14:00) or a revision (1800)',
        parsePeriodBound,
      )
      .option('--until <moment>', 'end of the period in the backup', parsePeriodBound),
  options(flags, args) {
    const [prefix = ''] = args
    const { depth, limit, from, since, until, for: durationMs, metricsEndpoints } = flags
    if (depth < 1) throw new UsageError(`--depth must be at least 1, not ${depth}`)
    if (limit < 1) throw new UsageError(`--limit must be at least 1, not ${limit}`)
    const isPast = (from ?? since ?? until) !== undefined
    if (isPast && (durationMs ?? metricsEndpoints) !== undefined) {
      const flag = durationMs === undefined ? '--metrics-endpoints' : '--for'
      throw new UsageError(`${flag} is for a running cluster, not for --from, --since or --until`)
    }
    const directory = { prefix: argToBytes(prefix), separator: parseSeparator(flags.separator) }
    const grouping: WriteGrouping = { directory, depth }
    return {
      grouping,
      ranking: { order: findWord(writeOrders, flags.sortBy) ?? 'bytes', limit },
      metricsEndpoints: metricsEndpoints ?? [],
      durationMs,
      past: isPast ? { from, since, until } : undefined,
    }
  },
  formats: 'rows',
  rows: { columns: flatColumns, isSimpleText: true, hasJsonDocument: true },
  countFlags: [],
  sorting: { words: writeOrders, defaultField: 'bytes', ownFlags: ['sort-by', 'limit'] },
  async run(ctx, { past, durationMs, ...given }) {
    await checkReportFormat(ctx)
    const options = { ...given, ranking: { ...given.ranking, ...(await loadPrefixOrder(ctx)) } }
    if (past !== undefined) {
      const { reportOnBackup } = await import('./top/past.js')
      return printReport(ctx, await reportOnBackup(ctx, { ...options, ...past }))
    }
    const hasScreen = ctx.isInteractive && ctx.env.TERM !== 'dumb'
    if (hasScreen && durationMs === undefined && ctx.out.format.isText) {
      return (await import('./top/screen.js')).runTopScreen(ctx, options)
    }
    const { measureOnce } = await import('./top/measure.js')
    const report = await measureOnce(ctx, { ...options, durationMs: durationMs ?? defaultMs })
    if (report !== undefined) await printReport(ctx, report, await describeCluster(ctx))
  },
})

const defaultMs = 10_000

function parseDurationMs(text: string): number {
  const ms = parseShortDurationMs(text)
  if (ms > 0) return ms
  throw new ValueError('must be more than 0')
}

// `top --from` reports on the prefixes that were written in a past period of a continuous backup.

import { isBackup } from '../../../data/keyspace/backups/backup-source.js'
import type { SourceSpec } from '../../../data/keyspace/sources/source-spec.js'
import { countPastWrites, type PastWritesQuery } from '../../../data/keyspace/writes/past-writes.js'
import type { WriteGrouping } from '../../../data/keyspace/writes/write-counter.js'
import { parseS3Location } from '../../../data/s3/location.js'
import { type CommandContext, UsageError } from '../../command.js'
import { contextBackupSpec } from '../../runtime/sources/context-backup.js'
import { resolveStoredLocation } from '../../runtime/sources/location.js'
import { describeWrites } from './coverage.js'
import { missingFinding } from './findings/finding.js'
import { massDeletionFindings } from './findings/mass-deletion.js'
import { tallyFindings } from './findings/writes.js'
import { buildKeyRows, buildPrefixRows, type Ranking, type Report } from './report.js'

interface PastOptions extends Pick<PastWritesQuery, 'since' | 'until'> {
  /** The default is the backup of the current context. */
  readonly from: SourceSpec | undefined
  readonly grouping: WriteGrouping
  readonly ranking: Ranking
}

export async function reportOnBackup(ctx: CommandContext, options: PastOptions): Promise<Report> {
  const { from, since, until, grouping, ranking } = options
  const location = await resolveStoredLocation(ctx, from)
  const backup = location.kind === 'path' ? location : contextBackupSpec(location.ctx)
  if (backup === undefined) {
    throw new UsageError(
      'a report on past writes needs a continuous backup; specify one with --from FOLDER',
    )
  }
  const { path } = backup
  if (parseS3Location(path) === undefined && !(await isBackup(path, ctx.files))) {
    const problem = (await ctx.files.exists(path)) ? 'is not a continuous backup' : 'does not exist'
    throw new UsageError(
      `${path} ${problem}; top needs a folder written by "backup follow"`,
      'failure',
    )
  }
  const { tally, toTime, durationMs, notices } = await countPastWrites(ctx, backup, {
    ...grouping,
    since,
    until,
  })
  return {
    endTime: toTime,
    durationMs,
    members: [],
    calls: [],
    dominantKeys: buildKeyRows({ tally, durationMs }, ranking),
    examined: [describeWrites({ grouping, readableRanges: undefined })],
    notMeasured: ['members, request rates and alarms (not recorded in a backup)'],
    prefixes: buildPrefixRows({ tally, durationMs }, ranking),
    findings: [
      ...massDeletionFindings(tally, []),
      ...tallyFindings({ tally, durationMs }),
      ...notices.map((notice) =>
        missingFinding('backupIncomplete', `the report may be incomplete: ${notice}`),
      ),
    ],
  }
}

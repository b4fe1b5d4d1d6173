// This module checks for `doctor --from` whether a snapshot is intact and whether etcd would start
// on a data directory, and chooses the remedy if it would not.
import { findCluster } from '../../../data/salvage/log/cluster.js'
import { surveyLog } from '../../../data/salvage/log/survey.js'
import type { SnapshotInspection, WalInfo } from '../../../data/snapshot/examine.js'
import type { CommandContext } from '../../framework/command.js'
import { formatSuggestedCommand } from '../../framework/suggested-command.js'
import { humanSize } from '../../output/numbers.js'
import { formatCount } from '../../ui/model/format.js'
import { formatRestoreCommand } from '../snapshot/restore-command.js'
import { type FileFinding, okFileFinding } from './finding.js'

export interface CheckedPaths {
  readonly path: string
  readonly walDir?: string | undefined
}

/** Returns the finding for the database, followed by those for the log of a data directory. */
export async function checkIntegrity(
  ctx: CommandContext,
  paths: CheckedPaths,
  inspection: SnapshotInspection,
): Promise<FileFinding[]> {
  const { wal } = inspection
  const findings = [
    checkDatabase(inspection),
    ...(wal === undefined ? [] : [checkLog(wal, inspection)]),
  ]
  if (findings.every(({ result }) => result === 'ok')) return findings
  const remedy = await chooseRemedy(ctx, paths, inspection)
  return findings.map((finding) => (finding.result === 'ok' ? finding : { ...finding, remedy }))
}

const failure = (step: FileFinding['step'], problem: string, seen: string): FileFinding => ({
  step,
  result: 'failure',
  problem,
  seen,
})

function checkDatabase({
  file,
  report,
  database,
  wal,
  sizeBytes,
}: SnapshotInspection): FileFinding {
  if (report === undefined) return failure('database', 'missingDatabase', `${file} is missing`)
  const [first] = report.findings
  if (first !== undefined) {
    const location = first.offset === 0 ? '' : ` at offset ${first.offset}`
    const total = `${formatCount(report.findingCount, 'problem')} in total`
    return failure(
      'database',
      'damagedDatabase',
      `${file} is damaged${location}: ${first.what}; ${total}`,
    )
  }
  const snapshotIndex = wal === undefined || 'problem' in wal ? 0 : wal.snapshotIndex
  if (database !== undefined && database.consistentIndex < snapshotIndex) {
    return failure(
      'database',
      'outdatedDatabase',
      `the database is at entry ${database.consistentIndex}, but the newest Raft snapshot is at ` +
        `entry ${snapshotIndex}, so etcd fails with "failed to find database snapshot file"`,
    )
  }
  const isCopy = wal === undefined && report.digest === 'missing'
  const hint = isCopy ? '; it has no checksum, so restore it with --skip-hash-check' : ''
  return okFileFinding('database', `intact, ${humanSize(sizeBytes)}${hint}`)
}

function checkLog(
  wal: WalInfo | { problem: string },
  { database }: SnapshotInspection,
): FileFinding {
  if ('problem' in wal) return failure('log', 'damagedLog', wal.problem)
  const { lastIndex, unusableSnapFile } = wal
  if (database !== undefined && database.consistentIndex > lastIndex) {
    const seen =
      `the database is at entry ${database.consistentIndex}, ` +
      `but the WAL ends at entry ${lastIndex}`
    return failure('log', 'shortLog', seen)
  }
  // etcd 3.7 and later do not read .snap files.
  if (unusableSnapFile !== undefined && Number(database?.storageVersion?.split('.')[1] ?? 0) < 7) {
    const seen =
      `${unusableSnapFile} is missing or damaged, ` +
      'and the WAL does not reach back to an intact one'
    return failure('log', 'damagedSnapFile', seen)
  }
  const tornSuffix = wal.isTorn
    ? '; its last write is incomplete, which the next start repairs'
    : ''
  return okFileFinding('log', `intact, up to entry ${lastIndex}${tornSuffix}`)
}

/** Returns the remedy, with a line for each alternative. */
async function chooseRemedy(
  ctx: CommandContext,
  { path, walDir }: CheckedPaths,
  { wal, database }: SnapshotInspection,
): Promise<string> {
  const walArgs = walDir === undefined ? [] : ['--wal-dir', walDir]
  const salvage = formatSuggestedCommand([
    'snapshot',
    'save',
    'salvaged.db',
    '--from',
    path,
    ...walArgs,
    '--salvage',
  ])
  if (wal === undefined)
    return `use another snapshot; if there is none, save what is readable: ${salvage}`
  const survey = await surveyLog(walDir ?? `${path}/member/wal`, ctx.files)
  const stored = { members: database?.members ?? [], index: database?.consistentIndex ?? 0 }
  const { members, local: member } = await findCluster(
    survey,
    { snapDir: `${path}/member/snap`, stored },
    ctx.files,
  )
  const voterCount = members.filter(({ isLearner }) => !isLearner).length
  const others = members.filter(({ id, isLearner }) => id !== member?.id && !isLearner)
  const backup = ctx.settings.context?.backupLocation
  const alternatives: string[] = []
  if (members.length === 0) {
    alternatives.push(
      'if the cluster has other members with a quorum, ' +
        'replace this one with `tsctl member replace`',
    )
  } else if (voterCount === 2 && !member?.isLearner) {
    alternatives.push(
      'if the other member is intact, restart it once with --force-new-cluster, ' +
        'and add this one again',
    )
  } else if (voterCount > 2 || member?.isLearner) {
    const endpoints = others.flatMap(({ clientUrls }) => clientUrls)
    const otherCluster =
      ctx.settings.context === undefined && endpoints.length > 0 ? { endpoints } : undefined
    const replace = formatSuggestedCommand(
      ['member', 'replace', member?.id.toString(16) ?? 'NAME'],
      ctx,
      otherCluster,
    )
    alternatives.push(`if the other members have a quorum, replace this one: ${replace}`)
  }
  if (backup !== undefined) {
    const restore = formatRestoreCommand({ source: backup, oldDataDir: path, member }, ctx)
    alternatives.push(
      `if this member belongs to the context ${ctx.settings.context?.name}, ` +
        `restore its backup: ${restore}`,
    )
  }
  alternatives.push(`save the member's data, and restore that snapshot: ${salvage}`)
  return alternatives.join('\notherwise, ')
}

// This module checks for `doctor --from` whether a snapshot is intact, and whether etcd would start
// on a data directory.

import type { SnapshotInspection, WalInfo } from '../../../data/snapshot/checks/examine.js'
import { formatCount } from '../../../platform/plural.js'
import type { CommandContext } from '../../framework/command.js'
import { humanSize } from '../../output/numbers.js'
import { type FileFinding, okFileFinding } from './finding.js'
import { type CheckedPaths, chooseRemedy } from './recovery-remedy.js'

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
    const location = first.offset === 0 ? '' : ` at byte ${first.offset}`
    const places = formatCount(report.findingCount, 'place')
    return failure(
      'database',
      'damagedDatabase',
      `${file} is damaged in ${places} (technical detail${location}: ${first.what})`,
    )
  }
  const snapshotIndex = wal === undefined || 'problem' in wal ? 0 : wal.snapshotIndex
  if (database !== undefined && database.consistentIndex < snapshotIndex) {
    return failure(
      'database',
      'outdatedDatabase',
      'the database is older than the newest Raft snapshot, ' +
        'so etcd fails to start with "failed to find database snapshot file"',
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
      `the end of the WAL is missing: it stops at entry ${lastIndex}, ` +
      `but the database is at entry ${database.consistentIndex}`
    return failure('log', 'shortLog', seen)
  }
  if (wal.endsInInvalidLength && database?.storageVersion === undefined) {
    const seen =
      `the WAL is damaged after entry ${lastIndex}; if this member runs etcd 3.4, ` +
      'it fails to start with "max entry size limit exceeded"'
    return failure('log', 'damagedLog', seen)
  }
  // etcd 3.7 and later do not read .snap files.
  if (unusableSnapFile !== undefined && Number(database?.storageVersion?.split('.')[1] ?? 0) < 7) {
    const seen = `${unusableSnapFile} is missing or damaged, and no older one is usable`
    return failure('log', 'damagedSnapFile', seen)
  }
  const tornSuffix = wal.isTorn
    ? '; its last write is incomplete, which the next start repairs'
    : ''
  return okFileFinding('log', `intact, up to entry ${lastIndex}${tornSuffix}`)
}

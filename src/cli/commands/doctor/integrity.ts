// This module reports for `doctor --from` whether a database and its WAL are damaged. A finding
// that passes says what was checked, because the database of a member has no checksums.
import type { LogComparison, RecordComparison } from '../../../data/salvage/compare-with-log.js'
import type { SnapshotInspection, WalInfo } from '../../../data/snapshot/checks/examine.js'
import { formatCount } from '../../../platform/plural.js'
import type { CommandContext } from '../../framework/command.js'
import { displayText } from '../../output/display-text.js'
import { humanSize } from '../../output/numbers.js'
import { formatRanges } from '../snapshot/revision-ranges.js'
import { type FileFinding, okFileFinding } from './finding.js'
import { type CheckedPaths, chooseRemedy } from './recovery-remedy.js'

type Inspection = SnapshotInspection & { readonly comparison?: LogComparison | undefined }

/** Returns the finding for the database, followed by those for the log of a data directory. */
export async function checkIntegrity(
  ctx: CommandContext,
  paths: CheckedPaths,
  inspection: Inspection,
): Promise<FileFinding[]> {
  const { wal, comparison } = inspection
  const findings = [
    checkDatabase(inspection),
    ...(wal === undefined ? [] : [checkLog(wal, inspection)]),
  ]
  if (comparison !== undefined && findings.every(({ result }) => result === 'ok'))
    findings.push(checkValues(comparison.records))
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
  const size = humanSize(sizeBytes)
  if (report.digest === 'valid') return okFileFinding('database', `intact, ${size}`)
  const seen = `its structure is valid, ${size}`
  if (wal !== undefined) return okFileFinding('database', seen)
  const caveat = 'it has no checksum that verifies its values, so restore it with --skip-hash-check'
  return { ...okFileFinding('database', `${seen}; ${caveat}`), isIncomplete: true }
}

function checkLog(
  wal: WalInfo | { problem: string },
  { database, comparison }: Inspection,
): FileFinding {
  if ('problem' in wal) return failure('log', 'damagedLog', wal.problem)
  const { lastIndex, unusableSnapFile } = wal
  if (database !== undefined && database.consistentIndex > lastIndex) {
    const seen =
      `the end of the WAL is missing: it stops at entry ${lastIndex}, ` +
      `but the database is at entry ${database.consistentIndex}`
    return failure('log', 'shortLog', seen)
  }
  if (comparison !== undefined && comparison.commitIndex > lastIndex) {
    const seen =
      `etcd stops reading the WAL at a damaged place after entry ${lastIndex}, ` +
      `and discards the committed entries up to ${comparison.commitIndex}`
    return failure('log', 'damagedLog', seen)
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

function checkValues(records: RecordComparison | undefined): FileFinding {
  const incomplete = (seen: string) => ({ ...okFileFinding('values', seen), isIncomplete: true })
  if (records === undefined) return incomplete('the database could not be compared with the WAL')
  const { wrong, examples, doubtful, loggedFrom, revision } = records
  if (wrong.length > 0) {
    const keys = examples.map(({ key }) => displayText(key)).join(', ')
    const seen =
      `the database has wrong or missing records at these revisions: ${formatRanges(wrong)}; ` +
      `etcd would serve wrong data${keys && `, for example for ${keys}`}`
    return failure('values', 'wrongValues', seen)
  }
  const isComplete = loggedFrom === 1 || revision === 1
  const checked = isComplete
    ? `all match the WAL, up to revision ${revision}`
    : loggedFrom === undefined
      ? 'none was verified, because the WAL no longer has them and they have no checksums'
      : `those of revisions ${loggedFrom} to ${revision} match the WAL; ` +
        'the older ones have no checksums, and were not verified'
  if (doubtful.length === 0)
    return isComplete ? okFileFinding('values', checked) : incomplete(checked)
  return incomplete(
    'no damage is certain, but these revisions could not be verified, ' +
      `or have a value with a disk sector of zeros: ${formatRanges(doubtful)}`,
  )
}

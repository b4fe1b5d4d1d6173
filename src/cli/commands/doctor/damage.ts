// This module decides, without I/O, whether a database and its WAL are damaged. A finding that
// passes says what was checked, because the database of a member has no checksums.

import type { LogComparison, RecordComparison } from '../../../data/salvage/compare-with-log.js'
import type {
  DatabaseInfo,
  SnapshotInspection,
  WalInfo,
} from '../../../data/snapshot/checks/examine.js'
import { formatCount } from '../../../platform/plural.js'
import { splitVersion } from '../../../protocol/etcd/version-numbers.js'
import { displayText } from '../../output/text/display-text.js'
import { humanSize } from '../../output/text/numbers.js'
import { formatRanges } from '../snapshot/revision-ranges.js'
import { type FileFinding, okFileFinding, unmeasuredFileFinding } from './finding.js'
import type { FileProblem } from './problems.js'

export type Inspection = SnapshotInspection & { readonly comparison?: LogComparison | undefined }

/** Returns the findings of `checkIntegrity` without their remedy. */
export function checkForDamage(inspection: Inspection): FileFinding[] {
  const { wal, comparison } = inspection
  const findings = [
    checkDatabase(inspection),
    ...(wal === undefined ? [] : [checkLog(wal, inspection)]),
  ]
  if (comparison !== undefined && findings.every(({ result }) => result === 'ok'))
    findings.push(checkValues(comparison.records, inspection.database))
  return findings
}

/** Up to 3.6, etcd ignores a Raft snapshot without a .snap file, as in a restored directory. */
export function replaysOntoOlderDatabase({ database, wal }: SnapshotInspection): boolean {
  if (database === undefined || wal === undefined || 'problem' in wal) return false
  const { consistentIndex } = database
  if (!readsSnapFiles(database) || wal.unusableSnapFile !== undefined) return false
  return consistentIndex < wal.snapshotIndex && consistentIndex >= (wal.snapFile?.index ?? 0)
}

/** etcd 3.7 and later do not read .snap files. */
const readsSnapFiles = (database: DatabaseInfo | undefined): boolean =>
  splitVersion(database?.storageVersion ?? '').minor < 7

const failure = (step: FileFinding['step'], problem: FileProblem, seen: string): FileFinding => ({
  step,
  result: 'failure',
  problem,
  seen,
})

function checkDatabase(inspection: SnapshotInspection): FileFinding {
  const { file, report, database, wal, sizeBytes } = inspection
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
  if (replaysOntoOlderDatabase(inspection)) {
    const seen =
      'the database is older than the WAL, whose newest .snap file is missing; etcd starts and ' +
      'replays the old WAL, which gives wrong data if the directory was restored'
    return failure('database', 'outdatedDatabase', seen)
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
  return unmeasuredFileFinding('database', `${seen}; ${caveat}`)
}

function checkLog(
  wal: WalInfo | { problem: string },
  { database, comparison }: Inspection,
): FileFinding {
  if ('problem' in wal) return failure('log', 'damagedLog', wal.problem)
  const { lastIndex, unusableSnapFile } = wal
  if (lastIndex === 0 && !database?.consistentIndex) {
    const seen =
      'the WAL has no entries; unless this member has just been added, it has lost its files, ' +
      'and etcd fails with "tocommit(N) is out of range"'
    return failure('log', 'emptyLog', seen)
  }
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
  if (unusableSnapFile !== undefined && readsSnapFiles(database)) {
    const seen = `${unusableSnapFile} is missing or damaged, and no older one is usable`
    return failure('log', 'damagedSnapFile', seen)
  }
  const tornSuffix = wal.isTorn
    ? '; its last write is incomplete, which the next start repairs'
    : ''
  return okFileFinding('log', `intact, up to entry ${lastIndex}${tornSuffix}`)
}

function checkValues(
  records: RecordComparison | undefined,
  database: DatabaseInfo | undefined,
): FileFinding {
  const incomplete = (seen: string) => unmeasuredFileFinding('values', seen)
  if (records === undefined) return incomplete('the database could not be compared with the WAL')
  const { wrong, examples, divergence, doubtful, loggedFrom, completeFrom, revision } = records
  if (wrong.length > 0) {
    const keys = examples.map(({ key }) => displayText(key)).join(', ')
    const seen =
      `the database has wrong or missing records at these revisions: ${formatRanges(wrong)}; ` +
      `etcd would serve wrong data${keys && `, for example for ${keys}`}`
    return failure('values', 'wrongValues', seen)
  }
  if (divergence !== undefined) {
    const seen =
      `from revision ${divergence.revision} on, ` +
      "the database differs from what the WAL's requests write"
    // A skipped read does harm only if there are other members, which may not have skipped it.
    const mayBeHarmless = divergence.mayBeSkippedRead && database?.members.length === 1
    if (divergence.isCertain && !mayBeHarmless)
      return failure('values', 'wrongValues', `${seen}; it lacks a write or has an additional one`)
    const cause = mayBeHarmless
      ? 'a write is lost, or etcd has applied a transaction whose read fails'
      : 'a write is lost, or etcd has judged a permission or an alarm differently'
    return {
      step: 'values',
      result: 'warning',
      problem: 'differentValues',
      seen: `${seen}; ${cause}`,
    }
  }
  if (revision === 1 || (completeFrom === 1 && doubtful.length === 0))
    return okFileFinding('values', `all match the WAL, up to revision ${revision}`)
  if (loggedFrom === undefined && doubtful.length === 0)
    return incomplete(
      'none was verified, because the WAL no longer has them and they have no checksums',
    )
  const parts = [
    doubtful.length > 0
      ? 'these revisions could not be verified, or have a value with a disk sector of zeros: ' +
        formatRanges(doubtful)
      : `those of revisions ${loggedFrom} to ${revision} match the WAL`,
    (loggedFrom ?? 1) > 1 &&
      `those before revision ${loggedFrom} have no checksums, and were not verified`,
    completeFrom === undefined
      ? 'whether a write is lost was not verified'
      : completeFrom > (loggedFrom ?? 1) &&
        `whether a write before revision ${completeFrom} is lost was not verified`,
  ]
  return incomplete(parts.filter(Boolean).join('; '))
}

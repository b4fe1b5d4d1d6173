// This module writes an ordinary snapshot file from stored data: a continuous backup at some
// revision or time, a snapshot file at any revision that it contains, or the data directory of a
// stopped member.

import path from 'node:path'
import type { Files } from '../../../platform/files/files.js'
import { formatCount } from '../../../platform/plural.js'
import { checkSnapshot } from '../../backup/format/snapshot-checks.js'
import { compactRevisionAt, openMomentRecords } from '../../backup/read/moment.js'
import { defaultTtlSeconds, saveRecords } from '../../backup/read/save-records.js'
import { rejectHiddenBackup } from '../../backup/store/open-store.js'
import { ignoreUnlessTransient } from '../../s3/errors.js'
import { damagedSnapshotMessage } from '../../snapshot/errors.js'
import { withUnpackedSnapshot } from '../../snapshot/file/compressed.js'
import { findDigestProblem } from '../../snapshot/file/digest.js'
import { openSnapshot } from '../../snapshot/keys/key-bucket.js'
import { openRecords } from '../../snapshot/keys/records.js'
import { describeUncommitted, openMemberRecords } from '../../snapshot/wal/member-records.js'
import { canChangeAuth, canChangeKeys } from '../../snapshot/wal/operations.js'
import {
  type MomentDeps,
  type MomentSpec,
  type ResolvedMoment,
  withMoment,
} from '../backups/backup-moment.js'
import { isBackup } from '../backups/backup-source.js'
import { checkRestoredMoment, type RestoreRules } from '../backups/restore-checks.js'
import {
  compactedRevisionMessage,
  futureRevisionMessage,
  requireIntendedSource,
  SourceError,
} from './source.js'
import { parseSourceSpec, type SourceSpec } from './source-spec.js'

/**
 * Parses `text` as a reference to a continuous backup. Returns undefined if it names a plain file,
 * or no existing backup.
 */
export async function parseBackupSpec(
  text: string,
  { files }: { files: Files },
): Promise<MomentSpec | undefined> {
  const spec = tryParseSpec(text)
  if (spec?.kind !== 'path') return undefined
  // Treat a failed stat as a file: the caller then opens it and reports the error.
  const stats = await files
    .stat(text)
    .catch((error) => ignoreUnlessTransient(error) ?? { isFile: true })
  if (!stats?.isFile) return (await isBackup(spec.path, files)) ? spec : undefined
  await rejectHiddenBackup(text, files)
  return undefined
}

/**
 * Returns undefined for an invalid spec, because commands that take a file report their own errors.
 */
function tryParseSpec(text: string): SourceSpec | undefined {
  try {
    return parseSourceSpec(text)
  } catch {
    return undefined
  }
}

export interface SavedSource {
  readonly revision: number
  /** Sentences that tell the user which state was saved. */
  readonly notices: readonly string[]
}

/**
 * Saves the source that `spec` names as the snapshot file `target`. Throws SourceError,
 * SnapshotError or CorruptionError.
 */
export async function saveSourceAsSnapshot(
  target: string,
  spec: SourceSpec,
  deps: MomentDeps,
  { confirmUsers }: Pick<RestoreRules, 'confirmUsers'>,
): Promise<SavedSource> {
  if (spec.kind !== 'path') {
    if (spec.time !== undefined) {
      throw new SourceError(`reading by time (${spec.time}) needs a backup; use --from FOLDER@TIME`)
    }
    throw new SourceError('--from needs a backup or a file; to save a cluster, use --endpoints')
  }
  if (!(await isBackup(spec.path, deps.files))) {
    return withUnpackedSnapshot(spec.path, deps, (files) =>
      saveFileAsSnapshot(target, spec, { files }),
    )
  }
  const saved = await saveMomentAsSnapshot(target, spec, deps, { memberCount: 1, confirmUsers })
  return { revision: saved.moment.revision, notices: [...saved.notices, ...saved.restoreNotices] }
}

export interface SavedMoment extends ResolvedMoment {
  /** Sentences about the users, the TTLs and the other members of the new cluster. */
  readonly restoreNotices: readonly string[]
}

/**
 * Saves a moment of a backup as the snapshot file `target`, and returns which moment that is.
 * Nothing is saved if `checkRestoredMoment` refuses it.
 */
export function saveMomentAsSnapshot(
  target: string,
  spec: MomentSpec,
  deps: MomentDeps,
  rules: RestoreRules,
): Promise<SavedMoment> {
  let restoreNotices: readonly string[] = []
  const check = async (resolved: ResolvedMoment): Promise<void> => {
    requireIntendedSource(resolved)
    restoreNotices = await checkRestoredMoment(resolved, spec, rules)
  }
  const save = async (resolved: ResolvedMoment): Promise<SavedMoment> => {
    const { store, moment } = resolved
    const compactRevision = await compactRevisionAt(store, moment)
    await using records = await openMomentRecords(store, moment, { isVerified: true })
    const open = () => store.open(moment.snapshot.file)
    await using settingsDatabase = await openSnapshot(records.file, { files: { open } })
    const { revision } = moment
    const checkSource = () => checkSnapshot(store, moment.snapshot)
    const contents = { records, settingsDatabase, revision, compactRevision, checkSource }
    const { defaultTtlCount } = await saveRecords(target, contents, deps)
    return {
      ...resolved,
      restoreNotices: [...restoreNotices, ...describeDefaultTtls(defaultTtlCount)],
    }
  }
  return withMoment(deps, spec, save, check)
}

function describeDefaultTtls(count: number): string[] {
  if (count === 0) return []
  const subject = formatCount(count, 'lease gets', 'leases get')
  const reason = 'the backup agent could not record the original TTL before the lease ended'
  return [`${subject} a TTL of ${defaultTtlSeconds} seconds: ${reason}`]
}

async function saveFileAsSnapshot(
  target: string,
  spec: MomentSpec,
  { files }: { files: Files },
): Promise<SavedSource> {
  const name = spec.path
  if (spec.time !== undefined) throw new SourceError(`${name} has revisions, but no timestamps`)
  if (spec.history !== undefined)
    throw new SourceError(`${name} has only one history, so @hN does not apply`)
  const isMember = (await files.stat(name))?.isDirectory === true
  // The new file gets a valid digest, which would hide any damage of the old one.
  const problem = isMember ? undefined : await findDigestProblem(name, { files })
  if (problem !== undefined) throw new SourceError(damagedSnapshotMessage(name))
  await using records = await (isMember ? openMemberRecords : openRecords)(name, { files })
  const { compactRevision, lastRevision } = records
  const { revision = lastRevision } = spec
  if (revision < compactRevision) {
    throw new SourceError(compactedRevisionMessage(name, revision, compactRevision))
  }
  if (revision > lastRevision)
    throw new SourceError(futureRevisionMessage(name, revision, lastRevision))
  const file = isMember ? path.join(name, 'member/snap/db') : name
  await using settingsDatabase = await openSnapshot(file, { files })
  await saveRecords(target, { records, settingsDatabase, revision, compactRevision }, { files })
  const notices = describeUncommitted(
    name,
    records,
    (request) => canChangeAuth(request) || (spec.revision === undefined && canChangeKeys(request)),
  )
  return { revision, notices }
}

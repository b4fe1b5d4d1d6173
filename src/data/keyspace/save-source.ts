// This module writes an ordinary snapshot file from stored data: a continuous backup at some
// revision or time, a snapshot file at any revision that it contains, or the data directory of a
// stopped member.
import path from 'node:path'
import type { Clock } from '../../platform/clock.js'
import { compactRevisionAt, openMomentRecords } from '../backup/moment.js'
import type { StoreDeps } from '../backup/open-store.js'
import { type SnapshotContents, saveRecords } from '../backup/save-records.js'
import { openSnapshot } from '../snapshot/key-bucket.js'
import { openMemberRecords } from '../snapshot/member-records.js'
import { openRecords, type Records } from '../snapshot/records.js'
import { isBackup, resolveMoment } from './backup-source.js'
import { compactedRevisionMessage, futureRevisionMessage, SourceError } from './source.js'
import { parseSourceSpec, type SourceSpec } from './source-spec.js'

interface SaveSourceDeps extends StoreDeps {
  clock: Pick<Clock, 'wall'>
}

/**
 * Parses `text` as a reference to a continuous backup. Returns undefined if it names a plain file,
 * or no existing backup.
 */
export async function parseBackupSpec(
  text: string,
  { files }: Pick<SaveSourceDeps, 'files'>,
): Promise<SourceSpec | undefined> {
  const spec = tryParseSpec(text)
  if (spec?.kind !== 'path') return undefined
  // Treat a failed stat as a file: the caller then opens it and reports the error.
  const stats = await files.stat(text).catch(() => ({ isFile: true }))
  return !stats?.isFile && (await isBackup(spec.path, files)) ? spec : undefined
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

/**
 * Saves the source that `spec` names as the snapshot file `target`, and returns its revision.
 * Throws SourceError, SnapshotError or CorruptionError.
 */
export async function saveSourceAsSnapshot(
  target: string,
  spec: SourceSpec,
  deps: SaveSourceDeps,
): Promise<number> {
  if (spec.kind !== 'path') {
    throw new SourceError('name the cluster with --endpoints; its current state is saved')
  }
  const contents = await openContents(spec, deps)
  try {
    await saveRecords(target, contents, deps)
    return contents.revision
  } finally {
    await contents.records.close()
    await contents.settingsDatabase.close()
  }
}

type PathSpec = SourceSpec & { kind: 'path' }

async function openContents(spec: PathSpec, deps: SaveSourceDeps): Promise<SnapshotContents> {
  const { files } = deps
  if (await isBackup(spec.path, files)) {
    const { store, moment } = await resolveMoment(deps, spec)
    const compactRevision = await compactRevisionAt(store, moment)
    const records = await openMomentRecords(store, moment)
    const open = () => store.open(moment.snapshot.file)
    const settings = await openSnapshot(records.file, { files: { open } })
    return { records, settingsDatabase: settings, revision: moment.revision, compactRevision }
  }
  if (spec.time !== undefined) throw new SourceError(`${spec.path} has revisions, but no times`)
  const isMember = (await files.stat(spec.path))?.isDirectory === true
  const file = isMember ? path.join(spec.path, 'member/snap/db') : spec.path
  const records = await (isMember ? openMemberRecords : openRecords)(spec.path, { files })
  const { compactRevision, lastRevision } = records
  const { revision = lastRevision } = spec
  if (revision >= compactRevision && revision <= lastRevision) {
    return {
      records,
      settingsDatabase: await openSnapshot(file, { files }),
      revision,
      compactRevision,
    }
  }
  await records.close()
  const isCompacted = revision < compactRevision
  const name = spec.path
  throw new SourceError(
    isCompacted
      ? compactedRevisionMessage(name, revision, compactRevision)
      : futureRevisionMessage(name, revision, lastRevision),
  )
}

/** Opens the records of a backup that `parseBackupSpec` has recognized. */
export async function openBackupRecords(spec: SourceSpec, deps: SaveSourceDeps): Promise<Records> {
  if (spec.kind !== 'path') throw new SourceError('it is not a backup')
  const { store, moment } = await resolveMoment(deps, spec)
  return openMomentRecords(store, moment)
}

// This module opens the `Source` of a cluster or a path. The code for each kind of source is loaded
// lazily.

import type { Connection } from '../../../connection/connection.js'
import type { CallOptions } from '../../../connection/contracts/calls.js'
import type { Files } from '../../../platform/files/files.js'
import type { Clock } from '../../../platform/time/clock.js'
import type { StoreDeps } from '../../backup/store/open-store.js'
import { parseS3Location } from '../../s3/location.js'
import type { ClusterBackup } from '../history/older-changes.js'
import type { BackupReader } from './cluster-source.js'
import { type Source, SourceError } from './source.js'
import type { MomentSuffix } from './source-spec.js'

interface PathSourceDeps extends StoreDeps {
  readonly clock: Clock
}

interface ClusterSpec {
  readonly name: string
  readonly revision?: number | undefined
  /** The continuous backup of the cluster, if it has one. */
  readonly backup?: ClusterBackup | undefined
}

/** Opens a cluster, which gets no request until the first read. */
export async function openClusterSource(
  deps: PathSourceDeps & { connection: Connection; call: CallOptions },
  { name, revision, backup }: ClusterSpec,
): Promise<Source> {
  const { createClusterSource } = await import('./cluster-source.js')
  const loadOlder = () => import('../history/older-changes.js')
  const backupDeps = backup && { ...deps, ...backup }
  const backupReader: BackupReader | undefined = backupDeps && {
    readChanges: async (range, revision) =>
      (await loadOlder()).readOlderChanges(backupDeps, range, revision),
    readHistory: async (revision) => (await loadOlder()).readOlderHistory(backupDeps, revision),
  }
  return createClusterSource(deps, { name, revision, backup: backupReader })
}

interface PathSpec extends MomentSuffix {
  readonly path: string
}

/** Opens a backup, a snapshot, a data directory or an export. Throws SourceError if it is none. */
export async function openPathSource(deps: PathSourceDeps, spec: PathSpec): Promise<Source> {
  const { files } = deps
  const { path, history, revision, time } = spec
  const { openBackupSource, isBackup } = await import('../backups/backup-source.js')
  if (await isBackup(path, files)) return openBackupSource(deps, spec)
  if (parseS3Location(path) !== undefined && (await files.stat(path))?.isDirectory) {
    throw new SourceError(
      `${path} contains no backup; specify a snapshot file in it, or another folder`,
    )
  }
  if (time === undefined && history === undefined) return openFileSource(files, { path, revision })
  const [where, what] =
    time === undefined ? ['by history number', 'histories'] : ['by time', 'timestamps']
  const problem = (await files.exists(path))
    ? `${path} cannot be read ${where}; only a backup made by \`backup follow\` records ${what}`
    : `${path}: no such file or directory`
  throw new SourceError(problem)
}

interface FileSpec {
  readonly path: string
  readonly revision: number | undefined
}

async function openFileSource(files: Files, spec: FileSpec): Promise<Source> {
  const { unpackSnapshot } = await import('../../snapshot/file/compressed.js')
  const unpacked = await unpackSnapshot(spec.path, { files })
  const release = async (): Promise<void> => unpacked[Symbol.asyncDispose]()
  try {
    const source = await openPlainFileSource(unpacked.files, spec)
    const close = source.close.bind(source)
    return Object.assign(source, { close: () => close().finally(release) })
  } catch (error) {
    await release()
    throw error
  }
}

async function openPlainFileSource(files: Files, { path, revision }: FileSpec): Promise<Source> {
  const { openExport } = await import('../export/open-export.js')
  const exportSource = await openExport(path, { files, mayLackFiles: false })
  if (exportSource === undefined)
    return (await import('./snapshot-source.js')).openSnapshotSource({ files }, { path, revision })
  if (revision === undefined) return exportSource
  await exportSource.close()
  const problem = `${path} is an export, which holds only one revision`
  throw new SourceError(`${problem} (${await exportSource.revision()}): leave out @${revision}`)
}

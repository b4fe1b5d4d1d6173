// This module opens the `Source` that a `SourceSpec` (the argument of --from or --to) names. The
// code for each kind of source is loaded lazily.

import type { CallOptions } from '../../../connection/calls.js'
import type { Connection } from '../../../connection/connection.js'
import type { Clock } from '../../../platform/clock.js'
import type { Files } from '../../../platform/files.js'
import type { StoreDeps } from '../../backup/store/open-store.js'
import { parseS3Location } from '../../s3/location.js'
import type { ClusterBackup } from '../history/older-changes.js'
import type { BackupReader } from './cluster-source.js'
import { type Source, SourceError } from './source.js'
import {
  formatMoment,
  type MomentSuffix,
  type OtherCluster,
  otherClusterOf,
  type SourceSpec,
} from './source-spec.js'

export interface OpenSourceDeps extends StoreDeps {
  /** Connects to `cluster`, or by default to the cluster that the global flags select. */
  connect(cluster?: OtherCluster): Promise<Connection>
  /** Returns the endpoints of the cluster that the global flags select. */
  endpoints(): Promise<readonly string[]>
  /**
   * The name of the context (a saved set of connection settings) that those endpoints come from.
   */
  context?: string | undefined
  /** The continuous backup of that cluster, if it has one. */
  backup?: ClusterBackup | undefined
  call: CallOptions
  clock: Clock
}

/**
 * Opens the source that `spec` names. Throws SourceError if it does not exist. A cluster gets no
 * request until the first read.
 */
export async function openSource(spec: SourceSpec, deps: OpenSourceDeps): Promise<Source> {
  if (spec.kind === 'path') return openPathSource(deps, spec)
  if (spec.time !== undefined || spec.history !== undefined)
    throw new SourceError(clusterTimeMessage(spec))
  const cluster = otherClusterOf(spec)
  const connection = await deps.connect(cluster)
  const name = cluster === undefined ? await defaultClusterName(deps) : clusterName(cluster)
  const { createClusterSource } = await import('./cluster-source.js')
  const { backup } = deps
  const loadOlder = () => import('../history/older-changes.js')
  const backupDeps = backup && { ...deps, ...backup, connection }
  const backupReader: BackupReader | undefined = backupDeps && {
    readChanges: async (range, revision) =>
      (await loadOlder()).readOlderChanges(backupDeps, range, revision),
    readHistory: async (revision) => (await loadOlder()).readOlderHistory(backupDeps, revision),
  }
  const { revision } = spec
  return createClusterSource({ ...deps, connection }, { name, revision, backup: backupReader })
}

const clusterName = (cluster: OtherCluster): string =>
  'context' in cluster ? cluster.context : cluster.endpoints.join(',')

const defaultClusterName = async ({ context, endpoints }: OpenSourceDeps): Promise<string> =>
  context ?? (await endpoints()).join(',')

interface PathSpec extends MomentSuffix {
  readonly path: string
}

async function openPathSource(deps: StoreDeps & Pick<OpenSourceDeps, 'clock'>, spec: PathSpec) {
  const { files } = deps
  const resolved = (await literalPathSpec(spec, files)) ?? spec
  const { path, history, revision, time } = resolved
  const { openBackupSource, isBackup } = await import('../backups/backup-source.js')
  if (await isBackup(path, files)) return openBackupSource(deps, resolved)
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

/**
 * Returns a spec for the file whose name includes the `@` suffix of `spec`, or undefined if there
 * is no such file. For example, if a file is named `backup.db@1800`, it takes precedence over
 * revision 1800 of `backup.db`.
 */
async function literalPathSpec(spec: PathSpec, files: Files): Promise<PathSpec | undefined> {
  const moment = formatMoment(spec)
  const path = `${spec.path}@${moment}`
  return moment !== undefined && (await files.exists(path)) ? { path } : undefined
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

/** Returns the error message for a moment of a cluster, which can only be read by revision. */
function clusterTimeMessage(spec: SourceSpec): string {
  const cluster = otherClusterOf(spec)
  const name = cluster === undefined ? 'this cluster' : clusterName(cluster)
  const [where, example] =
    spec.time === undefined ? ['by history number', 'h1'] : ['by time', '14:05']
  const problem = `${name} can only be read by revision, not ${where}`
  const advice = `read its backup with --from FOLDER@${example}, or add the backup to a context`
  return `${problem}: ${advice}: context set NAME --backup FOLDER`
}

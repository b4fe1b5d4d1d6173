// This module opens a member's data directory: it validates the layout, creates missing directories
// and takes the lock.
//
//     DATA/                       the data directory, mode 0700
//     DATA/member/tsctl.lock      exists while a tsctl server is running
//     DATA/member/tsctl.spare     the previous lock file, which is reused if the disk is full
//     DATA/member/snap/db         the bbolt database; required once the WAL cannot rebuild it
//     DATA/member/snap/*.snap     cluster membership
//     DATA/member/wal/*.wal       the WAL, unless --wal-dir names another location
//
// The checks establish that the directory is writable, not in use and complete, without reading the
// WAL or the database. Their contents are validated elsewhere: the WAL reader checks the WAL, and
// the server checks that the database matches the WAL, because only the server has the index at
// which the database was written.
import path from 'node:path'
import type { Files } from '../platform/files/files.js'
import type { Log } from '../platform/log.js'
import { hasErrorCode } from '../platform/operating-error.js'
import { isDiskFullError } from '../platform/system-error.js'
import { DirGuard } from './dir-guard.js'
import { currentProcessOwner, type LockOwner } from './dir-lock.js'
import { DataDirError, toDataDirError } from './errors.js'
import { describeHolder, findEtcdBeforeWriting } from './etcd-lock.js'
import { lockMember } from './member-lock.js'
import { checkNotBeingReplaced, keptMemberPattern } from './replacement-marker.js'
import { parseSegmentName, segmentNames, segmentPaths, tempSegmentName } from './wal/segment.js'

export { DataDirError } from './errors.js'

interface DataDirOptions {
  files: Files
  log: Log
  /** The WAL directory. Defaults to DATA/member/wal. */
  walDir?: string
  /** The owner of the directory lock. Defaults to the current process. */
  owner?: LockOwner
}

export interface DataDir {
  /** True if there is no WAL, database or snapshot, which means that the member has never run. */
  readonly isFresh: boolean
  readonly hasWal: boolean
  /**
   * Whether the database file exists.
   *
   * If there is a WAL but no database, either the WAL is complete from its first entry and can
   * rebuild the database, or a database received from the leader (*.snap.db) exists.
   *
   * If there is a database but no WAL, either the first start was interrupted or the WAL was lost.
   * The database's consistent index shows which of the two happened.
   */
  readonly hasDb: boolean
  /** True if there is no WAL, but one was being created when the previous start was interrupted. */
  readonly hasUnfinishedWal: boolean
  readonly dir: string
  readonly snapDir: string
  readonly walDir: string
  /** The path of the bbolt database, member/snap/db. */
  readonly dbFile: string
  readonly guard: DirGuard
  /** Releases the directory lock. */
  close(): Promise<void>
}

/**
 * Validates and locks a data directory, and creates its folders if necessary.
 * @throws DataDirError if the directory cannot be used.
 */
export async function openDataDir(dir: string, options: DataDirOptions): Promise<DataDir> {
  const { files } = options
  const memberDir = `${dir}/member`
  const snapDir = `${memberDir}/snap`
  const walDir = options.walDir?.replace(/(?<=.)\/+$/, '') ?? `${memberDir}/wal`
  const paths: Paths = { dir, memberDir, snapDir, walDir, dbFile: `${snapDir}/db` }
  await checkDirEntries(paths, options)
  await ensureWritableDirs(paths, options)
  const owner = options.owner ?? (await currentProcessOwner(files))
  const spareFile = `${memberDir}/tsctl.spare`
  const lock = await lockMember(dir, { files, owner, spareFile })
  try {
    const { dbFile } = paths
    const guard = await DirGuard.create({ dir, dbFile, lock, files, log: options.log })
    await checkNotBeingReplaced({ dataDir: dir, walDir }, files)
    await checkNotUsedByEtcd(paths, options)
    const contents = await checkComplete(paths, options)
    return { dir, snapDir, walDir, dbFile, ...contents, guard, close: () => guard.close() }
  } catch (error) {
    // A failure here must not hide the cause. The next start recognizes a stale lock file.
    await lock.release().catch(() => undefined)
    throw error
  }
}

interface Paths extends Pick<DataDir, 'dir' | 'snapDir' | 'walDir' | 'dbFile'> {
  memberDir: string
}

/**
 * Entries that are expected in any directory: `lost+found` at the root of a file system, and the
 * file that `checkWritable` creates.
 */
const ignoredNames = ['lost+found', '.touch']

/**
 * Rejects the directory of an etcd proxy. As in etcd, unrelated files cause only a warning, because
 * home directories, mounts and container images often contain some.
 */
async function checkDirEntries(paths: Paths, { files, log }: DataDirOptions): Promise<void> {
  const { dir, walDir } = paths
  const names = await listIfExists(dir, 'data-dir', files)
  if (names.includes('proxy')) {
    throw new DataDirError(
      `data-dir "${dir}" was used by an etcd proxy: it contains a "proxy" folder`,
    )
  }
  const knownNames = new Set([...ignoredNames, 'member', 'fixtures'])
  const unknownNames = names.filter(
    (name) => !knownNames.has(name) && !keptMemberPattern.test(name) && `${dir}/${name}` !== walDir,
  )
  if (unknownNames.length > 0)
    log.warn('found unexpected files in the data directory', { dir, names: unknownNames })
  await listIfExists(walDir, 'wal-dir', files)
}

/**
 * Lists `dir`, or returns an empty array if it does not exist. `label` names the directory in error
 * messages.
 */
async function listIfExists(dir: string, label: string, files: Files): Promise<string[]> {
  try {
    const stat = await files.stat(dir)
    if (stat === undefined) return []
    if (!stat.isDirectory) throw new DataDirError(`${label} "${dir}" is a file, not a directory`)
    return await files.list(dir)
  } catch (error) {
    throw toDataDirError('read', dir, error)
  }
}

async function ensureWritableDirs(paths: Paths, { files, log }: DataDirOptions): Promise<void> {
  const { dir, memberDir, snapDir, walDir } = paths
  const createdDirs: string[] = []
  const existingDirs: string[] = []
  for (const directory of [dir, memberDir, snapDir]) {
    try {
      const stat = await files.stat(directory)
      if (stat === undefined) {
        await files.makeDir(directory)
        createdDirs.push(directory)
        continue
      }
      existingDirs.push(directory)
      if (stat.mode !== undefined && (stat.mode & 0o077) !== 0) {
        const mode = stat.mode.toString(8)
        log.warn('directory is accessible to other users; mode 0700 is recommended', {
          dir: directory,
          mode,
        })
      }
    } catch (error) {
      throw toDataDirError('create', directory, error)
    }
  }
  // Sync concurrently: the new directories share one file system journal, so the first sync also
  // covers the others.
  await Promise.all(createdDirs.map((directory) => syncParent(directory, files)))
  if (await files.exists(walDir)) existingDirs.push(walDir)
  for (const directory of existingDirs) await checkWritable(directory, files)
}

async function syncParent(createdDir: string, files: Files): Promise<void> {
  try {
    await files.syncDir(path.dirname(createdDir))
  } catch (error) {
    throw toDataDirError('create', createdDir, error)
  }
}

async function checkWritable(dir: string, files: Files): Promise<void> {
  const file = `${dir}/.touch`
  try {
    await files.remove(file)
    await (await files.open(file, 'create')).close()
    await files.remove(file)
  } catch (error) {
    // Another server that is starting has just created the file. The lock decides between them.
    if (hasErrorCode(error, 'EEXIST')) return
    // A member can start on a full disk, where even an empty file may not fit.
    if (!isDiskFullError(error)) throw toDataDirError('write to', dir, error)
  }
}

async function checkNotUsedByEtcd(
  { dir, dbFile, walDir }: Paths,
  { files, log }: DataDirOptions,
): Promise<void> {
  const segments = await segmentPaths(walDir, files)
  const lockedFile = await findEtcdBeforeWriting({ dbFile, segments }, files)
  if (lockedFile === undefined) return
  // A supervisor restarts the server with no user to ask, so refusing would keep it down for good.
  if (lockedFile === 'unknown')
    return log.warn('cannot check whether etcd is using the data directory', { dir })
  const holder = describeHolder(lockedFile)
  throw new DataDirError(`data-dir "${dir}" is in use by ${holder}, which locks ${lockedFile.file}`)
}

/** Removes the partially written files of an interrupted process. */
export async function removeLeftovers({ snapDir, guard: { files } }: DataDir): Promise<void> {
  for (const name of await files.list(snapDir)) {
    if (/^(db\.tmp\.|tmp)/.test(name)) await files.remove(`${snapDir}/${name}`)
  }
}

async function checkComplete(
  paths: Paths,
  { files, log }: DataDirOptions,
): Promise<Pick<DataDir, 'isFresh' | 'hasWal' | 'hasDb' | 'hasUnfinishedWal'>> {
  const { dir, memberDir, snapDir, walDir, dbFile } = paths
  const segments = await segmentNames(walDir, files)
  const snapDirNames = await files.list(snapDir)
  const hasDb = snapDirNames.includes('db')
  const hasSnap = snapDirNames.some((name) => /\.snap(\.db)?$/.test(name))
  if (segments.length === 0) {
    const defaultWalDir = `${memberDir}/wal`
    const isInDefaultDir =
      walDir !== defaultWalDir && (await segmentNames(defaultWalDir, files)).length > 0
    if (hasSnap || isInDefaultDir) {
      const hint = isInDefaultDir ? `; a WAL exists in ${defaultWalDir}, so check --wal-dir` : ''
      throw new DataDirError(`data-dir "${dir}" has data, but there is no WAL in ${walDir}${hint}`)
    }
    return {
      isFresh: !hasDb,
      hasWal: false,
      hasDb,
      hasUnfinishedWal: await hasPartialWal(walDir, files),
    }
  }
  const contents = { isFresh: false, hasWal: true, hasDb, hasUnfinishedWal: false }
  if (hasDb || snapDirNames.some((name) => name.endsWith('.snap.db'))) return contents
  const first = parseSegmentName(segments[0] ?? '')
  if (hasSnap || first?.sequence !== 0) {
    throw new DataDirError(`data-dir "${dir}" has a WAL, but its database ${dbFile} is missing`)
  }
  log.warn('no database file found; replaying the WAL from its start', { dir })
  return contents
}

/**
 * Returns whether a partially created WAL exists. etcd and earlier tsctl releases create the first
 * WAL in a sibling directory with the suffix `.tmp`.
 */
async function hasPartialWal(walDir: string, files: Files): Promise<boolean> {
  return (await files.exists(`${walDir}/${tempSegmentName}`)) || files.exists(`${walDir}.tmp`)
}

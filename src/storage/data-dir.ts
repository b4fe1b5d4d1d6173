// data-dir.ts: the data directory: what may stand in it, what must, and who uses it.
//
//     DATA/                       0700
//     DATA/member/tsctl.lock      while a tsctl runs
//     DATA/member/snap/db         the checkpoint; must be there once the log cannot replace it
//     DATA/member/snap/*.snap     who is in the cluster
//     DATA/member/wal/*.wal       the log, unless --wal-dir says where else
//
// Decided here, from names alone: whether the directory can be written to, is free, and complete.
// What is in the files is for others: the log for the reader of the log, and whether db and log
// fit together for the server, which alone knows the index that db was written at.
import path from 'node:path'
import type { Files } from '../platform/files.js'
import type { Log } from '../platform/log.js'
import {
  acquireLock,
  currentProcessOwner,
  findFileLockedByEtcd,
  type LockOwner,
} from './dir-lock.js'
import { DataDirError, toDataDirError } from './errors.js'
import { parseSegmentName, tempSegmentName } from './wal/segment.js'

export { DataDirError } from './errors.js'

interface DataDirOptions {
  files: Files
  log: Log
  /** Where the log lives; default DIR/member/wal. */
  walDir?: string
  /** In whose name the lock is held; default this process. */
  owner?: LockOwner
}

export interface DataDir {
  /** Neither log nor db nor snapshot: a member that has never run. */
  readonly fresh: boolean
  readonly hasLog: boolean
  /**
   * False with a log: the log goes back to its first entry and can replace the db. True without
   * a log: a first start was cut short, or the log is lost; the db's consistent index tells.
   */
  readonly hasDb: boolean
  /** Without a log: one was being made when the last start ended. */
  readonly hasUnfinishedLog: boolean
  readonly dir: string
  readonly snapDir: string
  readonly walDir: string
  /** member/snap/db, the checkpoint. */
  readonly dbFile: string
  /** Gives the directory free for the next process. */
  close(): Promise<void>
}

/** Checks, creates where needed, tidies and locks a data directory. Throws DataDirError. */
export async function openDataDir(dir: string, options: DataDirOptions): Promise<DataDir> {
  const { files } = options
  const memberDir = `${dir}/member`
  const snapDir = `${memberDir}/snap`
  const walDir = options.walDir?.replace(/(?<=.)\/+$/, '') ?? `${memberDir}/wal`
  const paths: Paths = { dir, memberDir, snapDir, walDir, dbFile: `${snapDir}/db` }
  await checkDirEntries(paths, options)
  await ensureWritableDirs(paths, options)
  const owner = options.owner ?? (await currentProcessOwner(files))
  const unlock = await acquireLock(`${memberDir}/tsctl.lock`, owner, files)
  try {
    await checkNotUsedByEtcd(paths, files)
    await removeLeftovers(paths, files)
    const contents = await checkComplete(paths, options)
    return { dir, snapDir, walDir, dbFile: paths.dbFile, ...contents, close: unlock }
  } catch (error) {
    await unlock()
    throw error
  }
}

interface Paths extends Pick<DataDir, 'dir' | 'snapDir' | 'walDir' | 'dbFile'> {
  memberDir: string
}

/** What every file system may have at its top, and what is made to see if it can be written to. */
const ignoredNames = ['lost+found', '.touch']

/** Like etcd, a member does not mind files of others: homes, mounts and images bring their own. */
async function checkDirEntries(paths: Paths, { files, log }: DataDirOptions): Promise<void> {
  const { dir, walDir } = paths
  const names = await listIfExists(dir, 'data-dir', files)
  if (names.includes('proxy')) {
    throw new DataDirError(`data-dir "${dir}" was used by an etcd proxy: it holds "proxy"`)
  }
  const knownNames = new Set([...ignoredNames, 'member', 'fixtures'])
  const unknownNames = names.filter((name) => !knownNames.has(name) && `${dir}/${name}` !== walDir)
  if (unknownNames.length > 0)
    log.warn('found names that are not of etcd', { dir, names: unknownNames })
  await listIfExists(walDir, 'wal-dir', files)
}

/** None for a directory that is not there. */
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
      if ((stat.mode & 0o077) !== 0) {
        const mode = stat.mode.toString(8)
        log.warn('directory is open to others, 0700 is wanted', { dir: directory, mode })
      }
    } catch (error) {
      throw toDataDirError('create', directory, error)
    }
  }
  // All at once: they are in one journal, whose first sync is that of the others.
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
    throw toDataDirError('write to', dir, error)
  }
}

async function checkNotUsedByEtcd({ dir, dbFile, walDir }: Paths, files: Files): Promise<void> {
  const segments = (await segmentNames(walDir, files)).map((name) => `${walDir}/${name}`)
  const lockedFile = await findFileLockedByEtcd([dbFile, ...segments], files)
  if (lockedFile === undefined) return
  const holder = lockedFile.pid === undefined ? 'another process' : `process ${lockedFile.pid}`
  throw new DataDirError(`data-dir "${dir}" is in use by ${holder}, which locks ${lockedFile.file}`)
}

/** Half-written files of a process that was stopped. */
async function removeLeftovers({ snapDir }: Paths, files: Files): Promise<void> {
  for (const name of await files.list(snapDir)) {
    if (/^(db\.tmp\.|tmp)/.test(name)) await files.remove(`${snapDir}/${name}`)
  }
}

async function checkComplete(
  paths: Paths,
  { files, log }: DataDirOptions,
): Promise<Pick<DataDir, 'fresh' | 'hasLog' | 'hasDb' | 'hasUnfinishedLog'>> {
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
      const hint = isInDefaultDir ? `; one is in ${defaultWalDir}` : ''
      throw new DataDirError(`data-dir "${dir}" holds data but no log in ${walDir}${hint}`)
    }
    return {
      fresh: !hasDb,
      hasLog: false,
      hasDb,
      hasUnfinishedLog: await hasPartialWal(walDir, files),
    }
  }
  const contents = { fresh: false, hasLog: true, hasDb, hasUnfinishedLog: false }
  if (hasDb || snapDirNames.some((name) => name.endsWith('.snap.db'))) return contents
  const first = parseSegmentName(segments[0] ?? '')
  if (hasSnap || first?.sequence !== 0) {
    throw new DataDirError(`data-dir "${dir}" holds a log but no ${dbFile}, which it builds on`)
  }
  log.warn('no db beside the log; the log will be replayed from its start', { dir })
  return contents
}

/** Earlier releases, and etcd, make a first log in a directory beside its place. */
async function hasPartialWal(walDir: string, files: Files): Promise<boolean> {
  return (await files.exists(`${walDir}/${tempSegmentName}`)) || files.exists(`${walDir}.tmp`)
}

async function segmentNames(walDir: string, files: Files): Promise<string[]> {
  if (!(await files.exists(walDir))) return []
  return (await files.list(walDir)).filter((name) => parseSegmentName(name) !== undefined)
}

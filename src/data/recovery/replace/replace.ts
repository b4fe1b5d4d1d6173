// This module restores a member in place, or empties it. It decides whether that is allowed, and
// `Replacement` moves the files. The old files are kept in a dated folder beside `member`.
import path from 'node:path'
import type { Files } from '../../../platform/files/files.js'
import { hasErrorCode } from '../../../platform/operating-error.js'
import { formatFileError, originalError } from '../../../platform/system-error.js'
import { hexId } from '../../../protocol/etcd/ids.js'
import { SnapshotError } from '../../snapshot/errors.js'
import {
  checkMemberFlags,
  clusterTokenOf,
  parseInitialMembers,
  type RestoreOptions,
} from '../../snapshot/member/restore.js'
import {
  adviseStartRevision,
  findStartRevisionProblem,
} from '../../snapshot/member/start-revision.js'
import {
  checkNotUsedByEtcd,
  lockDataDir,
  type StoppedMemberDeps,
} from '../../snapshot/member/stopped-member.js'
import { type OldMember, readOldMember } from './old-member.js'
import { isSameDirectory, type MemberDirs, Replacement } from './replacement.js'

interface ReplaceDeps extends StoppedMemberDeps {
  /** Returns the options of the restore, which may depend on the member that it replaces. */
  chooseOptions(old: OldMember): RestoreOptions
  /** Restores `source` into the new data directory that `options` names. */
  restore(source: string, options: RestoreOptions): Promise<unknown>
}

/**
 * Replaces the member in `dirs.dataDir` with one that is restored from `source`, and returns the
 * paths at which the old files are kept. After a failure or a crash, the same call completes it.
 */
export async function replaceMember(
  source: string,
  dirs: MemberDirs,
  deps: ReplaceDeps,
): Promise<string[]> {
  return withReplacement(dirs, deps, async (replacement, { files }) => {
    const { keptDir, snapDir, walDir, workDir } = replacement
    if (!dirs.walDir) await checkWalIsPresent(replacement, files)
    const oldDirs =
      keptDir === undefined
        ? { snapDir, walDir }
        : { snapDir: path.join(keptDir, 'snap'), walDir: path.join(keptDir, 'wal') }
    const old = await readOldMember(oldDirs, files)
    const options = deps.chooseOptions(old)
    await checkMemberFlags(options, deps)
    checkName(old, options)
    // The old member is the result of the same command, and nothing has been written since.
    const { startRevision = Number.NaN } = options
    const isRepeated =
      old.revision === startRevision && old.compactRevision === startRevision && !old.hasAuthChange
    if (!isRepeated) checkStartRevision(old, options, deps.clock.wall())

    const isInSnapDir = await isSameDirectory(path.dirname(source), snapDir, files).catch(
      () => false,
    )
    const name = path.basename(source)
    const hasStartRevision = isRepeated && isInSnapDir && name === 'db'
    const dataDir = path.join(workDir, 'new')
    await files.makeDir(workDir)
    await deps.restore(isInSnapDir ? path.join(oldDirs.snapDir, name) : source, {
      ...options,
      ...(hasStartRevision && {
        startRevision: undefined,
        markCompacted: false,
        initialClusterToken: clusterTokenOf(options),
      }),
      dataDir,
      walDir: undefined,
    })
    deps.signal?.throwIfAborted()
    await replacement.setAside()
    await replacement.install(dataDir)
    return replacement.finish()
  })
}

/**
 * Moves the database and the WAL of a stopped member into a dated folder, so that the member starts
 * empty. Its directories stay. Returns the new paths, of which there are none if it had no files.
 */
export async function setMemberAside(dirs: MemberDirs, deps: StoppedMemberDeps): Promise<string[]> {
  return withReplacement(dirs, deps, async (replacement) => {
    await replacement.setAside()
    return replacement.finish()
  })
}

/** Throws if the member is running, or if its WAL is in a directory that `dirs` does not name. */
export function checkCanSetAside(dirs: MemberDirs, deps: StoppedMemberDeps): Promise<void> {
  return withReplacement(dirs, deps, async (replacement, { files }) => {
    if (!dirs.walDir) await checkWalIsPresent(replacement, files)
  })
}

/** Calls `work` while the directory is locked, and after an interrupted replacement is resumed. */
async function withReplacement<T>(
  dirs: MemberDirs,
  givenDeps: StoppedMemberDeps,
  work: (replacement: Replacement, deps: StoppedMemberDeps) => Promise<T>,
): Promise<T> {
  const { dataDir } = dirs
  const files = toleratingMisplacedFiles(givenDeps.files)
  const deps = { ...givenDeps, files }
  if (!(await files.stat(dataDir))?.isDirectory)
    throw new SnapshotError(`data-dir "${dataDir}" does not exist, or is not a directory`)
  const replacement = new Replacement(dirs, deps)
  const { memberDir, walDir } = replacement
  try {
    const unlock = (await files.stat(memberDir))?.isDirectory
      ? await lockDataDir(dataDir, { ...deps, walDir })
      : await checkNotUsedByEtcd(dataDir, { ...deps, walDir })
    try {
      await replacement.resume()
      await replacement.removeTempFiles()
      try {
        return await work(replacement, deps)
      } finally {
        await replacement.removeTempFiles()
      }
    } finally {
      await unlock?.()
    }
  } catch (thrown) {
    const cause = originalError(thrown)
    const reason = formatFileError(cause)
    if (reason === undefined) throw cause
    const advice = 'no data was deleted; remove the cause, and repeat the command'
    throw new SnapshotError(`could not replace the member in ${dataDir} (${reason}); ${advice}`, {
      cause,
    })
  }
}

/** Damage can leave a file where a directory belongs. The paths below it then do not exist. */
function toleratingMisplacedFiles(files: Files): Files {
  const stat: Files['stat'] = (file) =>
    files.stat(file).catch((error) => {
      if (hasErrorCode(error, 'ENOTDIR', 'ELOOP')) return undefined
      throw error
    })
  return {
    ...files,
    stat,
    exists: async (file) => (await stat(file)) !== undefined,
    list: async (dir) => ((await stat(dir))?.isFile ? [] : files.list(dir)),
  }
}

/** etcd would apply a WAL that is elsewhere, and was not replaced, to the restored database. */
async function checkWalIsPresent({ snapDir, walDir }: Replacement, files: Files): Promise<void> {
  if (!(await files.exists(snapDir)) || (await files.exists(walDir))) return
  throw new SnapshotError(
    `there is no WAL in ${walDir}; if etcd runs with --wal-dir, specify the same, ` +
      `and if the WAL is lost, confirm that with --wal-dir ${walDir}`,
  )
}

function checkName({ cluster }: OldMember, { name, dataDir }: RestoreOptions): void {
  const local = cluster?.local
  if (local === undefined || local.name === name) return
  if (!cluster?.members.some((member) => member.name === name)) return
  const owner = local.name || hexId(local.id)
  throw new SnapshotError(
    `data-dir "${dataDir}" belongs to member ${owner}, but --name is ${name}, ` +
      `another member of its cluster; run this command on the machine of ${name}`,
  )
}

function checkStartRevision(
  { revision, cluster }: OldMember,
  options: RestoreOptions,
  nowMs: number,
): void {
  const { startRevision, dataDir } = options
  if (typeof startRevision !== 'number' || revision === undefined) return
  const known = { revision, holder: `the member in ${dataDir}` }
  const members = parseInitialMembers(options)
  const situation = { nowMs, memberCount: members.length }
  const problem = findStartRevisionProblem(startRevision, known, situation)
  if (problem === undefined) return
  // The IDs are derived from the token and the start revision, so they identify the restore.
  const isDone = cluster?.members.some((old) => members.some(({ id }) => id === old.id))
  if (!isDone) throw new SnapshotError(problem)
  const change =
    revision > startRevision ? `reached revision ${revision}` : 'changed users or roles'
  throw new SnapshotError(
    'this restore has already been done, and repeating it would discard newer writes: ' +
      `${known.holder} has since ${change}; to keep them, start it as usual; ` +
      `only to discard them, ${adviseStartRevision(revision, situation)}`,
  )
}

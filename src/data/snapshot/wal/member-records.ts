// This module reads the MVCC records of a stopped member from its data directory. The database
// holds what the member had flushed when it stopped; later requests are only in the WAL, and are
// replayed in memory. Nothing in the directory is modified, so it may be on a read-only disk.

import type { Files } from '../../../platform/files/files.js'
import { silentLog } from '../../../platform/log.js'
import { formatCount } from '../../../platform/plural.js'
import {
  ConfChange,
  ConfChangeType,
  type Entry,
  EntryType,
} from '../../../protocol/etcd/gen/raft.js'
import type { InternalRaftRequest } from '../../../protocol/etcd/gen/raft_internal.js'
import { decodeBucket } from '../../../storage/apply/restore.js'
import type { Database } from '../../../storage/bbolt/reader.js'
import { currentProcessOwner, findLiveHolder } from '../../../storage/dir-lock.js'
import { CorruptionError } from '../../../storage/errors.js'
import { describeHolder, findFileLockedByEtcd } from '../../../storage/etcd-lock.js'
import { copiedLockAdvice, memberLockFile } from '../../../storage/member-lock.js'
import { checkNotBeingReplaced } from '../../../storage/replacement-marker.js'
import { decodeMember, decodeUint64, type MemberRecord, metaKey } from '../../../storage/schema.js'
import { readWal, readWalSnapshots } from '../../../storage/wal/reader.js'
import { segmentPaths } from '../../../storage/wal/segment.js'
import { checkNoCommittedLoss, withTail } from '../../../storage/wal/tail.js'
import { SnapshotError } from '../errors.js'
import { openSnapshot } from '../keys/key-bucket.js'
import { openRecords, type Records } from '../keys/records.js'
import { type LoggedRequest, replayRequests, toLoggedRequests } from './replay.js'

/**
 * Opens the records of a stopped member. Throws SnapshotError if the member is running, and
 * CorruptionError or SnapshotError if its files cannot be read.
 */
export async function openMemberRecords(
  dataDir: string,
  options: { files: Files },
): Promise<Records> {
  const { files } = options
  const file = await findStoppedDatabase(dataDir, files)
  const records = await openRecords(file, options)
  try {
    await using database = await openSnapshot(file, options)
    const walDir = `${dataDir}/member/wal`
    const { committed, uncommitted } = await readUnappliedRequests(walDir, database, files)
    const replayed =
      committed.length === 0 ? records : await replayRequests(records, database, committed)
    return { ...replayed, uncommitted }
  } catch (error) {
    await records.close()
    throw error
  }
}

/**
 * Returns a warning if an uncommitted request can change what the caller reads. The cluster may
 * have acknowledged it, because a member records the commit of an entry only afterwards.
 */
export function describeUncommitted(
  dataDir: string,
  { uncommitted = [] }: Pick<Records, 'uncommitted'>,
  isRelevant: (request: InternalRaftRequest) => boolean,
): string[] {
  const count = uncommitted.filter(isRelevant).length
  if (count === 0) return []
  return [
    `the last writes may be missing: the WAL of ${dataDir} ends with ` +
      `${formatCount(count, 'request')} that the member does not know to be committed; ` +
      '`snapshot save --from` with --salvage and --include-uncommitted saves the whole WAL',
  ]
}

/**
 * Returns the path of a stopped member's database. Throws SnapshotError if there is none or the
 * member is running.
 */
export async function findStoppedDatabase(
  dataDir: string,
  files: Files,
  walDir = `${dataDir}/member/wal`,
): Promise<string> {
  if (!(await files.exists(`${dataDir}/member`))) {
    throw new SnapshotError(`${dataDir} is not an etcd data directory: it has no "member" folder`)
  }
  await checkNotBeingReplaced({ dataDir, walDir }, files)
  const file = await findNewestDatabase(`${dataDir}/member/snap`, files)
  await checkStopped({ dataDir, file, walDir }, files)
  return file
}

/** Like `findStoppedDatabase`, but also for a member that has lost its whole `member` folder. */
export async function findDatabaseOfDamaged(
  dataDir: string,
  files: Files,
  walDir = `${dataDir}/member/wal`,
): Promise<string> {
  if (!(await isEmptyDataDir(dataDir, files))) return findStoppedDatabase(dataDir, files, walDir)
  const file = `${dataDir}/member/snap/db`
  await checkStopped({ dataDir, file, walDir }, files)
  return file
}

/** A member that was set aside or replaced keeps its old files as `member.DATE`. */
export async function isEmptyDataDir(dir: string, files: Files): Promise<boolean> {
  if (!(await files.stat(dir))?.isDirectory) return false
  return (await files.list(dir)).every((name) => /^(lost\+found$|member\.)/.test(name))
}

/**
 * Returns the path of the newest database. A member that stopped while installing a snapshot from
 * its leader has two: its own `db`, and the received `INDEX.snap.db`.
 */
async function findNewestDatabase(snapDir: string, files: Files): Promise<string> {
  const names = (await files.exists(snapDir)) ? await files.list(snapDir) : []
  const receivedName = names.filter((name) => /^[0-9a-f]{16}\.snap\.db$/.test(name)).at(-1)
  const isComplete =
    receivedName && names.some((name) => name.endsWith(`-${receivedName.slice(0, 16)}.snap`))
  const ownFile = `${snapDir}/db`
  if (!isComplete) return ownFile
  const index = names.includes('db') ? await readFileIndex(ownFile, files) : -1
  return Number.parseInt(receivedName, 16) > index ? `${snapDir}/${receivedName}` : ownFile
}

/** Returns the consistent index of a database, or -1 if the file is too damaged to tell. */
async function readFileIndex(file: string, files: Files): Promise<number> {
  try {
    await using database = await openSnapshot(file, { files })
    return await readConsistentIndex(database)
  } catch (error) {
    if (error instanceof CorruptionError) return -1
    throw error
  }
}

export async function readConsistentIndex(database: Database): Promise<number> {
  const value = await database.get('meta', metaKey.consistentIndex)
  return value === undefined ? 0 : (decodeUint64(value) ?? 0)
}

export const readMembers = (database: Database): Promise<MemberRecord[]> =>
  decodeBucket(database, 'members', ({ value }) => decodeMember(value.toString()))

/** Throws if the member is running, because its database would change while it is read. */
async function checkStopped(
  { dataDir, file, walDir }: { dataDir: string; file: string; walDir: string },
  files: Files,
): Promise<void> {
  const inUseError = (holder: string, advice = ''): SnapshotError =>
    new SnapshotError(
      `${dataDir} is in use by ${holder}: stop it, or read from its endpoint${advice}`,
    )
  const pid = await findLiveHolder(memberLockFile(dataDir), await currentProcessOwner(files), files)
  if (pid !== undefined) throw inUseError(`process ${pid}`, copiedLockAdvice)
  const segments = await segmentPaths(walDir, files)
  // On Windows an open file counts as locked, and other readers keep the database open.
  const skipsDatabase = process.platform === 'win32' && segments.length > 0
  const locked = await findFileLockedByEtcd({ dbFile: file, segments, skipsDatabase }, files)
  // Reading changes nothing, so it is allowed if the system cannot tell.
  if (typeof locked === 'object') throw inUseError(describeHolder(locked))
}

/**
 * Returns the requests in the WAL that are not yet in the database: those that are known to be
 * committed, and the later ones.
 */
export async function readUnappliedRequests(
  walDir: string,
  database: Database,
  files: Files,
): Promise<{ committed: LoggedRequest[]; uncommitted: InternalRaftRequest[] }> {
  if (!(await files.exists(walDir))) {
    const hint =
      'if the member has a --wal-dir, read the file that `snapshot save --from` saves with ' +
      `--salvage and that flag; to read without those changes, specify ${database.file}`
    throw new SnapshotError(
      `the WAL, which holds the newest changes, was not found at ${walDir}; ${hint}`,
    )
  }
  const options = { files, log: silentLog }
  const index = await readConsistentIndex(database)
  const from = (await readWalSnapshots(walDir, options)).findLast(
    (snapshot) => snapshot.index <= index,
  )
  const contents = await readWal(walDir, from ?? { index: 0, term: 0 }, {
    ...options,
    keepsData: ({ Index }) => Index > index,
  })
  const wal = await withTail(contents, walDir, files)
  await checkNoCommittedLoss(wal, { files, databaseIndex: index })
  const { entries, hardState } = wal
  const unapplied = entries.filter(({ Index }) => Index > index)
  const voters = (await readMembers(database)).filter(({ isLearner }) => !isLearner)
  // The only voter of a cluster commits its whole log at startup. With several voters, entries
  // after the commit index are excluded, because the others may have committed different ones.
  const isOnlyVoter = hasSingleVoter(voters, unapplied)
  const commitIndex = isOnlyVoter ? Number.POSITIVE_INFINITY : hardState.commit
  const requests = toLoggedRequests(unapplied)
  return {
    committed: requests.filter(({ index }) => index <= commitIndex),
    uncommitted: requests.filter(({ index }) => index > commitIndex).map(({ request }) => request),
  }
}

/**
 * Returns whether `voters` and the configuration changes in `entries` amount to exactly one voter.
 * Any change other than adding a voter makes the result false. The entries matter because a new
 * member's log begins by adding all initial members.
 */
function hasSingleVoter(voters: readonly MemberRecord[], entries: readonly Entry[]): boolean {
  const ids = new Set(voters.map(({ id }) => id))
  for (const { Type, Data } of entries) {
    if (Type === EntryType.EntryNormal || Data === undefined) continue
    const { type, node_id: id } = ConfChange.decode(Data)
    if (type !== ConfChangeType.ConfChangeAddNode) return false
    ids.add(id)
  }
  return ids.size === 1
}

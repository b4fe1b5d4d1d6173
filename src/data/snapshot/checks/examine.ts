// This module inspects a snapshot file or the data directory of a stopped member: whether the files
// are intact, which etcd version they are from, and who the members are. It changes nothing, not
// even damage that a member would repair at startup.

import { dirname } from 'node:path'
import type { Files } from '../../../platform/files/files.js'
import { silentLog } from '../../../platform/log.js'
import { type Entry, EntryType } from '../../../protocol/etcd/gen/raft.js'
import type { AlarmRequest } from '../../../protocol/etcd/gen/rpc.js'
import type { Request } from '../../../protocol/etcd/gen/v2.js'
import { decodeBucket } from '../../../storage/apply/restore.js'
import { CorruptionError } from '../../../storage/errors.js'
import * as schema from '../../../storage/schema.js'
import { type SnapFile, snapFileName } from '../../../storage/snap-file.js'
import { decodeV2Request } from '../../../storage/v2-request.js'
import { readWal, readWalSnapshots } from '../../../storage/wal/reader.js'
import { segmentPaths } from '../../../storage/wal/segment.js'
import { unpackSnapshot } from '../file/compressed.js'
import { openSnapshot } from '../keys/key-bucket.js'
import type { Progress } from '../progress.js'
import { findDatabaseOfDamaged, readConsistentIndex, readMembers } from '../wal/member-records.js'
import { decodeRequest } from '../wal/operations.js'
import { membersAtSnapshot, readSnapFile, type WalMember } from '../wal/wal-members.js'
import { type SnapshotReport, verifySnapshot } from './verify.js'

export interface SnapshotInspection {
  /** The path of the snapshot, or of the member's database. */
  readonly file: string
  /** The size of that file without compression. */
  readonly sizeBytes: number
  /** Undefined if the member has no database. */
  readonly report: SnapshotReport | undefined
  /** Undefined if the database is too damaged to read. */
  readonly database: DatabaseInfo | undefined
  /**
   * Information about the WAL, or the reason why it cannot be read. Undefined for a snapshot, which
   * has no WAL.
   */
  readonly wal: WalInfo | { readonly problem: string } | undefined
  /** Set if the directory has only what a server creates before it joins a cluster. */
  readonly isUnused?: boolean
}

export interface DatabaseInfo {
  /**
   * The consistent index: the last log entry applied to the database. It is 0 for a restored
   * snapshot.
   */
  readonly consistentIndex: number
  /** The storage version, such as 3.6.0. Undefined for etcd 3.5 and earlier. */
  readonly storageVersion: string | undefined
  /** Undefined for etcd 3.4 and earlier, or if the members have not agreed on a version yet. */
  readonly clusterVersion: string | undefined
  readonly members: readonly schema.MemberRecord[]
  readonly removedIds: readonly bigint[]
  readonly alarms: readonly schema.AlarmRecord[]
}

export interface WalInfo {
  readonly lastIndex: number
  readonly commitIndex: number
  /** The index of the newest Raft snapshot, which the database must have reached. */
  readonly snapshotIndex: number
  /** The newest .snap file, if neither it nor an older one lets the member read its log. */
  readonly unusableSnapFile: string | undefined
  /** Whether the last write is incomplete. A member truncates it at startup. */
  readonly isTorn: boolean
  /** Whether that write claims 10 MiB or more. etcd 3.4 does not truncate such a write. */
  readonly endsInInvalidLength: boolean
  readonly memberId: bigint
  /** The members at the newest Raft snapshot, or undefined if they cannot be determined. */
  readonly snapshotMembers: readonly WalMember[] | undefined
  /** The newest intact .snap file, from which etcd up to 3.6 starts. */
  readonly snapFile: SnapFile | undefined
  /** The configuration changes after the newest Raft snapshot, committed or not. */
  readonly confChanges: readonly Entry[]
  /** The alarm requests after the newest Raft snapshot, committed or not. */
  readonly alarmRequests: readonly { readonly index: number; readonly request: AlarmRequest }[]
  /** The v2 API requests that the member replays at startup, without their values. */
  readonly v2Requests: readonly Pick<Request, 'Method' | 'Path'>[]
}

/**
 * Inspects a snapshot file or a data directory. Throws SnapshotError if `path` is not etcd data or
 * the member is running.
 */
export async function inspectSnapshot(
  path: string,
  options: { files: Files; progress?: Progress; walDir?: string | undefined },
): Promise<SnapshotInspection> {
  const { files, walDir = `${path}/member/wal` } = options
  const isDirectory = (await files.stat(path))?.isDirectory === true
  const file = isDirectory ? await findDatabaseOfDamaged(path, files, walDir) : path
  await using unpacked = await unpackSnapshot(file, options)
  const isMissing = isDirectory && !(await files.exists(file))
  const report = isMissing
    ? undefined
    : await verifySnapshot(file, { ...options, files: unpacked.files })
  const database = report && (await unlessDamaged(() => readDatabaseInfo(file, unpacked.files)))
  const sizeBytes = (await unpacked.files.stat(file))?.size ?? 0
  const inspection = { file, sizeBytes, report, database }
  if (!isDirectory) return { ...inspection, wal: undefined }
  if ((await segmentPaths(walDir, files)).length === 0) {
    const problem = `there is no WAL in ${walDir}; if it is in another directory, add --wal-dir`
    // etcd creates an empty database before it joins, and the bundled server creates none.
    const isEmpty = isMissing || (!!report?.isUninitialized && database?.consistentIndex === 0)
    // A .snap file shows that the member has run, and that etcd has recreated a lost database.
    const hasNoOtherFile = async (dir: string) =>
      (await files.exists(dir)) && (await files.list(dir)).every((name) => name === 'db')
    const isUnused = isEmpty && (await hasNoOtherFile(dirname(file)))
    return { ...inspection, wal: { problem }, isUnused }
  }
  try {
    const dirs = { snapDir: `${path}/member/snap`, walDir }
    return { ...inspection, wal: await readWalInfo(dirs, files) }
  } catch (error) {
    if (!(error instanceof CorruptionError)) throw error
    return { ...inspection, wal: { problem: error.message } }
  }
}

async function unlessDamaged<T>(read: () => Promise<T>): Promise<T | undefined> {
  try {
    return await read()
  } catch (error) {
    if (error instanceof CorruptionError) return undefined
    throw error
  }
}

async function readDatabaseInfo(file: string, files: Files): Promise<DatabaseInfo> {
  await using database = await openSnapshot(file, { files })
  return {
    consistentIndex: await readConsistentIndex(database),
    storageVersion: (await database.get('meta', schema.metaKey.storageVersion))?.toString(),
    clusterVersion: (await database.get('cluster', schema.clusterKey.clusterVersion))?.toString(),
    members: await readMembers(database),
    alarms: await decodeBucket(database, 'alarm', ({ key }) => schema.decodeAlarm(key)),
    removedIds: await decodeBucket(database, 'members_removed', ({ key }) =>
      schema.parseMemberHex(key.toString()),
    ),
  }
}

async function readWalInfo(
  { snapDir, walDir }: { snapDir: string; walDir: string },
  files: Files,
): Promise<WalInfo> {
  const keepsData = (entry: Entry): boolean =>
    isConfChange(entry) || !!v2RequestOf(entry) || !!alarmRequestOf(entry)
  const options = { files, log: silentLog, keepsData }
  const records = await readWalSnapshots(walDir, options)
  const newest = records.at(-1) ?? { index: 0, term: 0 }
  const wal = await readWal(walDir, newest, options)
  // Up to etcd 3.6, a member starts from the newest snapshot whose .snap file is intact.
  let snapFile: SnapFile | undefined
  for (const record of records) snapFile = (await readSnapFile(snapDir, record, files)) ?? snapFile
  const start = snapFile ?? { index: 0, term: 0 }
  const replayed =
    start.index === newest.index ? wal : await unlessDamaged(() => readWal(walDir, start, options))
  return {
    snapshotIndex: newest.index,
    unusableSnapFile: replayed ? undefined : `${snapDir}/${snapFileName(newest)}`,
    lastIndex: wal.lastIndex,
    commitIndex: wal.hardState.commit,
    endsInInvalidLength: (wal.end.claimedBytes ?? 0) >= 10 * 1024 * 1024,
    isTorn: wal.end.torn !== undefined,
    memberId: wal.metadata.nodeId,
    snapshotMembers: await membersAtSnapshot(snapDir, newest, files),
    snapFile,
    confChanges: wal.entries.filter(isConfChange),
    alarmRequests: wal.entries.flatMap((entry) => {
      const request = alarmRequestOf(entry)
      return request === undefined ? [] : [{ index: entry.Index, request }]
    }),
    v2Requests: (replayed ?? wal).entries.flatMap((entry) => {
      const request = v2RequestOf(entry)
      return request === undefined ? [] : [{ Method: request.Method, Path: request.Path }]
    }),
  }
}

const isConfChange = ({ Type }: Entry): boolean => Type === EntryType.EntryConfChange

/** An alarm request has only a few numbers and a user name, so larger entries are not decoded. */
const alarmEntryBytesMax = 512

const alarmRequestOf = (entry: Entry): AlarmRequest | undefined =>
  (entry.Data?.length ?? 0) <= alarmEntryBytesMax ? decodeRequest(entry)?.alarm : undefined

const v2RequestOf = ({ Type, Data }: Entry): Request | undefined =>
  Type === EntryType.EntryNormal && Data !== undefined ? decodeV2Request(Data) : undefined

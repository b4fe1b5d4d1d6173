// examine.ts: what the files of a stopped member, or a snapshot of a cluster, say about themselves:
// whether they are sound, which version they are of, who the members are. Nothing is changed, not
// even what a member would repair when it starts.

import type { Files } from '../../platform/files.js'
import { silentLog } from '../../platform/log.js'
import { type Entry, EntryType } from '../../protocol/etcd/gen/raft.js'
import { decodeBucket } from '../../storage/apply/restore.js'
import type { Database } from '../../storage/bbolt/reader.js'
import { CorruptionError } from '../../storage/errors.js'
import * as schema from '../../storage/schema.js'
import { decodeV2Request } from '../../storage/v2-request.js'
import { readWal, readWalSnapshots } from '../../storage/wal/reader.js'
import { openSnapshot } from './key-bucket.js'
import { findStoppedDatabase } from './member-records.js'
import type { Progress } from './progress.js'
import { type SnapshotReport, verifySnapshot } from './verify.js'
import { applyConfChanges, membersAtSnapshot, type WalMember } from './wal-members.js'

export interface Examination {
  /** The snapshot, or the database of the member. */
  readonly file: string
  readonly report: SnapshotReport
  /** Undefined: the database is too damaged to tell. */
  readonly database: DatabaseInfo | undefined
  /** Undefined for a snapshot, which has no log. */
  readonly log: WalInfo | { readonly problem: string } | undefined
}

export interface DatabaseInfo {
  /** Last entry of the log that it has; 0 for a snapshot that was restored. */
  readonly index: number
  /** Such as 3.6.0; undefined up to etcd 3.5. */
  readonly storageVersion: string | undefined
  /** Undefined up to etcd 3.4, and where none was agreed on yet. */
  readonly clusterVersion: string | undefined
  readonly members: readonly schema.MemberRecord[]
}

export interface WalInfo {
  readonly lastIndex: number
  readonly commit: number
  /** A write was cut short; a member cuts it off when it starts. */
  readonly isTorn: boolean
  /** By the log, as etcd up to 3.5 sees them; undefined where it does not tell. */
  readonly members: ReadonlyMap<bigint, WalMember> | undefined
  /** Requests of the v2 API that a start reads again. */
  readonly v2RequestCount: number
}

/** Throws SnapshotError for what is not a file of etcd, and for a member that runs. */
export async function examine(
  path: string,
  options: { files: Files; progress?: Progress },
): Promise<Examination> {
  const { files } = options
  const isDirectory = (await files.stat(path))?.isDirectory === true
  const file = isDirectory ? await findStoppedDatabase(path, files) : path
  const report = await verifySnapshot(file, options)
  const database = await unlessDamaged(() => readDatabaseInfo(file, files))
  if (!isDirectory) return { file, report, database, log: undefined }
  try {
    return { file, report, database, log: await readWalInfo(path, database?.index, files) }
  } catch (error) {
    if (!(error instanceof CorruptionError)) throw error
    return { file, report, database, log: { problem: error.message } }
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
  const index = await database.get('meta', schema.metaKey.consistentIndex)
  return {
    index: index === undefined ? 0 : (schema.decodeUint64(index) ?? 0),
    storageVersion: (await database.get('meta', schema.metaKey.storageVersion))?.toString(),
    clusterVersion: (await database.get('cluster', schema.clusterKey.clusterVersion))?.toString(),
    members: await readMembers(database),
  }
}

const readMembers = (database: Database): Promise<schema.MemberRecord[]> =>
  decodeBucket(database, 'members', ({ value }) => schema.decodeMember(value.toString()))

async function readWalInfo(dataDir: string, consistentIndex = 0, files: Files): Promise<WalInfo> {
  const walDir = `${dataDir}/member/wal`
  const options = { files, log: silentLog }
  const records = await readWalSnapshots(walDir, options)
  const newest = records.at(-1) ?? { index: 0, term: 0 }
  const snapshotMembers = await membersAtSnapshot(`${dataDir}/member/snap`, newest, files)
  const { entries, hardState, lastIndex, end } = await readWal(walDir, newest, options)
  return {
    lastIndex,
    commit: hardState.commit,
    isTorn: end.torn !== undefined,
    // The database has not heard of later ones either.
    members:
      snapshotMembers &&
      applyConfChanges(
        snapshotMembers,
        entries.filter(({ Index }) => Index <= consistentIndex),
      ),
    v2RequestCount: entries.filter(isV2Request).length,
  }
}

const isV2Request = ({ Type, Data }: Entry): boolean =>
  Type === EntryType.EntryNormal && Data !== undefined && decodeV2Request(Data) !== undefined

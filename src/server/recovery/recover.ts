// This module recovers the state of a member from its data directory, or bootstraps a new member.
//
// The database holds the state at its consistent index (the last entry that it reflects), and the
// WAL holds all entries after the newest snapshot. The snapshot index is never above the consistent
// index. Entries between the two have already taken effect, and later entries are applied once Raft
// reports them as committed.

import type { Files } from '../../platform/files/files.js'
import * as raft from '../../protocol/etcd/gen/raft.js'
import { createAppliedState } from '../../storage/apply/state.js'
import { createBcryptThreads } from '../../storage/auth/bcrypt-thread.js'
import { PasswordHasher } from '../../storage/auth/password.js'
import type { TokenProvider } from '../../storage/auth/token.js'
import { openDatabase } from '../../storage/bbolt/reader.js'
import { type Bucket, saveDatabase } from '../../storage/bbolt/writer.js'
import type { DataDir } from '../../storage/data-dir.js'
import type { DirGuard } from '../../storage/dir-guard.js'
import { DataDirError } from '../../storage/errors.js'
import { addMemberConfChange, bootstrapEntries, clusterId } from '../../storage/initial-cluster.js'
import { minTtlSeconds } from '../../storage/lease/lessor.js'
import { WatchHub } from '../../storage/mvcc/watch-hub.js'
import { decodeUint64, type MemberRecord, metaKey } from '../../storage/schema.js'
import { findNewestSnapshot, type SnapFile } from '../../storage/snap-file.js'
import { checkStorageVersion } from '../../storage/storage-version.js'
import {
  type OpenedWal,
  openWal,
  prepareWal,
  type Wal,
  type WalOptions,
} from '../../storage/wal/open.js'
import { readWalSnapshots } from '../../storage/wal/reader.js'
import { ConfigError, initialClusterMembers, type ServerConfig } from '../config.js'
import type { JoinResult } from '../membership/join.js'
import { Membership } from '../membership/membership.js'
import { membershipAtSnapshot, reconcileMembers } from '../membership/reconcile-members.js'
import type { Platform } from '../platform.js'
import { MemoryStorage } from '../raft/storage.js'
import { captureBuckets, type LogPosition, type MemberState } from './checkpoint.js'
import {
  adoptDatabase,
  readConsistentIndex,
  receivedDbName,
  restoreState,
} from './restore-state.js'

/**
 * Everything that a member needs to start: its state at `consistent`, and its log after
 * `snapshotIndex`.
 */
export interface RecoveredMember {
  state: MemberState
  memberId: bigint
  clusterId: bigint
  wal: Wal
  log: MemoryStorage
  /** The directory of the database and the .snap files, or undefined if nothing is kept on disk. */
  snapDir: string | undefined
  /** The guard of the data directory. It is absent if nothing is kept on disk. */
  guard?: DirGuard
  /**
   * The members that a joining member learned of from its peers. They are used until its own log
   * contains them.
   */
  remotes: readonly MemberRecord[]
  /** The membership as it was at `snapshotIndex`. */
  snapshotMembership: Membership
  /** The index after which Raft replays entries. */
  snapshotIndex: number
  /** The position of the last entry that the state reflects. */
  consistent: LogPosition
}

interface RecoverOptions extends WalOptions {
  /**
   * Looks a new member up in the existing cluster. Resolves with undefined if the cluster is new
   * too.
   */
  join(config: ServerConfig): Promise<JoinResult | undefined>
}

/** Builds the empty state of a cluster. It is called once the cluster ID is known. */
type StateFactory = (clusterId: bigint) => MemberState

/**
 * Recovers a member from `dataDir`, or bootstraps one if the directory has no WAL.
 * @throws DataDirError, CorruptionError, ConfigError
 */
export async function recoverMember(
  config: ServerConfig,
  dataDir: DataDir,
  newState: StateFactory,
  options: Omit<RecoverOptions, 'files' | 'onSegmentOpened'>,
): Promise<RecoveredMember> {
  const { guard } = dataDir
  const start = dataDir.hasWal ? restartMember : bootstrapMember
  const member = await start(config, dataDir, newState, {
    ...options,
    files: guard.files,
    onSegmentOpened: (file, handle) => guard.onSegmentOpened(file, handle),
    onAppended: (endOffset) => guard.onAppended(endOffset),
  })
  return { ...member, guard }
}

async function restartMember(
  config: ServerConfig,
  dataDir: DataDir,
  newState: StateFactory,
  options: RecoverOptions,
): Promise<RecoveredMember> {
  const { files } = options
  if (dataDir.hasDb) await checkStorageVersion(dataDir.dbFile, files)
  const records = await readWalSnapshots(dataDir.walDir, options)
  const snap = await findNewestSnapshot(dataDir.snapDir, records, options)
  const openedWal = await openWal(dataDir.walDir, snap ?? { index: 0, term: 0 }, options)
  const { nodeId, clusterId: clusterIdValue } = openedWal.metadata
  const raftLog = config.forceNewCluster
    ? await forceNewCluster(config, openedWal, snap)
    : openedWal
  const state = newState(clusterIdValue)
  const log = createMemoryLog(raftLog.hardState, raftLog.entries, snap)
  const { index, term } = await restoreNewestDatabase(dataDir, state, snap, files)
  // A database written by etcd 3.4 stores no term.
  const consistent = { index, term: log.term(index) ?? term }
  checkPosition(dataDir, consistent, { snap, last: openedWal.wal.lastIndex })
  const appliedEntries = openedWal.entries.filter(({ Index }) => Index <= consistent.index)
  reconcileMembers(state.membership, snap, appliedEntries)
  return {
    state,
    snapDir: dataDir.snapDir,
    memberId: nodeId,
    clusterId: clusterIdValue,
    wal: openedWal.wal,
    log,
    remotes: [],
    snapshotMembership: membershipAtSnapshot(snap, state.membership),
    snapshotIndex: snap?.index ?? 0,
    consistent,
  }
}

/**
 * Implements `--force-new-cluster`: appends entries that remove all other members, and returns the
 * resulting log.
 */
async function forceNewCluster(
  config: ServerConfig,
  { wal, metadata, hardState, entries }: OpenedWal,
  snap: SnapFile | undefined,
): Promise<{ hardState: raft.HardState; entries: readonly raft.Entry[] }> {
  const { name, initialAdvertisePeerUrls: peerUrls } = config
  const localMember = { id: metadata.nodeId, name, peerUrls, clientUrls: [], isLearner: false }
  const snapshotIndex = snap?.index ?? 0
  const forcedLog = toSingleMemberLog(localMember, snap?.confState, {
    hardState,
    entries,
    snapshotIndex,
  })
  if (forcedLog.appended.length === 0) return forcedLog
  // Term 1 means that this member has seen no election, so it has no data. The exception is a
  // member that was restored from a backup, which has a .snap file.
  if (hardState.term === 1 && snap === undefined) {
    throw new ConfigError(
      '--force-new-cluster: this member has no data yet and would start an empty cluster; ' +
        'use this flag on a member that has data',
    )
  }
  await wal.save(forcedLog.hardState, forcedLog.appended, true)
  return forcedLog
}

/**
 * Loads the state from the database, or from a database that the leader sent if this member stopped
 * before installing it. If there is no database, the log must be complete from its first entry.
 */
async function restoreNewestDatabase(
  { dbFile, snapDir, hasDb }: DataDir,
  state: MemberState,
  snap: SnapFile | undefined,
  files: Files,
): Promise<LogPosition> {
  // Only one database is loaded, because two may not fit in memory.
  const isReplaced =
    snap !== undefined &&
    (await files.exists(`${snapDir}/${receivedDbName(snap.index)}`)) &&
    snap.index > (hasDb ? await readConsistentIndex(dbFile, files) : 0)
  if (isReplaced) await adoptDatabase(snapDir, snap.index, files)
  return hasDb || isReplaced ? restoreState(dbFile, state, files) : { index: 0, term: 0 }
}

/**
 * Creates the files of a member that has never run, either in a new cluster or in one that it
 * joins.
 */
async function bootstrapMember(
  config: ServerConfig,
  dataDir: DataDir,
  newState: StateFactory,
  options: RecoverOptions,
): Promise<RecoveredMember> {
  const { files, join } = options
  if (dataDir.hasDb) await rejectLostWal(dataDir, files)
  const joinResult = await join(config)
  const bootstrap =
    joinResult === undefined ? createClusterBootstrap(config) : joinBootstrap(joinResult)
  const state = newState(bootstrap.clusterId)
  const buckets = captureBuckets(state, { index: 0, term: 0 })
  const wal = await createInitialFiles(dataDir, buckets, bootstrap, options)
  const remotes = joinResult?.members ?? []
  return { ...bootstrap, state, wal, snapDir: dataDir.snapDir, remotes, ...initialPositions(state) }
}

/**
 * Creates the database and the WAL concurrently, which is faster because files that are synced
 * together share a commit of the file system's journal. The files appear on disk in this order: the
 * WAL under a temporary name, then the database, then the WAL under its final name. From this
 * order, `rejectLostWal` can distinguish an interrupted first start from a lost WAL.
 */
async function createInitialFiles(
  { dbFile, walDir }: DataDir,
  buckets: readonly Bucket[],
  bootstrap: BootstrapData,
  options: WalOptions,
): Promise<Wal> {
  const first = bootstrap.entries.length > 0 ? { first: bootstrap } : {}
  const walPromise = prepareWal(walDir, walMetadata(bootstrap), { ...options, ...first })
  const databasePromise = saveDatabase(dbFile, buckets, {
    files: options.files,
    renameAfter: walPromise,
  })
  // Wait for both, because nothing may write to the directory after the start has failed.
  const [walResult, databaseResult] = await Promise.allSettled([walPromise, databasePromise])
  if (walResult.status === 'rejected') throw walResult.reason
  if (databaseResult.status === 'fulfilled') return walResult.value.publish()
  await walResult.value.abandon()
  throw databaseResult.reason
}

const walMetadata = ({ memberId, clusterId }: BootstrapData) => ({ nodeId: memberId, clusterId })

/** Bootstraps a member without a data directory. None of its data outlives the process. */
export function bootstrapInMemory(config: ServerConfig, newState: StateFactory): RecoveredMember {
  const bootstrap = createClusterBootstrap(config)
  const state = newState(bootstrap.clusterId)
  return {
    ...bootstrap,
    state,
    wal: memoryWal(),
    snapDir: undefined,
    remotes: [],
    ...initialPositions(state),
  }
}

function initialPositions({ membership }: MemberState) {
  const consistent = { index: 0, term: 0 }
  const snapshotMembership = new Membership(membership.clusterId, membership)
  return { snapshotIndex: 0, consistent, snapshotMembership }
}

/** Returns a WAL that accepts every write and stores nothing. */
function memoryWal(): Wal {
  const noop = async () => {}
  return { lastIndex: 0, save: noop, saveSnapshot: noop, release: noop, close: noop }
}

/** The initial data of a new member: its IDs, and a log that lists the initial members. */
interface BootstrapData {
  memberId: bigint
  clusterId: bigint
  hardState: raft.HardState
  entries: readonly raft.Entry[]
  log: MemoryStorage
}

/** Returns the initial data of a member of a new cluster. */
function createClusterBootstrap(config: ServerConfig): BootstrapData {
  const members = initialClusterMembers(config)
  const localMember = members.find(({ name }) => name === config.name)
  if (localMember === undefined)
    throw new ConfigError(`--initial-cluster has no member named ${config.name}`)
  const entries = bootstrapEntries(members)
  const hardState = { term: 1, vote: 0n, commit: entries.length }
  const clusterIdValue = clusterId(members.map(({ id }) => id))
  const log = createMemoryLog(hardState, entries, undefined)
  return { memberId: localMember.id, clusterId: clusterIdValue, hardState, entries, log }
}

/**
 * Returns the initial data of a member that joins an existing cluster. Its log is empty until the
 * leader sends entries.
 */
function joinBootstrap({ memberId, clusterId }: JoinResult): BootstrapData {
  const hardState = { term: 0, vote: 0n, commit: 0 }
  return { memberId, clusterId, hardState, entries: [], log: new MemoryStorage() }
}

function createMemoryLog(
  hardState: raft.HardState,
  entries: readonly raft.Entry[],
  snap: SnapFile | undefined,
): MemoryStorage {
  const log = new MemoryStorage()
  if (snap !== undefined) {
    const { index, term, confState: conf_state } = snap
    const snapshot: raft.Snapshot = { data: Buffer.alloc(0), metadata: { conf_state, index, term } }
    log.applySnapshot(snapshot)
  }
  log.setHardState(hardState)
  log.append(entries)
  return log
}

/**
 * Checks a database that has no WAL, and accepts it only if an interrupted first start left it
 * behind. If etcd was interrupted, the database has no consistent index. If this server was
 * interrupted, it has index 0 and there is an unfinished WAL. In any other case the WAL was lost,
 * along with every write that the database lacks.
 * @throws DataDirError
 */
async function rejectLostWal({ dir, dbFile, walDir, hasUnfinishedWal }: DataDir, files: Files) {
  await using database = await openDatabase(dbFile, { files })
  const index = await database.get('meta', metaKey.consistentIndex)
  if (index === undefined || (hasUnfinishedWal && decodeUint64(index) === 0)) return
  throw new DataDirError(
    `data-dir "${dir}" was in use before, but its WAL in ${walDir} is missing; ` +
      'put the WAL back, or restore a snapshot into a new directory',
  )
}

/** Checks that the database is not behind the newest snapshot, and not ahead of the log. */
function checkPosition(
  { dbFile, walDir }: DataDir,
  consistent: LogPosition,
  { snap, last }: { snap: SnapFile | undefined; last: number },
): void {
  if (snap !== undefined && snap.index > consistent.index) {
    throw new DataDirError(
      "failed to find database snapshot file (snap: snapshot file doesn't exist): " +
        `${dbFile} is at index ${consistent.index}, before the newest snapshot at ${snap.index}`,
    )
  }
  if (consistent.index > Math.max(last, snap?.index ?? 0)) {
    throw new DataDirError(
      `${dbFile} is at index ${consistent.index}, but the WAL in ${walDir} ends at ${last}`,
    )
  }
}

interface SingleMemberLog {
  hardState: raft.HardState
  /** The existing entries, followed by the new ones. */
  entries: raft.Entry[]
  /** The new entries, which must be written to the WAL. */
  appended: raft.Entry[]
}

/**
 * Turns one member of a lost cluster into a single-member cluster, by appending entries that remove
 * all other members as if a quorum had committed them. This is for a permanent loss of quorum, and
 * any data that only the other members had is lost. All existing entries are kept: after a power
 * failure it is unknown which of the last ones were committed and acknowledged, and the database
 * may already contain them.
 *
 * `confState` is the configuration before `entries`. `localMember` is added if it is not a member.
 */
function toSingleMemberLog(
  localMember: MemberRecord,
  confState: raft.ConfState | undefined,
  log: { hardState: raft.HardState; entries: readonly raft.Entry[]; snapshotIndex: number },
): SingleMemberLog {
  const { term, vote } = log.hardState
  const ids = memberIds(confState, log.entries)
  const changes = [...ids].filter((id) => id !== localMember.id).map(removeMemberChange)
  if (!ids.has(localMember.id)) changes.push(addMemberConfChange(0n, localMember))
  const lastIndex = log.entries.at(-1)?.Index ?? log.snapshotIndex
  const appended = changes.map((change, offset) => ({
    Type: raft.EntryType.EntryConfChange,
    Term: term,
    Index: lastIndex + 1 + offset,
    Data: Buffer.from(raft.ConfChange.encode(change).finish()),
  }))
  const hardState = { term, vote, commit: lastIndex + appended.length }
  return { hardState, entries: [...log.entries, ...appended], appended }
}

/** Returns the IDs of the members after the changes in `entries`, in ascending order. */
function memberIds(confState: raft.ConfState | undefined, entries: readonly raft.Entry[]) {
  const ids = new Set([...(confState?.voters ?? []), ...(confState?.learners ?? [])])
  for (const { Type, Data } of entries) {
    if (Type !== raft.EntryType.EntryConfChange || Data === undefined) continue
    const { type, node_id: id } = raft.ConfChange.decode(Data)
    if (type === raft.ConfChangeType.ConfChangeRemoveNode) ids.delete(id)
    else ids.add(id)
  }
  return new Set([...ids].sort((a, b) => (a < b ? -1 : 1)))
}

function removeMemberChange(id: bigint): raft.ConfChange {
  return { id: 0n, type: raft.ConfChangeType.ConfChangeRemoveNode, node_id: id }
}

/** Returns the state of a member that has not applied any entry yet. */
export function createEmptyState(
  config: ServerConfig,
  clusterId: bigint,
  { clock, random, log, tokens }: Omit<Platform, 'files'> & { tokens: TokenProvider },
): MemberState {
  const threads = createBcryptThreads(log)
  const passwords = new PasswordHasher(config.bcryptCost, random, { threads })
  const state = createAppliedState({
    clock,
    minTtlSeconds: minTtlSeconds(config),
    tokens,
    passwords,
  })
  const membership = new Membership(clusterId, { learnersMax: config.maxLearners })
  return { ...state, hub: new WatchHub(state.store), membership }
}

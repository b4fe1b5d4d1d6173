// This module recovers the state of a member from its data directory, or bootstraps a new member.
//
// The database holds the state at its consistent index (the last entry that it reflects), and the
// WAL holds all entries after the newest snapshot. The snapshot index is never above the consistent
// index. Entries between the two have already taken effect, and later entries are applied once Raft
// reports them as committed.

import type { Files } from '../../platform/files/files.js'
import type * as raft from '../../protocol/etcd/gen/raft.js'
import { createAppliedState } from '../../storage/apply/state.js'
import { createBcryptThreads } from '../../storage/auth/bcrypt-thread.js'
import { PasswordHasher } from '../../storage/auth/password.js'
import type { TokenProvider } from '../../storage/auth/token.js'
import { openDatabase } from '../../storage/bbolt/reader.js'
import { type Bucket, saveDatabase } from '../../storage/bbolt/writer.js'
import { type DataDir, removeLeftovers } from '../../storage/data-dir.js'
import type { DirGuard } from '../../storage/dir-guard.js'
import { DataDirError } from '../../storage/errors.js'
import { bootstrapEntries, clusterId } from '../../storage/initial-cluster.js'
import { minTtlSeconds } from '../../storage/lease/lessor.js'
import { WatchHub } from '../../storage/mvcc/watch-hub.js'
import { decodeUint64, type MemberRecord, metaKey } from '../../storage/schema.js'
import { findNewestSnapshot, type SnapFile, setSnapFileAside } from '../../storage/snap-file.js'
import { checkStorageVersion } from '../../storage/storage-version.js'
import { openWal, prepareWal, type Wal, type WalOptions } from '../../storage/wal/open.js'
import { readWal, readWalSnapshots, type WalContents } from '../../storage/wal/reader.js'
import { checkNoCommittedLoss, withTail } from '../../storage/wal/tail.js'
import { ConfigError, initialClusterMembers, type ServerConfig } from '../config.js'
import type { JoinResult } from '../membership/join.js'
import { Membership } from '../membership/membership.js'
import { membershipAtSnapshot, reconcileMembers } from '../membership/reconcile-members.js'
import type { Platform } from '../platform.js'
import { MemoryStorage } from '../raft/storage.js'
import { captureBuckets, type LogPosition, type MemberState } from './checkpoint.js'
import { planForcedCluster } from './force-new-cluster.js'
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
  join(): Promise<JoinResult | undefined>
}

/** Builds the empty state of a cluster. It is called once the cluster ID is known. */
type StateFactory = (clusterId: bigint) => MemberState

/** A member that has been read and checked. Its files stay unchanged until `write` is called. */
export interface PlannedMember extends Omit<RecoveredMember, 'wal'> {
  /** Creates or repairs the files, and returns the WAL, open for appending. */
  write(): Promise<Wal>
}

/**
 * Reads the member in `dataDir`, or plans a new one if the directory has no WAL.
 * @throws DataDirError, CorruptionError, ConfigError
 */
export async function readMember(
  config: ServerConfig,
  dataDir: DataDir,
  newState: StateFactory,
  options: Omit<RecoverOptions, 'files' | 'onSegmentOpened'>,
): Promise<PlannedMember> {
  const { guard } = dataDir
  const plan = dataDir.hasWal ? planRestart : planBootstrap
  const member = await plan(config, dataDir, newState, { ...options, ...guardedWalOptions(guard) })
  return { ...member, guard, write: () => removeLeftovers(dataDir).then(member.write) }
}

const guardedWalOptions = (guard: DirGuard): Omit<WalOptions, 'log'> => ({
  files: guard.files,
  onSegmentOpened: (file, handle) => guard.onSegmentOpened(file, handle),
  onAppended: (endOffset) => guard.onAppended(endOffset),
})

async function planRestart(
  config: ServerConfig,
  dataDir: DataDir,
  newState: StateFactory,
  options: RecoverOptions,
): Promise<PlannedMember> {
  const { files } = options
  const { dbFile, snapDir, walDir } = dataDir
  const wal = await withTail(await readLog(dataDir, options), walDir, files)
  const { snap, damagedSnapFiles } = wal
  // Without syncs, a power failure can tear any number of writes, and the user has accepted that.
  if (!config.unsafeNoFsync) await checkNoCommittedLoss(wal, { files })
  // A segment that belongs to another user must refuse the start before anything is written.
  await (await files.open(wal.tail.file, 'write')).close()
  const forcedLog = config.forceNewCluster ? planForcedCluster(config, wal, snap) : undefined
  const { hardState, entries } = forcedLog ?? wal
  const log = createMemoryLog(hardState, entries, snap)

  const state = newState(wal.metadata.clusterId)
  const receivedFile = await findReceivedDatabase(dataDir, snap, files)
  // Without a database, the log is complete from its first entry.
  const { index, term } =
    receivedFile !== undefined || dataDir.hasDb
      ? await restoreState(receivedFile ?? dbFile, state, files)
      : { index: 0, term: 0 }
  // A database written by etcd 3.4 stores no term.
  const consistent = { index, term: log.term(index) ?? term }
  checkPosition(dataDir, consistent, { snap, last: wal.lastIndex })
  const appliedEntries = wal.entries.filter(({ Index }) => Index <= index)
  reconcileMembers(state.membership, snap, appliedEntries)

  const snapshotIndex = snap?.index ?? 0
  return {
    state,
    snapDir,
    memberId: wal.metadata.nodeId,
    clusterId: wal.metadata.clusterId,
    log,
    remotes: [],
    snapshotMembership: membershipAtSnapshot(snap, state.membership),
    snapshotIndex,
    consistent,
    async write() {
      const writer = await openWal(walDir, wal, options)
      try {
        for (const file of damagedSnapFiles) await setSnapFileAside(file, options)
        if (receivedFile !== undefined) await adoptDatabase(snapDir, snapshotIndex, files)
        if (forcedLog?.appended.length) await writer.save(hardState, forcedLog.appended, true)
        return writer
      } catch (error) {
        await writer.close()
        throw error
      }
    },
  }
}

/** Reads the newest usable snapshot, and the WAL after it. */
async function readLog(
  { hasDb, dbFile, snapDir, walDir }: DataDir,
  options: WalOptions,
): Promise<WalContents & { snap: SnapFile | undefined; damagedSnapFiles: readonly string[] }> {
  // The log of a newer release must not be reported as damaged.
  if (hasDb) await checkStorageVersion(dbFile, options.files)
  const damagedSnapFiles: string[] = []
  const snap = await findNewestSnapshot(snapDir, await readWalSnapshots(walDir, options), {
    ...options,
    onDamaged: (file) => damagedSnapFiles.push(file),
  })
  const wal = await readWal(walDir, snap ?? { index: 0, term: 0 }, options)
  return { ...wal, snap, damagedSnapFiles }
}

/** Returns a database that the leader sent, if this member stopped before installing it. */
async function findReceivedDatabase(
  { dbFile, snapDir, hasDb }: DataDir,
  snap: SnapFile | undefined,
  files: Files,
): Promise<string | undefined> {
  if (snap === undefined) return undefined
  const file = `${snapDir}/${receivedDbName(snap.index)}`
  if (!(await files.exists(file))) return undefined
  return snap.index > (hasDb ? await readConsistentIndex(dbFile, files) : 0) ? file : undefined
}

/** Plans a member that has never run, either in a new cluster or in one that it joins. */
async function planBootstrap(
  config: ServerConfig,
  dataDir: DataDir,
  newState: StateFactory,
  options: RecoverOptions,
): Promise<PlannedMember> {
  const { files, join } = options
  if (dataDir.hasDb) await rejectLostWal(dataDir, files)
  const joinResult = await join()
  const bootstrap =
    joinResult === undefined ? createClusterBootstrap(config) : joinBootstrap(joinResult)
  const state = newState(bootstrap.clusterId)
  const buckets = captureBuckets(state, { index: 0, term: 0 })
  return {
    ...bootstrap,
    state,
    snapDir: dataDir.snapDir,
    remotes: joinResult?.members ?? [],
    ...initialPositions(state),
    write: () => createInitialFiles(dataDir, buckets, bootstrap, options),
  }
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
export function bootstrapInMemory(config: ServerConfig, newState: StateFactory): PlannedMember {
  const bootstrap = createClusterBootstrap(config)
  const state = newState(bootstrap.clusterId)
  return {
    ...bootstrap,
    state,
    write: async () => memoryWal(),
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

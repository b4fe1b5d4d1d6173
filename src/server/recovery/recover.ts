// recover.ts: brings one member's state up from its data directory, or makes a new one.
//
// The database holds the state at its consistent index, the log all entries after the newest
// snapshot. The snapshot index is never above the consistent index; entries between the two have
// had their effect, those above it are applied once raft says that they are committed.

import type { Files } from '../../platform/files.js'
import * as raft from '../../protocol/etcd/gen/raft.js'
import { newState } from '../../storage/apply/state.js'
import { Passwords } from '../../storage/auth/password.js'
import type { Tokens } from '../../storage/auth/token.js'
import { openDatabase } from '../../storage/bbolt/reader.js'
import { type Bucket, saveDatabase } from '../../storage/bbolt/writer.js'
import type { DataDir } from '../../storage/data-dir.js'
import { DataDirError } from '../../storage/errors.js'
import { addMember, clusterId, firstEntries } from '../../storage/initial-cluster.js'
import { minTtlSeconds } from '../../storage/lease/lessor.js'
import { WatchHub } from '../../storage/mvcc/watch-hub.js'
import { decodeUint64, type MemberRecord, metaKey } from '../../storage/schema.js'
import { newestSnapshot, type SnapFile } from '../../storage/snap-file.js'
import { checkStorage } from '../../storage/storage-version.js'
import { walSnapshots } from '../../storage/wal/reader.js'
import {
  type OpenedWal,
  openWal,
  prepareWal,
  type Wal,
  type WalOptions,
} from '../../storage/wal/writer.js'
import { ConfigError, firstMembers, type ServerConfig } from '../config.js'
import type { Joined } from '../membership/join.js'
import { Membership } from '../membership/membership.js'
import { membershipAt, settleMembers } from '../membership/settled-members.js'
import type { Platform } from '../platform.js'
import { MemoryStorage } from '../raft/storage.js'
import { captureBuckets, type Position, type State } from './checkpoint.js'
import { adoptDatabase, receivedName, restoreState } from './restore-state.js'

/** A member that is ready to take part: state at `consistent`, log after `snapshotIndex`. */
export interface Recovered {
  state: State
  memberId: bigint
  clusterId: bigint
  wal: Wal
  log: MemoryStorage
  /** Where checkpoints go; undefined when nothing is kept on disk. */
  snapDir: string | undefined
  /** Members that a joining one has heard of, until its own log names them. */
  remotes: readonly MemberRecord[]
  /** The members as they were at `snapshotIndex`. */
  past: Membership
  /** Where raft begins to hand out entries. */
  snapshotIndex: number
  /** What the state contains already. */
  consistent: Position
}

interface RecoverOptions extends WalOptions {
  /** Asks the other members, for a new member; undefined when the cluster is new too. */
  join(config: ServerConfig): Promise<Joined | undefined>
}

/** Builds the empty state of a cluster; called once its id is known. */
type NewState = (clusterId: bigint) => State

/** @throws DataDirError, CorruptionError, ConfigError */
export async function recoverMember(
  config: ServerConfig,
  dataDir: DataDir,
  newState: NewState,
  options: RecoverOptions,
): Promise<Recovered> {
  if (!dataDir.hasLog) return bootstrapMember(config, dataDir, newState, options)
  const { files } = options
  if (dataDir.hasDb) await checkStorage(dataDir.dbFile, files)
  const records = await walSnapshots(dataDir.walDir, options)
  const snap = await newestSnapshot(dataDir.snapDir, records, options)
  const opened = await openWal(dataDir.walDir, snap ?? { index: 0, term: 0 }, options)
  const { nodeId, clusterId: cluster } = opened.metadata
  const raftLog = config.forceNewCluster ? await standAlone(config, opened, snap) : opened
  const state = newState(cluster)
  const log = memoryLog(raftLog.hardState, raftLog.entries, snap)
  const { index, term } = await restoreNewest(dataDir, state, snap, files)
  // A database of etcd 3.4 names no term.
  const consistent = { index, term: log.term(index) ?? term }
  checkPosition(dataDir, consistent, { snap, last: opened.wal.lastIndex })
  const applied = opened.entries.filter(({ Index }) => Index <= consistent.index)
  settleMembers(state.membership, snap, applied)
  return {
    state,
    snapDir: dataDir.snapDir,
    memberId: nodeId,
    clusterId: cluster,
    wal: opened.wal,
    log,
    remotes: [],
    past: membershipAt(snap, state.membership),
    snapshotIndex: snap?.index ?? 0,
    consistent,
  }
}

/** The log of a member that is to go on without the others. */
async function standAlone(
  config: ServerConfig,
  { wal, metadata, hardState, entries }: OpenedWal,
  snap: SnapFile | undefined,
): Promise<{ hardState: raft.HardState; entries: readonly raft.Entry[] }> {
  const { name, initialAdvertisePeerUrls: peerUrls } = config
  const own = { id: metadata.nodeId, name, peerUrls, clientUrls: [], isLearner: false }
  const snapshotIndex = snap?.index ?? 0
  const lone = loneLog(own, snap?.confState, { hardState, entries, snapshotIndex })
  if (lone.appended.length === 0) return lone
  // What was restored has a snapshot.
  if (hardState.term === 1 && snap === undefined) {
    throw new ConfigError(
      '--force-new-cluster: this member has no data yet, and would begin an empty cluster; ' +
        'start one that has data with this flag',
    )
  }
  await wal.save(lone.hardState, lone.appended, true)
  return lone
}

/**
 * The state of the database, or of one that a leader sent when this member stopped before it had
 * taken its place. Without any, the log must have everything from its start.
 */
async function restoreNewest(
  { dbFile, snapDir, hasDb }: DataDir,
  state: State,
  snap: SnapFile | undefined,
  files: Files,
): Promise<Position> {
  const own = hasDb ? await restoreState(dbFile, state, files) : { index: 0, term: 0 }
  if (snap === undefined || snap.index <= own.index) return own
  if (!(await files.exists(`${snapDir}/${receivedName(snap.index)}`))) return own
  await adoptDatabase(snapDir, snap.index, files)
  return restoreState(dbFile, state, files)
}

/** A member without a past: of a new cluster, or of one that it joins. */
async function bootstrapMember(
  config: ServerConfig,
  dataDir: DataDir,
  newState: NewState,
  options: RecoverOptions,
): Promise<Recovered> {
  const { files, join } = options
  if (dataDir.hasDb) await refuseLostLog(dataDir, files)
  const joined = await join(config)
  const born = joined === undefined ? newMember(config) : joiningMember(joined)
  const state = newState(born.clusterId)
  const buckets = captureBuckets(state, { index: 0, term: 0 })
  const wal = await firstFiles(dataDir, buckets, born, options)
  const remotes = joined?.members ?? []
  return { ...born, state, wal, snapDir: dataDir.snapDir, remotes, ...newborn(state) }
}

/**
 * Database and log are written at the same time, as files that are synced together share the
 * journal. They appear in an order that tells a first start which was cut short from a log that is
 * lost: first the log under its unfinished name, then the database, then the log as a log.
 */
async function firstFiles(
  { dbFile, walDir }: DataDir,
  buckets: readonly Bucket[],
  born: Born,
  options: WalOptions,
): Promise<Wal> {
  const first = born.entries.length > 0 ? { first: born } : {}
  const preparing = prepareWal(walDir, metadataOf(born), { ...options, ...first })
  const saving = saveDatabase(dbFile, buckets, { files: options.files, after: preparing })
  // Nothing may write into the directory any more when the start has failed.
  const [log, database] = await Promise.allSettled([preparing, saving])
  if (log.status === 'rejected') throw log.reason
  if (database.status === 'fulfilled') return log.value.publish()
  await log.value.abandon()
  throw database.reason
}

const metadataOf = ({ memberId, clusterId }: Born) => ({ nodeId: memberId, clusterId })

/** The same without a directory: nothing outlives the process. */
export function memoryMember(config: ServerConfig, newState: NewState): Recovered {
  const born = newMember(config)
  const state = newState(born.clusterId)
  return { ...born, state, wal: memoryWal(), snapDir: undefined, remotes: [], ...newborn(state) }
}

function newborn({ membership }: State) {
  const consistent = { index: 0, term: 0 }
  const past = new Membership(membership.clusterId, membership)
  return { snapshotIndex: 0, consistent, past }
}

/** Accepts everything and keeps nothing. */
function memoryWal(): Wal {
  const done = async () => {}
  return { lastIndex: 0, save: done, saveSnapshot: done, release: done, close: done }
}

/** What a member starts from: its ids, and a log that says who the members are. */
interface Born {
  memberId: bigint
  clusterId: bigint
  hardState: raft.HardState
  entries: readonly raft.Entry[]
  log: MemoryStorage
}

/** A member of a new cluster. */
function newMember(config: ServerConfig): Born {
  const members = firstMembers(config)
  const own = members.find(({ name }) => name === config.name)
  if (own === undefined) throw new ConfigError(`no member is called ${config.name}`)
  const entries = firstEntries(members)
  const hardState = { term: 1, vote: 0n, commit: entries.length }
  const cluster = clusterId(members.map(({ id }) => id))
  const log = memoryLog(hardState, entries, undefined)
  return { memberId: own.id, clusterId: cluster, hardState, entries, log }
}

/** A member of a cluster that exists: it knows nothing until a leader tells it. */
function joiningMember({ memberId: own, clusterId: cluster }: Joined): Born {
  const hardState = { term: 0, vote: 0n, commit: 0 }
  return { memberId: own, clusterId: cluster, hardState, entries: [], log: new MemoryStorage() }
}

function memoryLog(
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
 * A database without a log is left behind by a first start that was cut short. Otherwise the log
 * is lost, and with it all that no checkpoint has. etcd notes no index before its first entry.
 */
async function refuseLostLog({ dir, dbFile, walDir, hasUnfinishedLog }: DataDir, files: Files) {
  await using database = await openDatabase(dbFile, { files })
  const index = await database.get('meta', metaKey.consistentIndex)
  if (index === undefined || (hasUnfinishedLog && decodeUint64(index) === 0)) return
  throw new DataDirError(
    `data-dir "${dir}" was in use before, but its log in ${walDir} is missing; ` +
      'put the log back, or restore a snapshot into a new directory',
  )
}

/** Neither a snapshot nor the database may tell of entries that the log does not have. */
function checkPosition(
  { dbFile, walDir }: DataDir,
  consistent: Position,
  { snap, last }: { snap: SnapFile | undefined; last: number },
): void {
  if (snap !== undefined && snap.index > consistent.index) {
    throw new DataDirError(
      "failed to find database snapshot file (snap: snapshot file doesn't exist): " +
        `${dbFile} stands at ${consistent.index}, before the newest snapshot at ${snap.index}`,
    )
  }
  if (consistent.index > Math.max(last, snap?.index ?? 0)) {
    throw new DataDirError(
      `${dbFile} stands at index ${consistent.index}, but the log in ${walDir} ends at ${last}`,
    )
  }
}

interface LoneLog {
  hardState: raft.HardState
  /** Those of the log, and behind them those that are new. */
  entries: raft.Entry[]
  /** To be written to the log. */
  appended: raft.Entry[]
}

/**
 * Makes one member of a lost cluster a cluster of its own: entries that remove everybody else are
 * appended as if a majority had agreed. For the day when a majority is gone for good; whatever only
 * the others had is lost. All entries stay: after a loss of power nobody knows which of the last
 * ones were committed, and acknowledged, and the database may have them already.
 *
 * `confState` is in force before `entries`; `own` is added if it is not there.
 */
function loneLog(
  own: MemberRecord,
  confState: raft.ConfState | undefined,
  log: { hardState: raft.HardState; entries: readonly raft.Entry[]; snapshotIndex: number },
): LoneLog {
  const { term, vote } = log.hardState
  const ids = memberIds(confState, log.entries)
  const changes = [...ids].filter((id) => id !== own.id).map(removal)
  if (!ids.has(own.id)) changes.push(addMember(0n, own))
  const last = log.entries.at(-1)?.Index ?? log.snapshotIndex
  const appended = changes.map((change, offset) => ({
    Type: raft.EntryType.EntryConfChange,
    Term: term,
    Index: last + 1 + offset,
    Data: Buffer.from(raft.ConfChange.encode(change).finish()),
  }))
  const hardState = { term, vote, commit: last + appended.length }
  return { hardState, entries: [...log.entries, ...appended], appended }
}

/** In ascending order. */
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

function removal(id: bigint): raft.ConfChange {
  return { id: 0n, type: raft.ConfChangeType.ConfChangeRemoveNode, node_id: id }
}

/** The state of a member that has applied nothing yet. */
export function emptyState(
  config: ServerConfig,
  clusterId: bigint,
  { clock, random, tokens }: Pick<Platform, 'clock' | 'random'> & { tokens: Tokens },
): State {
  const passwords = new Passwords(config.bcryptCost, random)
  const state = newState({ clock, minTtlSeconds: minTtlSeconds(config), tokens, passwords })
  const membership = new Membership(clusterId, { learnersMax: config.maxLearners })
  return { ...state, hub: new WatchHub(state.store), membership }
}

// This module creates the data directory of a new member from a snapshot file. Running it for every
// member, with the same snapshot and the same --initial-cluster, creates a new cluster that has the
// old data and none of the old membership.
//
//     DATA/member/snap/db                    rebuilt from the snapshot, defragmented
//     DATA/member/snap/TERM-INDEX.snap       the membership, for etcd 3.4 to 3.6
//     DATA/member/wal/0-0.wal                one entry per member, all committed
//
// The snapshot's digest is computed concurrently on another thread. The new file does not become a
// valid database until the digest has been verified. The files are written to a temporary folder,
// and appear in the data directory only when all of them are complete.

import path from 'node:path'
import { awaitBoth } from '../../../platform/await-both.js'
import type { FileHandle, Files } from '../../../platform/files/files.js'
import { type Log, silentLog } from '../../../platform/log.js'
import {
  formatSystemError,
  originalError,
  systemErrorText,
} from '../../../platform/system-error.js'
import { type Clock, systemClock } from '../../../platform/time/clock.js'
import type { ResolveDeps } from '../../../protocol/etcd/compare-urls.js'
import { ConfState } from '../../../protocol/etcd/gen/raft.js'
import { hexId } from '../../../protocol/etcd/ids.js'
import {
  type BootstrapConfig,
  bootstrapEntries,
  checkAdvertisedUrls,
  clusterId,
  InitialClusterError,
  initialMembers,
} from '../../../storage/initial-cluster.js'
import type { MemberRecord } from '../../../storage/schema.js'
import { writeSnapFile } from '../../../storage/snap-file.js'
import { createWal } from '../../../storage/wal/open.js'
import { isClaimEntry } from '../../claim/folder-claim.js'
import { ClaimError } from '../../claim/target.js'
import { SnapshotError } from '../errors.js'
import { unpackSnapshot } from '../file/compressed.js'
import { diagnoseFile } from '../file/diagnose-file.js'
import { digestMismatchMessage, hasDigest, openForReading, readDigest } from '../file/digest.js'
import { type ClaimedDirs, claimDirs } from './claimed-dirs.js'
import { rebuildDatabase } from './rebuild.js'
import {
  findStartRevisionProblem,
  revisionOf,
  type StartRevision,
  withKnownRevision,
} from './start-revision.js'

export interface RestoreOptions extends BootstrapConfig {
  /** The default is NAME.etcd. */
  dataDir?: string | undefined
  /** The default is DATA/member/wal. */
  walDir?: string | undefined
  /** Skips the digest check, for a file that was copied from a data directory and has no digest. */
  skipHashCheck: boolean
  /**
   * The amount to add to the last revision, so that the new cluster's revisions are above all that
   * clients have seen.
   */
  bumpRevision: number
  /**
   * Marks everything up to the new revision as compacted. It must be used together with
   * `bumpRevision`.
   */
  markCompacted: boolean
  /**
   * The revision at which the restored store starts, compacted up to there. It must be above the
   * snapshot's revision, and excludes `bumpRevision`.
   */
  startRevision?: StartRevision | undefined
}

/** The default values of the restore flags. */
export const restoreDefaults: RestoreOptions = {
  name: 'default',
  initialCluster: 'default=http://localhost:2380',
  initialClusterToken: 'etcd-cluster',
  initialAdvertisePeerUrls: 'http://localhost:2380',
  skipHashCheck: false,
  bumpRevision: 0,
  markCompacted: false,
}

interface RestoreDeps {
  files: Files
  /** Used to suggest a start revision. The default is the system's clock. */
  clock?: Clock
  /** By default nothing is logged. */
  log?: Log
  /** Reports how many bytes of the database have been read, and its total size. */
  progress?: (done: { readBytes: number; totalBytes: number }) => void
  /** Aborts the restore, which removes what it created and rejects with the signal's reason. */
  signal?: AbortSignal
  /** Replaces the advice to use --skip-hash-check, if the file is a database without a digest. */
  missingDigestHint?: string | undefined
}

export interface RestoredMember {
  dataDir: string
  walDir: string
  memberId: bigint
  clusterId: bigint
  members: readonly MemberRecord[]
}

/**
 * Returns an error message unless `bumpRevision`, `markCompacted` and `startRevision` agree. Where
 * etcd has the check, the text is etcd's, including its misspelling of --bump-revision. These are
 * the only flag checks that are usage errors (exit code 128).
 */
export function findBumpProblem(options: RestoreOptions): string | undefined {
  const { bumpRevision, markCompacted, startRevision } = options
  if (startRevision !== undefined) {
    if (!Number.isInteger(revisionOf(startRevision)))
      return '--start-revision must be a whole number'
    return bumpRevision > 0 ? '--start-revision and --bump-revision exclude each other' : undefined
  }
  const isComplete = bumpRevision > 0 === markCompacted
  return isComplete ? undefined : '--mark-compacted required if --revision-bump > 0'
}

/** Restores one member. Throws SnapshotError, or CorruptionError for a damaged database. */
export async function restoreSnapshot(
  file: string,
  options: RestoreOptions,
  deps: RestoreDeps,
): Promise<RestoredMember> {
  const problem = findBumpProblem(options)
  if (problem !== undefined) throw new SnapshotError(problem)
  await checkMemberFlags(options, deps)
  const members = parseInitialMembers(options)
  const localMember = members.find(({ name }) => name === options.name)
  if (localMember === undefined) throw new SnapshotError(`no member ${options.name}`)
  const paths = await resolveTargetPaths(options, deps.files)
  const rethrow = (thrown: unknown): never => {
    const cause = originalError(thrown)
    if (cause instanceof ClaimError) throw new SnapshotError(cause.message, { cause })
    if (systemErrorText(cause) === undefined) throw cause
    const reason = formatSystemError('write', paths.dataDir, cause)
    throw new SnapshotError(`could not restore ${file} (${reason})`, { cause })
  }
  await using dirs = await claimDirs(paths, deps.files).catch(rethrow)
  await using unpacked = await unpackSnapshot(file, { ...deps, files: dirs.files })
  const { files } = unpacked
  await using source = await openForReading(file, files)
  await checkHasDigest(file, source, options, deps)
  const restored: RestoredMember = {
    dataDir: paths.dataDir,
    walDir: paths.walDir,
    memberId: localMember.id,
    clusterId: clusterId(members.map(({ id }) => id)),
    members,
  }
  const { log = silentLog } = deps
  log.info('restoring snapshot', logFields(file, paths))
  const verified = checkDigest(source, options, deps)
  try {
    const written = writeDataDir(file, restored, dirs, { ...options, verified }, { ...deps, files })
    await awaitBoth(verified, written)
    await dirs.commit()
  } catch (error) {
    // For a damaged file, report the digest mismatch as etcd's tools do, even if a damaged page was
    // noticed first.
    await verified
    rethrow(error)
  }
  for (const { id, peerUrls } of members) {
    log.info('added member', {
      'cluster-id': hexId(restored.clusterId),
      'added-peer-id': hexId(id),
      'added-peer-peer-urls': peerUrls,
    })
  }
  log.info('restored snapshot', logFields(file, paths))
  return restored
}

interface RestorePaths {
  readonly dataDir: string
  readonly snapDir: string
  readonly walDir: string
  /** Whether the data directory already existed (empty). */
  readonly hadDataDir: boolean
}

/** Members that start at different revisions get different cluster IDs, so they cannot mix. */
export const clusterTokenOf = ({ initialClusterToken, startRevision }: RestoreOptions): string =>
  startRevision === undefined
    ? initialClusterToken
    : `${initialClusterToken}@${revisionOf(startRevision)}`

export function parseInitialMembers(options: RestoreOptions): MemberRecord[] {
  try {
    return initialMembers({ ...options, initialClusterToken: clusterTokenOf(options) })
  } catch (error) {
    return rethrowWithAdvice(error, options)
  }
}

/** Checks the flags that describe the member. It resolves host names if their texts differ. */
export function checkMemberFlags(
  options: RestoreOptions,
  deps: Partial<ResolveDeps>,
): Promise<void> {
  const { clock = systemClock, log, signal } = deps
  return checkAdvertisedUrls(options, { clock, log, signal }).catch((error: unknown) =>
    rethrowWithAdvice(error, options),
  )
}

function rethrowWithAdvice(error: unknown, options: RestoreOptions): never {
  if (!(error instanceof InitialClusterError)) throw error
  const isInvalidUrl = error.cause !== undefined
  const hint = isInvalidUrl ? undefined : adviseMemberFlags(options)
  throw new SnapshotError(error.message, { cause: error, hint })
}

/** The three flags that describe the member must agree, but each has its own default. */
function adviseMemberFlags(options: RestoreOptions): string | undefined {
  const { name, initialCluster, initialAdvertisePeerUrls: urls } = options
  if (initialCluster === restoreDefaults.initialCluster) {
    const entries = urls.split(',').map((url) => `${name}=${url}`)
    return `list this member and all others, if any, in --initial-cluster: ${entries.join(',')}`
  }
  const entries = initialCluster.split(',').map((entry) => entry.split('='))
  const ownUrls = entries.flatMap(([it, url]) => (it === name ? (url ?? []) : []))
  if (ownUrls.length === 0) return 'set --name to the name of this member in --initial-cluster'
  if (!ownUrls.includes(urls) && urls === restoreDefaults.initialAdvertisePeerUrls)
    return `add --initial-advertise-peer-urls ${ownUrls.join(',')}`
  return undefined
}

export const dataDirOf = ({ dataDir, name }: RestoreOptions): string => dataDir || `${name}.etcd`

async function resolveTargetPaths(options: RestoreOptions, files: Files): Promise<RestorePaths> {
  const dataDir = dataDirOf(options)
  const walDir = options.walDir || path.join(dataDir, 'member', 'wal')
  const names = await listIfExists(dataDir, files)
  if (names?.some((name) => !isClaimEntry(name))) {
    const hint =
      'choose a new --data-dir, or, to restore into this one and keep its old files, ' +
      (names.includes('member')
        ? 'stop its member and add --replace'
        : 'list the members in --initial-cluster and add --replace')
    throw new SnapshotError(dataDirNotEmptyMessage(dataDir), { hint })
  }
  if (options.walDir && (await files.exists(walDir))) {
    throw new SnapshotError(`wal-dir "${walDir}" exists`)
  }
  const snapDir = path.join(dataDir, 'member', 'snap')
  return { dataDir, snapDir, walDir, hadDataDir: names !== undefined }
}

/** Public format: the fields of the log lines about a restore. */
type RestoreLogJson = {
  path: string
  dataDir: string
  snapDir: string
  walDir: string
  hadDataDir: boolean
}

const logFields = (file: string, paths: RestorePaths): RestoreLogJson => ({
  path: file,
  dataDir: paths.dataDir,
  snapDir: paths.snapDir,
  walDir: paths.walDir,
  hadDataDir: paths.hadDataDir,
})

/** Lists a directory, or returns undefined if it does not exist. */
async function listIfExists(dir: string, files: Files): Promise<string[] | undefined> {
  try {
    return (await files.exists(dir)) ? await files.list(dir) : undefined
  } catch (error) {
    throw new SnapshotError(dataDirNotEmptyMessage(dir), { cause: error })
  }
}

const dataDirNotEmptyMessage = (dataDir: string): string =>
  `data-dir "${dataDir}" not empty or could not be read`

async function checkHasDigest(
  file: string,
  source: FileHandle,
  { skipHashCheck }: RestoreOptions,
  { missingDigestHint }: RestoreDeps,
): Promise<void> {
  if (skipHashCheck || hasDigest(await source.size())) return
  const problem = `${file} has no SHA-256 digest, like a file copied from a data directory`
  const hint =
    (await diagnoseFile(file, source)) ??
    missingDigestHint ??
    `${problem}; use --skip-hash-check to accept it`
  throw new SnapshotError('snapshot missing hash but --skip-hash-check=false', { hint })
}

async function checkDigest(
  source: FileHandle,
  { skipHashCheck }: RestoreOptions,
  { signal }: RestoreDeps,
): Promise<void> {
  if (skipHashCheck) return
  const { stored, computed } = await readDigest(source, { signal })
  if (stored !== undefined && !stored.equals(computed)) {
    throw new SnapshotError(digestMismatchMessage(stored, computed))
  }
}

async function writeDataDir(
  file: string,
  { memberId, clusterId: cluster, members }: RestoredMember,
  { snapDir, walDir }: ClaimedDirs,
  { verified, ...options }: RestoreOptions & { verified: Promise<void> },
  { files, log = silentLog, clock = systemClock, progress, signal }: RestoreDeps,
): Promise<void> {
  await files.makeDir(snapDir)
  const raft = { index: members.length, term: 1 }
  const dbFile = path.join(snapDir, 'db')
  await rebuildDatabase(
    file,
    dbFile,
    {
      members,
      raft,
      verified,
      progress,
      signal,
      chooseRevision: (source) => chooseRevision(source, options, clock),
    },
    files,
  )
  const wal = await createWal(walDir, { nodeId: memberId, clusterId: cluster }, { files, log })
  try {
    const [first] = members
    const vote = first?.id ?? memberId
    await wal.save({ term: raft.term, vote, commit: raft.index }, bootstrapEntries(members), true)
    const confState = confStateOfVoters(members)
    const tree = { members: members.map(withoutName), removedIds: [] }
    await writeSnapFile(snapDir, { ...raft, confState, tree }, { files })
    await wal.saveSnapshot({ ...raft, confState })
  } finally {
    await wal.close()
  }
}

function chooseRevision(
  { lastRevision, compactRevision }: { lastRevision: number; compactRevision: number },
  options: RestoreOptions,
  clock: Clock,
): number | undefined {
  const { startRevision, bumpRevision } = options
  if (startRevision !== undefined) {
    const known = { revision: Math.max(lastRevision, compactRevision), holder: 'the snapshot' }
    const revision = revisionOf(withKnownRevision(startRevision, known.revision))
    const problem = findStartRevisionProblem(revision, known, {
      nowMs: clock.wall(),
      memberCount: parseInitialMembers(options).length,
    })
    if (problem !== undefined) throw new SnapshotError(problem)
    return revision
  }
  if (bumpRevision === 0) return undefined
  const revision = lastRevision + bumpRevision
  if (Number.isSafeInteger(revision)) return revision
  throw new SnapshotError(
    `--bump-revision would result in revision ${revision}, which exceeds the maximum`,
  )
}

const confStateOfVoters = (members: readonly MemberRecord[]): ConfState =>
  ConfState.fromPartial({ voters: members.map(({ id }) => id) })

/** Omits the name and the client URLs, because each member publishes its own when it starts. */
const withoutName = ({ id, peerUrls, isLearner }: MemberRecord) => ({ id, peerUrls, isLearner })

// This module saves what is left of a damaged data directory or snapshot as a new snapshot. It
// never writes to its source.
//
//     database/   scans all pages, finds the commits, and fills the gaps of their trees
//     log/        reads what remains of the WAL
//     settings/   reads users, roles and leases, and checks them against the log
//     replay/     relates log entries to revisions, and applies them
//
// `chooseRecovery` combines these parts. A result is exact only if its `losses` are empty.
//
// A salvage trusts the log, and verifies the database against it. Log entries have checksums but no
// revisions, and records have revisions but no checksums. A put that occurs in both relates the
// two, so even a purged log can be replayed across a lost page.
import { tmpdir } from 'node:os'
import path from 'node:path'
import { cancelableFiles } from '../../platform/files/cancelable-files.js'
import type { FileHandle, Files } from '../../platform/files/files.js'
import type { Random } from '../../platform/random.js'
import { createFileAnew } from '../claim/file-claim.js'
import { SnapshotError } from '../snapshot/errors.js'
import { unpackSnapshot } from '../snapshot/file/compressed.js'
import { findDatabaseOfDamaged } from '../snapshot/wal/member-records.js'
import { storeBytesMax } from './database/leaf-store.js'
import type { Evidence, Recovery } from './evidence.js'
import { gatherEvidence } from './gather-evidence.js'
import type { MemberCluster } from './log/cluster.js'
import { recoverFile, recoverMember } from './recover.js'
import { isExact, type SalvageReport } from './report.js'
import { findNewestKeys, type SampledPut, type StoredKey, samplePuts } from './sample.js'
import { readStoredMembers } from './settings/stored-members.js'
import { checkPaths, type SalvageSource } from './source-paths.js'
import { makeRestorable, writeRecovery } from './write-snapshot.js'

export interface SalvageDeps {
  readonly files: Files
  readonly random: Random
  readonly signal?: AbortSignal
}

/** @throws SnapshotError if the member is running, or if nothing can be read. */
export async function salvage(
  target: string,
  source: SalvageSource,
  deps: SalvageDeps,
): Promise<SalvageReport> {
  const files = cancelableFiles(deps)
  const tempFile = `${target}.records.part`
  const isMember = await checkPaths({ target, tempFile }, source, files)
  const job = { source, isMember, tempFile }
  return withRecovery(job, { ...deps, files }, async ({ recovery: found, evidence, cluster }) => {
    if (!hasData(found)) {
      const problem = `nothing was saved: no etcd key could be read from ${source.path}`
      const advice = 'without a backup, the member can only start with an empty data directory'
      throw new SnapshotError(isMember ? `${problem}; ${advice}` : problem)
    }
    const recovery = makeRestorable(found)
    await writeRecovery(target, recovery, { evidence, files })
    const { revision, keyCount, base, replayedEntryCount, losses, settings, notices } = recovery
    const isAuthEnabled = settings.auth.enabled === true
    const { damagedValues } = recovery
    return {
      damagedValues,
      revision,
      keyCount,
      base,
      replayedEntryCount,
      losses,
      isAuthEnabled,
      cluster,
      notices,
    }
  })
}

/** What a salvage would save, and where the member's log ends. */
export interface SalvageAssessment
  extends Pick<SalvageReport, 'revision' | 'keyCount' | 'losses' | 'cluster'> {
  /** False if the salvage would save nothing. */
  readonly hasData: boolean
  /** The last log entry that the state reflects. */
  readonly appliedIndex: number
  /** Some of the puts that are known to be committed, in order. */
  readonly sample: readonly SampledPut[]
  readonly newestKeys: readonly StoredKey[]
  readonly log: {
    readonly clusterId: bigint | undefined
    readonly memberId: bigint | undefined
    readonly lastTerm: number
    readonly lastIndex: number
    readonly uncommittedCount: number
  }
}

/** Salvages `source` without saving the result. */
export async function assessSalvage(
  source: SalvageSource,
  deps: SalvageDeps,
): Promise<SalvageAssessment> {
  const tempFile = path.join(tmpdir(), `tsctl-salvage-${deps.random.bytes(8).toString('hex')}`)
  const isMember = (await deps.files.stat(source.path))?.isDirectory === true
  const job = { source, isMember, tempFile }
  return withRecovery(job, { ...deps, files: cancelableFiles(deps) }, async (result) => {
    const { recovery, cluster, uncommittedCount } = result
    const { revision, keyCount, losses, appliedIndex } = recovery
    const committedRevision = revision - uncommittedCount
    const sample = await samplePuts(recovery, committedRevision, result.evidence.store)
    const newestKeys = await findNewestKeys(recovery, committedRevision, result.evidence.store)
    const { clusterId, memberId, lastTerm, log } = result.evidence.survey
    const position = { clusterId, memberId, lastTerm, lastIndex: log.lastIndex, uncommittedCount }
    const state = { revision, keyCount, losses, appliedIndex, sample, newestKeys }
    return { ...state, cluster, hasData: hasData(recovery), log: position }
  })
}

const hasData = ({ leaves, losses }: Recovery): boolean => leaves.length > 0 || isExact(losses)

interface RecoveryResult {
  readonly recovery: Recovery
  readonly evidence: Evidence
  readonly cluster: MemberCluster
  readonly uncommittedCount: number
}

/** Calls `use` while the files to which the recovery refers are open. */
async function withRecovery<T>(
  { source, isMember, tempFile }: { source: SalvageSource; isMember: boolean; tempFile: string },
  { files, random, signal }: SalvageDeps,
  use: (result: RecoveryResult) => Promise<T>,
): Promise<T> {
  const file = isMember
    ? await findDatabaseOfDamaged(source.path, files, source.walDir)
    : source.path
  const walDir = source.walDir ?? (isMember ? `${source.path}/member/wal` : undefined)
  await using unpacked = await unpackSnapshot(file, { files, signal })
  await using temp = await createTempFile(tempFile, files)
  await using database = (await files.exists(file))
    ? await unpacked.files.open(file, 'read')
    : undefined
  if (((await database?.size()) ?? 0) > storeBytesMax / 2) {
    throw new SnapshotError(`cannot salvage ${file}: it is larger than 32 GiB`)
  }
  // The temporary file is still empty, and stands in for a database that is missing.
  const evidence = await gatherEvidence(
    { database: database ?? temp, walDir },
    { files, random, scratch: temp },
  )
  if (walDir === undefined) {
    const cluster = { members: [], local: undefined, localRecord: undefined, hasAllChanges: false }
    const recovery = await recoverFile(file, evidence)
    return await use({ recovery, evidence, cluster, uncommittedCount: 0 })
  }
  const { includesUncommitted = false } = source
  const snapDir = isMember ? path.dirname(file) : path.join(walDir, '..', 'snap')
  const result = await recoverMember({ snapDir, walDir, includesUncommitted }, evidence, files)
  if (!isMember && !(await sharesMember(evidence, result.cluster)))
    throw new SnapshotError(`the WAL in ${walDir} is not known to be of the cluster of ${file}`)
  return await use({ evidence, ...result })
}

/** Returns whether a member of the database is the owner of the WAL, or is named in it. */
async function sharesMember(evidence: Evidence, { local }: MemberCluster): Promise<boolean> {
  const { memberId, attributes } = evidence.survey
  const { members } = await readStoredMembers(evidence)
  return members.some(({ id }) => id === memberId || (local !== undefined && attributes.has(id)))
}

/** The file holds secrets. Without a name, it disappears however this process ends. */
async function createTempFile(file: string, files: Files): Promise<FileHandle> {
  const handle = await createFileAnew(file, files)
  await files.remove(file)
  return handle
}

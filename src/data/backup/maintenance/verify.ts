// This module verifies that a backup is readable and matches its cluster. `verifyBackup` first
// reads every file completely. It then rebuilds each snapshot from the previous one and the changes
// in between, where the backup has them all. The rebuilt and the stored snapshot must have the same
// hash, which shows that no change is missing. `compareWithCluster` compares the backup's hash with
// that of the running cluster.

import { hashRecords } from '../../snapshot/checks/hashkv.js'
import { verifySnapshot } from '../../snapshot/checks/verify.js'
import {
  type Chain,
  type FinishedFile,
  finishedFiles,
  lastSegment,
  readChain,
  readConsistently,
  verifyFiles,
} from '../chain/chain.js'
import { segmentsOf } from '../chain/ranges.js'
import { type BackupConnection, fetchRevision } from '../cluster/cluster-queries.js'
import { describeLowerRevision } from '../cluster/history-checks.js'
import { openIndex } from '../format/key-index.js'
import type { SnapshotInfo } from '../format/segment-header.js'
import { findReplacement } from '../format/snapshot-checks.js'
import type { Verification } from '../format/verification-record.js'
import { filesOf, type Moment, momentAt, momentFrom, openMomentRecords } from '../read/moment.js'
import { indexFileName } from '../store/file-names.js'
import { isDamageError, type Store } from '../store/store.js'
import { findAllProblems } from './status.js'

export interface VerifyResult {
  /** The chain, with all damage accounted for. */
  readonly chain: Chain
  readonly snapshotCount: number
  /** The number of snapshots that were rebuilt from changes and matched. */
  readonly comparedCount: number
  /**
   * The problems found. There are none if nothing is damaged and the newest state is restorable.
   */
  readonly problems: readonly string[]
}

interface VerifyDeps {
  store: Store
  /** Returns the current time, in milliseconds since the Unix epoch. */
  wall(): number
  /** Reports each step before it starts, for a progress display. */
  onStep?: (step: string) => void
}

export function verifyBackup({
  store,
  wall,
  onStep = () => {},
}: VerifyDeps): Promise<VerifyResult> {
  return readConsistently(store, async (unverified) => {
    const allSnapshots = unverified.runs.flatMap((run) => run.snapshots)
    const segments = segmentsOf(unverified.runs)
    const chain = await verifyFiles(store, unverified, {
      names: [...allSnapshots.map(({ file }) => file), ...segments.map(({ name }) => name)],
      findDamage: findSnapshotProblems,
      onFile: onStep,
    })
    const problems = findAllProblems(chain, wall())
    let comparedCount = 0
    for (const snapshot of chain.runs.flatMap((run) => run.snapshots)) {
      onStep(`changes before ${snapshot.file}`)
      const { comparison } = await compareWithPrevious(store, chain, snapshot)
      if (comparison.kind === 'different') problems.push(comparison.problem)
      if (comparison.kind === 'same') comparedCount++
    }
    for (const finished of finishedFiles(chain.runs)) {
      problems.push(...(await findIndexProblems(store, finished)))
    }
    return { chain, snapshotCount: allSnapshots.length, comparedCount, problems }
  })
}

async function findSnapshotProblems(store: Store, snapshot: SnapshotInfo): Promise<string[]> {
  const { file: name } = snapshot
  const file = `${store.name}/${name}`
  // `verifySnapshot` calls `stat` only to report progress.
  const files = { open: () => store.open(name), stat: async () => undefined }
  const { digest, findings } = await verifySnapshot(file, { files })
  const missing = digest === 'missing' ? [`${file} has no digest`] : []
  const damage = [
    ...missing,
    ...findings.map(({ offset, what }) => `${file} at ${offset}: ${what}`),
  ]
  return damage.length > 0 ? damage : findReplacement(store, snapshot)
}

async function findIndexProblems(store: Store, finished: FinishedFile): Promise<string[]> {
  const index = await openIndex(store, finished)
  if (index === undefined) return []
  try {
    const name = `${store.name}/${indexFileName(finished.name)}`
    return (await index.matches(store, finished)) ? [] : [`${name} does not match ${finished.name}`]
  } catch (error) {
    if (!isDamageError(error)) throw error
    return [error.message]
  } finally {
    await index.close()
  }
}

export type SnapshotComparison =
  | { readonly kind: 'same' }
  | { readonly kind: 'different'; readonly problem: string }
  /** No previous snapshot and unbroken run of changes lead to the snapshot. */
  | { readonly kind: 'impossible' }

/**
 * Rebuilds `snapshot` from the previous one and the changes in between, and compares the hashes. It
 * verifies those files first, and returns the chain with their damage accounted for.
 */
export async function compareWithPrevious(
  store: Store,
  unverified: Chain,
  snapshot: SnapshotInfo,
): Promise<{ chain: Chain; comparison: SnapshotComparison }> {
  const candidate = rebuildingMoment(unverified, snapshot)
  const names = candidate ? [snapshot.file, ...filesOf(candidate)] : []
  const chain = await verifyFiles(store, unverified, { names })
  const moment = rebuildingMoment(chain, snapshot)
  if (moment === undefined || moment.snapshot !== candidate?.snapshot) {
    return { chain, comparison: { kind: 'impossible' } }
  }
  const { revision, compactRevision } = snapshot
  const options = { compactRevision, isVerified: true }
  const rebuiltHash = await hashAt(store, moment, options)
  const storedHash = await hashAt(store, { revision, snapshot, segments: [] }, options)
  if (rebuiltHash === storedHash) return { chain, comparison: { kind: 'same' } }
  const inputs = `replaying the recorded changes on ${moment.snapshot.file}`
  const mismatch = `the hash at revision ${revision} is ${rebuiltHash}, expected ${storedHash}`
  const problem = `${inputs} does not reproduce ${snapshot.file}: ${mismatch}`
  return { chain, comparison: { kind: 'different', problem } }
}

/** Returns the moment at the revision of `snapshot` that is based on the previous snapshot. */
function rebuildingMoment({ histories }: Chain, snapshot: SnapshotInfo): Moment | undefined {
  const { file, revision, compactRevision } = snapshot
  const previous = histories
    .flatMap(({ coverages }) =>
      coverages.filter((_, index) => coverages[index + 1]?.snapshot.file === file),
    )
    .at(0)
  if (previous === undefined || revision > previous.to) return undefined
  // The member that supplied the snapshot may have been behind the one that supplied the previous.
  const isBehind =
    revision < previous.snapshot.revision || compactRevision < previous.snapshot.compactRevision
  return isBehind ? undefined : momentFrom(previous, revision)
}

/** Returns the hash that HashKV would report at the moment's revision with the given compaction. */
async function hashAt(
  store: Store,
  moment: Moment,
  { compactRevision, isVerified }: { compactRevision: number; isVerified: boolean },
): Promise<number> {
  await using records = await openMomentRecords(store, moment, { isVerified })
  return (await hashRecords(records, { compactRevision, maxRevision: moment.revision })).hash
}

export type LiveComparison =
  | { readonly kind: 'same'; readonly revision: number; readonly verification: Verification }
  | { readonly kind: 'different'; readonly revision: number; readonly problem: string }
  /** The backup ends before the hashed revision, usually because the agent is not running. */
  | { readonly kind: 'behind'; readonly revision: number; readonly last: number }
  /** The backup has reached the hashed revision, but cannot restore it. */
  | { readonly kind: 'unrestorable'; readonly revision: number }

interface CompareDeps {
  store: Store
  connection: BackupConnection
  wall(): number
  pause(): Promise<void>
  signal: AbortSignal
}

/**
 * The maximum number of times that the backup is read again while waiting for it to reach the
 * hashed revision.
 */
const maxPolls = 50

/** Compares the cluster's hash with the hash of the same revision in the backup. */
export async function compareWithCluster(deps: CompareDeps): Promise<LiveComparison> {
  const { store, connection, wall, pause, signal } = deps
  const time = wall()
  // An earlier state of the backup also matches a cluster that was emptied or restored.
  const backupRevision = lastBackupRevision(await readChain(store))
  const clusterRevision = await fetchRevision(connection, signal)
  if (clusterRevision < backupRevision) {
    const evidence = describeLowerRevision({
      revision: clusterRevision,
      lastRevision: backupRevision,
    })
    const problem = `${evidence}, so the cluster was restored, started empty or is another one`
    return { kind: 'different', revision: clusterRevision, problem }
  }
  const { header, hash, compact_revision } = await connection.maintenance.hashKV({})
  const revision = Number(header?.revision)
  let chain = await readChain(store)
  for (let pollCount = 1; lastBackupRevision(chain) < revision; pollCount++) {
    if (pollCount > maxPolls) return { kind: 'behind', revision, last: lastBackupRevision(chain) }
    await pause()
    chain = await readChain(store)
  }
  const history = lastSegment(chain)?.header.history ?? ''
  const moment = momentAt(chain, { history, revision })
  if (moment === undefined) return { kind: 'unrestorable', revision }
  const rebuiltHash = await hashAt(store, moment, {
    compactRevision: Number(compact_revision),
    isVerified: false,
  })
  if (rebuiltHash !== hash) {
    const clusterText = `the cluster has hash ${hash} at revision ${revision}`
    const problem = `${clusterText}, but the backup has ${rebuiltHash}`
    return { kind: 'different', revision, problem }
  }
  const verification: Verification = { time, history, revision, snapshot: moment.snapshot.file }
  return { kind: 'same', revision, verification }
}

const lastBackupRevision = (chain: Chain): number => lastSegment(chain)?.lastRevision ?? 0

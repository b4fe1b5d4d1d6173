// This module verifies that a backup is readable and matches its cluster. `verifyBackup` first
// checks each snapshot by itself. It then rebuilds each snapshot from the previous one and the
// changes in between, where the backup has them all. The rebuilt and the stored snapshot must have
// the same hash, which shows that every change is readable and none is missing.
// `compareWithCluster` compares the backup's hash with that of the running cluster.
import type { Connection } from '../../connection/connection.js'
import type { Files } from '../../platform/files.js'
import { hashRecords } from '../snapshot/hashkv.js'
import { verifySnapshot } from '../snapshot/verify.js'
import {
  type Chain,
  type FinishedFile,
  finishedFiles,
  lastSegment,
  type Run,
  readChain,
} from './chain.js'
import { indexFileName } from './file-names.js'
import { openIndex } from './key-index.js'
import { lastRevisionOf, type Moment, momentAt, momentFrom, openMomentRecords } from './moment.js'
import type { SnapshotInfo } from './segment-header.js'
import type { Store } from './store.js'
import { type Verification, writeVerification } from './verification-record.js'

export interface VerifyResult {
  readonly snapshotCount: number
  /** The number of snapshots that were rebuilt from changes and matched. */
  readonly comparedCount: number
  readonly problems: readonly string[]
}

interface VerifyDeps {
  store: Store
  files: Files
  /** Reports each step before it starts, for a progress display. */
  onStep(step: string): void
}

export async function verifyBackup(deps: VerifyDeps): Promise<VerifyResult> {
  const { store, onStep } = deps
  const { runs, problems: chainProblems } = await readChain(store)
  const problems = [...chainProblems]
  const snapshots = runs.flatMap((run) => run.snapshots)
  for (const { file } of snapshots) {
    onStep(file)
    problems.push(...(await findSnapshotProblems(deps, file)))
  }
  let comparedCount = 0
  for (const run of runs) {
    for (const [index, snapshot] of run.snapshots.entries()) {
      const next = run.snapshots[index + 1]
      const target = next ?? {
        revision: lastRevisionOf(run),
        compactRevision: snapshot.compactRevision,
      }
      // Skip a snapshot that cannot be rebuilt from the recorded changes. The member that supplied
      // the snapshot may have been ahead of the last recorded change, or behind the previous
      // snapshot.
      if (target.revision > lastRevisionOf(run) || target.revision < snapshot.revision) continue
      onStep(`changes since ${snapshot.file}`)
      const problem = await findReplayProblem(store, run, { snapshot, next }).catch(messageOf)
      if (problem !== undefined) problems.push(problem)
      else if (next !== undefined) comparedCount++
    }
  }
  for (const finished of finishedFiles(runs)) {
    const problem = await findIndexProblem(store, finished).catch(messageOf)
    // Several checks report the same problem for a damaged file.
    if (problem !== undefined && !problems.includes(problem)) problems.push(problem)
  }
  return { snapshotCount: snapshots.length, comparedCount, problems }
}

const messageOf = (error: unknown): string =>
  error instanceof Error ? error.message : String(error)

async function findSnapshotProblems({ store, files }: VerifyDeps, name: string): Promise<string[]> {
  const file = `${store.name}/${name}`
  const { digest, findings } = await verifySnapshot(file, { files })
  const missing = digest === 'missing' ? [`${file} has no digest`] : []
  return [...missing, ...findings.map(({ offset, what }) => `${file} at ${offset}: ${what}`)]
}

async function findIndexProblem(store: Store, finished: FinishedFile): Promise<string | undefined> {
  const index = await openIndex(store, finished)
  if (index === undefined) return undefined
  try {
    const isMatch = await index.matches(store, finished)
    const name = `${store.name}/${indexFileName(finished.name)}`
    return isMatch ? undefined : `${name} has other keys than the file that it is of`
  } finally {
    await index.close()
  }
}

/**
 * Replays the changes after `snapshot` and returns a description of any mismatch with `next`.
 * Without `next`, it only checks that the changes can be read.
 */
async function findReplayProblem(
  store: Store,
  run: Run,
  { snapshot, next }: { snapshot: SnapshotInfo; next: SnapshotInfo | undefined },
): Promise<string | undefined> {
  const { revision, compactRevision } = next ?? {
    revision: lastRevisionOf(run),
    compactRevision: snapshot.compactRevision,
  }
  const rebuiltHash = await hashAt(store, momentFrom(run, snapshot, revision), compactRevision)
  if (next === undefined) return undefined
  const snapshotHash = await hashAt(
    store,
    { revision, snapshot: next, segments: [] },
    compactRevision,
  )
  if (rebuiltHash === snapshotHash) return undefined
  const inputs = `${snapshot.file} and the changes since then`
  const mismatch = `hash ${rebuiltHash}, not ${snapshotHash}, at revision ${revision}`
  return `${inputs} do not lead to ${next.file}: ${mismatch}`
}

/** Returns the hash that HashKV would report at the moment's revision with the given compaction. */
async function hashAt(store: Store, moment: Moment, compactRevision: number): Promise<number> {
  await using records = await openMomentRecords(store, moment)
  return (await hashRecords(records, { compactRevision, maxRevision: moment.revision })).hash
}

export type LiveComparison =
  | { readonly kind: 'same'; readonly revision: number }
  | { readonly kind: 'different'; readonly revision: number; readonly problem: string }
  /** The backup agent is not running, or has not caught up. */
  | { readonly kind: 'behind'; readonly revision: number; readonly last: number }

interface CompareDeps {
  store: Store
  connection: Pick<Connection, 'maintenance'>
  wall(): number
  pause(): Promise<void>
}

/**
 * The maximum number of times that the backup is read again while waiting for it to reach the
 * hashed revision.
 */
const maxPolls = 50

/**
 * Compares the cluster's hash with the hash of the same revision in the backup, and records a match
 * in the backup.
 */
export async function compareWithCluster(deps: CompareDeps): Promise<LiveComparison> {
  const { store, connection, wall, pause } = deps
  const time = wall()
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
  if (moment === undefined) return { kind: 'behind', revision, last: lastBackupRevision(chain) }
  const rebuiltHash = await hashAt(store, moment, Number(compact_revision))
  if (rebuiltHash !== hash) {
    const clusterText = `the cluster has hash ${hash} at revision ${revision}`
    const problem = `${clusterText}, the backup ${rebuiltHash}`
    return { kind: 'different', revision, problem }
  }
  const verification: Verification = { time, history, revision, snapshot: moment.snapshot.file }
  await writeVerification(store, verification)
  return { kind: 'same', revision }
}

const lastBackupRevision = (chain: Chain): number => lastSegment(chain)?.lastRevision ?? 0

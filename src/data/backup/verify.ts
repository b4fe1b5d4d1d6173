// verify.ts: proves that a backup can be read and says the same as the cluster did. Each snapshot
// is checked by itself; then it is made again from the one before it and the changes between them,
// and both must have the same hash. So every change has been read, and none is missing.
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
  /** States that were made again and compared with a snapshot. */
  readonly comparedCount: number
  readonly problems: readonly string[]
}

interface VerifyDeps {
  store: Store
  files: Files
  /** Before each step, for a person. */
  onStep(step: string): void
}

export async function verifyBackup(deps: VerifyDeps): Promise<VerifyResult> {
  const { store, onStep } = deps
  const { runs, problems: chainProblems } = await readChain(store)
  const problems = [...chainProblems]
  const snapshots = runs.flatMap((run) => run.snapshots)
  for (const { file } of snapshots) {
    onStep(file)
    problems.push(...(await snapshotProblems(deps, file)))
  }
  let comparedCount = 0
  for (const run of runs) {
    for (const [index, snapshot] of run.snapshots.entries()) {
      const next = run.snapshots[index + 1]
      const target = next ?? { revision: lastRevisionOf(run), compacted: snapshot.compacted }
      // A member may have been ahead of its changes.
      if (target.revision > lastRevisionOf(run) || target.revision < snapshot.revision) continue
      onStep(`changes since ${snapshot.file}`)
      const problem = await replayProblem(store, run, { snapshot, next }).catch(messageOf)
      if (problem !== undefined) problems.push(problem)
      else if (next !== undefined) comparedCount++
    }
  }
  for (const finished of finishedFiles(runs)) {
    const problem = await indexProblem(store, finished).catch(messageOf)
    // Of a file that is damaged all say the same.
    if (problem !== undefined && !problems.includes(problem)) problems.push(problem)
  }
  return { snapshotCount: snapshots.length, comparedCount, problems }
}

const messageOf = (error: unknown): string =>
  error instanceof Error ? error.message : String(error)

async function snapshotProblems({ store, files }: VerifyDeps, name: string): Promise<string[]> {
  const file = `${store.name}/${name}`
  const { digest, findings } = await verifySnapshot(file, { files })
  const missing = digest === 'missing' ? [`${file} has no digest`] : []
  return [...missing, ...findings.map(({ offset, what }) => `${file} at ${offset}: ${what}`)]
}

async function indexProblem(store: Store, finished: FinishedFile): Promise<string | undefined> {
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

/** What is wrong between two snapshots, or behind the last one, where the reading has to do. */
async function replayProblem(
  store: Store,
  run: Run,
  { snapshot, next }: { snapshot: SnapshotInfo; next: SnapshotInfo | undefined },
): Promise<string | undefined> {
  const { revision, compacted } = next ?? {
    revision: lastRevisionOf(run),
    compacted: snapshot.compacted,
  }
  const rebuiltHash = await hashAt(store, momentFrom(run, snapshot, revision), compacted)
  if (next === undefined) return undefined
  const snapshotHash = await hashAt(store, { revision, snapshot: next, segments: [] }, compacted)
  if (rebuiltHash === snapshotHash) return undefined
  const inputs = `${snapshot.file} and the changes since then`
  return `${inputs} do not lead to ${next.file}: hash ${rebuiltHash}, not ${snapshotHash}, at revision ${revision}`
}

/** As HashKV would say it at that revision, with that compaction. */
async function hashAt(store: Store, moment: Moment, compactRevision: number): Promise<number> {
  await using records = await openMomentRecords(store, moment)
  return (await hashRecords(records, { compactRevision, limit: moment.revision })).hash
}

export type LiveComparison =
  | { readonly kind: 'same'; readonly revision: number }
  | { readonly kind: 'different'; readonly revision: number; readonly problem: string }
  /** The follower does not run, or is behind. */
  | { readonly kind: 'behind'; readonly revision: number; readonly last: number }

interface CompareDeps {
  store: Store
  connection: Pick<Connection, 'maintenance'>
  wall(): number
  pause(): Promise<void>
}

/** How often to look for changes that the hash has already. */
const maxPolls = 50

/** Asks the cluster for its hash, and compares it with that of the same revision of the backup. */
export async function compareWithCluster(deps: CompareDeps): Promise<LiveComparison> {
  const { store, connection, wall, pause } = deps
  const time = wall()
  const { header, hash, compact_revision } = await connection.maintenance.hashKV({})
  const revision = Number(header?.revision)
  let chain = await readChain(store)
  for (let pollCount = 1; lastRevision(chain) < revision; pollCount++) {
    if (pollCount > maxPolls) return { kind: 'behind', revision, last: lastRevision(chain) }
    await pause()
    chain = await readChain(store)
  }
  const history = lastSegment(chain)?.header.history ?? ''
  const moment = momentAt(chain, { history, revision })
  if (moment === undefined) return { kind: 'behind', revision, last: lastRevision(chain) }
  const rebuiltHash = await hashAt(store, moment, Number(compact_revision))
  if (rebuiltHash !== hash) {
    const problem = `the cluster has hash ${hash} at revision ${revision}, the backup ${rebuiltHash}`
    return { kind: 'different', revision, problem }
  }
  const verification: Verification = { time, history, revision, snapshot: moment.snapshot.file }
  await writeVerification(store, verification)
  return { kind: 'same', revision }
}

const lastRevision = (chain: Chain): number => lastSegment(chain)?.last ?? 0

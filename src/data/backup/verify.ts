// verify.ts: proves that a backup can be read and says the same as the cluster did. Each snapshot
// is checked by itself; then it is made again from the one before it and the changes between them,
// and both must have the same hash. So every change has been read, and none is missing.
import type { Connection } from '../../connection/connection.js'
import type { Files } from '../../platform/files.js'
import { hashOf } from '../snapshot/hashkv.js'
import { verifySnapshot } from '../snapshot/verify.js'
import type { SnapshotNote } from './begin.js'
import { type Chain, type Finished, finishedFiles, lastFile, type Run, readChain } from './chain.js'
import { keysName } from './file-names.js'
import { openIndex } from './key-index.js'
import { lastOf, type Moment, momentAt, momentFrom, momentRecords } from './moment.js'
import { type Proof, writeProof } from './proof.js'
import type { Store } from './store.js'

export interface Verified {
  readonly snapshotCount: number
  /** States that were made again and compared with a snapshot. */
  readonly comparedCount: number
  readonly problems: readonly string[]
}

interface Verifying {
  store: Store
  files: Files
  /** Before each step, for a person. */
  tell(step: string): void
}

export async function verifyBackup(parts: Verifying): Promise<Verified> {
  const { store, tell } = parts
  const { runs, problems: known } = await readChain(store)
  const problems = [...known]
  const snapshots = runs.flatMap((run) => run.snapshots)
  for (const { file } of snapshots) {
    tell(file)
    problems.push(...(await snapshotProblems(parts, file)))
  }
  let comparedCount = 0
  for (const run of runs) {
    for (const [at, snapshot] of run.snapshots.entries()) {
      const next = run.snapshots[at + 1]
      const target = next ?? { revision: lastOf(run), compacted: snapshot.compacted }
      // A member may have been ahead of its changes.
      if (target.revision > lastOf(run) || target.revision < snapshot.revision) continue
      tell(`changes since ${snapshot.file}`)
      const problem = await comparison(store, run, { snapshot, next }).catch(messageOf)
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

async function snapshotProblems({ store, files }: Verifying, name: string): Promise<string[]> {
  const file = `${store.name}/${name}`
  const { digest, findings } = await verifySnapshot(file, { files })
  const missing = digest === 'missing' ? [`${file} has no digest`] : []
  return [...missing, ...findings.map(({ offset, what }) => `${file} at ${offset}: ${what}`)]
}

async function indexProblem(store: Store, finished: Finished): Promise<string | undefined> {
  const index = await openIndex(store, finished)
  if (index === undefined) return undefined
  try {
    const isRight = await index.fits(store, finished)
    const name = `${store.name}/${keysName(finished.name)}`
    return isRight ? undefined : `${name} has other keys than the file that it is of`
  } finally {
    await index.close()
  }
}

/** What is wrong between two snapshots, or behind the last one, where the reading has to do. */
async function comparison(
  store: Store,
  run: Run,
  { snapshot, next }: { snapshot: SnapshotNote; next: SnapshotNote | undefined },
): Promise<string | undefined> {
  const { revision, compacted } = next ?? { revision: lastOf(run), compacted: snapshot.compacted }
  const made = await hashAt(store, momentFrom(run, snapshot, revision), compacted)
  if (next === undefined) return undefined
  const saved = await hashAt(store, { revision, snapshot: next, files: [] }, compacted)
  if (made === saved) return undefined
  const both = `${snapshot.file} and the changes since then`
  return `${both} do not lead to ${next.file}: hash ${made}, not ${saved}, at revision ${revision}`
}

/** As HashKV would say it at that revision, with that compaction. */
async function hashAt(store: Store, moment: Moment, compactRevision: number): Promise<number> {
  await using records = await momentRecords(store, moment)
  return (await hashOf(records, { compactRevision, limit: moment.revision })).hash
}

export type Compared =
  | { readonly kind: 'same'; readonly revision: number }
  | { readonly kind: 'different'; readonly revision: number; readonly problem: string }
  /** The follower does not run, or is behind. */
  | { readonly kind: 'behind'; readonly revision: number; readonly last: number }

interface Comparing {
  store: Store
  connection: Pick<Connection, 'maintenance'>
  wall(): number
  pause(): Promise<void>
}

/** How often to look for changes that the hash has already. */
const looksMax = 50

/** Asks the cluster for its hash, and compares it with that of the same revision of the backup. */
export async function compareLive(parts: Comparing): Promise<Compared> {
  const { store, connection, wall, pause } = parts
  const time = wall()
  const { header, hash, compact_revision } = await connection.maintenance.hashKV({})
  const revision = Number(header?.revision)
  let chain = await readChain(store)
  for (let look = 1; lastRevision(chain) < revision; look++) {
    if (look > looksMax) return { kind: 'behind', revision, last: lastRevision(chain) }
    await pause()
    chain = await readChain(store)
  }
  const history = lastFile(chain)?.begin.history ?? ''
  const moment = momentAt(chain, { history, revision })
  if (moment === undefined) return { kind: 'behind', revision, last: lastRevision(chain) }
  const made = await hashAt(store, moment, Number(compact_revision))
  if (made !== hash) {
    const problem = `the cluster has hash ${hash} at revision ${revision}, the backup ${made}`
    return { kind: 'different', revision, problem }
  }
  const proof: Proof = { time, history, revision, snapshot: moment.snapshot.file }
  await writeProof(store, proof)
  return { kind: 'same', revision }
}

const lastRevision = (chain: Chain): number => lastFile(chain)?.last ?? 0

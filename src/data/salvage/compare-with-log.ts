// This module finds out whether the last commit of a database, from which etcd starts, has the
// records that its WAL implies. It recovers that commit as a salvage does, up to the commit's
// consistent index, and reports every difference. It writes no file.
//
// A salvage gives up whatever it cannot verify. Here, a revision counts as wrong only on positive
// evidence, because a healthy member must pass.
import path from 'node:path'
import type { Files } from '../../platform/files/files.js'
import type { Random } from '../../platform/random.js'
import { proposerIdentity } from '../../storage/apply/request.js'
import { type Candidate, compareLastCommits } from './candidates.js'
import { compareRecords } from './database/compare-records.js'
import type { KeyLeaf } from './database/key-leaf.js'
import { readKeyTree } from './database/key-tree.js'
import { type KeyRecord, storeBytesMax, viewOf } from './database/leaf-store.js'
import { MemoryScratch, scratchIsFull } from './database/scratch.js'
import type { Evidence, Recovery } from './evidence.js'
import { gapRanges, recoverFromCommit } from './from-commit.js'
import { replayWholeLog } from './from-log.js'
import { gatherEvidence } from './gather-evidence.js'
import { logStartsEmpty } from './log/log-end.js'
import {
  clipRanges,
  containsRevision,
  type DamagedValue,
  mergeRanges,
  type RevisionRange,
} from './report.js'
import { findFirstLogged } from './verification/anchors.js'
import { findCutEnd } from './verification/cut-end.js'
import { hasFallibleRead } from './verification/outcomes.js'
import { type Divergence, verifyWrites } from './verification/verify-writes.js'

export interface RecordComparison {
  /** The revisions whose records are missing, or contradict the WAL or another copy. */
  readonly wrong: readonly RevisionRange[]
  /** The first few wrong records. */
  readonly examples: readonly DamagedValue[]
  /** The first revision from which on the records are not those that the logged requests write. */
  readonly divergence: Divergence | undefined
  /** The revisions that show a sign of damage, which a healthy member can show too. */
  readonly doubtful: readonly RevisionRange[]
  /** The revision from which on the WAL has the values, or undefined if it has none of them. */
  readonly loggedFrom: number | undefined
  /** The revision from which on no write is missing, or undefined if that was not verified. */
  readonly completeFrom: number | undefined
  /** The newest revision of the database. */
  readonly revision: number
}

export interface LogComparison {
  /** The highest commit index in the WAL, including the records that follow damage. */
  readonly commitIndex: number
  /** Undefined if the last commit is unreadable, or the database or its replay is too large. */
  readonly records: RecordComparison | undefined
}

export interface ComparisonDeps {
  readonly files: Files
  readonly random: Random
  /** The memory for replayed records. */
  readonly scratchBytes?: number
}

/** A healthy member needs only the few records that follow its last unique put. */
const defaultScratchBytes = 128 * 1024 * 1024

/**
 * A replay of the whole log also verifies the compacted revisions. It stores each record up to
 * twice, so it is tried only if the log takes at most this share of the scratch.
 */
const wholeLogShareMax = 1 / 4

const examplesMax = 3

export async function compareWithLog(
  { file, walDir }: { file: string; walDir: string },
  { files, random, scratchBytes = defaultScratchBytes }: ComparisonDeps,
): Promise<LogComparison> {
  await using database = await files.open(file, 'read')
  if ((await database.size()) > storeBytesMax / 2) return { commitIndex: 0, records: undefined }
  const scratch = new MemoryScratch(scratchBytes)
  let commitIndex = 0
  try {
    const gathered = await gatherEvidence({ database, walDir }, { files, random, scratch })
    const { survey, commits } = gathered
    commitIndex = survey.commitIndex
    const candidates: Candidate[] = []
    for (const commit of commits.filter(({ base }) => base !== 'pages'))
      candidates.push({ commit, tree: await readKeyTree(commit, gathered) })
    const [last] = candidates
    if (last?.commit.base !== 'lastCommit') return { commitIndex, records: undefined }
    await compareLastCommits(candidates, gathered)
    const evidence = {
      ...gathered,
      endIndex: last.commit.consistentIndex,
      startsEmpty: await logStartsEmpty(survey, path.dirname(file), files),
    }
    const replaysAll = survey.log.sizeBytes <= scratchBytes * wholeLogShareMax
    return { commitIndex, records: await compareCommit(last, evidence, { replaysAll }) }
  } catch (error) {
    if (error === scratchIsFull) return { commitIndex, records: undefined }
    throw error
  }
}

/** The differences that have been found so far. */
class Differences {
  readonly wrong: RevisionRange[] = []
  readonly doubtful: RevisionRange[] = []
  readonly examples: DamagedValue[] = []

  addRecord(record: KeyRecord): void {
    this.wrong.push({ from: record.main, to: record.main })
    this.addExample({ key: Buffer.from(viewOf(record).key), revision: record.main })
  }

  addExample(example: DamagedValue): void {
    const isListed = this.examples.some(({ revision }) => revision === example.revision)
    if (!isListed && this.examples.length < examplesMax) this.examples.push(example)
  }
}

async function compareCommit(
  last: Candidate,
  evidence: Evidence,
  { replaysAll }: { replaysAll: boolean },
): Promise<RecordComparison> {
  const { commit, tree } = last
  const { survey, startsEmpty, endIndex } = evidence
  const revision = Math.max(tree.leaves.at(-1)?.lastMain ?? 1, commit.compactRevision)
  const found = new Differences()
  const result = (
    verified: Partial<Pick<RecordComparison, 'loggedFrom' | 'completeFrom' | 'divergence'>>,
  ): RecordComparison => ({
    wrong: mergeRanges(found.wrong),
    examples: found.examples,
    divergence: verified.divergence,
    doubtful: mergeRanges(found.doubtful),
    loggedFrom: verified.loggedFrom,
    completeFrom: verified.completeFrom,
    revision,
  })
  if (tree.gaps.length > 0) {
    for (const range of gapRanges(tree)) found.wrong.push(range)
    return result({})
  }

  const canReplayAll =
    replaysAll && startsEmpty && survey.log.covers({ after: 0, through: endIndex })
  const replayed = canReplayAll ? await replayWholeLog(tree.leaves, evidence) : undefined
  if (replayed && 'revision' in replayed && replayed.revision === revision) {
    await addChangedRecords(found, { stored: tree.leaves, recovery: replayed, from: 1 }, evidence)
    await addMissingRecords(found, { last, replayed }, evidence)
    return result({ loggedFrom: 1, completeFrom: 1 })
  }

  const recovery = await recoverFromCommit(last, evidence)
  const loggedFrom = await findFirstLogged(tree.leaves, recovery.loggedFrom, evidence)
  const logged = { from: loggedFrom ?? revision + 1, to: revision }
  await addChangedRecords(found, { stored: tree.leaves, recovery, from: logged.from }, evidence)
  const contradicted = mergeRanges([
    ...clipRanges(recovery.contradicted, logged),
    ...[...evidence.scan.suspects.tornRevisions, recovery.misfit ?? []]
      .flat()
      .map((main) => ({ from: main, to: main })),
  ])
  for (const range of contradicted) found.wrong.push(range)
  for (const damaged of recovery.damagedValues) {
    if (containsRevision(contradicted, damaged.revision)) found.addExample(damaged)
  }
  for (const range of await findCutEnd(tree, revision, evidence)) found.wrong.push(range)
  if (found.wrong.length > 0) return result({ loggedFrom })

  const writes = await verifyWrites(last, evidence, { loggedFrom, lastRevision: revision })
  const unverified = { from: 2, to: (writes.completeFrom ?? revision + 1) - 1 }
  for (const range of clipRanges(recovery.losses.revisions, unverified)) found.doubtful.push(range)
  if (writes.divergence !== undefined || replayed === undefined)
    return result({ loggedFrom, ...writes })
  // The replay of the whole log differs in revisions that have been compacted since.
  const differsAt =
    'differsAt' in replayed ? replayed.differsAt : Math.min(replayed.revision, revision) + 1
  const isCertain = !(await mayReplayDifferently(evidence))
  let mayBeSkippedRead = false
  for await (const requests of survey.log.requests({ after: 0, through: endIndex }))
    mayBeSkippedRead ||= requests.some(({ request }) => hasFallibleRead(request))
  const divergence = { revision: differsAt, isCertain, mayBeSkippedRead }
  return result({ loggedFrom, ...writes, divergence })
}

/** Adds the stored records from revision `from` on that the recovery has replaced. */
async function addChangedRecords(
  found: Differences,
  { stored, recovery, from }: { stored: readonly KeyLeaf[]; recovery: Recovery; from: number },
  { store }: Evidence,
): Promise<void> {
  const kept = new Set(recovery.leaves)
  const replaced = stored.filter((leaf) => !kept.has(leaf))
  await compareRecords({ stored: replaced, others: recovery.leaves }, store, (record, other) => {
    if (other !== undefined && other.main >= from && !other.value.equals(record.value))
      found.addRecord(other)
    return true
  })
}

/** Adds the values that a compaction has to keep, but that the database lacks. */
async function addMissingRecords(
  found: Differences,
  { last: { commit, tree }, replayed }: { last: Candidate; replayed: Recovery },
  { store, rules }: Evidence,
): Promise<void> {
  // etcd 3.4 stores a compaction without its index, and a disputed replay is not compacted.
  if (commit.compactRevision !== replayed.compactRevision || rules.hasDispute) return
  const old = await store.slice(replayed.leaves, { from: 0, to: commit.compactRevision - 1 })
  await compareRecords({ stored: old, others: tree.leaves }, store, (record, other) => {
    if (other === undefined) found.addRecord(record)
    return true
  })
}

/**
 * Returns whether a healthy member can have applied some request differently than the replay. Patch
 * releases disagree about permissions and alarms. etcd 3.4 also stores changes of these without
 * their index, so after a restart it can decide differently about a request next to such a change.
 */
async function mayReplayDifferently({ survey, rules }: Evidence): Promise<boolean> {
  for (const { kind, index } of survey.events) {
    const request = kind === 'auth' ? await survey.log.requestAt(index) : undefined
    if (kind === 'alarm' || (request && proposerIdentity(request))) return true
  }
  return rules.hasDispute
}

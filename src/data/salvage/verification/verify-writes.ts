// This module verifies that the records of a database are exactly what the logged requests write,
// one revision after the other. It finds a lost or an additional write, which a comparison of the
// values cannot. Each chunk of the log is applied to the database's own earlier records, so nothing
// is stored, and the log can have any size.
//
// The verification starts at an anchor (see replay/alignment.ts) that is not below the compaction
// revision, because the keys at an older revision are unknown.
import type { InternalRaftRequest } from '../../../protocol/etcd/gen/raft_internal.js'
import type { AppliedState } from '../../../storage/apply/state.js'
import { endText, keyText } from '../../../storage/mvcc/range.js'
import { canChangeKeys, visitOperations } from '../../snapshot/wal/operations.js'
import { type LoggedRequest, loadKeys } from '../../snapshot/wal/replay.js'
import type { Candidate } from '../candidates.js'
import { type KeyRecord, viewOf } from '../database/leaf-store.js'
import { RecordCursor } from '../database/record-cursor.js'
import type { Evidence } from '../evidence.js'
import { createCandidates, findDependencies } from '../replay/key-candidates.js'
import { LiveKeys } from '../replay/live-keys.js'
import { readDependencies } from '../replay/replay.js'
import { readSettings } from '../settings/stored-settings.js'
import { confirms, findEntry } from './anchors.js'
import { hasFallibleRead, type OutcomeDeps, Outcomes } from './outcomes.js'

export interface Divergence {
  /** The first revision whose records are not those of the log. */
  readonly revision: number
  /** It is false if a permission or an alarm can explain the difference. */
  readonly isCertain: boolean
  /** Whether the member may have applied a transaction although one of its reads fails. */
  readonly mayBeSkippedRead: boolean
}

export interface WriteVerification {
  /** No write after this revision is missing. It is undefined if nothing could be verified. */
  readonly completeFrom: number | undefined
  readonly divergence?: Divergence
}

interface Start {
  readonly revision: number
  readonly index: number
}

interface StoredRevisions {
  /** The revision of the first anchor. */
  readonly loggedFrom: number | undefined
  readonly lastRevision: number
  /** Whether the records include some that entries after `endIndex` have written. */
  readonly hasLaterRecords?: boolean
}

interface VerifierDeps extends OutcomeDeps, StoredRevisions {
  readonly cursor: RecordCursor
  readonly keys: LiveKeys
}

/** An anchor can be false, so a difference counts only after this many confirmed writes. */
const confirmationsMin = 2

/** Each start decodes a chunk of the log again, so this limits the time. */
const startsMax = 200

export async function verifyWrites(
  { commit, tree }: Candidate,
  evidence: Evidence,
  revisions: StoredRevisions,
): Promise<WriteVerification> {
  const { loggedFrom, lastRevision } = revisions
  const { store, survey, startsEmpty, endIndex } = evidence
  const range = { after: survey.log.contiguousAfter(endIndex), through: endIndex }
  const isLogComplete = startsEmpty && range.after === 0
  const cursor = new RecordCursor(tree.leaves, store)
  const findStart = async (from: number): Promise<Start | undefined> => {
    for (let revision = from; revision <= lastRevision; revision++) {
      const index = findEntry(await cursor.read(revision), evidence) ?? 0
      if (index > range.after && index <= range.through) return { revision, index }
    }
    return undefined
  }
  let start =
    isLogComplete && commit.compactRevision <= 1
      ? { revision: 1, index: 0 }
      : await findStart(Math.max(loggedFrom ?? Number.POSITIVE_INFINITY, commit.compactRevision))
  if (start === undefined) return { completeFrom: undefined }

  const keys = new LiveKeys({
    store,
    candidates: await createCandidates(survey.log, [range]),
    compactRevision: Number.POSITIVE_INFINITY,
    isKnownLease: () => true,
  })
  const stored = await readSettings(commit, evidence)
  const deps = { evidence, commit, stored, isLogComplete, cursor, keys, ...revisions }
  const verifier = new Verifier(deps)
  for (let count = 0; start !== undefined && count < startsMax; count++) {
    const result = await verifier.run(start)
    if (result !== undefined) return result
    start = await findStart(verifier.revision + 1)
  }
  return { completeFrom: undefined }
}

/** What one run has found so far. */
interface Progress {
  completeFrom: number
  confirmations: number
  /** Whether the outcome of a request since the last anchor was inferred, and may be wrong. */
  hasGuess: boolean
  /** Whether the member can have applied a request since the last anchor in another way. */
  hasDispute: boolean
  mayBeSkippedRead: boolean
}

class Verifier {
  readonly #deps: VerifierDeps
  #revision = 1
  /** `#deps.keys` has the records up to this revision. */
  #keysRevision = 0

  constructor(deps: VerifierDeps) {
    this.#deps = deps
  }

  /** The last revision that agrees with the log. */
  get revision(): number {
    return this.#revision
  }

  /** Returns undefined at a difference that a false anchor or a wrong guess can have caused. */
  async run(start: Start): Promise<WriteVerification | undefined> {
    const { evidence, cursor, isLogComplete, lastRevision, hasLaterRecords } = this.#deps
    const first = await evidence.survey.log.requestAt(start.index)
    const isConfirmed = first !== undefined && confirms(first, await cursor.read(start.revision))
    const progress: Progress = {
      completeFrom: start.revision,
      confirmations: isLogComplete ? confirmationsMin : Number(isConfirmed),
      hasGuess: false,
      hasDispute: false,
      mayBeSkippedRead: false,
    }
    this.#revision = start.revision
    const agrees =
      (await this.#applyEntries(start, progress)) &&
      (hasLaterRecords || this.#revision === lastRevision)
    const { completeFrom, confirmations, hasGuess, hasDispute, mayBeSkippedRead } = progress
    if (agrees) return { completeFrom }
    if (hasGuess || confirmations < confirmationsMin) return undefined
    const divergence = { revision: this.#revision + 1, isCertain: !hasDispute, mayBeSkippedRead }
    return { completeFrom, divergence }
  }

  /** Returns false at the first entry that writes other records than the database has. */
  async #applyEntries(start: Start, progress: Progress): Promise<boolean> {
    const { evidence, cursor, keys } = this.#deps
    const { store, survey, endIndex } = evidence
    const outcomes = await Outcomes.after(start.index, this.#deps)
    const { state } = outcomes
    const loadedLeases = new Set<bigint>()
    let compactRevision = this.#compactRevisionAt(start)
    for await (const requests of survey.log.requests({ after: start.index, through: endIndex })) {
      const added = { from: this.#keysRevision + 1, to: this.#revision }
      await keys.add(cursor.leavesOf(added.from, added.to), added)
      this.#keysRevision = this.#revision
      outcomes.assumeLeases(findDependencies(requests).leases.keys())
      const records = await readDependencies(requests, { keys, store, loadedLeases })
      loadKeys(state, records, { file: 'db', lastRevision: this.#revision, compactRevision })
      for (const logged of requests) {
        if (!canChangeKeys(logged.request)) outcomes.applySetting(logged)
        else if (!(await this.#applyWrite(logged, outcomes, progress))) return false
      }
      compactRevision = state.store.compactRevision
    }
    return true
  }

  async #applyWrite(logged: LoggedRequest, outcomes: Outcomes, progress: Progress) {
    const { evidence, cursor } = this.#deps
    const { request, index } = logged
    const { state } = outcomes
    const stored = await cursor.read(this.#revision + 1)
    const writer = findEntry(stored, evidence)
    const mayBeWriter = (): boolean =>
      writer === undefined ? canWrite(request, stored[0], state) : writer === index
    if (outcomes.isKnown(logged)) {
      const couldWrite = request.lease_revoke !== undefined && mayBeWriter()
      const outcome = outcomes.applyWrite(logged)
      if (outcome === 'disputed' || (outcome === 'rejected' && (couldWrite || mayBeWriter())))
        progress.hasDispute = true
      if (hasFallibleRead(request) && mayBeWriter()) progress.mayBeSkippedRead = true
    } else {
      const isAccepted = mayBeWriter()
      if (isAccepted) progress.hasGuess = true
      else if (!isEmptyRevocation(request, state)) progress.completeFrom = this.#revision + 1
      outcomes.followDatabase(logged, { isAccepted })
    }
    if (state.store.revision === this.#revision) return true
    const written = [...state.store.records(this.#revision + 1)]
    const isSame = ({ tombstone, value }: KeyRecord, position: number): boolean =>
      written[position]?.tombstone === tombstone && value.equals(written[position].encoded)
    if (written.length !== stored.length || !stored.every(isSame)) return false
    this.#revision++
    if (confirms(request, stored)) progress.confirmations++
    if (writer === index)
      Object.assign(progress, { hasGuess: false, hasDispute: false, mayBeSkippedRead: false })
    return true
  }

  /** With a purged log, a read of a revision that may be compacted has no known outcome. */
  #compactRevisionAt({ revision, index }: Start): number {
    const { evidence, commit, isLogComplete } = this.#deps
    let newest = 0
    for (const event of isLogComplete ? evidence.survey.events : []) {
      if (event.kind !== 'compaction' || event.index > index) continue
      if (event.revision <= Math.min(revision, commit.compactRevision))
        newest = Math.max(newest, event.revision)
    }
    return newest
  }
}

const keysOfLease = (id: string, { lessor }: AppliedState): readonly Buffer[] =>
  lessor.timeToLive(BigInt(id))?.keys ?? []

const isEmptyRevocation = ({ lease_revoke: revoke }: InternalRaftRequest, state: AppliedState) =>
  revoke !== undefined && keysOfLease(revoke.ID, state).length === 0

/** Returns whether some branch of the request can write the record. */
function canWrite(
  request: InternalRaftRequest,
  record: KeyRecord | undefined,
  state: AppliedState,
): boolean {
  if (record === undefined) return false
  const { key, value } = viewOf(record)
  if (request.lease_revoke)
    return (
      record.tombstone && keysOfLease(request.lease_revoke.ID, state).some((it) => key.equals(it))
    )
  let isFound = false
  visitOperations(request, {
    onPut(put) {
      isFound ||=
        !record.tombstone && put.key.equals(key) && (put.ignore_value || put.value.equals(value))
    },
    onDelete({ key: start, range_end: end }) {
      const text = keyText(key)
      const isInRange =
        end.length === 0 ? start.equals(key) : text >= keyText(start) && text < endText(end)
      isFound ||= record.tombstone && isInRange
    },
  })
  return isFound
}

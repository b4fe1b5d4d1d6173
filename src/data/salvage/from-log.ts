// This module recovers a member by replaying its log from the first entry. The log has checksums,
// so the result depends on no page of the database.

import { compareRecords } from './database/compare-records.js'
import type { KeyLeaf } from './database/key-leaf.js'
import {
  type KeyRecord,
  type LeafStore,
  locationOf,
  recordAt,
  viewOf,
} from './database/leaf-store.js'
import type { Evidence, Recovery } from './evidence.js'
import { disputeNotice } from './replay/apply-rules.js'
import { createCandidates, KeyCandidates } from './replay/key-candidates.js'
import { LiveKeys } from './replay/live-keys.js'
import { Replay } from './replay/replay.js'
import { emptySettings } from './settings/settings.js'
import { withResetPasswords } from './settings/stored-auth.js'

/**
 * Returns undefined if the `stored` records contradict the replay. The log then belongs to another
 * database, or the member has applied a request differently.
 */
export async function recoverFromLog(
  stored: readonly KeyLeaf[],
  evidence: Evidence,
): Promise<Recovery | undefined> {
  const result = await replayWholeLog(stored, evidence)
  return 'differsAt' in result ? undefined : result
}

/** Like `recoverFromLog`, but returns the first revision that contradicts the replay. */
export async function replayWholeLog(
  stored: readonly KeyLeaf[],
  evidence: Evidence,
): Promise<Recovery | { readonly differsAt: number }> {
  const { store, survey, endIndex, random, rules } = evidence
  const { log } = survey
  const range = { after: 0, through: Math.min(endIndex, log.contiguousThrough(0)) }
  const keys = createKeys(store, await createCandidates(log, [range]))
  const replay = new Replay(
    keys,
    { revision: 1, compactRevision: 0 },
    { log, store, random, rules },
  )
  const settings = await replay.run(range, emptySettings)
  const { revision, compactRevision } = replay
  const differsAt = await findContradiction(stored, replay, store)
  if (differsAt !== undefined) return { differsAt }
  const disputed = replay.disputedAfter(
    stored.findLast((it) => it.firstMain <= revision)?.lastMain ?? 1,
  )
  const isDisputed = disputed !== undefined
  return {
    base: 'emptyStore',
    keyCount: keys.count(),
    leaves: isDisputed ? replay.leaves : await compact(replay, store),
    revision,
    compactRevision,
    appliedIndex: range.through,
    settings: { ...settings, auth: await withResetPasswords(settings.auth, evidence) },
    replayedEntryCount: replay.entryCount,
    losses: {
      revisions: isDisputed ? [disputed] : [],
      auth: replay.hasAuthDispute,
      leases: isDisputed,
    },
    isConfirmed: true,
    damagedValues: [],
    missingLeases: [],
    notices: isDisputed || replay.hasAuthDispute ? [disputeNotice] : [],
  }
}

const createKeys = (store: LeafStore, candidates: KeyCandidates): LiveKeys =>
  new LiveKeys({
    store,
    candidates,
    compactRevision: Number.POSITIVE_INFINITY,
    isKnownLease: () => true,
  })

/**
 * A request that is applied differently shifts all later revisions, whereas damage affects single
 * records and keeps their size.
 */
async function findContradiction(
  stored: readonly KeyLeaf[],
  { leaves: replayed, revision }: Replay,
  store: LeafStore,
): Promise<number | undefined> {
  let differsAt: number | undefined
  await compareRecords({ stored, others: replayed }, store, (record, other) => {
    if (record.main > revision) return true
    const hasSameSize = other?.value.length === record.value.length
    const agrees = hasSameSize && (record.value.equals(other.value) || isSamePut(record, other))
    differsAt = agrees ? undefined : (differsAt ?? record.main)
    return hasSameSize
  })
  return differsAt
}

function isSamePut(a: KeyRecord, b: KeyRecord): boolean {
  const { valueFrom } = viewOf(a)
  return valueFrom > 0 && a.value.subarray(0, valueFrom).equals(b.value.subarray(0, valueFrom))
}

/** Removes the compacted records, with which the snapshot could exceed the member's quota. */
async function compact(replay: Replay, store: LeafStore): Promise<KeyLeaf[]> {
  const { leaves, compactRevision, revision } = replay
  const old = await store.slice(leaves, { from: 0, to: compactRevision })
  const keys = createKeys(store, new KeyCandidates([], []))
  await keys.add(old)
  const compacted: KeyLeaf[] = []
  for await (const batch of store.scan(old)) {
    const kept: KeyRecord[] = []
    for (const leaf of batch) {
      for (let index = 0; index < leaf.count; index++) {
        const record = recordAt(leaf, index)
        const isLive = keys.locate(viewOf(record).key) === locationOf(leaf, index)
        if (isLive || record.main === compactRevision) kept.push(record)
      }
    }
    compacted.push(...(await store.append(kept)))
  }
  return compacted.concat(await store.slice(leaves, { from: compactRevision + 1, to: revision }))
}

// This module compares a few keys of a cluster with a backup. Clusters that were started with the
// same flags have the same ID, so only their keys tell them apart. The comparison needs no root
// role, and costs a few small reads. It is a sample: clusters with equal writes pass it.

import type { Connection } from '../../../connection/connection.js'
import type { KeyValue } from '../../../protocol/etcd/gen/kv.js'
import type { RangeRequest, RangeResponse } from '../../../protocol/etcd/gen/rpc.js'
import { openEnd } from '../../../protocol/etcd/key-order.js'
import type { KeyRange } from '../../../protocol/etcd/key-range.js'
import { type Change, KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { EtcdError, isEtcdError } from '../../../protocol/etcd/rpc-errors.js'
import type { Chain } from '../../backup/chain/chain.js'
import { type History, isRestorable, segmentsOf } from '../../backup/chain/ranges.js'
import { requestTimeoutMs } from '../../backup/cluster/cluster-queries.js'
import { compareSample, isSameKeyValue, sampleSize } from '../../backup/cluster/key-comparison.js'
import { changeAt, readChangeBlocks } from '../../backup/format/records.js'
import { type Moment, momentAt, openMomentRecords } from '../../backup/read/moment.js'
import type { Store } from '../../backup/store/store.js'
import { fetchPermittedRanges } from '../sources/permitted-ranges.js'
import { RecordsSource } from '../sources/snapshot-source.js'

export interface EvidenceDeps {
  readonly store: Store
  readonly chain: Chain
  readonly connection: Pick<Connection, 'kv' | 'auth' | 'userName'>
  /** The time limit of each request. */
  readonly timeoutMs?: number | undefined
  readonly signal?: AbortSignal | undefined
}

export type KeyEvidence =
  | { readonly kind: 'same' }
  | { readonly kind: 'different'; readonly revision: number }
  /** The cluster has none of the revisions and keys any more, or the user may not read them. */
  | { readonly kind: 'none' }

/** Compares the last puts of the backup's newest history with the same revisions of the cluster. */
export async function compareLastPuts(deps: EvidenceDeps): Promise<KeyEvidence> {
  const compare = async ({ revision, pair }: Change): Promise<KeyEvidence> => {
    const response = await readIfPossible(deps, { key: pair.key, revision: String(revision) })
    if (response === undefined) return { kind: 'none' }
    return isSameKeyValue(response.kvs[0], pair)
      ? { kind: 'same' }
      : { kind: 'different', revision }
  }
  const results = await Promise.all((await readLastPuts(deps)).map(compare))
  const find = (kind: KeyEvidence['kind']) => results.findLast((result) => result.kind === kind)
  return find('different') ?? find('same') ?? { kind: 'none' }
}

async function readLastPuts({ store, chain }: EvidenceDeps): Promise<Change[]> {
  const segment = segmentsOf(chain.histories.at(-1)?.runs ?? []).findLast(
    ({ header, lastRevision }) => lastRevision > header.after,
  )
  if (segment === undefined) return []
  const puts: Change[] = []
  const range = { after: segment.lastRevision - sampleSize, baseOffset: 0 }
  for await (const block of readChangeBlocks(store, segment, range)) {
    for (let index = 0; index < block.count; index++) {
      const change = changeAt(block, index)
      // The reader reuses its buffer.
      if (!change.isDeletion && puts.length < sampleSize) puts.push(copyOf(change))
    }
  }
  return puts
}

function copyOf(change: Change): Change {
  const { bytes, from, to } = change.pair
  return { ...change, pair: new KeyValueView(Buffer.from(bytes.subarray(from, to)), 0, to - from) }
}

/** Compares the cluster's first keys with the end of the backup, even if that is compacted. */
export async function compareFirstKeys(deps: EvidenceDeps): Promise<KeyEvidence> {
  const { store, chain } = deps
  const history = chain.histories.at(-1)
  const revision = history?.ranges.findLast(isRestorable)?.to ?? 0
  const moment = momentAt(chain, { history: history?.id ?? '', revision })
  if (moment === undefined) return { kind: 'none' }
  const ranges = await findSampledRanges(deps)
  const atEnd = await readFirstKeys(deps, ranges, revision)
  if (atEnd?.length === 0 && ranges.includes(allKeys)) {
    const [count] = await withState(store, moment, (state) => state.countKeys([allKeys]))
    return count === 0 ? { kind: 'same' } : { kind: 'different', revision }
  }
  const sample = atEnd ?? (await readFirstKeys(deps, ranges, 0)) ?? []
  const kind = await compareSample(store, moment, sample)
  return kind === 'different' ? { kind, revision } : { kind }
}

/** What the keys say about the origin of a cluster that does not continue the backup. */
export type OriginEvidence =
  /** The backup has a key with the same revision and value. */
  | { readonly kind: 'sharedWrite' }
  /** The backup has a key with the same creation revision, whose values cannot be compared. */
  | { readonly kind: 'sharedKey' }
  /** The cluster has a key from before the backup's first snapshot that the backup lacks. */
  | { readonly kind: 'foreignKey' }
  | { readonly kind: 'none'; readonly cause: string }

/** Looks up the oldest of the cluster's first keys in every history of the backup. */
export async function findOriginEvidence(deps: EvidenceDeps): Promise<OriginEvidence> {
  const ranges = await findSampledRanges(deps)
  if (ranges.length === 0)
    return { kind: 'none', cause: 'the user has no read permission for any of the keys to compare' }
  const sample = (await readFirstKeys(deps, ranges, 0)) ?? []
  const oldestBy = (field: 'create_revision' | 'mod_revision') =>
    sample.toSorted((a, b) => Number(a[field]) - Number(b[field]))[0]
  const [created, written] = [oldestBy('create_revision'), oldestBy('mod_revision')]
  if (created === undefined || written === undefined) {
    return { kind: 'none', cause: 'the cluster has no key that this user can read' }
  }
  const request = { key: created.key, revision: created.create_revision }
  const firstVersion = (await readIfPossible(deps, request))?.kvs[0] ?? created
  const kinds: OriginEvidence['kind'][] = []
  for (const history of deps.chain.histories.toReversed()) {
    const kind = await compareCreation(deps, history, firstVersion)
    const isShared =
      kind === 'sharedWrite' ||
      (written.mod_revision !== firstVersion.mod_revision &&
        isSameKeyValue(written, await readStored(deps, history, written, 'mod_revision')))
    if (isShared) return { kind: 'sharedWrite' }
    kinds.push(kind)
  }
  if (kinds.includes('sharedKey')) return { kind: 'sharedKey' }
  return kinds.length > 0 && !kinds.includes('none')
    ? { kind: 'foreignKey' }
    : {
        kind: 'none',
        cause: 'the cluster has no key that is old enough to compare with the backup',
      }
}

/** The revision of a cluster's first write. No restore of any keys precedes it. */
const firstWriteRevision = 2

async function compareCreation(
  deps: EvidenceDeps,
  history: History,
  kv: KeyValue,
): Promise<OriginEvidence['kind']> {
  const [oldest] = history.coverages
  if (oldest === undefined) return 'none'
  const created = Number(kv.create_revision)
  const stored = await readStored(deps, history, kv, 'create_revision')
  if (isSameKeyValue(kv, stored)) return 'sharedWrite'
  if (stored?.createRevision === created && stored.modRevision !== Number(kv.mod_revision)) {
    return 'sharedKey'
  }
  return created <= Math.max(oldest.snapshot.revision, firstWriteRevision) ? 'foreignKey' : 'none'
}

/** Reads a key from a history at one of its revisions, or else at the next restorable one. */
async function readStored(
  { store, chain }: EvidenceDeps,
  { id, ranges }: History,
  kv: KeyValue,
  field: 'create_revision' | 'mod_revision',
): Promise<KeyValueView | undefined> {
  const revision = Number(kv[field])
  const range = ranges.filter(isRestorable).find(({ to }) => to >= revision)
  const moment = range && momentAt(chain, { history: id, revision: Math.max(range.from, revision) })
  return moment && (await withState(store, moment, (state) => state.get([kv.key])))[0]
}

const allKeys: KeyRange = { key: openEnd, range_end: openEnd }

/** Returns `allKeys` if the user may read them, and otherwise the first ranges that they may. */
async function findSampledRanges(deps: EvidenceDeps): Promise<readonly KeyRange[]> {
  // No key is read at a revision that no cluster reaches, but the permission is checked.
  const probe = { ...allKeys, revision: String(Number.MAX_SAFE_INTEGER) }
  const isPermitted = await readIfPossible(deps, probe).catch((error) => {
    if (isEtcdError(error, 'futureRevision')) return true
    throw error
  })
  if (isPermitted) return [allKeys]
  return (await fetchPermittedRanges(deps.connection, callOptionsOf(deps))).slice(0, sampleSize)
}

/** Reads at the current revision if `revision` is 0. */
async function readFirstKeys(
  deps: EvidenceDeps,
  ranges: readonly KeyRange[],
  revision: number,
): Promise<KeyValue[] | undefined> {
  const kvs: KeyValue[] = []
  for (const range of ranges) {
    const limit = String(sampleSize - kvs.length)
    const response = await readIfPossible(deps, { ...range, limit, revision: String(revision) })
    if (response === undefined) return undefined
    if (kvs.push(...response.kvs) >= sampleSize) break
  }
  return kvs
}

const callOptionsOf = ({ signal, timeoutMs = requestTimeoutMs }: EvidenceDeps) => ({
  signal,
  deadlineMs: timeoutMs,
})

async function readIfPossible(
  deps: EvidenceDeps,
  request: Partial<RangeRequest>,
): Promise<RangeResponse | undefined> {
  try {
    return await deps.connection.kv.range(request, callOptionsOf(deps))
  } catch (error) {
    if (error instanceof EtcdError && unreadableCodes.includes(error.code)) return undefined
    throw error
  }
}

const unreadableCodes = ['compacted', 'permissionDenied', 'userEmpty']

async function withState<Result>(
  store: Store,
  moment: Moment,
  read: (state: RecordsSource) => Promise<Result>,
): Promise<Result> {
  await using records = await openMomentRecords(store, moment)
  return await read(new RecordsSource(store.name, records, moment.revision))
}

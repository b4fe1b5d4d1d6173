// This module compares a few keys of a cluster with a backup. Clusters that were started with the
// same flags have the same ID, so only their keys tell them apart. The comparison needs no root
// role, and costs a few small reads. It is a sample: clusters with equal writes pass it.
import type { Connection } from '../../connection/connection.js'
import { openEnd } from '../../connection/key-range.js'
import type { KeyValue } from '../../protocol/etcd/gen/kv.js'
import type { RangeRequest, RangeResponse } from '../../protocol/etcd/gen/rpc.js'
import { type Change, KeyValueView } from '../../protocol/etcd/key-value-view.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import type { Chain } from '../backup/chain/chain.js'
import { isRestorable, segmentsOf } from '../backup/chain/ranges.js'
import { requestTimeoutMs } from '../backup/cluster/cluster-queries.js'
import { changeAt, readChangeBlocks } from '../backup/format/records.js'
import { type Moment, momentAt, openMomentRecords } from '../backup/read/moment.js'
import type { Store } from '../backup/store/store.js'
import { RecordsSource } from './snapshot-source.js'

export interface EvidenceDeps {
  readonly store: Store
  readonly chain: Chain
  readonly connection: Pick<Connection, 'kv'>
  /** The time limit of each request. */
  readonly timeoutMs?: number | undefined
  readonly signal?: AbortSignal | undefined
}

export type KeyEvidence =
  | { readonly kind: 'same' }
  | { readonly kind: 'different'; readonly revision: number }
  /** The cluster has none of the revisions and keys any more, or the user may not read them. */
  | { readonly kind: 'none' }

/** The number of keys in a sample. Their values are transferred, so it is small. */
const sampleSize = 16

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

/**
 * Compares the cluster's first keys with the end of the backup. This also works after the cluster
 * has compacted that revision, because a key that was created before it must be in the backup.
 */
export async function compareFirstKeys(deps: EvidenceDeps): Promise<KeyEvidence> {
  const { store, chain } = deps
  const history = chain.histories.at(-1)
  const revision = history?.ranges.findLast(isRestorable)?.to ?? 0
  const moment = momentAt(chain, { history: history?.id ?? '', revision })
  if (moment === undefined) return { kind: 'none' }
  const atEnd = await readFirstKeys(deps, revision)
  const sample = atEnd ?? (await readFirstKeys(deps, 0)) ?? []
  const kvs = sample.filter(({ create_revision }) => Number(create_revision) <= revision)
  if (atEnd === undefined && kvs.length === 0) return { kind: 'none' }
  const isSame = await withState(store, moment, async (state) => {
    if (kvs.length === 0) return (await state.countKeys([allKeys]))[0] === 0
    const stored = await state.get(kvs.map(({ key }) => key))
    return kvs.every((kv, index) =>
      Number(kv.mod_revision) <= revision
        ? isSameKeyValue(kv, stored[index])
        : Number(kv.create_revision) === stored[index]?.createRevision,
    )
  })
  return isSame ? { kind: 'same' } : { kind: 'different', revision }
}

/**
 * Returns whether the cluster was evidently restored from the backup: some history has the oldest
 * of the cluster's first keys, with the same revision and value.
 */
export async function isRestoredFrom(deps: EvidenceDeps): Promise<boolean> {
  const { store, chain } = deps
  const sample = (await readFirstKeys(deps, 0)) ?? []
  const [oldest] = sample.toSorted((a, b) => Number(a.mod_revision) - Number(b.mod_revision))
  if (oldest === undefined) return false
  const written = Number(oldest.mod_revision)
  for (const { id, ranges } of chain.histories.toReversed()) {
    const range = ranges.filter(isRestorable).find(({ to }) => to >= written)
    const moment =
      range && momentAt(chain, { history: id, revision: Math.max(range.from, written) })
    if (moment === undefined) continue
    const [stored] = await withState(store, moment, (state) => state.get([oldest.key]))
    if (isSameKeyValue(oldest, stored)) return true
  }
  return false
}

const allKeys = { key: openEnd, range_end: openEnd }

/** Reads at the current revision if `revision` is 0. */
async function readFirstKeys(
  deps: EvidenceDeps,
  revision: number,
): Promise<KeyValue[] | undefined> {
  const request = { ...allKeys, limit: String(sampleSize), revision: String(revision) }
  return (await readIfPossible(deps, request))?.kvs
}

async function readIfPossible(
  { connection, timeoutMs, signal }: EvidenceDeps,
  request: Partial<RangeRequest>,
): Promise<RangeResponse | undefined> {
  try {
    return await connection.kv.range(request, { signal, deadlineMs: timeoutMs ?? requestTimeoutMs })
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

const isSameKeyValue = (kv: KeyValue | undefined, stored: KeyValueView | undefined): boolean =>
  kv !== undefined &&
  stored !== undefined &&
  Number(kv.mod_revision) === stored.modRevision &&
  Number(kv.create_revision) === stored.createRevision &&
  BigInt(kv.lease) === stored.lease &&
  stored.value.equals(kv.value)

// This module serves a Range request from a snapshot file, as the server that the snapshot was
// taken from would: at any revision since the last compaction, and with any sort order, filter and
// limit. In key order, the response is streamed in chunks and needs memory for only one of them.
// Any other order has to read all keys first.

import { CompactedError } from '../../../connection/errors.js'
import type { Files } from '../../../platform/files/files.js'
import type { KeyValue } from '../../../protocol/etcd/gen/kv.js'
import { type DeepPartial, RangeRequest, RangeResponse } from '../../../protocol/etcd/gen/rpc.js'
import type { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { EtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { encodeRangeResponse } from '../../../protocol/etcd/wrap-key-values.js'
import {
  fetchLimit,
  filterSortAndLimit,
  isInKeyOrder,
  requestLimit,
  revisionFilter,
  type SortableKeyValue,
} from '../../../storage/mvcc/range-order.js'
import { damagedSnapshotMessage, SnapshotError } from '../errors.js'
import { unpackSnapshot } from '../file/compressed.js'
import { findDigestProblem } from '../file/digest.js'
import type { Interval } from './interval.js'
import { toInterval } from './interval.js'
import { KeyReader } from './key-reader.js'
import { openRecords, type Records } from './records.js'

/** The number of key-values in each chunk of a sorted response. */
const chunkLength = 1024

/**
 * Returns the whole response. Throws EtcdError as a server would, and SnapshotError or
 * CorruptionError for a damaged file.
 */
export async function snapshotRange(
  file: string,
  partialRequest: DeepPartial<RangeRequest>,
  options: { files: Files },
): Promise<RangeResponse> {
  const chunks: Buffer[] = []
  for await (const chunk of snapshotRangeChunks(file, partialRequest, options)) chunks.push(chunk)
  return RangeResponse.decode(Buffer.concat(chunks))
}

/**
 * Yields the response in chunks, each an encoded RangeResponse: first the header, then the
 * key-values, then the remaining fields. Concatenated, they form the whole response.
 */
export async function* snapshotRangeChunks(
  file: string,
  partialRequest: DeepPartial<RangeRequest>,
  options: { files: Files },
): AsyncGenerator<Buffer, void, undefined> {
  if (partialRequest.key === undefined || partialRequest.key.length === 0)
    throw new EtcdError('emptyKey')
  await using unpacked = await unpackSnapshot(file, options)
  const records = await openRecords(file, unpacked)
  try {
    // A snapshot has no checksum for each value. A list of keys works on a damaged file too.
    const hasValues = !partialRequest.keys_only && !partialRequest.count_only
    if (hasValues && (await findDigestProblem(file, unpacked)) !== undefined)
      throw new SnapshotError(damagedSnapshotMessage(file), { file })
  } catch (error) {
    await records.close()
    throw error
  }
  yield* serveRangeFromRecords(records, partialRequest)
}

/**
 * Like `snapshotRangeChunks`, for records from any storage. It closes `records` when it is done.
 */
export async function* serveRangeFromRecords(
  records: Records,
  partialRequest: DeepPartial<RangeRequest>,
): AsyncGenerator<Buffer, void, undefined> {
  const request = RangeRequest.fromPartial(partialRequest)
  try {
    const { compactRevision, lastRevision } = records
    const revision = Number(request.revision)
    if (revision > 0 && revision < compactRevision) throw new CompactedError(compactRevision)
    if (revision > lastRevision) throw new EtcdError('futureRevision')
    const reader = new KeyReader(records, revision > 0 ? revision : lastRevision)
    yield* serveRange(reader, request, lastRevision)
  } finally {
    await records.close()
  }
}

/** The keys at the revision that a request names. */
export interface RangeSource extends Pick<KeyReader, 'count'> {
  keyValues(
    interval: Interval,
    options: { withValues: boolean },
  ): AsyncIterable<readonly KeyValueView[]>
}

/** Yields the response in chunks, with `headerRevision` in its header. */
export async function* serveRange(
  reader: RangeSource,
  partialRequest: DeepPartial<RangeRequest>,
  headerRevision: number,
): AsyncGenerator<Buffer, void, undefined> {
  const request = RangeRequest.fromPartial(partialRequest)
  yield encodeResponse({ header: headerAt(headerRevision) })
  yield* isInKeyOrder(request) ? streamInKeyOrder(reader, request) : streamSorted(reader, request)
}

/** The IDs and the term are 0, because no member serves the request. */
const headerAt = (revision: number) => ({
  cluster_id: '0',
  member_id: '0',
  revision: String(revision),
  raft_term: '0',
})

const encodeResponse = (response: DeepPartial<RangeResponse>): Buffer =>
  Buffer.from(RangeResponse.encode(RangeResponse.fromPartial(response)).finish())

async function* streamInKeyOrder(reader: RangeSource, request: RangeRequest) {
  const interval = toInterval(request)
  if (request.count_only) {
    yield encodeResponse({ count: String(await reader.count(interval)) })
    return
  }
  const limit = requestLimit(request) || Number.POSITIVE_INFINITY
  const isWanted = revisionFilter(request)
  let [count, returnedCount, more] = [0, 0, false]
  for await (const batch of reader.keyValues(interval, { withValues: !request.keys_only })) {
    count += batch.length
    const matching =
      isWanted === undefined ? batch : batch.filter((view) => isWanted(revisionsOf(view)))
    const views = matching.slice(0, limit - returnedCount)
    returnedCount += views.length
    if (request.keys_only) yield encodeResponse({ kvs: views.map(toKeyValue).map(withoutValue) })
    else yield encodeRangeResponse(views)
    more = views.length < matching.length
    if (more) break
  }
  // The count covers the whole interval, whatever the limit.
  if (more) count = await reader.count(interval)
  yield encodeResponse({ more, count: String(count) })
}

const revisionsOf = ({ modRevision: main, createRevision }: KeyValueView) => ({
  main,
  createRevision,
})

async function* streamSorted(reader: RangeSource, request: RangeRequest) {
  const interval = toInterval(request)
  const fetchMax = fetchLimit(request) || Number.POSITIVE_INFINITY
  const fetched: Sortable[] = []
  for await (const batch of reader.keyValues(interval, { withValues: true })) {
    for (const view of batch.slice(0, fetchMax - fetched.length)) fetched.push(toSortable(view))
    if (fetched.length === fetchMax) break
  }
  const { items, more } = filterSortAndLimit(fetched, request)
  for (let at = 0; at < items.length; at += chunkLength) {
    const kvs = items.slice(at, at + chunkLength).map(({ kv }) => kv)
    yield encodeResponse({ kvs: request.keys_only ? kvs.map(withoutValue) : kvs })
  }
  yield encodeResponse({ more, count: String(await reader.count(interval)) })
}

interface Sortable extends SortableKeyValue {
  readonly kv: KeyValue
}

/** Copies the key and value, because a view would retain the whole buffer that it was read into. */
function toSortable(view: KeyValueView): Sortable {
  const kv = { ...toKeyValue(view), key: Buffer.from(view.key), value: Buffer.from(view.value) }
  const { modRevision: main, createRevision, version } = view
  return { kv, key: kv.key, value: kv.value, main, createRevision, version }
}

const toKeyValue = (view: KeyValueView): KeyValue => ({
  key: view.key,
  create_revision: String(view.createRevision),
  mod_revision: String(view.modRevision),
  version: String(view.version),
  value: view.value,
  lease: String(view.lease),
})

/** Removes the value, and also the lease, as etcd 3.7 does in a keys-only response. */
const withoutValue = (kv: KeyValue): KeyValue => ({ ...kv, value: Buffer.alloc(0), lease: '0' })

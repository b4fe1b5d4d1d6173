// range.ts: a Range request answered from a snapshot file, as the server that it was taken from
// would answer it: any revision from the compaction on, every order, filter and limit. In key order
// the answer comes in pieces and needs no more memory than one of them; another order has to wait
// for the last key.

import type { Files } from '../../platform/files.js'
import type { KeyValue } from '../../protocol/etcd/gen/kv.js'
import { type DeepPartial, RangeRequest, RangeResponse } from '../../protocol/etcd/gen/rpc.js'
import { type Pair, rangeOf } from '../../protocol/etcd/pair.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import {
  fetchLimit,
  isInKeyOrder,
  limitOf,
  type Orderable,
  revisionFilter,
  selected,
} from '../../storage/mvcc/range-order.js'
import type { Interval } from './interval.js'
import { KeyReader } from './key-reader.js'
import { openRecords, type Records } from './records.js'

/** Pairs in a piece of an answer that was sorted. */
const pieceLength = 1024

/** Throws EtcdError as a server would, SnapshotError or CorruptionError for a damaged file. */
export async function snapshotRange(
  file: string,
  asked: DeepPartial<RangeRequest>,
  options: { files: Files },
): Promise<RangeResponse> {
  const pieces: Buffer[] = []
  for await (const piece of snapshotRangePieces(file, asked, options)) pieces.push(piece)
  return RangeResponse.decode(Buffer.concat(pieces))
}

/**
 * The same answer piece by piece, each an undecoded RangeResponse: first the header, then pairs,
 * then the rest. One after the other they are the whole.
 */
export async function* snapshotRangePieces(
  file: string,
  asked: DeepPartial<RangeRequest>,
  options: { files: Files },
): AsyncGenerator<Buffer, void, undefined> {
  if (asked.key === undefined || asked.key.length === 0) throw new EtcdError('emptyKey')
  yield* recordsRangePieces(await openRecords(file, options), asked)
}

/** The same of records wherever they are kept. Closes them. */
export async function* recordsRangePieces(
  records: Records,
  asked: DeepPartial<RangeRequest>,
): AsyncGenerator<Buffer, void, undefined> {
  const request = RangeRequest.fromPartial(asked)
  try {
    const { compactRevision, lastRevision } = records
    const revision = Number(request.revision)
    if (revision > 0 && revision < compactRevision) throw new EtcdError('compacted')
    if (revision > lastRevision) throw new EtcdError('futureRevision')
    yield encoded({ header: headerAt(lastRevision) })
    const reader = new KeyReader(records, revision > 0 ? revision : lastRevision)
    yield* isInKeyOrder(request) ? asTheyCome(reader, request) : sorted(reader, request)
  } finally {
    await records.close()
  }
}

/** A file has no leader and no member that answers. */
const headerAt = (revision: number) => ({
  ...{ cluster_id: '0', member_id: '0', revision: String(revision), raft_term: '0' },
})

const encoded = (response: DeepPartial<RangeResponse>): Buffer =>
  Buffer.from(RangeResponse.encode(RangeResponse.fromPartial(response)).finish())

async function* asTheyCome(reader: KeyReader, request: RangeRequest) {
  const interval = intervalOf(request)
  if (request.count_only) {
    yield encoded({ count: String(await reader.count(interval)) })
    return
  }
  const limit = limitOf(request) || Number.POSITIVE_INFINITY
  const isWanted = revisionFilter(request)
  let [count, taken, more] = [0, 0, false]
  for await (const batch of reader.pairs(interval, { withValues: !request.keys_only })) {
    count += batch.length
    const wanted =
      isWanted === undefined ? batch : batch.filter((pair) => isWanted(revisionsOf(pair)))
    const pairs = wanted.slice(0, limit - taken)
    taken += pairs.length
    if (request.keys_only) yield encoded({ kvs: pairs.map(keyValue).map(withoutValue) })
    else yield rangeOf(pairs)
    more = pairs.length < wanted.length
    if (more) break
  }
  // The count is of the whole interval, whatever the limit.
  if (more) count = await reader.count(interval)
  yield encoded({ more, count: String(count) })
}

const revisionsOf = ({ modRevision: main, createRevision }: Pair) => ({ main, createRevision })

async function* sorted(reader: KeyReader, request: RangeRequest) {
  const interval = intervalOf(request)
  const lowest = fetchLimit(request) || Number.POSITIVE_INFINITY
  const fetched: Sortable[] = []
  for await (const batch of reader.pairs(interval, { withValues: true })) {
    for (const pair of batch.slice(0, lowest - fetched.length)) fetched.push(sortable(pair))
    if (fetched.length === lowest) break
  }
  const { items, more } = selected(fetched, request)
  for (let at = 0; at < items.length; at += pieceLength) {
    const kvs = items.slice(at, at + pieceLength).map(({ kv }) => kv)
    yield encoded({ kvs: request.keys_only ? kvs.map(withoutValue) : kvs })
  }
  yield encoded({ more, count: String(await reader.count(interval)) })
}

interface Sortable extends Orderable {
  readonly kv: KeyValue
}

/** A copy: a pair keeps all that was read with it. */
function sortable(pair: Pair): Sortable {
  const kv = { ...keyValue(pair), key: Buffer.from(pair.key), value: Buffer.from(pair.value) }
  const { modRevision: main, createRevision, version } = pair
  return { kv, key: kv.key, value: kv.value, main, createRevision, version }
}

const keyValue = (pair: Pair): KeyValue => ({
  key: pair.key,
  create_revision: String(pair.createRevision),
  mod_revision: String(pair.modRevision),
  version: String(pair.version),
  value: pair.value,
  lease: String(pair.lease),
})

/** Nor does it have its lease, as 3.7 answers. */
const withoutValue = (kv: KeyValue): KeyValue => ({ ...kv, value: Buffer.alloc(0), lease: '0' })

/** An end of one NUL byte stands for no end, and none for the key alone. */
function intervalOf({ key, range_end: end }: RangeRequest): Interval {
  if (end.length === 0) return { from: key, end: Buffer.concat([key, Buffer.of(0)]) }
  return { from: key, end: end.length === 1 && end[0] === 0 ? undefined : end }
}

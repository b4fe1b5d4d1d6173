// This module splits one range into chunks for RangeStream, so that neither server nor client holds
// a large response in memory at once. All chunks are read at the same revision. Merged field by
// field, they equal the response of the unary Range call.
//
// Writes continue while the chunks are being sent. The header is sent with the last chunk, but
// contains the revision that the store had when the first chunk was read. Otherwise a client that
// lists and then watches from the next revision would miss the changes in between.
import {
  RangeRequest_SortOrder as Order,
  type RangeRequest,
  RangeRequest_SortTarget as Target,
} from '../../protocol/etcd/gen/rpc.js'
import { keyAfter } from '../../protocol/etcd/key-order.js'
import { RpcError, Status } from '../../protocol/grpc/status.js'
import {
  executeRange,
  normalizeRangeEnd,
  type RangeReader,
  type RangeResult,
} from '../../storage/apply/range.js'
import type { StoredRecord } from '../../storage/mvcc/key-index.js'

const firstChunkKeys = 10

interface Chunk {
  /** `more` and `count` are set only in the last chunk. */
  result: RangeResult
  /** The revision of the store when the first chunk was read. It is set only in the last chunk. */
  headerRevision: number | undefined
}

/**
 * Yields the chunks of a range. The number of keys per chunk doubles while a chunk is smaller than
 * half of `requestBytesMax`, and halves when one is more than twice that limit.
 * @throws RpcError unimplemented for a custom sort order or a revision filter
 */
export function* rangeChunks(
  store: RangeReader & { revision: number },
  request: RangeRequest,
  requestBytesMax: number,
): Generator<Chunk, void, void> {
  checkStreamable(request)
  const countResult = executeRange(store, { ...request, count_only: true })
  const currentRevision = store.revision
  if (request.count_only) return yield { result: countResult, headerRevision: currentRevision }
  const revision = Number(request.revision) > 0 ? request.revision : String(currentRevision)
  const limit = Math.max(Number(request.limit), 0)
  let remainingKeys = limit > 0 ? Math.min(limit, countResult.count) : countResult.count
  let keysMax = firstChunkKeys
  const readNext = createItemReader(store, { ...request, revision })
  for (;;) {
    const size = Math.min(keysMax, remainingKeys)
    const items = readNext(size)
    remainingKeys -= items.length
    const isLast = remainingKeys <= 0 || items.length < size
    const more = isLast && limit > 0 && countResult.count > limit
    const result = { items, more, count: isLast ? countResult.count : 0 }
    yield { result, headerRevision: isLast ? currentRevision : undefined }
    if (isLast) return
    const bytes = items.reduce((sum, item) => sum + item.size, 0)
    if (bytes < requestBytesMax / 2) keysMax *= 2
    else if (bytes > requestBytesMax * 2) keysMax = Math.max(Math.floor(keysMax / 2), 1)
  }
}

/**
 * Returns a function that reads the next items of the range. In key order, each chunk is read only
 * when it is needed. Any other order requires reading the whole range first.
 */
function createItemReader(
  store: RangeReader,
  request: RangeRequest,
): (countMax: number) => StoredRecord[] {
  if (request.sort_target !== Target.KEY) {
    const { items } = executeRange(store, request)
    let offset = 0
    return (countMax) => {
      offset += countMax
      return items.slice(offset - countMax, offset)
    }
  }
  let { key } = request
  const end = normalizeRangeEnd(request.range_end)
  const revision = Number(request.revision)
  return (countMax) => {
    // Set `skipsCount`, because counting the remaining keys for every chunk would take quadratic
    // time.
    const limit = Math.max(countMax, 1)
    const { items } = store.range(key, end, { revision, limit, skipsCount: true })
    const last = items.at(-1)
    if (last !== undefined) key = keyAfter(last.key)
    return items
  }
}

/**
 * Rejects the requests that etcd does not stream: those with a revision filter, or with an explicit
 * sort order other than ascending by key. Like etcd, it accepts any sort target if no order is
 * given.
 */
function checkStreamable({ sort_target: target, sort_order: order, ...request }: RangeRequest) {
  const isDefaultOrder = order === Order.NONE || (order === Order.ASCEND && target === Target.KEY)
  if (!isDefaultOrder) {
    throw new RpcError(Status.unimplemented, 'RangeStream does not support custom sort orders')
  }
  const filters = [
    request.min_mod_revision,
    request.max_mod_revision,
    request.min_create_revision,
    request.max_create_revision,
  ]
  if (filters.some((revision) => revision !== '0')) {
    throw new RpcError(Status.unimplemented, 'RangeStream does not support revision filters')
  }
}

// range-stream.ts: one range in pieces, so that neither end holds a large answer at once. All
// pieces read at the revision of the first; merged field by field they are the unary answer.
//
// Writes go on while the pieces travel. The header names the revision of the first piece, not the
// newest: a client that lists and then watches from the next revision would miss what lies between.
import {
  RangeRequest_SortOrder as Order,
  type RangeRequest,
  RangeRequest_SortTarget as Target,
} from '../../protocol/etcd/gen/rpc.js'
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
  /** `more` and `count` are filled in the last chunk only. */
  result: RangeResult
  /** Revision of the store when the first chunk was read; undefined before the last chunk. */
  headerRevision: number | undefined
}

/**
 * The chunk size doubles while a chunk stays below half of `requestBytesMax`, and halves when one
 * is more than twice as large.
 * @throws RpcError unimplemented for what cannot be streamed in key order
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
  const readNext = newItemReader(store, { ...request, revision })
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
 * In the order of keys each piece is read when its turn has come. Any other order is known only
 * once everything is there.
 */
function newItemReader(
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
    // To count what is left for each piece would take the square of the time.
    const limit = Math.max(countMax, 1)
    const { items } = store.range(key, end, { revision, limit, isUncounted: true })
    const last = items.at(-1)
    if (last !== undefined) key = Buffer.concat([last.key, Buffer.alloc(1)])
    return items
  }
}

/** As etcd, which takes a target without an order, and refuses most orders. */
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

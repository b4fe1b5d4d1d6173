// This module reads `get --stream` in the order of a --sort-by word other than KEY. `tsctl server`
// streams that correctly. etcd 3.7 sorts each chunk alone and continues after the chunk's last key,
// so it repeats some keys and skips others. The range is therefore read with one request, and only
// a result that is too large for that is streamed, and checked.

import type { Connection } from '../../../connection/connect.js'
import type { CallOptions } from '../../../connection/contracts/calls.js'
import { isResponseTooLarge } from '../../../connection/failure-rules.js'
import {
  type DeepPartial,
  type RangeRequest,
  RangeResponse,
  RangeRequest_SortTarget as SortTarget,
} from '../../../protocol/etcd/gen/rpc.js'
import type { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { CommandError } from '../../command.js'
import { keyValuesOf } from '../../output/formats/raw-range-simple.js'

type Request = DeepPartial<RangeRequest>

interface SortedReadDeps {
  readonly connection: Connection
  /** The value of --max-recv-bytes, which is 0 if it is not set. */
  readonly maxRecvBytes: number
  budget(): CallOptions
}

/** Users of --stream expect a limit on its memory. This is that of a sort by a field. */
const messageBytesMax = 256 * 1024 * 1024

export async function* readSorted(deps: SortedReadDeps, request: Request): AsyncGenerator<Buffer> {
  const { connection, budget, maxRecvBytes } = deps
  const receiveMaxBytes = Math.min(maxRecvBytes > 0 ? maxRecvBytes : Infinity, messageBytesMax)
  const whole = await connection
    .rangeRaw(request, { ...budget(), receiveMaxBytes })
    .catch((error: unknown) => {
      if (!isResponseTooLarge(error)) throw error
    })
  if (whole) yield whole
  else yield* streamChecked(deps, request)
}

async function* streamChecked({ connection, budget }: SortedReadDeps, request: Request) {
  // The count at the end of etcd's stream is only the number of keys that it has sent.
  const { header, count } = await connection.kv.range({ ...request, count_only: true }, budget())
  const revision = request.revision === '0' ? (header?.revision ?? '0') : (request.revision ?? '0')
  const target = request.sort_target
  // The order of values can be checked only if they are sent.
  const dropsValues = request.keys_only === true && target === SortTarget.VALUE
  const sent = { ...request, revision, ...(dropsValues && { keys_only: false }) }
  // The user has chosen --max-recv-bytes for chunks without values.
  const limit = dropsValues && { receiveMaxBytes: messageBytesMax }
  let greatest: KeyValueView | undefined
  let keyCount = 0
  for await (const chunk of connection.rangeStream(sent, { ...budget(), ...limit })) {
    const kvs = [...keyValuesOf(chunk)]
    greatest = checkOrder(kvs, greatest, target)
    keyCount += kvs.length
    yield dropsValues ? withoutValues(chunk) : chunk
  }
  if (keyCount !== Number(count)) throw wrongOrderError()
}

/**
 * Throws unless a chunk is sorted, and follows `earlier`, the greatest key so far. Returns the new
 * greatest key. Keys that tie may have any order within a chunk. Across chunks their names must
 * ascend, so that no key can repeat.
 */
function checkOrder(
  kvs: readonly KeyValueView[],
  earlier: KeyValueView | undefined,
  target: Request['sort_target'],
): KeyValueView | undefined {
  const follows = (a: KeyValueView, b: KeyValueView | undefined): boolean =>
    b === undefined || (compareBy(target, a, b) || a.key.compare(b.key)) > 0
  let greatest = earlier
  for (const kv of kvs) {
    if (!follows(kv, earlier) || compareBy(target, kv, greatest ?? kv) < 0) throw wrongOrderError()
    if (follows(kv, greatest)) greatest = kv
  }
  return greatest
}

function compareBy(target: Request['sort_target'], a: KeyValueView, b: KeyValueView): number {
  if (target === SortTarget.VALUE) return a.value.compare(b.value)
  if (target === SortTarget.VERSION) return a.version - b.version
  const field = target === SortTarget.CREATE ? 'exactCreateRevision' : 'exactModRevision'
  return Number(a[field] > b[field]) - Number(a[field] < b[field])
}

const wrongOrderError = (): CommandError =>
  new CommandError('the server has streamed the keys out of order, or has skipped some', {
    hint: 'etcd cannot sort a stream; remove --stream and any --max-recv-bytes, or --sort-by',
  })

function withoutValues(chunk: Buffer): Buffer {
  const response = RangeResponse.decode(chunk)
  const kvs = response.kvs.map((kv) => ({ ...kv, value: Buffer.alloc(0) }))
  return Buffer.from(RangeResponse.encode({ ...response, kvs }).finish())
}

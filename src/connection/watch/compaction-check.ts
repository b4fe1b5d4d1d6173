// This module finds out with reads whether the history after a revision has been compacted. It is
// needed for servers with the bug `hidesCompaction`, whose watches do not always report that.

import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import type { CallOptions, Calls } from '../calls.js'
import { encodeRangeRequest } from '../codecs/kv.js'
import { CompactedError } from '../errors.js'
import { isCanceledByCaller, isTransientFailure } from '../failure-rules.js'

/**
 * Throws a CompactedError if `revision` can no longer be read. `key` is any key that the user may
 * read.
 */
export async function throwIfCompacted(
  calls: Pick<Calls, 'unary'>,
  { key, revision }: { key: Buffer; revision: bigint },
  options: CallOptions,
): Promise<void> {
  const isCompacted = async (at: bigint): Promise<boolean> => {
    const range = { key: key.length > 0 ? key : Buffer.of(0), revision: String(at) }
    const request = encodeRangeRequest({ ...range, count_only: true, serializable: true })
    try {
      await calls.unary('/etcdserverpb.KV/Range', request, 'read', options)
      return false
    } catch (error) {
      if (isTransientFailure(error) || isCanceledByCaller(error)) throw error
      return error instanceof EtcdError && error.code === 'compacted'
    }
  }
  if (revision < 1n || !(await isCompacted(revision))) return
  // The error of a read does not name the compaction revision, so it is found by bisection. A read
  // of a future revision counts as not compacted.
  let compacted = revision
  let kept = revision + 1n
  while (await isCompacted(kept)) {
    compacted = kept
    kept += 15n * (kept - revision)
  }
  while (kept - compacted > 1n) {
    const middle = (compacted + kept) / 2n
    if (await isCompacted(middle)) compacted = middle
    else kept = middle
  }
  throw new CompactedError(Number(kept))
}

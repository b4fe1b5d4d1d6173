// This module finds out with reads whether the history after a revision has been compacted. It is
// needed for servers with the bug `hidesCompaction`, whose watches do not always report that.

import { EtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { RpcError, Status } from '../../../protocol/grpc/status.js'
import { encodeRangeRequest } from '../../codecs/kv.js'
import type { CallOptions, Calls } from '../../contracts/calls.js'
import { CompactedError } from '../../errors.js'

interface CompactionQuery {
  /** Any key that the user may read. */
  readonly key: Buffer
  readonly revision: bigint
  /** The revision of an earlier compaction, if one is known, which saves reads. */
  readonly knownCompactRevision?: bigint | undefined
}

/**
 * Throws a CompactedError if `revision` can no longer be read, and the error of a read if that
 * leaves the question open.
 */
export async function throwIfCompacted(
  calls: Pick<Calls, 'unary'>,
  { key, revision, knownCompactRevision = 0n }: CompactionQuery,
  options: CallOptions,
): Promise<void> {
  const isCompacted = async (at: bigint): Promise<boolean> => {
    const range = { key: key.length > 0 ? key : Buffer.of(0), revision: String(at) }
    // The read is linearizable, because a member that lags, or the cache of a proxy, may not know
    // the compaction yet.
    const request = encodeRangeRequest({ ...range, count_only: true })
    try {
      await calls.unary('/etcdserverpb.KV/Range', request, 'read', options)
      return false
    } catch (error) {
      const code = error instanceof EtcdError ? error.code : undefined
      if (code === 'compacted') return true
      // A server that does not implement the read is not etcd, and does not have its bug.
      const isUnimplemented = error instanceof RpcError && error.code === Status.unimplemented
      if (code === 'futureRevision' || isUnimplemented) return false
      throw error
    }
  }
  const isKnown = revision < knownCompactRevision
  if (revision < 1n || !(isKnown || (await isCompacted(revision)))) return
  // The error of a read does not name the compaction revision, so it is found by bisection. A read
  // of a future revision counts as not compacted.
  let compacted = isKnown ? knownCompactRevision - 1n : revision
  let kept = compacted + 1n
  for (let step = 16n; await isCompacted(kept); step *= 16n) {
    compacted = kept
    kept += step
  }
  while (kept - compacted > 1n) {
    const middle = (compacted + kept) / 2n
    if (await isCompacted(middle)) compacted = middle
    else kept = middle
  }
  throw new CompactedError(Number(kept))
}

// This module lists the logged requests that can write a revision, in the form in which
// infer-outcomes.ts needs them: with their keys and conditions, but without values.
import type { InternalRaftRequest } from '../../../protocol/etcd/gen/raft_internal.js'
import {
  Compare_CompareResult as CompareResult,
  Compare_CompareTarget as CompareTarget,
  type RequestOp,
  type TxnRequest,
} from '../../../protocol/etcd/gen/rpc.js'
import { endText, keyText } from '../../../storage/mvcc/range.js'
import { startRevisionMax } from '../../snapshot/member/start-revision.js'
import { visitOperations } from '../../snapshot/wal/operations.js'
import type { IndexRange, MemberLog } from '../log/member-log.js'

export interface LoggedWrite {
  readonly index: number
  /** The single keys that any branch of the request puts or deletes. */
  readonly changes: readonly KeyChange[]
  /** The ranges that any branch of the request deletes. */
  readonly ranges: readonly { start: string; end: string }[]
  readonly revokedLease: string | undefined
  /**
   * `always` is for plain puts. A number is for a request that makes its only change if that key
   * has this mod revision, which is 0 for a key that does not exist.
   */
  readonly condition: 'always' | 'unknown' | number
}

export interface KeyChange {
  readonly key: string
  readonly isDeletion: boolean
  readonly lease: string
}

export async function listWrites(log: MemberLog, range: IndexRange): Promise<LoggedWrite[]> {
  const writes: LoggedWrite[] = []
  for await (const requests of log.requests(range)) {
    for (const { request, index } of requests) {
      const write = describeWrite(request, index)
      if (write !== undefined) writes.push(write)
    }
  }
  return writes
}

/** Returns undefined for a request that cannot change a key. */
export function describeWrite(
  request: InternalRaftRequest,
  index: number,
): LoggedWrite | undefined {
  const changes: KeyChange[] = []
  const ranges: { start: string; end: string }[] = []
  visitOperations(request, {
    onPut: ({ key, lease }) => changes.push({ key: keyText(key), isDeletion: false, lease }),
    onDelete({ key, range_end: end }) {
      if (end.length > 0) ranges.push({ start: keyText(key), end: endText(end) })
      else changes.push({ key: keyText(key), isDeletion: true, lease: '0' })
    },
  })
  const revokedLease = request.lease_revoke?.ID
  const [change] = changes
  if (change === undefined && ranges.length === 0 && revokedLease === undefined) return undefined
  const { put, txn } = request
  let condition: LoggedWrite['condition'] = 'unknown'
  if (put?.lease === '0' && !put.ignore_value && !put.ignore_lease) condition = 'always'
  else if (txn && change && changes.length === 1 && ranges.length === 0)
    condition = findExpectedRevision(txn, change) ?? 'unknown'
  return { index, changes, ranges, revokedLease, condition }
}

function findExpectedRevision(
  { compare: comparisons, success }: TxnRequest,
  change: KeyChange,
): number | undefined {
  const [compare] = comparisons
  const isChange = (it: RequestOp): boolean => !!(it.request_put ?? it.request_delete_range)
  if (compare === undefined || comparisons.length > 1 || !success.some(isChange)) return undefined
  if (compare.result !== CompareResult.EQUAL || compare.range_end.length > 0) return undefined
  if (keyText(compare.key) !== change.key) return undefined
  const revision = Number(compare.mod_revision ?? 0)
  if (compare.target === CompareTarget.MOD && revision > 0)
    return revision <= startRevisionMax ? revision : undefined
  const operands: Partial<Record<CompareTarget, string | undefined>> = {
    [CompareTarget.MOD]: compare.mod_revision ?? '0',
    [CompareTarget.CREATE]: compare.create_revision ?? '0',
    [CompareTarget.VERSION]: compare.version ?? '0',
  }
  return operands[compare.target] === '0' && !change.isDeletion ? 0 : undefined
}

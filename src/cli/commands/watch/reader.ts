// This module decides when a watch may end because the reader of its pipe has gone. That end is a
// success, so it must not forestall a failure that the watch would report without a write.

import type { WatchResponse } from '../../../protocol/etcd/gen/rpc.js'
import type { CommandContext } from '../../framework/command.js'

/**
 * Returns whether a response shows that the server runs the watch. If `startRevision` is in the
 * past, the `created` response does not, because the server reports a compaction after it.
 */
export function confirmsWatch(response: WatchResponse, startRevision: bigint): boolean {
  if (response.canceled) return false
  if (!response.created || startRevision === 0n) return true
  return startRevision > BigInt(response.header?.revision ?? startRevision)
}

/** Lets a confirmed watch end with its reader, unless --strict may still refuse it. */
export function observeReader(ctx: CommandContext, { hasEvents }: { hasEvents: boolean }): void {
  const { conditions, columns } = ctx.out.plan
  // --strict checks the key of a watch without events, and the fields of --where and --columns.
  const hasPendingChecks = !hasEvents || conditions.length > 0 || columns.length > 0
  if (!(hasPendingChecks && ctx.wouldRefuse())) ctx.out.observeReader()
}

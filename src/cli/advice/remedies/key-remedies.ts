// This module fits the remedies for errors about revisions and leases to the failed command.

import { CompactedError } from '../../../connection/errors.js'
import { RangeRequest, TxnRequest } from '../../../protocol/etcd/gen/rpc.js'
import { suggestTtlFlag } from '../../command-line/arguments/ttl-argument.js'
import type { Failure, Refinement } from './remedy.js'

export const findOldestRevision: Refinement = async (failure) => {
  const { error, call, command, ctx } = failure
  const oldest =
    error instanceof CompactedError
      ? error.compactRevision
      : call && (await (await openSource(failure)).oldestRevision?.(readableKeyOf(failure)))
  // The member that was queried may not have applied the compaction yet.
  if (oldest === undefined || oldest <= 1 || !Number.isSafeInteger(oldest)) return undefined
  if (call?.method === 'Compact')
    return { text: `the history is already compacted up to revision ${oldest}` }
  const { rev } = command.values
  const hasBackup = call !== undefined && ctx.settings.context?.backupLocation !== undefined
  const advice =
    hasBackup && command.name === 'get' && rev !== undefined
      ? `to read the context's backup, replace --rev with --from ${rev}`
      : 'only an older snapshot or a continuous backup has earlier ones'
  return { text: `the oldest revision that is left is ${oldest}; ${advice}` }
}

export const findNewestRevision: Refinement = async (failure) =>
  failure.call && {
    text: `the newest revision is ${await (await openSource(failure)).revision()}`,
  }

async function openSource({ ctx, callOptions: call }: Failure) {
  const { createClusterSource } = await import('../../../data/keyspace/sources/cluster-source.js')
  const deps = { connection: await ctx.connect(), clock: ctx.clock, call }
  return createClusterSource(deps, { name: 'the cluster' })
}

/** etcd checks permissions before revisions, so the user may read the key of a rejected read. */
function readableKeyOf({ call }: Failure): Buffer | undefined {
  if (call?.method.startsWith('Range')) return RangeRequest.decode(call.request).key
  if (call?.method !== 'Txn') return undefined
  const { success, failure } = TxnRequest.decode(call.request)
  return [...success, ...failure].find((it) => it.request_range)?.request_range?.key
}

/** A server's lease IDs have about 16 digits, so a short decimal number was meant as seconds. */
export const suggestTtl: Refinement = ({ command: { name, values } }) => {
  const lease = String(values.lease)
  if (name !== 'put' || !/^\d{1,9}$/.test(lease)) return undefined
  return { text: suggestTtlFlag(`${lease}s`) }
}

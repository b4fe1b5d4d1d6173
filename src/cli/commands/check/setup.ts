// This module sets up and cleans up a `check` run. A check writes under its own prefix, which must
// be empty beforehand and is emptied afterwards.

import type { Connection } from '../../../connection/connect.js'
import type { PutResponse } from '../../../protocol/etcd/gen/rpc.js'
import { prefixRange } from '../../../protocol/etcd/key-range.js'
import { argToBytes, type CommandContext, goQuote, UsageError } from '../../command.js'
import { withEndpoint } from '../../runtime/cluster/endpoints.js'
import { warnOfBackupGap } from '../../runtime/guards/backup-gap.js'

export interface CheckOptions {
  prefix: string
  autoCompact: boolean
  autoDefrag: boolean
}

interface RecordSize {
  keyBytes: number
  valueBytes: number
}

interface Check {
  /** Writes one key as the client with this index. */
  send(client: number): Promise<unknown>
  cleanUp(): Promise<void>
}

/**
 * The maximum number of connections, which the clients share. With more, this process would be the
 * bottleneck, and the check would measure it instead of the cluster.
 */
const connectionsMax = 50

/**
 * Opens the connections for `clients` clients and waits until all of them work. Throws if the
 * prefix has keys; `hint` is the command that deletes them.
 */
export async function setUpCheck(
  ctx: CommandContext,
  options: CheckOptions & { clients: number },
  { hint, ...size }: RecordSize & { hint: string },
): Promise<Check> {
  const { prefix, clients } = options
  const count = Math.min(clients, connectionsMax)
  const connections = await Promise.all(Array.from({ length: count }, () => ctx.connect({})))
  const [first] = connections
  if (first === undefined) throw new Error('internal error: a check needs at least one client')
  // A check counts failed requests and continues, so fail early if the context forbids all writes.
  const guardError = first.guard?.refusal()
  if (guardError !== undefined) throw guardError
  const request = { ...prefixRange(argToBytes(prefix)), limit: '1', keys_only: true }
  const call = ctx.commandTimeout()
  const responses = await Promise.all(connections.map(({ kv }) => kv.range(request, call)))
  // The check ends by deleting its keys.
  await first.abilities.require('rangeDeletion')
  if (responses.some(({ kvs }) => kvs.length > 0)) {
    throw new UsageError(
      `prefix ${goQuote(prefix)} has keys. Delete with ${hint} first`,
      'invalidInput',
      'the keys with this prefix may belong to an application; to keep them, use another --prefix',
    )
  }
  return {
    send: (client) => putRandomKey(ctx, connections[client % count] ?? first, { prefix, ...size }),
    cleanUp: () => cleanUpCheck(ctx, first, options),
  }
}

/** Writes a zero-filled value to a random key under the prefix. */
function putRandomKey(
  ctx: CommandContext,
  { kv }: Pick<Connection, 'kv'>,
  { prefix, keyBytes, valueBytes }: RecordSize & { prefix: string },
): Promise<PutResponse> {
  const suffix = Buffer.alloc(keyBytes)
  suffix.writeUIntBE(ctx.random.below(2 ** 48 - 1), 0, 6)
  const key = Buffer.concat([argToBytes(prefix), suffix])
  // Without a deadline, the check would wait forever for a server that has gone away.
  return kv.put({ key, value: Buffer.alloc(valueBytes) }, ctx.commandTimeout())
}

/** Deletes the keys that the check wrote, then compacts and defragments if the flags request it. */
async function cleanUpCheck(
  ctx: CommandContext,
  { kv }: Pick<Connection, 'kv'>,
  { prefix, autoCompact, autoDefrag }: CheckOptions,
): Promise<void> {
  const { header } = await kv.deleteRange(prefixRange(argToBytes(prefix)))
  const revision = header?.revision ?? '0'
  if (autoCompact) {
    await warnOfBackupGap(ctx, BigInt(revision))
    await ctx.out.write(`Compacting with revision ${revision}\n`)
    await kv.compact({ revision, physical: true })
    await ctx.out.write(`Compacted with revision ${revision}\n`)
  }
  if (!autoDefrag) return
  for (const endpoint of await ctx.endpoints()) {
    await ctx.out.write(`Defragmenting ${goQuote(endpoint)}\n`)
    await withEndpoint(ctx, { endpoint }, ({ maintenance }) => maintenance.defragment())
    await ctx.out.write(`Defragmented ${goQuote(endpoint)}\n`)
  }
}

/** Formats the failed requests by error message. Returns no lines if none failed. */
export function formatFailureLines(errors: ReadonlyMap<string, number>): string[] {
  if (errors.size === 0) return []
  const lines = [...errors].map(([text, count]) => `FAIL: ERROR(${text}) -> ${count}`)
  return ['FAIL: too many errors', ...lines]
}

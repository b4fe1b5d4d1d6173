// This module finds what can replace a listing that the last run has left in its first batch.
// Repeating that listing would repeat a value on which the user's command has failed, although it
// has been corrected or deleted since. A listing of the current revision has no such value, but it
// must be preceded by the deletions of the keys that the last run may have printed.
import type { Connection, WatchCreate } from '../../../connection/connect.js'
import { mergeByKey } from '../../../data/keyspace/plans/compare.js'
import type { Source } from '../../../data/keyspace/sources/source.js'
import { LinkedAbortController } from '../../../platform/abort/linked-abort.js'
import type { Clock } from '../../../platform/time/clock.js'
import type { Event } from '../../../protocol/etcd/gen/kv.js'
import {
  WatchCreateRequest_FilterType,
  type WatchResponse,
} from '../../../protocol/etcd/gen/rpc.js'

interface RenewalDeps {
  readonly connection: Connection
  readonly clock: Clock
  readonly signal: AbortSignal
  /** The time limit for reading the deletions. */
  readonly waitMs: number
  /** The keys at the revision of the stopped listing. */
  readonly listed: Source
  readonly current: Source
}

interface Renewal {
  /** The revision of the new listing. */
  readonly revision: bigint
  /** The first deletion of each key of the stopped listing, if there are any. */
  readonly deletions?: WatchResponse
}

/**
 * Returns undefined if the stopped listing is current, if the deletions cannot be read in time, or
 * after a disconnection.
 */
export async function findRenewal(
  deps: RenewalDeps,
  request: WatchCreate,
  { needsDeletions }: { needsDeletions: boolean },
): Promise<Renewal | undefined> {
  const { disconnectCount } = deps.connection
  const deletedKeys = await findDeletedKeys(deps, request)
  const revision = BigInt(await deps.current.revision())
  if (revision <= BigInt(await deps.listed.revision())) return undefined
  if (deletedKeys.length === 0 || !needsDeletions) return { revision }
  const deletions = await readDeletions(deps, request, deletedKeys)
  // A restore ends all connections, and the deletions may then belong to another history.
  const isSameHistory = disconnectCount === deps.connection.disconnectCount
  return deletions && isSameHistory ? { revision, deletions } : undefined
}

/** Returns the listed keys that were deleted since then. They may exist again. */
async function findDeletedKeys({ listed, current }: RenewalDeps, request: WatchCreate) {
  const range = { key: request.key, range_end: request.range_end ?? Buffer.alloc(0) }
  const deletedKeys: Buffer[] = []
  for await (const pairs of mergeByKey(listed.keyValues(range), current.keyValues(range))) {
    for (const { before, after } of pairs) {
      if (before && after?.exactCreateRevision !== before.exactCreateRevision)
        deletedKeys.push(Buffer.from(before.key))
    }
  }
  return deletedKeys
}

/** Watches until each of `keys` was deleted. A compaction or the deadline ends it early. */
async function readDeletions(
  { connection, clock, signal, waitMs, listed }: RenewalDeps,
  request: WatchCreate,
  keys: readonly Buffer[],
): Promise<WatchResponse | undefined> {
  const start_revision = String(BigInt(await listed.revision()) + 1n)
  // A single key is watched alone, because etcd replays only about 10,000 revisions of a range per
  // second, even if the filter drops them.
  const [key] = keys
  const range = key && keys.length === 1 ? { key, range_end: Buffer.alloc(0) } : undefined
  const filters = [WatchCreateRequest_FilterType.NOPUT]
  const create = { ...request, ...range, start_revision, filters }
  const pendingKeys = new Set(keys.map((it) => it.toString('latin1')))
  const controller = new LinkedAbortController(signal)
  const timer = clock.after(waitMs, () => controller.abort())
  const events: Event[] = []
  try {
    for await (const response of connection.watch(create, { signal: controller.signal })) {
      for (const event of response.events)
        if (event.kv && pendingKeys.delete(event.kv.key.toString('latin1'))) events.push(event)
      if (pendingKeys.size === 0) return { ...response, events }
    }
    return undefined
  } finally {
    timer.cancel()
    controller.abort()
  }
}

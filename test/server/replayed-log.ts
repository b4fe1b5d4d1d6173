// Replays the WAL of a stopped server from its start, entry by entry. This shows the revision at
// which each request was really applied, independently of the responses that clients received.

import { systemFiles } from '../../src/platform/files/files.js'
import { silentLog } from '../../src/platform/log.js'
import { systemRandom } from '../../src/platform/random.js'
import { systemClock } from '../../src/platform/time/clock.js'
import { EntryType } from '../../src/protocol/etcd/gen/raft.js'
import { InternalRaftRequest } from '../../src/protocol/etcd/gen/raft_internal.js'
import { Applier, type Outcome } from '../../src/server/apply.js'
import { createTokenProvider } from '../../src/server/auth-tokens.js'
import { resolveServerConfig } from '../../src/server/config.js'
import { Membership } from '../../src/server/membership/membership.js'
import { MemberStats } from '../../src/server/metrics/member-stats.js'
import { createEmptyState } from '../../src/server/recovery/recover.js'
import { RequestWait } from '../../src/server/wait.js'
import type { Store } from '../../src/storage/mvcc/store.js'
import { readWal } from '../../src/storage/wal/reader.js'

export interface ReplayedLog {
  /** Returns the revisions at which requests with this name were applied, in order. */
  revisionsOf(name: string): readonly number[]
  /**
   * Returns each set of leases that existed while the store was at `revision`, as sorted,
   * comma-separated IDs.
   */
  leasesAt(revision: number): readonly string[]
  /** The final store. It can be read at any revision that has not been compacted. */
  readonly store: Store
}

/** Replays the WAL in `walDir`, which must contain every entry since the first start. */
export async function replayedLog(walDir: string): Promise<ReplayedLog> {
  const platform = { clock: systemClock, random: systemRandom, files: systemFiles, log: silentLog }
  const options = { files: systemFiles, log: silentLog }
  const { entries, metadata } = await readWal(walDir, { index: 0, term: 0 }, options)
  const config = resolveServerConfig({ dataDir: undefined })
  const tokens = await createTokenProvider(config, platform)
  const state = createEmptyState(config, metadata.clusterId, { ...platform, tokens })
  const applier = new Applier(
    {
      ...state,
      wait: new RequestWait<Outcome>(),
      applyConfChange: () => {},
      onConfChange: () => {},
      onGrown: () => {},
      checkMemory: () => {},
      removeCompacted: async () => {},
      stats: new MemberStats(platform, config.heartbeatIntervalMs),
      slow: { applyThresholdMs: Number.POSITIVE_INFINITY, onApplied: () => {} },
    },
    { index: 0, term: 0 },
    new Membership(metadata.clusterId),
  )
  const revisions = new Map<string, number[]>()
  const leases = new Map<number, string[]>()
  const add = <K, V>(to: Map<K, V[]>, key: K, value: V): void => {
    to.set(key, [...(to.get(key) ?? []), value])
  }
  for (const entry of entries) {
    applier.apply([entry])
    const { revision } = state.store
    add(leases, revision, state.lessor.leaseIds().sort().join())
    if (entry.Type !== EntryType.EntryNormal || !entry.Data?.length) continue
    add(revisions, requestName(InternalRaftRequest.decode(entry.Data)), revision)
  }
  return {
    revisionsOf: (name) => revisions.get(name) ?? [],
    leasesAt: (revision) => leases.get(revision) ?? [],
    store: state.store,
  }
}

/**
 * Names a request by its field in the log entry and its subject: `put k/1`, `txn delete k/1`,
 * `lease_revoke 7`.
 */
function requestName({ header: _, ID: __, txn, ...request }: InternalRaftRequest): string {
  if (txn !== undefined) {
    const put = txn.success.find(({ request_put }) => request_put !== undefined)?.request_put
    const deleted = txn.success.find((op) => op.request_delete_range !== undefined)
    return `txn ${put?.key ?? `delete ${deleted?.request_delete_range?.key}`}`
  }
  const [field, message] = Object.entries(request).find(([, value]) => value !== undefined) ?? []
  const fields: Record<string, unknown> = { ...message }
  const subject = fields.key ?? fields.ID ?? fields.memberID ?? fields.revision ?? fields.ver
  const names = [fields.user, fields.name, fields.role].filter((name) => name !== undefined)
  return [field, ...(subject === undefined ? names : [subject])].join(' ').trimEnd()
}

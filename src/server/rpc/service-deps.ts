// `ServiceDeps` holds the components of a member that its RPC services share.

import type { Log } from '../../platform/log.js'
import type { Clock } from '../../platform/time/clock.js'
import type { Alarms } from '../../storage/apply/alarm.js'
import type { AuthStore } from '../../storage/auth/store.js'
import type { Bucket } from '../../storage/bbolt/writer.js'
import type { Lessor } from '../../storage/lease/lessor.js'
import type { Store } from '../../storage/mvcc/store.js'
import type { WatchHub } from '../../storage/mvcc/watch-hub.js'
import type { ServerConfig } from '../config.js'
import type { LeaderLeases } from '../leader-leases.js'
import type { Membership } from '../membership/membership.js'
import type { OldestMember } from '../membership/oldest-member.js'
import type { Reconfigurer } from '../membership/reconfigure.js'
import type { MemoryBudget } from '../memory-budget.js'
import type { MemberStats } from '../metrics/member-stats.js'
import type { Node } from '../node.js'
import type { PeerRequestOptions } from '../peer/client.js'
import type { Proposer, RequestIds } from '../proposer.js'
import type { DatabaseSize, QuotaCheck } from '../quota.js'
import type { SlowRequests } from '../slow-requests.js'
import type { NoLeaderMonitor } from '../wait.js'
import type { Access } from './access.js'
import type { ResponseHeaders } from './header.js'

export interface ServiceDeps {
  config: ServerConfig
  memberId: bigint
  store: Store
  /** The registry of all watchers. */
  hub: WatchHub
  lessor: Lessor
  auth: AuthStore
  access: Access
  alarms: Alarms
  membership: Membership
  oldestMember: OldestMember
  node: Node
  proposer: Proposer
  reconfigurer: Reconfigurer
  /** Generates the IDs of proposals and leases. */
  ids: RequestIds
  headers: ResponseHeaders
  /** Renews leases and reads their remaining TTL on the leader. */
  leases: LeaderLeases
  /** The options for HTTP requests to peers, such as the TLS certificate. */
  peerRequestOptions: Partial<PeerRequestOptions>
  /**
   * Transfers leadership to another voter.
   * @throws EtcdError notLeader, badLeaderTransferee
   */
  transferLeadership(to: bigint): Promise<void>
  /** Notifies streams when there has been no leader for too long. */
  leaderless: NoLeaderMonitor
  isLearner(): boolean
  /**
   * Returns a promise that resolves when the member is ready, or undefined if it is ready already.
   */
  whenReady(): Promise<void> | undefined
  /** Whether the disk of the WAL or that of the database is full. */
  isDiskFull(): boolean
  /** The estimated size of the database. */
  size: DatabaseSize
  memory: MemoryBudget
  /** The counters and timings for metrics. */
  stats: MemberStats
  /** Logs warnings about slow requests. */
  slow: SlowRequests
  clock: Clock
  log: Log
  /** Checks the quota before a request enters the log. */
  quotaCheck: QuotaCheck
  /** Captures the current contents of the database, for a snapshot or a hash. */
  capture(): readonly Bucket[]
}

// This module connects the Raft node to the peer transport. `PeerLink` forwards outgoing messages
// and keeps the transport's peers in sync with the membership. A snapshot for a lagging member is
// created here at the time of sending, from the state that has been applied by then.
// `createPeerHandlers` serves incoming messages and requests.

import type { Files } from '../platform/files/files.js'
import { GeneralError } from '../platform/operating-error.js'
import type { Clock } from '../platform/time/clock.js'
import * as raft from '../protocol/etcd/gen/raft.js'
import { etcdVersion } from '../protocol/etcd/version.js'
import { planDatabase } from '../storage/bbolt/writer.js'
import type { MemberRecord } from '../storage/schema.js'
import { toRaftSnapshot } from '../storage/snap-file.js'
import { hashStore } from './corruption.js'
import type { LeaderLeases } from './leader-leases.js'
import { undecidedVersion } from './membership/cluster-version.js'
import { membersWithUnappliedAttributes } from './membership/member-attributes.js'
import type { MemberStats } from './metrics/member-stats.js'
import type { Node } from './node.js'
import type { PeerHandlers, PeerTransport } from './peer/transport.js'
import type { MemoryStorage } from './raft/storage.js'
import {
  captureBuckets,
  type LogPosition,
  type MemberState,
  toSnapTree,
} from './recovery/checkpoint.js'
import { createDatabaseReceiver } from './recovery/received-snapshot.js'

interface PeerLinkDeps {
  memberId: bigint
  state: MemberState
  transport: PeerTransport
  /**
   * The members that this member learned of from its peers when it joined the cluster. `state` may
   * not contain them yet.
   */
  remotes: readonly Pick<MemberRecord, 'id' | 'peerUrls'>[]
  /** Returns the log position of the currently applied state. */
  position(): LogPosition
  reportSnapshot(id: bigint, ok: boolean): void
}

export class PeerLink {
  readonly #deps: PeerLinkDeps
  /** The IDs of the members that have been added to the transport. */
  #peerIds = new Set<bigint>()

  constructor(deps: PeerLinkDeps) {
    this.#deps = deps
    this.syncPeers()
    this.#connectRemotes(deps.remotes)
  }

  send(messages: readonly raft.Message[]): void {
    const { transport } = this.#deps
    const isSnapshot = ({ type }: raft.Message) => type === raft.MessageType.MsgSnap
    if (!messages.some(isSnapshot)) {
      transport.send(messages)
      return
    }
    transport.send(messages.filter((message) => !isSnapshot(message)))
    for (const message of messages.filter(isSnapshot)) void this.#sendSnapshot(message)
  }

  /** Syncs the transport's peers with the membership, keeping existing connections open. */
  syncPeers(): void {
    const { memberId, state, transport } = this.#deps
    const others = state.membership.list().filter(({ id }) => id !== memberId)
    const ids = new Set(others.map(({ id }) => id))
    for (const id of this.#peerIds) if (!ids.has(id)) transport.removePeer(id)
    for (const { id, peerUrls } of others) {
      if (this.#peerIds.has(id)) transport.updatePeer(id, peerUrls)
      else transport.addPeer(id, peerUrls)
    }
    this.#peerIds = ids
  }

  #connectRemotes(remotes: PeerLinkDeps['remotes']): void {
    for (const { id, peerUrls } of remotes) {
      if (id === this.#deps.memberId) continue
      this.#peerIds.add(id)
      this.#deps.transport.addPeer(id, peerUrls)
    }
  }

  onConfChange({ type, node_id: id }: raft.ConfChange): void {
    const { memberId, state, transport } = this.#deps
    if (id === memberId) return
    const urls = state.membership.member(id)?.peerUrls ?? []
    if (type === raft.ConfChangeType.ConfChangeRemoveNode) {
      this.#peerIds.delete(id)
      transport.removePeer(id)
    } else if (type === raft.ConfChangeType.ConfChangeUpdateNode) transport.updatePeer(id, urls)
    else {
      this.#peerIds.add(id)
      transport.addPeer(id, urls)
    }
  }

  /**
   * Sends a snapshot of the applied state. It is captured before the first `await`, so that its
   * index, configuration and data are consistent.
   */
  async #sendSnapshot(message: raft.Message): Promise<void> {
    const { state, position, transport, reportSnapshot } = this.#deps
    const confState = state.membership.confState()
    const snapshot = toRaftSnapshot({
      ...position(),
      confState,
      tree: toSnapTree(state.membership),
    })
    const buckets = captureBuckets(state, position())
    try {
      transport.sendSnapshot({ ...message, snapshot }, await planDatabase(buckets))
    } catch {
      reportSnapshot(message.to, false)
    }
  }
}

interface PeerHandlerDeps {
  state: MemberState
  node: Node
  log: MemoryStorage
  /** The snapshot directory, or undefined for an in-memory member, which cannot receive one. */
  snapDir: string | undefined
  files: Files
  clock: Pick<Clock, 'after'>
  promote: PeerHandlers['promote']
  leases: Pick<LeaderLeases, 'renewAsLeader' | 'tryRenewAsLeader' | 'timeToLiveAsLeader'>
  onRemoved(): void
  stats: Pick<MemberStats, 'timed' | 'databasesReceived'>
}

/** Returns the handlers for Raft messages and requests from other members. */
export function createPeerHandlers(deps: PeerHandlerDeps): PeerHandlers {
  const { node, log, snapDir, files, clock, leases, stats } = deps
  const { membership, store } = deps.state
  const receive = snapDir === undefined ? undefined : createDatabaseReceiver(snapDir, files)
  return {
    step: (message) => node.step(message),
    isRemoved: (id) => membership.isRemoved(id),
    isKnown: (id) => membership.member(id) !== undefined,
    reportUnreachable: (id) => node.reportUnreachable(id),
    reportSnapshot: (id, ok) => node.reportSnapshot(id, ok),
    onRemoved: () => deps.onRemoved(),
    async receiveSnapshot(message, body) {
      if (receive === undefined)
        throw new GeneralError('cannot receive a snapshot: this member has no data directory')
      await stats.timed(stats.databasesReceived, () => receive(message, body))
    },
    members: () => membersWithUnappliedAttributes(membership, entriesAfter(node.appliedIndex, log)),
    version: () => ({
      etcdserver: etcdVersion,
      etcdcluster: membership.agreedVersion ?? undecidedVersion,
      storage: membership.storageVersion,
    }),
    isDowngradeEnabled: () => membership.downgrade?.enabled ?? false,
    promote: deps.promote,
    renewLease: (id) => leases.renewAsLeader(id),
    tryRenewLeases: (ids) => leases.tryRenewAsLeader(ids),
    async leaseTimeToLive(id, includeKeys) {
      const lease = await leases.timeToLiveAsLeader(id)
      return lease && { ...lease, keys: includeKeys ? lease.keys : [] }
    },
    hashKv: (revision) => hashStore(store, clock, revision),
  }
}

function entriesAfter(index: number, log: MemoryStorage): raft.Entry[] {
  const end = log.lastIndex() + 1
  const first = Math.min(Math.max(index + 1, log.firstIndex()), end)
  return log.entries(first, end, Number.POSITIVE_INFINITY)
}

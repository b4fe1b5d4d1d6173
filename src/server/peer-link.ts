// peer-link.ts: between raft and the transport. Messages pass through, except that a snapshot for
// a slow member is cut here, when it is sent, from what is applied by then; and the transport is
// kept informed of who the members are.

import type { Clock } from '../platform/clock.js'
import type { Files } from '../platform/files.js'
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
  snapTree,
} from './recovery/checkpoint.js'
import { databaseReceiver } from './recovery/received-snapshot.js'

interface PeerLinkParts {
  memberId: bigint
  state: MemberState
  transport: PeerTransport
  /** Members that are only heard of, until the state knows. */
  remotes: readonly Pick<MemberRecord, 'id' | 'peerUrls'>[]
  /** Position of the applied state now. */
  position(): LogPosition
  reportSnapshot(id: bigint, ok: boolean): void
}

export class PeerLink {
  readonly #parts: PeerLinkParts
  /** Members that the transport was told of. */
  #connected = new Set<bigint>()

  constructor(parts: PeerLinkParts) {
    this.#parts = parts
    this.connectAll()
    this.#connectRemotes(parts.remotes)
  }

  send(messages: readonly raft.Message[]): void {
    const { transport } = this.#parts
    const isSnapshot = ({ type }: raft.Message) => type === raft.MessageType.MsgSnap
    if (!messages.some(isSnapshot)) {
      transport.send(messages)
      return
    }
    transport.send(messages.filter((message) => !isSnapshot(message)))
    for (const message of messages.filter(isSnapshot)) void this.#sendSnapshot(message)
  }

  /** Makes the transport know exactly the members that the state knows; connections stay. */
  connectAll(): void {
    const { memberId, state, transport } = this.#parts
    const others = state.membership.list().filter(({ id }) => id !== memberId)
    const ids = new Set(others.map(({ id }) => id))
    for (const id of this.#connected) if (!ids.has(id)) transport.removePeer(id)
    for (const { id, peerUrls } of others) {
      if (this.#connected.has(id)) transport.updatePeer(id, peerUrls)
      else transport.addPeer(id, peerUrls)
    }
    this.#connected = ids
  }

  #connectRemotes(remotes: PeerLinkParts['remotes']): void {
    for (const { id, peerUrls } of remotes) {
      if (id === this.#parts.memberId) continue
      this.#connected.add(id)
      this.#parts.transport.addPeer(id, peerUrls)
    }
  }

  onConfChange({ type, node_id: id }: raft.ConfChange): void {
    const { memberId, state, transport } = this.#parts
    if (id === memberId) return
    const urls = state.membership.member(id)?.peerUrls ?? []
    if (type === raft.ConfChangeType.ConfChangeRemoveNode) {
      this.#connected.delete(id)
      transport.removePeer(id)
    } else if (type === raft.ConfChangeType.ConfChangeUpdateNode) transport.updatePeer(id, urls)
    else {
      this.#connected.add(id)
      transport.addPeer(id, urls)
    }
  }

  /** Everything is captured before the first pause, so index, configuration and data agree. */
  async #sendSnapshot(message: raft.Message): Promise<void> {
    const { state, position, transport, reportSnapshot } = this.#parts
    const confState = state.membership.confState()
    const snapshot = toRaftSnapshot({ ...position(), confState, tree: snapTree(state.membership) })
    const buckets = captureBuckets(state, position())
    try {
      transport.sendSnapshot({ ...message, snapshot }, await planDatabase(buckets))
    } catch {
      reportSnapshot(message.to, false)
    }
  }
}

interface PeerHandlerParts {
  state: MemberState
  node: Node
  log: MemoryStorage
  /** Undefined: nothing is kept on disk, so no snapshot can be taken. */
  snapDir: string | undefined
  files: Files
  clock: Pick<Clock, 'after'>
  promote(id: bigint): Promise<MemberRecord[]>
  leases: Pick<LeaderLeases, 'renewAsLeader' | 'timeToLiveAsLeader'>
  onRemoved(): void
  figures: Pick<MemberStats, 'timed' | 'databasesReceived'>
}

/** What a member does with what others tell or ask it. */
export function peerHandlers(parts: PeerHandlerParts): PeerHandlers {
  const { node, log, snapDir, files, clock, leases, figures } = parts
  const { membership, store } = parts.state
  const receive = snapDir === undefined ? undefined : databaseReceiver(snapDir, files)
  return {
    step: (message) => node.step(message),
    isRemoved: (id) => membership.isRemoved(id),
    isKnown: (id) => membership.member(id) !== undefined,
    reportUnreachable: (id) => node.reportUnreachable(id),
    reportSnapshot: (id, ok) => node.reportSnapshot(id, ok),
    onRemoved: () => parts.onRemoved(),
    async receiveSnapshot(message, body) {
      if (receive === undefined) throw new Error('this member has no directory')
      await figures.timed(figures.databasesReceived, () => receive(message, body))
    },
    members: () => membersWithUnappliedAttributes(membership, entriesAfter(node.applied, log)),
    version: () => ({
      etcdserver: etcdVersion,
      etcdcluster: membership.agreedVersion ?? undecidedVersion,
      storage: membership.storageVersion,
    }),
    isDowngradeEnabled: () => membership.downgrade?.enabled ?? false,
    promote: (id) => parts.promote(id),
    renewLease: (id) => leases.renewAsLeader(id),
    async leaseTimeToLive(id, keys) {
      const lease = await leases.timeToLiveAsLeader(id)
      return lease && { ...lease, keys: keys ? lease.keys : [] }
    },
    hashKv: (revision) => hashStore(store, clock, revision),
  }
}

function entriesAfter(index: number, log: MemoryStorage): raft.Entry[] {
  const end = log.lastIndex() + 1
  const first = Math.min(Math.max(index + 1, log.firstIndex()), end)
  return log.entries(first, end, Number.POSITIVE_INFINITY)
}

// Test members for the peer transport. Each has a real transport on its own port and records the
// messages and reports that it receives.

import type { Log } from '../../../src/platform/log.js'
import { type Clock, systemClock } from '../../../src/platform/time/clock.js'
import { Message, MessageType } from '../../../src/protocol/etcd/gen/raft.js'
import { Listener } from '../../../src/protocol/grpc/server/listener.js'
import { HttpTransport, type PeerTransportDeps } from '../../../src/server/peer/http-transport.js'
import { buildIdentityHeaders } from '../../../src/server/peer/identity.js'
import { encodeMessage } from '../../../src/server/peer/message-stream.js'
import { type PeerResponse, sendRequest } from '../../../src/server/peer/request.js'
import type { PeerHandlers, PeerTransport } from '../../../src/server/peer/transport.js'

export const clusterId = 0xcdf818194e3a8c32n

const waiters = new Set<() => void>()

/**
 * Signals that something happened at a test member. Pending `until` conditions are checked again
 * after the current event has been handled.
 */
export function wakeWaiters(): void {
  setImmediate(() => {
    for (const check of waiters) check()
  })
}

/** Transports log changes of stream state, so every log call wakes the waiters. */
const wakingLog: Log = {
  debug: wakeWaiters,
  info: wakeWaiters,
  warn: wakeWaiters,
  error: wakeWaiters,
}

/**
 * Resolves when the condition holds. It is checked after everything that a test member receives or
 * logs.
 */
export function until(condition: () => boolean): Promise<void> {
  return new Promise((resolve) => {
    const check = () => {
      if (!condition()) return
      waiters.delete(check)
      resolve()
    }
    waiters.add(check)
    check()
  })
}

/** A peer transport under test, with a record of everything that it has received and reported. */
export interface TestMember {
  readonly transport: PeerTransport
  readonly url: string
  readonly port: number
  readonly received: Message[]
  readonly unreachable: bigint[]
  readonly snapshots: { id: bigint; ok: boolean }[]
  /** How many times the member was notified of its removal. */
  removedCount: number
  /** Resolves with the first matching message, including one that was already received. */
  message(matches: (message: Message) => boolean): Promise<Message>
  [Symbol.asyncDispose](): Promise<void>
}

export interface TestMemberOptions {
  id: bigint
  clock?: Clock
  handlers?: Partial<PeerHandlers>
  parts?: Partial<PeerTransportDeps>
  listen?: Parameters<PeerTransport['listen']>[0]
  scheme?: 'http' | 'https'
}

/** Starts a test member, by default on a free loopback port. */
export async function startTestMember(options: TestMemberOptions): Promise<TestMember> {
  const { id, clock = systemClock, scheme = 'http' } = options
  const records = {
    received: [] as Message[],
    unreachable: [] as bigint[],
    snapshots: [] as { id: bigint; ok: boolean }[],
    removedCount: 0,
  }
  const record = (change: () => void) => {
    change()
    wakeWaiters()
  }
  const peerUrls: string[] = []
  const transport = new HttpTransport({
    localId: id,
    clusterId,
    peerUrls,
    electionTimeoutMs: 1_000,
    clock,
    log: wakingLog,
    ...options.parts,
    handlers: {
      ...idleHandlers,
      step: (message) => record(() => records.received.push(message)),
      reportUnreachable: (peer) => record(() => records.unreachable.push(peer)),
      reportSnapshot: (peer, ok) => record(() => records.snapshots.push({ id: peer, ok })),
      onRemoved: () => record(() => records.removedCount++),
      ...options.handlers,
    },
  })
  const target = options.listen ?? { host: '127.0.0.1', port: 0 }
  const listener = await Listener.open(target, { clock, log: wakingLog, isForMembers: true })
  transport.serve(listener)
  const { port } = listener
  const url = `${scheme}://127.0.0.1:${port}`
  peerUrls.push(url)
  return Object.assign(records, {
    transport,
    url,
    port,
    async message(matches: (message: Message) => boolean): Promise<Message> {
      await until(() => records.received.some(matches))
      const match = records.received.find(matches)
      if (match === undefined) throw new Error('the message was there a moment ago')
      return match
    },
    [Symbol.asyncDispose]: () => transport.close(),
  })
}

/** Makes two test members peers of each other and waits until all four streams are up. */
export async function connect(
  a: TestMember,
  b: TestMember,
  ids: { a: bigint; b: bigint },
): Promise<void> {
  a.transport.addPeer(ids.b, [b.url])
  b.transport.addPeer(ids.a, [a.url])
  const isUp = (member: TestMember, id: bigint) => member.transport.activeSince(id) !== undefined
  await until(() => isUp(a, ids.b) && isUp(b, ids.a))
}

/** Default handlers for a member that has no state and takes no action. */
const idleHandlers: PeerHandlers = {
  step() {},
  isRemoved: () => false,
  isKnown: () => false,
  reportUnreachable() {},
  reportSnapshot() {},
  onRemoved() {},
  async receiveSnapshot(_, body) {
    for await (const _chunk of body);
  },
  members: () => [],
  version: () => ({ etcdserver: '3.4.23', etcdcluster: '3.4.0', storage: '' }),
  isDowngradeEnabled: () => false,
  promote: async () => [],
  renewLease: async () => undefined,
  tryRenewLeases: async (ids) => ids.map(() => 'mustWait'),
  leaseTimeToLive: async () => undefined,
  hashKv: async (revision) => ({ revision, hash: 1, compactRevision: 0, hashRevision: 0 }),
}

/** Builds a Raft message from `fields`. The default type is a heartbeat. */
export function raftMessage(fields: Partial<Message> & { to: bigint; from: bigint }): Message {
  const { context, ...rest } = Message.fromPartial({ type: MessageType.MsgHeartbeat })
  return { ...rest, ...fields }
}

/** Posts a Raft message to `to` as another member would, and returns the response. */
export function postMessage(to: TestMember, message: Message): Promise<PeerResponse> {
  const identity = { localId: message.from, clusterId, peerUrls: [], version: '3.4.23' }
  return sendRequest({
    url: to.url,
    path: '/raft',
    method: 'POST',
    headers: buildIdentityHeaders(identity),
    body: encodeMessage(message),
    tls: undefined,
    clock: systemClock,
    idleMs: 5_000,
  })
}

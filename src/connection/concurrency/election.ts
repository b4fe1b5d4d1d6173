// This module implements leader election with the same key layout as etcd's Go client. Each session
// (a client with a lease) that campaigns for a name writes a key under that name, and the one with
// the oldest key is the leader. The value of that key is the leader's proposal.
import { Event_EventType, type KeyValue } from '../../protocol/etcd/gen/kv.js'
import { RangeResponse, type ResponseHeader } from '../../protocol/etcd/gen/rpc.js'
import { prefixRange } from '../../protocol/etcd/key-range.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import type { Connection } from '../connection.js'
import type { CallOptions } from '../contracts/calls.js'
import { eventsAfter } from './key-events.js'
import {
  type HolderConnection,
  joinAndWait,
  leaveQueue,
  monitorHolderKey,
  oldestKeyRequest,
  queueKey,
  queuePrefix,
} from './lease-queue.js'
import type { Session } from './session.js'

type ElectionConnection = Pick<Connection, 'kv' | 'watch'>

/** The participation of one session in an election. */
export interface Candidacy {
  readonly key: Buffer
  /**
   * Resolves when this session is the leader. Throws an EtcdError if its key is deleted, and a
   * ContextError if the signal is aborted. If a leader's key disappears, its session is lost.
   * `onBlocked` is called if another session is the leader.
   */
  campaign(proposal: Buffer, signal: AbortSignal, onBlocked?: () => void): Promise<void>
  /** Gives up the leadership or the candidacy. Does nothing if there is neither. */
  resign(options?: CallOptions): Promise<void>
}

export function createCandidacy(
  connection: HolderConnection,
  session: Session,
  name: Buffer,
): Candidacy {
  const key = queueKey(name, session)
  let leading: AbortController | undefined
  return {
    key,
    async campaign(value, signal, onBlocked) {
      const entry = await joinAndWait(connection, { name, session, value, onBlocked }, signal)
      if (entry === undefined) throw new EtcdError('leaseNotFound', { message: keyDeletedMessage })
      leading = new AbortController()
      void monitorHolderKey(connection, { entry, session, label: 'election' }, leading.signal)
    },
    async resign(options) {
      leading?.abort()
      await leaveQueue(connection, key, options)
    },
  }
}

const keyDeletedMessage = 'election: the key of this candidate is gone'

/**
 * Yields the current leader and then every new leader or proposal, each as a response with one key.
 * Ends when the signal is aborted, and throws if a read or watch fails.
 */
export async function* observeLeaders(
  connection: ElectionConnection,
  name: Buffer,
  signal: AbortSignal,
): AsyncGenerator<RangeResponse, void, undefined> {
  const prefix = queuePrefix(name)
  let last: KeyValue | undefined
  // Only the first read gives up on a cluster that keeps failing, which may be misconfigured.
  for (let isLongLived = false; !signal.aborted; isLongLived = true) {
    const response = await connection.kv.range(oldestKeyRequest(prefix), { signal, isLongLived })
    const [leader] = response.kvs
    const current =
      leader === undefined
        ? await waitForFirstKey(connection, { prefix, header: response.header }, signal)
        : { header: response.header, kv: leader }
    if (current === undefined) continue
    // After a compaction or a restore, the read may find the proposal that was yielded last.
    if (!isSameProposal(current.kv, last)) yield toRangeResponse(current)
    last = current.kv
    for await (const proposal of watchProposals(connection, current, signal)) {
      yield toRangeResponse(proposal)
      last = proposal.kv
    }
  }
}

const isSameProposal = (kv: KeyValue, other: KeyValue | undefined): boolean =>
  kv.mod_revision === other?.mod_revision &&
  kv.key.equals(other.key) &&
  kv.value.equals(other.value)

interface LeaderState {
  header: ResponseHeader | undefined
  kv: KeyValue
}

const toRangeResponse = ({ header, kv }: LeaderState): RangeResponse =>
  RangeResponse.fromPartial({ header, kvs: [kv] })

/** Pairs an event's key-value with a header that has the revision of the event. */
const stateFromEvent = (header: ResponseHeader | undefined, kv: KeyValue): LeaderState => ({
  header: header && { ...header, revision: kv.mod_revision },
  kv,
})

/**
 * Waits for the first key to be written under the prefix. Returns undefined if the watch ends
 * first.
 */
async function waitForFirstKey(
  connection: ElectionConnection,
  { prefix, header }: { prefix: Buffer; header: ResponseHeader | undefined },
  signal: AbortSignal,
): Promise<LeaderState | undefined> {
  const read = { range: prefixRange(prefix), header, kv: undefined }
  for await (const response of eventsAfter(connection, read, signal)) {
    const put = response.events.find(({ type }) => type === Event_EventType.PUT)?.kv
    if (put !== undefined) return stateFromEvent(response.header, put)
  }
  return undefined
}

/** Yields the leader's further proposals until its key is deleted or has to be read again. */
async function* watchProposals(
  connection: ElectionConnection,
  leader: LeaderState,
  signal: AbortSignal,
): AsyncGenerator<LeaderState, void, undefined> {
  const read = { ...leader, range: { key: leader.kv.key } }
  for await (const response of eventsAfter(connection, read, signal)) {
    for (const { type, kv } of response.events) {
      if (type === Event_EventType.DELETE) return
      if (kv !== undefined) yield stateFromEvent(response.header, kv)
    }
  }
}

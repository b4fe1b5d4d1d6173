// election.ts: who leads, among the sessions that stand for a name: the one whose key is oldest.
// The key's value is what the leader has to say, its proposal. Key layout of Go's clients.
import { Event_EventType, type KeyValue } from '../../protocol/etcd/gen/kv.js'
import {
  RangeResponse,
  type ResponseHeader,
  type WatchResponse,
} from '../../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import type { CallOptions } from '../calls.js'
import type { Connection } from '../connection.js'
import { cancelReason } from '../errors.js'
import { prefixRange } from '../key-range.js'
import {
  joinAndWait,
  leaveQueue,
  nextRevision,
  oldestKeyRequest,
  queueKey,
  queuePrefix,
} from './lease-queue.js'
import type { Session } from './session.js'

type ElectionConnection = Pick<Connection, 'kv' | 'watch'>

export interface Candidacy {
  readonly key: Buffer
  /**
   * Resolves when this session leads. Throws an EtcdError when its key is gone, a ContextError when
   * the signal is aborted.
   */
  campaign(proposal: Buffer, signal: AbortSignal): Promise<void>
  /** Gives the place back, as leader or before; nothing when there is none. */
  resign(options?: CallOptions): Promise<void>
}

export function createCandidacy(
  connection: ElectionConnection,
  session: Session,
  name: Buffer,
): Candidacy {
  const key = queueKey(name, session)
  return {
    key,
    async campaign(value, signal) {
      const entry = await joinAndWait(connection, { name, session, value }, signal)
      if (entry === undefined) throw new EtcdError('leaseNotFound', { message: keyDeletedMessage })
    },
    resign: (options) => leaveQueue(connection, key, options),
  }
}

const keyDeletedMessage = 'election: the key of this candidate is gone'

/**
 * The leader, then every other leader and every other proposal, each as an answer with one key.
 * Ends when the signal is aborted; throws what makes a read or a watch fail.
 */
export async function* observeLeaders(
  connection: ElectionConnection,
  name: Buffer,
  signal: AbortSignal,
): AsyncGenerator<RangeResponse, void, undefined> {
  const prefix = queuePrefix(name)
  while (!signal.aborted) {
    const response = await connection.kv.range(oldestKeyRequest(prefix), { signal })
    const [leader] = response.kvs
    const current =
      leader === undefined
        ? await waitForFirstKey(connection, { prefix, header: response.header }, signal)
        : { header: response.header, kv: leader }
    if (current === undefined) continue
    yield toRangeResponse(current)
    yield* watchProposals(connection, current, signal)
  }
}

interface LeaderState {
  header: ResponseHeader | undefined
  kv: KeyValue
}

const toRangeResponse = ({ header, kv }: LeaderState): RangeResponse =>
  RangeResponse.fromPartial({ header, kvs: [kv] })

/** An event as an answer that was given when it happened. */
const stateFromEvent = (header: ResponseHeader | undefined, kv: KeyValue): LeaderState => ({
  header: header && { ...header, revision: kv.mod_revision },
  kv,
})

/** The first key that appears below the prefix; undefined when the watch ends before. */
async function waitForFirstKey(
  { watch }: ElectionConnection,
  { prefix, header }: { prefix: Buffer; header: ResponseHeader | undefined },
  signal: AbortSignal,
): Promise<LeaderState | undefined> {
  const create = { ...prefixRange(prefix), start_revision: nextRevision(header) }
  for await (const response of watch(create, { signal, waitsForLeader: true })) {
    const put = response.events.find(({ type }) => type === Event_EventType.PUT)?.kv
    if (put !== undefined) return stateFromEvent(response.header, put)
    throwIfCanceled(response)
  }
  return undefined
}

/** What else the leader proposes, until its key is gone. */
async function* watchProposals(
  { watch }: ElectionConnection,
  { header, kv: { key } }: LeaderState,
  signal: AbortSignal,
) {
  const create = { key, start_revision: nextRevision(header) }
  for await (const response of watch(create, { signal, waitsForLeader: true })) {
    for (const { type, kv } of response.events) {
      if (type === Event_EventType.DELETE) return
      if (kv !== undefined) yield toRangeResponse(stateFromEvent(response.header, kv))
    }
    throwIfCanceled(response)
  }
}

/** A watch whose past was compacted meanwhile just ends: the caller looks again. */
function throwIfCanceled(response: WatchResponse): void {
  if (response.canceled && response.compact_revision === '0')
    throw new Error(cancelReason(response))
}

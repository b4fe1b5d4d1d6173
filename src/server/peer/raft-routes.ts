// This module serves the Raft endpoints of the peer port, where peers open streams and post
// messages and snapshots. The checks run in the same order as in etcd and produce the same
// responses. This matters because the sender decides from the response whether to redial, and
// learns from it that it was removed.
import type { IncomingMessage, ServerResponse } from 'node:http'
import { GeneralError } from '../../platform/operating-error.js'
import type { Clock } from '../../platform/time/clock.js'
import { type Message, MessageType } from '../../protocol/etcd/gen/raft.js'
import { hexId } from '../../protocol/etcd/ids.js'
import {
  bodyChunks,
  closeAfterResponse,
  readWholeBody,
  sendError,
  sendJsonError,
  sendMethodNotAllowed,
  sendResponse,
} from './http-io.js'
import {
  headerName,
  incompatibilityReason,
  type PeerIdentity,
  parseId,
  parseSender,
  removedSenderText,
  senderVersion,
} from './identity.js'
import { ByteFeed, decodeMessage, itemBytesMax, readLengthPrefixed } from './message-stream.js'
import type { Peer } from './peer.js'
import type { StreamKind } from './stream-reader.js'
import type { PeerMetrics, PeerTraffic } from './traffic.js'
import type { PeerHandlers } from './transport.js'

/**
 * The size limit of the Raft message that precedes the database in a snapshot request, as in etcd
 * 3.7. That message contains little more than the member list.
 */
const snapshotMessageBytesMax = 64 * 1024 * 1024

export interface RaftRouteDeps {
  identity: () => PeerIdentity
  clock: Clock
  handlers: Pick<PeerHandlers, 'isRemoved' | 'receiveSnapshot' | 'step'>
  peer(id: bigint): Peer | undefined
  /** Returns whether traffic from member `id` must be dropped, to simulate a partition. */
  isPaused(id: bigint): boolean
  addRemote(id: bigint, urls: readonly string[]): void
  traffic: PeerTraffic
}

type RouteHandler = (
  deps: RaftRouteDeps,
  request: IncomingMessage,
  response: ServerResponse,
) => unknown

/** Serves GET /raft/stream/KIND/ID, whose response becomes the outgoing stream to member ID. */
export const serveStream: RouteHandler = (deps, request, response) => {
  if (request.method !== 'GET') {
    sendMethodNotAllowed(response, 'GET')
    return
  }
  const localIdentity = deps.identity()
  response.setHeader(headerName.version, localIdentity.version)
  response.setHeader(headerName.clusterId, hexId(localIdentity.clusterId))
  const stream = parseStreamRequest(deps, request, localIdentity)
  if ('reason' in stream) {
    sendError(response, stream.status, stream.reason)
  } else if (deps.isPaused(stream.from)) {
    request.socket.destroy()
  } else {
    response.removeHeader('Connection')
    response.writeHead(200)
    response.flushHeaders()
    stream.peer.recordVersion(senderVersion(request.headers))
    stream.peer.attach(stream.kind, response)
  }
}

/**
 * Validates a stream request. Returns the requested stream, or the status and reason for rejecting
 * it.
 */
function parseStreamRequest(
  deps: RaftRouteDeps,
  request: IncomingMessage,
  localIdentity: PeerIdentity,
): { peer: Peer; from: bigint; kind: StreamKind } | { status: number; reason: string } {
  const problem = incompatibilityReason(request.headers, localIdentity)
  if (problem !== undefined) return { status: 412, reason: problem }
  const [, kind, senderHex = ''] =
    /^\/raft\/stream\/([^/]*)\/([^/]*)$/.exec(request.url ?? '') ?? []
  if (kind !== 'message' && kind !== 'msgapp') return { status: 404, reason: 'invalid path' }
  const from = parseId(senderHex)
  if (from === undefined) return { status: 404, reason: 'invalid from' }
  if (deps.handlers.isRemoved(from)) return { status: 410, reason: 'removed member' }
  const peer = deps.peer(from)
  if (peer === undefined) {
    registerSender(deps, request)
    return { status: 404, reason: 'error sender not found' }
  }
  if (request.headers['x-raft-to'] !== hexId(localIdentity.localId)) {
    return { status: 412, reason: 'to field mismatch' }
  }
  return { peer, from, kind }
}

/** Serves POST /raft, which carries one Raft message. */
export const serveMessage: RouteHandler = async (deps, request, response) => {
  if (!acceptPost(deps, request, response)) return
  const { handlers, clock } = deps
  const body = await readWholeBody(request, clock, itemBytesMax)
  if (body === undefined) {
    closeAfterResponse(response)
    return sendError(response, 400, 'error reading raft message')
  }
  let message: Message
  try {
    message = decodeMessage(body)
  } catch {
    return sendError(response, 400, 'error unmarshalling raft message')
  }
  if (!acceptMessage(deps, message, response)) return
  deps.traffic.forPeer(message.from).receivedBytes += body.length
  handlers.step(message)
  sendResponse(response, 204, { body: '' })
}

/** Serves POST /raft/snapshot, which carries a snapshot message followed by the database. */
export const serveSnapshot: RouteHandler = async (deps, request, response) => {
  if (request.method === 'POST') closeAfterResponse(response)
  if (!acceptPost(deps, request, response)) return
  const { handlers, clock } = deps
  const chunks = bodyChunks(request, clock)
  let message: Message
  let rest: Buffer
  try {
    ;({ message, rest } = await readSnapshotMessage(chunks))
  } catch (error) {
    const { message: reason } = error as Error
    return sendError(response, 400, `failed to decode raft message (${reason})`)
  }
  if (message.type !== MessageType.MsgSnap)
    return sendError(response, 400, 'wrong raft message type')
  if (!acceptMessage(deps, message, response)) return
  const metrics = deps.traffic.forPeer(message.from)
  const recordEnd = metrics.snapshotsReceived.start(clock.now())
  try {
    await handlers.receiveSnapshot(message, countReceivedBytes(metrics, prependChunk(rest, chunks)))
    recordEnd(clock.now(), true)
  } catch (error) {
    recordEnd(clock.now(), false)
    const { message: reason } = error as Error
    return sendError(response, 500, `failed to save KV snapshot (${reason})`)
  }
  handlers.step(message)
  sendResponse(response, 204, { body: '' })
}

/**
 * Checks the method, version and cluster ID, and registers the sender. If a check fails, sends the
 * error response and returns false.
 */
function acceptPost(deps: RaftRouteDeps, request: IncomingMessage, response: ServerResponse) {
  if (request.method !== 'POST') {
    sendMethodNotAllowed(response, 'POST')
    return false
  }
  const localIdentity = deps.identity()
  response.setHeader(headerName.clusterId, hexId(localIdentity.clusterId))
  const problem = incompatibilityReason(request.headers, localIdentity)
  if (problem !== undefined) {
    sendError(response, 412, problem)
    return false
  }
  registerSender(deps, request)
  return true
}

/**
 * Checks the sender and the recipient of a posted message. If a check fails, ends the response and
 * returns false.
 */
function acceptMessage(deps: RaftRouteDeps, message: Message, response: ServerResponse): boolean {
  if (deps.handlers.isRemoved(message.from)) {
    sendJsonError(response, 403, removedSenderText)
  } else if (message.to !== deps.identity().localId) {
    // Do not use 403, which the sender would take to mean that it was removed.
    closeAfterResponse(response)
    sendError(response, 500, 'error processing raft message')
  } else if (deps.isPaused(message.from)) response.req.socket.destroy()
  else return true
  return false
}

/**
 * Registers the sender as a remote (a destination that is not a known member), so that it can get
 * responses before the local log lists it as a member.
 */
function registerSender({ handlers, addRemote }: RaftRouteDeps, request: IncomingMessage): void {
  const sender = parseSender(request.headers)
  if (sender === undefined || sender.urls.length === 0 || handlers.isRemoved(sender.id)) return
  addRemote(sender.id, sender.urls)
}

/**
 * Reads the message at the start of a snapshot body, and returns it with the database bytes already
 * read. Throws if the message is invalid or truncated.
 */
async function readSnapshotMessage(chunks: AsyncGenerator<Buffer>) {
  let message: Message | undefined
  const feed = new ByteFeed(
    (function* () {
      message = decodeMessage(yield* readLengthPrefixed(snapshotMessageBytesMax))
    })(),
  )
  while (!feed.isDone) {
    const { value, done } = await chunks.next()
    if (done) throw new GeneralError('unexpected EOF')
    feed.push(value)
  }
  if (message === undefined) throw new GeneralError('unexpected EOF')
  return { message, rest: feed.rest() }
}

async function* countReceivedBytes(
  metrics: Pick<PeerMetrics, 'receivedBytes'>,
  chunks: AsyncIterable<Buffer>,
): AsyncIterable<Buffer> {
  for await (const chunk of chunks) {
    metrics.receivedBytes += chunk.length
    yield chunk
  }
}

async function* prependChunk(first: Buffer, rest: AsyncGenerator<Buffer>): AsyncIterable<Buffer> {
  if (first.length > 0) yield first
  yield* rest
}

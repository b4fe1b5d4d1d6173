// raft-routes.ts: what others send about raft: they dial streams, post messages and snapshots. The
// order of the checks is etcd's, and so are the answers: a dialler decides by them whether to dial
// again, and a member that was removed learns it here.
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Clock } from '../../platform/clock.js'
import { type Message, MessageType } from '../../protocol/etcd/gen/raft.js'
import { formatMemberHex } from '../../storage/schema.js'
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
} from './identity.js'
import { ByteFeed, decodeMessage, itemBytesMax, readLengthPrefixed } from './message-stream.js'
import type { Peer } from './peer.js'
import type { StreamKind } from './stream-reader.js'
import type { PeerMetrics, PeerTraffic } from './traffic.js'
import type { PeerHandlers } from './transport.js'

/** As etcd 3.7: the message before a database holds the list of members and little else. */
const snapshotMessageBytesMax = 64 * 1024 * 1024

export interface RaftRouteDeps {
  identity: () => PeerIdentity
  clock: Clock
  handlers: Pick<PeerHandlers, 'isRemoved' | 'receiveSnapshot' | 'step'>
  peer(id: bigint): Peer | undefined
  /** Nothing is to be heard from this member. */
  isPaused(id: bigint): boolean
  addRemote(id: bigint, urls: readonly string[]): void
  traffic: PeerTraffic
}

type RouteHandler = (
  deps: RaftRouteDeps,
  request: IncomingMessage,
  response: ServerResponse,
) => unknown

/** GET /raft/stream/KIND/ID */
export const serveStream: RouteHandler = (deps, request, response) => {
  if (request.method !== 'GET') {
    sendMethodNotAllowed(response, 'GET')
    return
  }
  const localIdentity = deps.identity()
  response.setHeader(headerName.version, localIdentity.version)
  response.setHeader(headerName.clusterId, formatMemberHex(localIdentity.clusterId))
  const stream = parseStreamRequest(deps, request, localIdentity)
  if ('reason' in stream) {
    sendError(response, stream.status, stream.reason)
  } else if (deps.isPaused(stream.from)) {
    request.socket.destroy()
  } else {
    response.removeHeader('Connection')
    response.writeHead(200)
    response.flushHeaders()
    stream.peer.attach(stream.kind, response)
  }
}

/** What is asked for, or why it is refused. */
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
  if (request.headers['x-raft-to'] !== formatMemberHex(localIdentity.localId)) {
    return { status: 412, reason: 'to field mismatch' }
  }
  return { peer, from, kind }
}

/** POST /raft */
export const serveMessage: RouteHandler = async (deps, request, response) => {
  if (!acceptPost(deps, request, response)) return
  const { handlers, clock, identity } = deps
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
  if (handlers.isRemoved(message.from)) {
    return sendJsonError(response, 403, 'cannot process message from removed member')
  }
  if (message.to !== identity().localId) {
    // Not 403: it would tell the sender that it was removed.
    closeAfterResponse(response)
    return sendError(response, 500, 'error processing raft message')
  }
  if (deps.isPaused(message.from)) return void request.socket.destroy()
  deps.traffic.forPeer(message.from).receivedBytes += body.length
  handlers.step(message)
  sendResponse(response, 204, { body: '' })
}

/** POST /raft/snapshot */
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
  if (handlers.isRemoved(message.from)) {
    return sendJsonError(response, 403, 'cannot process message from removed member')
  }
  if (deps.isPaused(message.from)) return void request.socket.destroy()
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

/** Method, version and cluster; answers when one of them is wrong. */
function acceptPost(deps: RaftRouteDeps, request: IncomingMessage, response: ServerResponse) {
  if (request.method !== 'POST') {
    sendMethodNotAllowed(response, 'POST')
    return false
  }
  const localIdentity = deps.identity()
  response.setHeader(headerName.clusterId, formatMemberHex(localIdentity.clusterId))
  const problem = incompatibilityReason(request.headers, localIdentity)
  if (problem !== undefined) {
    sendError(response, 412, problem)
    return false
  }
  registerSender(deps, request)
  return true
}

/** A member that the log does not name yet can be answered all the same. */
function registerSender({ handlers, addRemote }: RaftRouteDeps, request: IncomingMessage): void {
  const sender = parseSender(request.headers)
  if (sender === undefined || sender.urls.length === 0 || handlers.isRemoved(sender.id)) return
  addRemote(sender.id, sender.urls)
}

/** The message at the head of a snapshot, and what of the database came with it. @throws */
async function readSnapshotMessage(chunks: AsyncGenerator<Buffer>) {
  let message: Message | undefined
  const feed = new ByteFeed(
    (function* () {
      message = decodeMessage(yield* readLengthPrefixed(snapshotMessageBytesMax))
    })(),
  )
  while (!feed.isDone) {
    const { value, done } = await chunks.next()
    if (done) throw new Error('unexpected EOF')
    feed.push(value)
  }
  if (message === undefined) throw new Error('unexpected EOF')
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

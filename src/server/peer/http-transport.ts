// `HttpTransport` implements `PeerTransport` with etcd's HTTP peer protocol. It tracks the peers,
// routes outgoing Raft messages to them, and dispatches incoming requests.
//
// A remote, as in etcd, is a sender that the local log does not list as a member yet. It gets no
// streams: each message to it is a separate POST request, sent by a `Pipeline`.
import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http'
import type { Duplex } from 'node:stream'
import type { Log } from '../../platform/log.js'
import type { Clock } from '../../platform/time/clock.js'
import { type Message, MessageType } from '../../protocol/etcd/gen/raft.js'
import { hexId } from '../../protocol/etcd/ids.js'
import { type HttpListener, serveHttp } from '../../protocol/grpc/server/http1.js'
import type { Listener } from '../../protocol/grpc/server/listener.js'
import { sendError, sendJsonError } from './http-io.js'
import type { PeerIdentity } from './identity.js'
import { findMemberRoute, type MemberRouteDeps, serveProbing } from './member-routes.js'
import { createPipeline, Peer, type PeerDeps } from './peer.js'
import type { PeerTlsSource } from './peer-url.js'
import type { Pipeline } from './pipeline.js'
import { type RaftRouteDeps, serveMessage, serveSnapshot, serveStream } from './raft-routes.js'
import { PeerTraffic } from './traffic.js'
import type { PeerHandlers, PeerTransport, SnapshotBody } from './transport.js'

// `queueMicrotask` is captured at load time, so that fake timers that a test installs later do not
// affect the transport.
const { queueMicrotask } = globalThis

/**
 * The maximum number of remotes. Any sender can claim to be a joining member, and a real cluster
 * has only a few.
 */
const remotesMax = 64
/** The dial timeout is the election timeout plus this margin, as in etcd. */
const dialMarginMs = 1_000

/**
 * The timeouts of Node's HTTP server, in milliseconds. Stream bodies never end, so the timeout for
 * whole requests is disabled. The code that reads or writes a body enforces its own idle timeout.
 */
const httpLimits = {
  /** Longer than the 4 s interval of the probes that keep a connection alive. */
  keepAliveTimeout: 10_000,
  headersTimeout: 5_000,
  requestTimeout: 0,
}

export interface PeerTransportDeps {
  localId: bigint
  clusterId: bigint
  /** The peer URLs that this member advertises. */
  peerUrls: readonly string[]
  /** The TLS settings for https peer URLs. */
  tls?: PeerTlsSource
  electionTimeoutMs: number
  /** If true, streams do not keep the process alive. Default: false. */
  isBackground?: boolean
  clock: Clock
  log: Log
  handlers: PeerHandlers
  /** Collects the per-peer traffic metrics. */
  traffic?: PeerTraffic
}

export class HttpTransport implements PeerTransport {
  readonly #deps: PeerTransportDeps
  readonly #peerDeps: PeerDeps
  readonly #raftRouteDeps: RaftRouteDeps
  readonly #memberRouteDeps: MemberRouteDeps
  readonly #peers = new Map<bigint, Peer>()
  readonly #remotes = new Map<bigint, Pipeline>()
  readonly #paused = new Set<bigint>()
  readonly #listeners: HttpListener[] = []
  /**
   * The snapshot transfers in progress, in either direction. They hold files open, so `close` waits
   * for them.
   */
  readonly #snapshotTransfers = new Set<Promise<void>>()
  #unreachable = new Set<bigint>()
  #isClosed = false
  #isRemoved = false

  constructor(deps: PeerTransportDeps) {
    const { localId, clusterId, peerUrls, clock, log, handlers, isBackground = false } = deps
    const { traffic = new PeerTraffic() } = deps
    const identity = (): PeerIdentity => {
      return { localId, clusterId, peerUrls, version: handlers.version().etcdserver }
    }
    this.#deps = deps
    this.#peerDeps = {
      identity,
      tls: deps.tls,
      dialTimeoutMs: dialMarginMs + deps.electionTimeoutMs,
      isBackground,
      clock,
      log,
      onMessage: (from, message) => this.#receive(from, message),
      onUnreachable: (id) => this.#reportUnreachable(id),
      onSnapshotDone: (id, ok) => this.#reportSnapshot(id, ok),
      onRemoved: () => this.#onRemoved(),
      traffic,
    }
    this.#raftRouteDeps = {
      identity,
      clock,
      handlers,
      peer: (id) => this.#peers.get(id),
      isPaused: (id) => this.#paused.has(id),
      addRemote: (id, urls) => this.addRemote(id, urls),
      traffic,
    }
    this.#memberRouteDeps = { clusterId, clock, handlers }
  }

  addPeer(id: bigint, urls: readonly string[]): void {
    if (this.#isClosed || id === this.#deps.localId || this.#peers.has(id)) return
    // Reuse the remote's pipeline so that its pending messages, which may be the only responses to
    // the leader, are still delivered.
    const remote = this.#remotes.get(id)
    remote?.context.urls.update(urls)
    this.#remotes.delete(id)
    const pipeline = remote ?? createPipeline(id, urls, this.#peerDeps)
    const peer = new Peer(id, pipeline, this.#peerDeps)
    this.#peers.set(id, peer)
    if (this.#paused.has(id)) peer.pause()
    this.#deps.log.info('added peer', { 'remote-peer-id': hexId(id), urls })
  }

  updatePeer(id: bigint, urls: readonly string[]): void {
    this.#peers.get(id)?.updateUrls(urls)
  }

  removePeer(id: bigint): void {
    const peer = this.#peers.get(id)
    if (peer === undefined) return
    this.#peers.delete(id)
    peer.close()
    this.#deps.log.info('removed peer', { 'remote-peer-id': hexId(id) })
  }

  removeAll(): void {
    for (const id of [...this.#peers.keys()]) this.removePeer(id)
  }

  addRemote(id: bigint, urls: readonly string[]): void {
    if (this.#isClosed || id === this.#deps.localId) return
    if (this.#peers.has(id) || this.#remotes.has(id) || this.#remotes.size >= remotesMax) return
    this.#remotes.set(id, createPipeline(id, urls, this.#peerDeps))
  }

  send(messages: readonly Message[]): void {
    if (this.#isClosed) return
    for (const message of coalesceAppendResponses(messages)) {
      const { to } = message
      const destination = this.#peers.get(to) ?? this.#remotes.get(to)
      if (destination === undefined) continue
      if (this.#paused.has(to) || !destination.send(message)) this.#reportUnreachable(to)
    }
  }

  sendSnapshot(message: Message, database: SnapshotBody): void {
    const { to } = message
    const peer = this.#paused.has(to) ? undefined : this.#peers.get(to)
    if (this.#isClosed || peer === undefined) this.#reportSnapshot(to, false)
    else this.#trackTransfer(peer.sendSnapshot(message, database))
  }

  activeSince(id: bigint): number | undefined {
    return this.#peers.get(id)?.activeSinceMs
  }

  serve(listener: Listener): void {
    const { clock, log } = this.#deps
    const onRequest: RequestListener = (request, response) => {
      const serving = this.#respond(request, response)
      // `close` waits only for snapshot transfers. Other requests may be waiting for a result from
      // the member, and the member stops only after the transport has closed.
      if (request.url === '/raft/snapshot') this.#trackTransfer(serving)
      else void serving
    }
    const onFailure = (error: Error, socket: Duplex) => {
      log.debug('peer connection failed', { error: error.message })
      socket.destroy()
    }
    const http1 = { ...httpLimits, onClientError: onFailure }
    this.#listeners.push(serveHttp(listener, { clock, onRequest, http1 }))
  }

  pause(id: bigint): void {
    this.#paused.add(id)
    this.#peers.get(id)?.pause()
  }

  resume(id: bigint): void {
    if (this.#paused.delete(id)) this.#peers.get(id)?.resume()
  }

  async close(): Promise<void> {
    this.#isClosed = true
    this.removeAll()
    for (const remote of this.#remotes.values()) remote.close()
    this.#remotes.clear()
    await Promise.all(this.#listeners.splice(0).map((listener) => listener.close(0)))
    await Promise.all(this.#snapshotTransfers)
  }

  #receive(from: bigint, message: Message): void {
    const { localId, handlers } = this.#deps
    if (this.#paused.has(from) || message.to !== localId) return
    // The stream of a removed member may still be open, for example while a snapshot is installed.
    if (handlers.isRemoved(message.from)) return
    handlers.step(message)
  }

  async #respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
    try {
      await this.#route(request, response)
    } catch (error) {
      const { message } = error as Error
      this.#deps.log.warn('failed to respond to a peer', { url: request.url, error: message })
      if (response.headersSent) response.destroy()
      else sendJsonError(response, 500, 'Internal Server Error')
    }
  }

  async #route(request: IncomingMessage, response: ServerResponse): Promise<void> {
    // Ignore these error events, because the code that reads or writes the body detects a broken
    // connection itself.
    request.on('error', () => {})
    response.on('error', () => {})
    const path = (request.url ?? '').split('?', 1)[0] ?? ''
    const route = findMemberRoute(path)
    // Only browsers send this header, and DNS rebinding would let a website act as a member.
    if (request.headers.origin !== undefined) sendError(response, 403, 'websites are not allowed')
    else if (route !== undefined) await route(this.#memberRouteDeps, request, response)
    else if (path === '/raft') await serveMessage(this.#raftRouteDeps, request, response)
    else if (path === '/raft/snapshot') await serveSnapshot(this.#raftRouteDeps, request, response)
    else if (path === '/raft/probing') serveProbing(this.#deps, response)
    else if (path.startsWith('/raft/stream/')) serveStream(this.#raftRouteDeps, request, response)
    else sendError(response, 404, '404 page not found')
  }

  /**
   * Batches reports and delivers them in a microtask, so that the caller of `send` is not
   * re-entered.
   */
  #reportUnreachable(id: bigint): void {
    if (this.#unreachable.size === 0) {
      queueMicrotask(() => {
        const ids = this.#unreachable
        this.#unreachable = new Set()
        if (this.#isClosed) return
        for (const peerId of ids) this.#deps.handlers.reportUnreachable(peerId)
      })
    }
    this.#unreachable.add(id)
  }

  #reportSnapshot(id: bigint, ok: boolean): void {
    queueMicrotask(() => {
      if (!this.#isClosed) this.#deps.handlers.reportSnapshot(id, ok)
    })
  }

  #onRemoved(): void {
    if (this.#isRemoved || this.#isClosed) return
    this.#isRemoved = true
    this.#deps.log.warn('a peer reports that this member was removed from the cluster')
    this.#deps.handlers.onRemoved()
  }

  /**
   * Tracks `transfer` until it ends, so that `close` can wait for it. The promise must never
   * reject.
   */
  #trackTransfer(transfer: Promise<void>): void {
    this.#snapshotTransfers.add(transfer)
    void transfer.finally(() => this.#snapshotTransfers.delete(transfer))
  }
}

/** Keeps only the last append response to each member, because it supersedes the earlier ones. */
function coalesceAppendResponses(messages: readonly Message[]): readonly Message[] {
  const lastByMember = new Map<bigint, Message>()
  for (const message of messages) {
    if (message.type === MessageType.MsgAppResp) lastByMember.set(message.to, message)
  }
  if (lastByMember.size === 0) return messages
  return messages.filter(
    (message) =>
      message.type !== MessageType.MsgAppResp || lastByMember.get(message.to) === message,
  )
}

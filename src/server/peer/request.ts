// post.ts: one request to a peer with a body: its answer, or why there was none.
import type { ClientRequest } from 'node:http'
import http from 'node:http'
import https from 'node:https'
import { TLSSocket } from 'node:tls'
import type { Clock, Timer } from '../../platform/clock.js'
import { alertText, parseTlsAlert } from '../../protocol/grpc/tls/tls-alert.js'
import { type PeerTlsSource, requestTarget } from './peer-url.js'

/** An answer is a word or a list of members; what is longer comes from no peer. */
const responseBytesMax = 16 * 1024 * 1024

interface PeerHttpRequest {
  url: string
  path: string
  method: 'GET' | 'POST'
  headers: Readonly<Record<string, string>>
  /** Sent piece by piece as fast as the peer takes it. */
  body: Uint8Array | AsyncIterable<Uint8Array>
  tls: PeerTlsSource | undefined
  /** Keeps connections for later requests; undefined: one of its own. */
  agents: PeerAgents | undefined
  clock: Clock
  /** How long nothing may move, in either direction. */
  idleMs: number
  /** By when a new connection must stand, with its TLS handshake. Absent: `idleMs` covers that. */
  dialMs?: number
  signal?: AbortSignal
  /** Called when something has moved. */
  onProgress?(): void
}

export interface PeerResponse {
  status: number
  headers: http.IncomingHttpHeaders
  body: Buffer
}

/** Connections that outlive a request, one pool for each scheme. */
export interface PeerAgents {
  http: http.Agent
  https: https.Agent
}

export function newAgents(): PeerAgents {
  return { http: new http.Agent({ keepAlive: true }), https: new https.Agent({ keepAlive: true }) }
}

export function destroyAgents(agents: PeerAgents): void {
  agents.http.destroy()
  agents.https.destroy()
}

/** @throws when no whole answer came, for whatever reason */
export async function sendRequest(params: PeerHttpRequest): Promise<PeerResponse> {
  const { clock, idleMs, dialMs, signal, onProgress } = params
  signal?.throwIfAborted()
  const request = openRequest(params)
  const cancel = () => request.destroy(signal?.reason)
  signal?.addEventListener('abort', cancel)
  const idleTimeout = new IdleTimeout(clock, idleMs, () =>
    request.destroy(new Error('request timed out')),
  )
  const touch = () => {
    idleTimeout.touch()
    onProgress?.()
  }
  const dialTimer = dialMs === undefined ? undefined : startDialTimer(request, { clock, dialMs })
  try {
    const pendingResponse = readResponse(request, touch)
    // The answer may come before all is sent, and then decides; a broken body breaks the request.
    await Promise.race([writeBody(request, params.body, touch), pendingResponse])
    return await pendingResponse
  } finally {
    idleTimeout.cancel()
    dialTimer?.cancel()
    signal?.removeEventListener('abort', cancel)
    if (!request.writableEnded) request.destroy()
  }
}

function openRequest({
  url,
  path,
  method,
  headers,
  body,
  tls,
  agents,
}: PeerHttpRequest): http.ClientRequest {
  const { isTls, options } = requestTarget(url, path, tls)
  const agent = agents === undefined ? false : isTls ? agents.https : agents.http
  const lengthHeader = body instanceof Uint8Array ? { 'Content-Length': String(body.length) } : {}
  const allHeaders = {
    ...headers,
    ...(method === 'GET' && lengthHeader['Content-Length'] === '0' ? {} : lengthHeader),
  }
  return (isTls ? https : http).request({ ...options, agent, method, headers: allHeaders })
}

/** A peer may take a connection and never answer the handshake: those bytes were lost. */
function startDialTimer(
  request: http.ClientRequest,
  { clock, dialMs }: { clock: Clock; dialMs: number },
): Timer {
  const timer = clock.after(dialMs, () => request.destroy(new Error('dial timed out')))
  request.on('socket', (socket) => {
    const event = 'encrypted' in socket ? 'secureConnect' : 'connect'
    socket.once(event, () => timer.cancel())
  })
  return timer
}

async function writeBody(
  request: http.ClientRequest,
  body: PeerHttpRequest['body'],
  touch: () => void,
) {
  if (body instanceof Uint8Array) {
    request.end(body)
    return
  }
  try {
    for await (const chunk of body) {
      touch()
      if (request.destroyed) return
      if (!request.write(chunk)) await waitForDrain(request)
    }
    touch()
    request.end()
  } catch (error) {
    // Without a proper end the receiver knows that this was not all.
    request.destroy(error as Error)
  }
}

/** Resolves when there is room again, or never will be. */
function waitForDrain(request: http.ClientRequest): Promise<void> {
  return new Promise((resolve) => {
    const done = () => {
      request.off('drain', done)
      request.off('close', done)
      resolve()
    }
    request.on('drain', done)
    request.on('close', done)
  })
}

function readResponse(request: http.ClientRequest, touch: () => void): Promise<PeerResponse> {
  return new Promise((resolve, reject) => {
    request.on('error', (error) => reject(translateRequestError(request, error)))
    request.on('close', () => reject(new Error('connection closed')))
    request.on('response', (response) => {
      const chunks: Buffer[] = []
      let bytes = 0
      response.on('data', (chunk: Buffer) => {
        touch()
        bytes += chunk.length
        if (bytes > responseBytesMax) request.destroy(new Error('the answer is too long'))
        else chunks.push(chunk)
      })
      response.on('error', reject)
      response.on('end', () => {
        const { statusCode: status = 0, headers } = response
        resolve({ status, headers, body: Buffer.concat(chunks) })
      })
    })
  })
}

/** As etcd: how long one read or one write on a connection between members may take. */
export const operationTimeoutMs = 5_000

/**
 * Ends what has shown no progress for a while. Progress only notes the time, so that it may be
 * told for every piece of data; one timer at a time is set.
 */
export class IdleTimeout {
  readonly #clock: Clock
  readonly #limitMs: number
  readonly #onIdle: () => void
  #lastActivityMs: number
  #timer: Timer

  constructor(clock: Clock, limitMs: number, onIdle: () => void) {
    this.#clock = clock
    this.#limitMs = limitMs
    this.#onIdle = onIdle
    this.#lastActivityMs = clock.now()
    this.#timer = clock.after(limitMs, () => this.#check())
  }

  touch(): void {
    this.#lastActivityMs = this.#clock.now()
  }

  cancel(): void {
    this.#timer.cancel()
  }

  #check(): void {
    const remainingMs = this.#lastActivityMs + this.#limitMs - this.#clock.now()
    if (remainingMs <= 0) this.#onIdle()
    else this.#timer = this.#clock.after(remainingMs, () => this.#check())
  }
}

/**
 * Why a request to a peer failed, in etcd's words where the reason is this member's certificate:
 * people search logs for them. A server learns of a certificate when the handshake is already over
 * for the client. Go's then sends an alert, Node's hangs up.
 */
export function translateRequestError(request: ClientRequest, error: NodeJS.ErrnoException): Error {
  const alert =
    parseTlsAlert(error) ?? (isClosedAfterHandshake(request, error) ? 'BAD_CERTIFICATE' : undefined)
  return alert === undefined ? error : new Error(alertText(alert), { cause: error })
}

/** Right after the handshake. A connection that served before may have ended for any reason. */
function isClosedAfterHandshake(
  { socket, reusedSocket }: ClientRequest,
  { code }: NodeJS.ErrnoException,
) {
  const isReset = code === 'ECONNRESET' || code === 'EPIPE'
  return isReset && !reusedSocket && socket instanceof TLSSocket && socket.authorized
}

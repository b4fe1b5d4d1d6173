// This module sends one HTTP request to a peer and collects the response, enforcing its timeouts.
import type { ClientRequest } from 'node:http'
import http from 'node:http'
import https from 'node:https'
import { TLSSocket } from 'node:tls'
import { GeneralError } from '../../platform/operating-error.js'
import type { Clock, Timer } from '../../platform/time/clock.js'
import { alertText, parseTlsAlert } from '../../protocol/grpc/tls/tls-alert.js'
import type { ConnectionPool } from './connection-pool.js'
import { buildRequestTarget, type PeerTlsSource, tlsOptions } from './peer-url.js'

/** The size limit of a response. A real peer sends only a short text or a member list. */
const responseBytesMax = 16 * 1024 * 1024

interface PeerHttpRequest {
  url: string
  path: string
  method: 'GET' | 'POST'
  headers: Readonly<Record<string, string>>
  /** The request body. An iterable is streamed as fast as the peer reads it. */
  body: Uint8Array | AsyncIterable<Uint8Array>
  tls: PeerTlsSource | undefined
  /** Without a pool, the request gets a dedicated connection. A pool has its own `tls`. */
  pool?: ConnectionPool | undefined
  clock: Clock
  /** The request fails if no data moves in either direction for this long. */
  idleMs: number
  /** The request fails if it takes this long, even if data moves. */
  totalMs?: number
  /**
   * The timeout for establishing a new connection, including its TLS handshake. If it is absent,
   * only `idleMs` applies.
   */
  dialMs?: number
  signal?: AbortSignal
  /** Called whenever a chunk of the request or response body is transferred. */
  onProgress?(): void
}

export interface PeerResponse {
  status: number
  headers: http.IncomingHttpHeaders
  body: Buffer
}

/**
 * Sends a request and returns the complete response, whatever its status. Throws if no complete
 * response arrives.
 */
export async function sendRequest(params: PeerHttpRequest): Promise<PeerResponse> {
  const { clock, idleMs, totalMs, dialMs, signal, onProgress } = params
  signal?.throwIfAborted()
  const request = openRequest(params)
  const cancel = () => request.destroy(signal?.reason)
  signal?.addEventListener('abort', cancel)
  const timeOut = () => request.destroy(new GeneralError('request timed out'))
  const idleTimeout = new IdleTimeout(clock, idleMs, timeOut)
  const totalTimer = totalMs === undefined ? undefined : clock.after(totalMs, timeOut)
  const touch = () => {
    idleTimeout.touch()
    onProgress?.()
  }
  const dialTimer = dialMs === undefined ? undefined : startDialTimer(request, { clock, dialMs })
  try {
    const pendingResponse = readResponse(request, touch)
    // Stop waiting for the request body to be sent if the response arrives first. An error from the
    // body destroys the request, which rejects `pendingResponse`.
    await Promise.race([writeBody(request, params.body, touch), pendingResponse])
    return await pendingResponse
  } finally {
    idleTimeout.cancel()
    totalTimer?.cancel()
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
  pool,
}: PeerHttpRequest): http.ClientRequest {
  const { isTls, options } = buildRequestTarget(url, path)
  const connection =
    pool === undefined
      ? { agent: false, ...(isTls && tlsOptions(tls)) }
      : { agent: pool.agentFor({ isTls }) }
  const lengthHeader = body instanceof Uint8Array ? { 'Content-Length': String(body.length) } : {}
  const allHeaders = {
    ...headers,
    ...(method === 'GET' && lengthHeader['Content-Length'] === '0' ? {} : lengthHeader),
  }
  return (isTls ? https : http).request({ ...options, ...connection, method, headers: allHeaders })
}

/**
 * Destroys the request if connecting takes longer than `dialMs`. If packets are lost, a peer can
 * accept a connection and never complete the handshake.
 */
function startDialTimer(
  request: http.ClientRequest,
  { clock, dialMs }: { clock: Clock; dialMs: number },
): Timer {
  const timer = clock.after(dialMs, () => request.destroy(new GeneralError('dial timed out')))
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
    // Destroy the request instead of ending it, so that the receiver knows the body is incomplete.
    request.destroy(error as Error)
  }
}

/** Resolves when the request can accept more data or has closed. */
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
    const onClose = () => reject(new GeneralError('connection closed'))
    request.on('close', onClose)
    request.on('response', (response) => {
      const chunks: Buffer[] = []
      let bytes = 0
      response.on('data', (chunk: Buffer) => {
        touch()
        bytes += chunk.length
        if (bytes > responseBytesMax) request.destroy(new GeneralError('the response is too large'))
        else chunks.push(chunk)
      })
      response.on('error', reject)
      response.on('end', () => {
        // Every request closes, and an error with its stack trace is costly even if it is ignored.
        request.off('close', onClose)
        const { statusCode: status = 0, headers } = response
        resolve({ status, headers, body: Buffer.concat(chunks) })
      })
    })
  })
}

/** The timeout for one read or write on a connection between members, as in etcd. */
export const operationTimeoutMs = 5_000

/**
 * Calls `onIdle` when `touch` has not been called for `limitMs`. `touch` only records the time and
 * does not reset the timer, so it is cheap enough to call for every chunk.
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
 * Rewrites a request error to etcd's text if the peer rejected this member's certificate, because
 * operators search logs for that text. A server checks the client's certificate only after the
 * client has finished its handshake. A Go server then sends a TLS alert, whereas a Node server just
 * closes the connection.
 */
export function translateRequestError(request: ClientRequest, error: NodeJS.ErrnoException): Error {
  const alert =
    parseTlsAlert(error) ?? (isClosedAfterHandshake(request, error) ? 'BAD_CERTIFICATE' : undefined)
  return alert === undefined ? error : new GeneralError(alertText(alert), { cause: error })
}

/**
 * Returns whether the peer closed a new TLS connection right after the handshake. A reused
 * connection may have closed for any reason.
 */
function isClosedAfterHandshake(
  { socket, reusedSocket }: ClientRequest,
  { code }: NodeJS.ErrnoException,
) {
  const isReset = code === 'ECONNRESET' || code === 'EPIPE'
  return isReset && !reusedSocket && socket instanceof TLSSocket && socket.authorized
}

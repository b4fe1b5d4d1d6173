// This module reads request bodies and writes responses on the peer port, with exactly the headers
// that etcd sends.
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Clock } from '../../platform/time/clock.js'
import { IdleTimeout, operationTimeoutMs } from './request.js'

/** Sends an error as a line of plain text, as Go's `http.Error` does. */
export function sendError(response: ServerResponse, status: number, reason: string): void {
  response.setHeader('X-Content-Type-Options', 'nosniff')
  sendResponse(response, status, { type: 'text/plain; charset=utf-8', body: `${reason}\n` })
}

export function sendMethodNotAllowed(
  response: ServerResponse,
  allowedMethod: string | undefined,
): void {
  if (allowedMethod !== undefined) response.setHeader('Allow', allowedMethod)
  sendError(response, 405, 'Method Not Allowed')
}

export function sendResponse(
  response: ServerResponse,
  status: number,
  { type, body }: { type?: string; body: string | Uint8Array },
): void {
  // Keep-alive is the default in HTTP/1.1, so omit the header that Node would add.
  if (response.shouldKeepAlive) response.removeHeader('Connection')
  if (type !== undefined) response.setHeader('Content-Type', type)
  if (status !== 204) response.setHeader('Content-Length', Buffer.byteLength(body))
  response.writeHead(status)
  response.end(body)
}

export function sendJson(response: ServerResponse, status: number, body: string): void {
  sendResponse(response, status, { type: 'application/json', body })
}

/** Sends an error in the JSON format of etcd's peer handlers. */
export function sendJsonError(response: ServerResponse, status: number, message: string): void {
  sendJson(response, status, JSON.stringify({ message }))
}

/** Closes the connection after the response, so that the rest of the request is not read. */
export function closeAfterResponse(response: ServerResponse): void {
  response.shouldKeepAlive = false
}

/**
 * Yields the request body, and destroys the connection if a chunk takes longer than
 * `operationTimeoutMs` to arrive. A caller that stops reading early must close the connection.
 */
export async function* bodyChunks(request: IncomingMessage, clock: Clock): AsyncGenerator<Buffer> {
  const chunks: AsyncIterator<Buffer> = request[Symbol.asyncIterator]()
  for (;;) {
    // Only the wait for a chunk is timed, not the time that the caller spends processing it.
    const idleTimeout = new IdleTimeout(clock, operationTimeoutMs, () => request.destroy())
    const { value, done } = await chunks.next().finally(() => idleTimeout.cancel())
    if (done) return
    yield value
  }
}

/** Reads the whole request body. Returns undefined if it exceeds `bytesMax` or is cut short. */
export async function readWholeBody(
  request: IncomingMessage,
  clock: Clock,
  bytesMax: number,
): Promise<Buffer | undefined> {
  const chunks: Buffer[] = []
  let totalBytes = 0
  try {
    for await (const chunk of bodyChunks(request, clock)) {
      totalBytes += chunk.length
      if (totalBytes > bytesMax) return undefined
      chunks.push(chunk)
    }
  } catch {
    return undefined
  }
  return Buffer.concat(chunks, totalBytes)
}

// answer.ts: reads requests and writes answers as the peer port of an etcd does, header by header.
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Clock } from '../../platform/clock.js'
import { IdleTimeout, operationTimeoutMs } from './request.js'

/** A refusal as Go's helper writes it: a line of text. */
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
  // Connections are kept as HTTP/1.1 has it, without a header that says so.
  if (response.shouldKeepAlive) response.removeHeader('Connection')
  if (type !== undefined) response.setHeader('Content-Type', type)
  if (status !== 204) response.setHeader('Content-Length', Buffer.byteLength(body))
  response.writeHead(status)
  response.end(body)
}

export function sendJson(response: ServerResponse, status: number, body: string): void {
  sendResponse(response, status, { type: 'application/json', body })
}

/** An error as etcd's peer handlers write it in JSON. */
export function sendJsonError(response: ServerResponse, status: number, message: string): void {
  sendJson(response, status, JSON.stringify({ message }))
}

/** The connection ends with the next answer: what is left of the request is not read. */
export function closeAfterResponse(response: ServerResponse): void {
  response.shouldKeepAlive = false
}

/** Breaks the connection when a piece takes too long. Who stops early has to end it. */
export async function* bodyChunks(request: IncomingMessage, clock: Clock): AsyncGenerator<Buffer> {
  const chunks: AsyncIterator<Buffer> = request[Symbol.asyncIterator]()
  for (;;) {
    // Only waiting counts: what the reader does between two pieces takes as long as it takes.
    const idleTimeout = new IdleTimeout(clock, operationTimeoutMs, () => request.destroy())
    const { value, done } = await chunks.next().finally(() => idleTimeout.cancel())
    if (done) return
    yield value
  }
}

/** Undefined: it is longer than `bytesMax`, or broke off. */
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

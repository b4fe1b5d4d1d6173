// This module defines and sends the short, non-streaming HTTP responses of the client port.
import type { ServerResponse } from 'node:http'

/** A complete HTTP response. `type` is the Content-Type of `body`. */
export interface Reply {
  status: number
  body: string
  type?: string
  /**
   * Whether to send `X-Content-Type-Options: nosniff`, which stops browsers from guessing another
   * content type.
   */
  isNosniff?: boolean
}

export const jsonContentType = 'application/json'
export const textContentType = 'text/plain; charset=utf-8'

/** Builds an error response as Go's `http.Error` does: one line of plain text, with nosniff. */
export const textError = (status: number, message: string): Reply => ({
  status,
  body: `${message}\n`,
  type: textContentType,
  isNosniff: true,
})

export function sendReply(
  response: ServerResponse,
  { status, body, type, isNosniff }: Reply,
): void {
  if (type !== undefined) response.setHeader('Content-Type', type)
  if (isNosniff === true) response.setHeader('X-Content-Type-Options', 'nosniff')
  if (status === 405) response.setHeader('Allow', 'GET')
  // Avoid writeHead(), which would fix the headers before Node can compute Content-Length.
  response.statusCode = status
  response.end(body)
}

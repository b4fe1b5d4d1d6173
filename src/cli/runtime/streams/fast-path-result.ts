// This module hands the result of the fast path to the full CLI. The fast path is a startup
// shortcut that sends the request of a simple command before the full CLI is loaded. Sometimes it
// cannot finish the command, usually because the server returned an error. The full CLI then runs
// the command, but receives the fast path's result instead of sending the request again. Retries,
// error messages and exit codes therefore have one implementation, and no write is sent twice.
import { replaceCalls } from '../../../connection/channel/replace-calls.js'
import type { Channel } from '../../../protocol/grpc/client/channel.js'
import { type ErrorOrigin, RpcError, type StatusCode } from '../../../protocol/grpc/status.js'

/**
 * A gRPC status. It is plain data instead of an `RpcError`, because the fast path is a separate
 * bundle with its own copy of that class.
 */
export interface CallStatus {
  readonly code: StatusCode
  readonly details: string
  readonly origin?: ErrorOrigin | undefined
  readonly httpStatus?: number | undefined
}

/**
 * The outcome of the call that the fast path made to the gRPC method `path`. Without a response or
 * an error, the full CLI sends the request itself. `spentMs` is the part of the command's timeout
 * that a read has already used.
 */
export type FastPathResult = { readonly path: string } & (
  | { readonly response: Buffer }
  | { readonly error?: CallStatus; readonly spentMs: number }
)

/** Returns what the fast path has left of the command's timeout. */
export const timeLeftMs = (timeoutMs: number, result: FastPathResult | undefined): number =>
  result !== undefined && 'spentMs' in result ? Math.max(0, timeoutMs - result.spentMs) : timeoutMs

/** Wraps `channel` so that its first call to `result.path` ends with `result` and is not sent. */
export function withFastPathResult(channel: Channel, result: FastPathResult): Channel {
  let isConsumed = false
  return replaceCalls(channel, {
    unary(path, request, options) {
      if (isConsumed || path !== result.path) return channel.unary(path, request, options)
      isConsumed = true
      if ('response' in result) return Promise.resolve(result.response)
      if (result.error === undefined) return channel.unary(path, request, options)
      const { code, details, origin, httpStatus } = result.error
      return Promise.reject(new RpcError(code, details, { origin, httpStatus }))
    },
    stream: (path, options) => channel.stream(path, options),
  })
}

// This module defines the report that the client passes to `onCall` after each RPC attempt, for
// tracing, metrics and logging.
import { inspect } from 'node:util'
import type { CallAttempt } from '../../connection/channel/observed-channel.js'
import {
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  TxnRequest,
  WatchRequest,
} from '../../protocol/etcd/gen/rpc.js'

/**
 * Describes one finished attempt of an RPC. A stream, such as a watch or lease keep-alive, counts
 * as one call and is reported when it ends.
 */
export class CallReport {
  /** The gRPC service and method, such as `KV/Range`, `KV/Put`, `KV/Txn` or `Watch/Watch`. */
  readonly method: string
  /**
   * The member that the request was sent to, as host:port, or undefined if none could be reached.
   */
  readonly member: string | undefined
  /** The attempt number: 1 for the first attempt, higher for retries. */
  readonly attempt: number
  readonly durationMs: number
  readonly sentBytes: number
  readonly receivedBytes: number
  /** The error with which the attempt failed, or undefined if it succeeded. */
  readonly error: unknown
  readonly #request: Uint8Array

  constructor({ path, request, endpoint, ...rest }: CallAttempt) {
    this.method = path.replace(/^\/\w+\./, '')
    this.member = endpoint
    this.attempt = rest.attempt
    this.durationMs = rest.durationMs
    this.sentBytes = rest.sentBytes
    this.receivedBytes = rest.receivedBytes
    this.error = rest.error
    this.#request = request
  }

  /**
   * The first key of the request, including the client's prefix. It is decoded from the request on
   * access.
   */
  get key(): string | undefined {
    return this.#range?.key
  }

  /**
   * The exclusive end of the request's key range, or undefined if the request is for a single key.
   */
  get rangeEnd(): string | undefined {
    return this.#range?.rangeEnd
  }

  /** Returns the report as a plain object for logging, including `key` and `rangeEnd`. */
  toJSON(): object {
    return Object.assign({ method: this.method, key: this.key, rangeEnd: this.rangeEnd }, this)
  }

  /** Makes `console.log` print the same fields as `toJSON()`. */
  [inspect.custom](): object {
    return this.toJSON()
  }

  get #range(): { key: string; rangeEnd: string | undefined } | undefined {
    const { key, range_end: end = Buffer.alloc(0) } = decodeRange(this.method, this.#request) ?? {}
    if (key === undefined) return undefined
    return { key: key.toString(), rangeEnd: end.length === 0 ? undefined : end.toString() }
  }
}

interface RequestRange {
  key: Buffer
  range_end?: Buffer
}

function decodeRange(method: string, bytes: Uint8Array): RequestRange | undefined {
  // Wrap the bytes in a Buffer, because the decoder returns byte fields of the same type as its
  // input, and keys must be Buffers.
  const request = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  switch (method) {
    case 'KV/Range':
    case 'KV/RangeStream':
      return RangeRequest.decode(request)
    case 'KV/Put':
      return PutRequest.decode(request)
    case 'KV/DeleteRange':
      return DeleteRangeRequest.decode(request)
    case 'KV/Txn':
      return firstTxnRange(TxnRequest.decode(request))
    case 'Watch/Watch':
      return WatchRequest.decode(request).create_request
    default:
      return undefined
  }
}

/** Returns the first key that a transaction reads or writes, or else the first that it compares. */
function firstTxnRange({ success, failure, compare }: TxnRequest): RequestRange | undefined {
  for (const operation of [...success, ...failure]) {
    const range = operation.request_put ?? operation.request_delete_range ?? operation.request_range
    if (range !== undefined) return range
  }
  return compare[0]
}

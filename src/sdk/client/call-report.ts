// call-report.ts: what a program is told of every call, for traces, metrics and logs.
import { inspect } from 'node:util'
import type { CallAttempt } from '../../connection/observed-channel.js'
import {
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  TxnRequest,
  WatchRequest,
} from '../../protocol/etcd/gen/rpc.js'

/** One attempt of one call, when it is over. A watch or a lease is one call, told at its end. */
export class CallReport {
  /** As etcd has it: `KV/Range`, `KV/Put`, `KV/Txn`, `Watch/Watch`, ... */
  readonly method: string
  /** The member that was asked, host:port; undefined: none could be reached. */
  readonly member: string | undefined
  /** From 1; larger when the call was sent again. */
  readonly attempt: number
  readonly durationMs: number
  readonly sentBytes: number
  readonly receivedBytes: number
  /** What it ended with; undefined: it went well. */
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
   * The first key that the call is about, with the prefix of the client. Read from the request when
   * it is asked for.
   */
  get key(): string | undefined {
    return this.#range?.key
  }

  /** The first key behind those that it is about; undefined: it is about one. */
  get rangeEnd(): string | undefined {
    return this.#range?.rangeEnd
  }

  /** With the keys, for logs. */
  toJSON(): object {
    return Object.assign({ method: this.method, key: this.key, rangeEnd: this.rangeEnd }, this)
  }

  /** What `console.log` shows. */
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
  // Fields of bytes are what the whole is, and keys are buffers.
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

/** A transaction is known by the first key that it writes, reads or compares. */
function firstTxnRange({ success, failure, compare }: TxnRequest): RequestRange | undefined {
  for (const operation of [...success, ...failure]) {
    const range = operation.request_put ?? operation.request_delete_range ?? operation.request_range
    if (range !== undefined) return range
  }
  return compare[0]
}

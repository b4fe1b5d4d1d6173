// `SlowRequests` logs warnings about slow requests. It uses etcd's messages and fields, because
// operators search for those first when a cluster is slow:
//
//     message                       duration that it reports
//     apply request took too long   the time to apply a write, or the whole time of a read
//     request stats                 a whole call, including the wait for the log and for peers
//
// The caller measures the duration and compares it with `applyThresholdMs` or `callThresholdMs`, so
// fast requests cause no work here.

import type { Log, LogFields } from '../platform/log.js'
import type { Clock } from '../platform/time/clock.js'
import { formatMilliseconds } from '../protocol/etcd/duration.js'
import type { InternalRaftRequest } from '../protocol/etcd/gen/raft_internal.js'
import {
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  TxnRequest,
} from '../protocol/etcd/gen/rpc.js'
import { enums, messages, methods } from '../protocol/etcd/gen/schema.js'
import { quoteGoString } from '../protocol/etcd/quote.js'
import { type FieldSpan, locateField, rangeTag } from '../protocol/etcd/wire.js'
import { isReadOnly } from '../storage/apply/txn.js'
import type { ServerConfig } from './config.js'
import type { Counter } from './metrics/registry.js'

interface SlowRequestsDeps {
  config: Pick<ServerConfig, 'warningApplyDurationMs' | 'warningUnaryRequestDurationMs'>
  log: Log
  clock: Pick<Clock, 'wall'>
  /** Counts the requests that took too long to apply. */
  count: Counter
}

interface FinishedCall {
  path: string
  /** The address of the client. */
  peer: string
  tookMs: number
  request: Buffer
  /** The encoded response, or undefined if the call failed. */
  response?: Uint8Array
  error?: string
}

/** A log entry whose request was slow to apply. */
interface AppliedEntry {
  /**
   * The request ID. It is passed separately because `request` may have been decoded without its
   * header.
   */
  id: bigint
  request: InternalRaftRequest
  tookMs: number
  error?: string
}

export class SlowRequests {
  readonly #deps: SlowRequestsDeps
  /** An entry that took longer than this to apply should be reported to `onApplied`. */
  readonly applyThresholdMs: number
  /** A call that took longer than this should be reported to `onCall`. */
  readonly callThresholdMs: number

  constructor(deps: SlowRequestsDeps) {
    this.#deps = deps
    const { warningApplyDurationMs, warningUnaryRequestDurationMs } = deps.config
    this.applyThresholdMs = warningApplyDurationMs
    this.callThresholdMs = Math.min(warningApplyDurationMs, warningUnaryRequestDurationMs)
  }

  onApplied({ id, request, tookMs, error }: AppliedEntry): void {
    this.#logSlowApply(tookMs, {
      prefix: '',
      request: formatRaftRequest(id, request),
      response: '',
      error,
    })
  }

  onCall(call: FinishedCall): void {
    const { tookMs, error } = call
    const readFields = tookMs > this.applyThresholdMs ? logFieldsForRead(call) : undefined
    if (readFields !== undefined) this.#logSlowApply(tookMs, { ...readFields, error })
    if (tookMs > this.#deps.config.warningUnaryRequestDurationMs) this.#logRequestStats(call)
  }

  #logSlowApply(tookMs: number, fields: LogFields): void {
    this.#deps.count.add()
    this.#deps.log.warn('apply request took too long', {
      took: formatMilliseconds(tookMs),
      'expected-duration': formatMilliseconds(this.applyThresholdMs),
      ...fields,
    })
  }

  #logRequestStats(call: FinishedCall): void {
    const { log, clock } = this.#deps
    const { path, peer, tookMs } = call
    log.warn('request stats', {
      'start time': new Date(clock.wall() - tookMs).toISOString(),
      'time spent': formatMilliseconds(tookMs),
      remote: peer,
      'response type': path,
      ...statsLogFields(call),
    })
  }
}

/**
 * Returns the log fields that describe a read and its result. Returns undefined for any other call,
 * because writes are reported when they are applied.
 */
function logFieldsForRead({ path, request, response }: FinishedCall): LogFields | undefined {
  const size = response === undefined ? '' : `size:${response.length}`
  if (path === '/etcdserverpb.KV/Range') {
    const count = response === undefined ? '' : `range_response_count:${countKvs(response)} `
    const prefix = 'read-only range '
    return { prefix, request: formatKvRequest(path, request), response: `${count}${size}` }
  }
  if (path !== '/etcdserverpb.KV/Txn') return undefined
  const txn = TxnRequest.decode(request)
  if (!isReadOnly(txn)) return undefined
  return { prefix: 'read-only txn ', request: formatKvRequest(path, request), response: size }
}

const kvRequestCodecs = {
  '/etcdserverpb.KV/Range': RangeRequest,
  '/etcdserverpb.KV/Put': PutRequest,
  '/etcdserverpb.KV/DeleteRange': DeleteRangeRequest,
  '/etcdserverpb.KV/Txn': TxnRequest,
} as const
type KvMethodPath = keyof typeof kvRequestCodecs
const isKvMethodPath = (path: string): path is KvMethodPath => Object.hasOwn(kvRequestCodecs, path)

const formatKvRequest = (path: KvMethodPath, request: Buffer): string =>
  formatMessage(methods[path]?.request ?? '', kvRequestCodecs[path].decode(request))

/**
 * Returns the fields of the "request stats" line. As in etcd, only the key-value methods have
 * counts and sizes.
 */
function statsLogFields({ path, request, response = emptyBuffer }: FinishedCall): LogFields {
  const isKvMethod = isKvMethodPath(path)
  const { requests, responses } = isKvMethod ? callCounts(path, request, response) : unknownCounts
  return {
    'request count': requests,
    'request size': isKvMethod ? request.length : -1,
    'response count': responses,
    'response size': isKvMethod ? response.length : -1,
    'request content': isKvMethod ? formatKvRequest(path, request) : '',
  }
}

const emptyBuffer = Buffer.alloc(0)
const unknownCounts = { requests: -1, responses: -1 }

/** The protobuf tags of the scalar response fields that the statistics need. */
const tags = { rangeCount: 0x20, deleted: 0x10, succeeded: 0x10 } as const

function callCounts(path: KvMethodPath, request: Buffer, response: Uint8Array) {
  switch (path) {
    case '/etcdserverpb.KV/Range':
      return { requests: 0, responses: readVarintField(response, tags.rangeCount) }
    case '/etcdserverpb.KV/Put':
      return { requests: 1, responses: 0 }
    case '/etcdserverpb.KV/DeleteRange':
      return { requests: 0, responses: readVarintField(response, tags.deleted) }
    case '/etcdserverpb.KV/Txn': {
      const { success, failure } = TxnRequest.decode(request)
      const isSuccess = readVarintField(response, tags.succeeded) > 0
      return { requests: (isSuccess ? success : failure).length, responses: 0 }
    }
  }
}

/** Counts the key-values in an encoded RangeResponse without decoding them. */
function countKvs(response: Uint8Array): number {
  let count = 0
  for (const { tag } of iterateFields(response)) if (tag === rangeTag.kvs) count++
  return count
}

function readVarintField(message: Uint8Array, fieldTag: number): number {
  for (const { tag, from, to } of iterateFields(message)) {
    if (tag !== fieldTag) continue
    const varintBytes = message.subarray(from, to)
    return varintBytes.reduceRight((sum, byte) => sum * 128 + (byte & 0x7f), 0)
  }
  return 0
}

/**
 * Iterates over the top-level fields of an encoded message. It reuses one object for all fields.
 */
function* iterateFields(message: Uint8Array): Generator<FieldSpan> {
  const field: FieldSpan = { tag: 0, from: 0, to: 0 }
  for (let offset = 0; offset < message.length; offset = field.to) {
    locateField(message, offset, message.length, field)
    yield field
  }
}

/**
 * Formats a request for the log as etcd does: `header:<ID:7> put:<key:"a" value_size:3>`. Fields
 * have their protobuf names, and those with default values are omitted. Values appear only as
 * sizes, and passwords and tokens not at all, because the readers of a log may not be permitted to
 * read the keys.
 */
function formatRaftRequest(id: bigint, { header, ...request }: InternalRaftRequest): string {
  const fieldTexts = Object.entries(request).flatMap(([field, message]) =>
    isMessage(message)
      ? [`${field}:<${formatMessage(`etcdserverpb.${toGoName(field)}Request`, message)}>`]
      : [],
  )
  return [`header:<ID:${id}>`, ...fieldTexts].join(' ')
}

/**
 * Converts a protobuf field name to its Go name, such as `range_end` to `RangeEnd` and `peerURLs`
 * to `PeerURLs`.
 */
export const toGoName = (name: string): string =>
  name.replace(/(?:^|_)(\w)/g, (_, letter: string) => letter.toUpperCase())

const secretFields: ReadonlySet<string> = new Set(['password', 'hashedPassword', 'simple_token'])

/**
 * Formats the fields of a message. `type` is the full name of the message type, which is needed to
 * look up enum names.
 */
function formatMessage(type: string, message: object): string {
  const fields = Object.entries(message).flatMap(([name, value]) => {
    if (secretFields.has(name)) return []
    const fieldType = messages[type]?.[name]?.replace(/^repeated /, '') ?? ''
    const items: readonly unknown[] = Array.isArray(value) ? value : [value]
    return items.flatMap((item) => formatField(name, fieldType, item) ?? [])
  })
  return fields.join(' ')
}

function formatField(name: string, type: string, value: unknown): string | undefined {
  if (value instanceof Uint8Array) {
    if (name === 'value') return `value_size:${value.length}`
    return value.length === 0 ? undefined : `${name}:${quoteGoString(value)}`
  }
  if (isMessage(value)) return `${name}:<${formatMessage(type, value)}>`
  if (value === undefined || value === '' || value === '0' || !value) return undefined
  const values = enums[type]
  if (values !== undefined) {
    const [enumName] = Object.entries(values).find(([, number]) => number === value) ?? []
    return `${name}:${enumName ?? value}`
  }
  return `${name}:${type === 'string' ? quoteGoString(String(value)) : value}`
}

const isMessage = (value: unknown): value is object => typeof value === 'object' && value !== null

// slow-requests.ts: warns of requests that took long, with the messages and fields of etcd, which
// people search for first when a cluster is slow:
//
//     apply request took too long   a write while it was applied, or a read from its start
//     request stats                 a whole call, waiting for the log and for others included
//
// Whoever has taken the time compares it with a limit here; nothing else is done for the others.

import type { Clock } from '../platform/clock.js'
import type { Log, LogFields } from '../platform/log.js'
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
  /** Of applies that took too long. */
  count: Counter
}

interface FinishedCall {
  path: string
  /** Address of the client. */
  peer: string
  tookMs: number
  request: Buffer
  /** Undefined when the call failed. */
  response?: Uint8Array
  error?: string
}

/** An entry of the log whose request took long to apply. */
interface AppliedEntry {
  /** Of the request, which may have been read without its header. */
  id: bigint
  request: InternalRaftRequest
  tookMs: number
  error?: string
}

export class SlowRequests {
  readonly #deps: SlowRequestsDeps
  /** An entry that took longer than this to apply is to be reported. */
  readonly applyThresholdMs: number
  /** The same for a call. */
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
    const readFields = tookMs > this.applyThresholdMs ? readLogFields(call) : undefined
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

/** What a read was and gave; undefined for anything else, which has been applied from the log. */
function readLogFields({ path, request, response }: FinishedCall): LogFields | undefined {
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

/** As etcd, which has figures for the methods about keys alone. */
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

/** Tags of the numbers that answers have beside what was found. */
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

/** Keys in a RangeResponse, without decoding them. */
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

/** The same object again and again. */
function* iterateFields(message: Uint8Array): Generator<FieldSpan> {
  const field: FieldSpan = { tag: 0, from: 0, to: 0 }
  for (let offset = 0; offset < message.length; offset = field.to) {
    locateField(message, offset, message.length, field)
    yield field
  }
}

/**
 * A request as the log shows it, in the form of etcd's: `header:<ID:7> put:<key:"a" value_size:3>`.
 * Fields have their names in the .proto files, those with their default are left out. Of values
 * only the size is told, and nothing of passwords and tokens, because logs are read by people who
 * may not read the keys.
 */
function formatRaftRequest(id: bigint, { header, ...request }: InternalRaftRequest): string {
  const fieldTexts = Object.entries(request).flatMap(([field, message]) =>
    isMessage(message)
      ? [`${field}:<${formatMessage(`etcdserverpb.${goName(field)}Request`, message)}>`]
      : [],
  )
  return [`header:<ID:${id}>`, ...fieldTexts].join(' ')
}

/** range_end as RangeEnd, peerURLs as PeerURLs. */
export const goName = (name: string): string =>
  name.replace(/(?:^|_)(\w)/g, (_, letter: string) => letter.toUpperCase())

const secretFields: ReadonlySet<string> = new Set(['password', 'hashedPassword', 'simple_token'])

/** `type`: its full name, for the names of enums. */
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

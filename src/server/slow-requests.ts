// slow-requests.ts: warns of requests that took long, with the messages and fields of etcd, which
// people search for first when a cluster is slow:
//
//     apply request took too long   a write while it was applied, or a read from its start
//     request stats                 a whole call, waiting for the log and for others included
//
// Whoever has taken the time compares it with a limit here; nothing else is done for the others.

import type { Clock } from '../platform/clock.js'
import type { Log, LogFields } from '../platform/log.js'
import { millisecondsText } from '../protocol/etcd/duration.js'
import type { InternalRaftRequest } from '../protocol/etcd/gen/raft_internal.js'
import {
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  TxnRequest,
} from '../protocol/etcd/gen/rpc.js'
import { enums, messages, methods } from '../protocol/etcd/gen/schema.js'
import { quoted } from '../protocol/etcd/quote.js'
import { type FieldSpan, fieldAt, rangeTag } from '../protocol/etcd/wire.js'
import { isReadOnly } from '../storage/apply/txn.js'
import type { ServerConfig } from './config.js'
import type { Counter } from './metrics/registry.js'

interface SlowRequestsParts {
  config: Pick<ServerConfig, 'warningApplyDurationMs' | 'warningUnaryRequestDurationMs'>
  log: Log
  clock: Pick<Clock, 'wall'>
  /** Of applies that took too long. */
  count: Counter
}

interface EndedCall {
  path: string
  /** Address of the client. */
  peer: string
  tookMs: number
  request: Buffer
  /** Undefined when the call failed. */
  answer?: Uint8Array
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
  readonly #parts: SlowRequestsParts
  /** An entry that took longer than this to apply is to be reported. */
  readonly applyMs: number
  /** The same for a call. */
  readonly callMs: number

  constructor(parts: SlowRequestsParts) {
    this.#parts = parts
    const { warningApplyDurationMs, warningUnaryRequestDurationMs } = parts.config
    this.applyMs = warningApplyDurationMs
    this.callMs = Math.min(warningApplyDurationMs, warningUnaryRequestDurationMs)
  }

  onApplied({ id, request, tookMs, error }: AppliedEntry): void {
    this.#warnOfApply(tookMs, { prefix: '', request: loggedText(id, request), response: '', error })
  }

  onCall(call: EndedCall): void {
    const { tookMs, error } = call
    const read = tookMs > this.applyMs ? readOf(call) : undefined
    if (read !== undefined) this.#warnOfApply(tookMs, { ...read, error })
    if (tookMs > this.#parts.config.warningUnaryRequestDurationMs) this.#tellStats(call)
  }

  #warnOfApply(tookMs: number, fields: LogFields): void {
    this.#parts.count.add()
    this.#parts.log.warn('apply request took too long', {
      took: millisecondsText(tookMs),
      'expected-duration': millisecondsText(this.applyMs),
      ...fields,
    })
  }

  #tellStats(call: EndedCall): void {
    const { log, clock } = this.#parts
    const { path, peer, tookMs } = call
    log.warn('request stats', {
      'start time': new Date(clock.wall() - tookMs).toISOString(),
      'time spent': millisecondsText(tookMs),
      remote: peer,
      'response type': path,
      ...statsOf(call),
    })
  }
}

/** What a read was and gave; undefined for anything else, which has been applied from the log. */
function readOf({ path, request, answer }: EndedCall): LogFields | undefined {
  const size = answer === undefined ? '' : `size:${answer.length}`
  if (path === '/etcdserverpb.KV/Range') {
    const count = answer === undefined ? '' : `range_response_count:${pairCount(answer)} `
    const prefix = 'read-only range '
    return { prefix, request: contentOf(path, request), response: `${count}${size}` }
  }
  if (path !== '/etcdserverpb.KV/Txn') return undefined
  const txn = TxnRequest.decode(request)
  if (!isReadOnly(txn)) return undefined
  return { prefix: 'read-only txn ', request: contentOf(path, request), response: size }
}

const keyCodecs = {
  '/etcdserverpb.KV/Range': RangeRequest,
  '/etcdserverpb.KV/Put': PutRequest,
  '/etcdserverpb.KV/DeleteRange': DeleteRangeRequest,
  '/etcdserverpb.KV/Txn': TxnRequest,
} as const
type KeyPath = keyof typeof keyCodecs
const isKeyPath = (path: string): path is KeyPath => Object.hasOwn(keyCodecs, path)

const contentOf = (path: KeyPath, request: Buffer): string =>
  messageText(methods[path]?.request ?? '', keyCodecs[path].decode(request))

/** As etcd, which has figures for the methods about keys alone. */
function statsOf({ path, request, answer = nothing }: EndedCall): LogFields {
  const isAboutKeys = isKeyPath(path)
  const { requests, found } = isAboutKeys ? countsOf(path, request, answer) : unknownCounts
  return {
    'request count': requests,
    'request size': isAboutKeys ? request.length : -1,
    'response count': found,
    'response size': isAboutKeys ? answer.length : -1,
    'request content': isAboutKeys ? contentOf(path, request) : '',
  }
}

const nothing = Buffer.alloc(0)
const unknownCounts = { requests: -1, found: -1 }

/** Tags of the numbers that answers have beside what was found. */
const tags = { rangeCount: 0x20, deleted: 0x10, succeeded: 0x10 } as const

function countsOf(path: KeyPath, request: Buffer, answer: Uint8Array) {
  switch (path) {
    case '/etcdserverpb.KV/Range':
      return { requests: 0, found: numberIn(answer, tags.rangeCount) }
    case '/etcdserverpb.KV/Put':
      return { requests: 1, found: 0 }
    case '/etcdserverpb.KV/DeleteRange':
      return { requests: 0, found: numberIn(answer, tags.deleted) }
    case '/etcdserverpb.KV/Txn': {
      const { success, failure } = TxnRequest.decode(request)
      const isSuccess = numberIn(answer, tags.succeeded) > 0
      return { requests: (isSuccess ? success : failure).length, found: 0 }
    }
  }
}

/** Keys in a RangeResponse, without decoding them. */
function pairCount(answer: Uint8Array): number {
  let count = 0
  for (const { tag } of fieldsOf(answer)) if (tag === rangeTag.kvs) count++
  return count
}

function numberIn(message: Uint8Array, wanted: number): number {
  for (const { tag, from, to } of fieldsOf(message)) {
    if (tag !== wanted) continue
    const groups = message.subarray(from, to)
    return groups.reduceRight((sum, group) => sum * 128 + (group & 0x7f), 0)
  }
  return 0
}

/** The same object again and again. */
function* fieldsOf(message: Uint8Array): Generator<FieldSpan> {
  const field: FieldSpan = { tag: 0, from: 0, to: 0 }
  for (let at = 0; at < message.length; at = field.to) {
    fieldAt(message, at, message.length, field)
    yield field
  }
}

/**
 * A request as the log shows it, in the form of etcd's: `header:<ID:7> put:<key:"a" value_size:3>`.
 * Fields have their names in the .proto files, those with their default are left out. Of values
 * only the size is told, and nothing of passwords and tokens, because logs are read by people who
 * may not read the keys.
 */
function loggedText(id: bigint, { header, ...request }: InternalRaftRequest): string {
  const parts = Object.entries(request).flatMap(([field, message]) =>
    isMessage(message)
      ? [`${field}:<${messageText(`etcdserverpb.${goName(field)}Request`, message)}>`]
      : [],
  )
  return [`header:<ID:${id}>`, ...parts].join(' ')
}

/** range_end as RangeEnd, peerURLs as PeerURLs. */
export const goName = (name: string): string =>
  name.replace(/(?:^|_)(\w)/g, (_, letter: string) => letter.toUpperCase())

const secrets: ReadonlySet<string> = new Set(['password', 'hashedPassword', 'simple_token'])

/** `type`: its full name, for the names of enums. */
function messageText(type: string, message: object): string {
  const fields = Object.entries(message).flatMap(([name, value]) => {
    if (secrets.has(name)) return []
    const fieldType = messages[type]?.[name]?.replace(/^repeated /, '') ?? ''
    const items: readonly unknown[] = Array.isArray(value) ? value : [value]
    return items.flatMap((item) => fieldText(name, fieldType, item) ?? [])
  })
  return fields.join(' ')
}

function fieldText(name: string, type: string, value: unknown): string | undefined {
  if (value instanceof Uint8Array) {
    if (name === 'value') return `value_size:${value.length}`
    return value.length === 0 ? undefined : `${name}:${quoted(value)}`
  }
  if (isMessage(value)) return `${name}:<${messageText(type, value)}>`
  if (value === undefined || value === '' || value === '0' || !value) return undefined
  const values = enums[type]
  if (values !== undefined) {
    const [word] = Object.entries(values).find(([, number]) => number === value) ?? []
    return `${name}:${word ?? value}`
  }
  return `${name}:${type === 'string' ? quoted(String(value)) : value}`
}

const isMessage = (value: unknown): value is object => typeof value === 'object' && value !== null

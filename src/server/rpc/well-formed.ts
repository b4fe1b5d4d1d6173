// This module wraps RPC handlers so that they receive only well-formed protobuf messages of the
// method's request type. The errors match those of Go's gRPC, which decodes a request before any
// handler sees it. If receiving fails on a Watch or LeaseKeepAlive stream, etcd's warning is
// logged.

import type { Log } from '../../platform/log.js'
import { messages, methods, numbers } from '../../protocol/etcd/gen/schema.js'
import { readVarint, varintBytesMax, varintEnd } from '../../protocol/etcd/varint.js'
import type { Handler, ServerStream } from '../../protocol/grpc/server/server.js'
import { RpcError, Status } from '../../protocol/grpc/status.js'
import { toGoName } from '../slow-requests.js'
import { inspectMessages, overrideStream, streaming, unary } from './handlers.js'

/** Wraps `handler` so that malformed requests are rejected before they reach it. */
export function withWireValidation(path: string, handler: Handler, log: Log): Handler {
  const type = methods[path]?.request
  if (type === undefined) return handler
  if (handler.kind === 'stream') {
    return streaming((stream) => handler.handle(validatedStream(stream, type, log)))
  }
  return unary((request, call) => {
    const problem = findWireError(type, request)
    if (problem === undefined) return handler.handle(request, call)
    throw new RpcError(Status.internal, `grpc: error unmarshalling request: ${problem}`)
  })
}

function validatedStream(stream: ServerStream, type: string, log: Log): ServerStream {
  const logFailure = (error: unknown) => {
    const warning = receiveFailureWarnings[stream.path]
    if (warning !== undefined && error instanceof RpcError && !isClientGone(error)) {
      log.warn(warning, { error: error.message })
    }
  }
  const validate = (message: Buffer) => {
    const problem = findWireError(type, message)
    if (problem === undefined) return
    const error = malformedMessageError(problem)
    logFailure(error)
    throw error
  }
  return overrideStream(stream, {
    read: () => inspectMessages(stream, validate, logFailure),
  })
}

function malformedMessageError(problem: string): RpcError {
  const details = `grpc: failed to unmarshal the received message: ${problem}`
  return new RpcError(Status.internal, details)
}

/**
 * Returns true if the client cancelled or its deadline expired, neither of which is worth logging.
 */
const isClientGone = ({ code }: RpcError): boolean =>
  code === Status.canceled || code === Status.deadlineExceeded

const receiveFailureWarnings: Readonly<Record<string, string>> = {
  '/etcdserverpb.Watch/Watch': 'failed to receive watch request from gRPC stream',
  '/etcdserverpb.Lease/LeaseKeepAlive':
    'failed to receive lease keepalive request from gRPC stream',
}

interface FieldSchema {
  readonly name: string
  /**
   * The protobuf wire type: 0 is a varint, 1 is eight bytes, 2 is length-delimited, and 5 is four
   * bytes. Types 3 and 4, which start and end a group, occur only in unknown fields.
   */
  readonly wireType: number
  /** True for a repeated numeric field, which may be encoded either packed or unpacked. */
  readonly isPackable: boolean
  readonly message: MessageSchema | undefined
}

/** The fields of a message type, indexed by field number. */
type MessageSchema = readonly (FieldSchema | undefined)[]

/**
 * The maximum nesting depth of messages. Only transactions can be nested repeatedly, and the
 * default of `--max-txn-ops` keeps them well below this depth.
 */
const depthMax = 1000

/** The largest field number that protobuf allows. */
const fieldNumberMax = 2 ** 29 - 1

const unexpectedEof = 'unexpected EOF'

/**
 * Checks that `bytes` is a well-formed message of `type`, which is a full name such as
 * `etcdserverpb.RangeRequest`. Returns the error text of Go's decoder, or undefined if the message
 * is valid.
 *
 * Handlers pass the client's bytes on to the log, often without reading every field. An entry that
 * cannot be decoded would crash every member, on every start. Tags, lengths, wire types and nested
 * messages are therefore validated first. The check is as strict as etcd's decoder, which, unlike
 * this project's codecs, rejects a known field with the wrong wire type.
 */
export const findWireError = (type: string, bytes: Uint8Array): string | undefined =>
  new WireValidator(bytes).validateMessage(messageSchema(type), bytes.length, 0)

class WireValidator {
  readonly #bytes: Uint8Array
  #offset = 0

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes
  }

  validateMessage(message: MessageSchema, end: number, depth: number): string | undefined {
    if (depth > depthMax) return 'proto: exceeded maximum recursion depth'
    while (this.#offset < end) {
      const tag = this.#readTag(end)
      if (typeof tag === 'string') return tag
      const wireType = tag % 8
      const field = message[Math.floor(tag / 8)]
      const problem =
        findWireTypeError(field, wireType) ?? this.#skipField(field, wireType, { end, depth })
      if (problem !== undefined) return problem
    }
    return undefined
  }

  #skipField(
    field: FieldSchema | undefined,
    wireType: number,
    { end, depth }: { end: number; depth: number },
  ): string | undefined {
    if (wireType === 0) {
      const value = this.#readVarint(end)
      return typeof value === 'string' ? value : undefined
    }
    if (wireType === 1) return this.#skipBytes(8, end)
    if (wireType === 5) return this.#skipBytes(4, end)
    if (wireType === 3) return this.#skipGroup(end, depth)
    if (wireType !== 2) return `proto: illegal wireType ${wireType}`
    const length = this.#readVarint(end)
    if (typeof length === 'string') return length
    if (length > end - this.#offset) return unexpectedEof
    if (field?.message === undefined) return this.#skipBytes(length, end)
    return this.validateMessage(field.message, this.#offset + length, depth + 1)
  }

  /** Skips a group. Groups are obsolete, but an unknown field may still be one. */
  #skipGroup(end: number, depth: number): string | undefined {
    if (depth > depthMax) return 'proto: exceeded maximum recursion depth'
    for (;;) {
      const tag = this.#readTag(end)
      if (typeof tag === 'string') return tag
      if (tag % 8 === 4) return undefined
      const problem = this.#skipField(undefined, tag % 8, { end, depth: depth + 1 })
      if (problem !== undefined) return problem
    }
  }

  #skipBytes(length: number, end: number): string | undefined {
    if (length > end - this.#offset) return unexpectedEof
    this.#offset += length
    return undefined
  }

  /** Reads a tag (the field number times eight, plus the wire type), or returns an error text. */
  #readTag(end: number): number | string {
    const tag = this.#readVarint(end)
    if (typeof tag === 'string') return tag
    const number = Math.floor(tag / 8)
    if (number > 0 && number <= fieldNumberMax) return tag
    return `proto: illegal tag ${number} (wire type ${tag % 8})`
  }

  /**
   * Reads a varint, or returns an error text. The value is exact up to 2^53, and anything larger is
   * too large for a length anyway.
   */
  #readVarint(end: number): number | string {
    const from = this.#offset
    const to = varintEnd(this.#bytes, from, end)
    if (to < 0) return end - from < varintBytesMax ? unexpectedEof : 'proto: integer overflow'
    this.#offset = to
    return readVarint(this.#bytes, from, to)
  }
}

function findWireTypeError(field: FieldSchema | undefined, wireType: number): string | undefined {
  if (field === undefined || field.wireType === wireType) return undefined
  if (field.isPackable && wireType === 2) return undefined
  return `proto: wrong wireType = ${wireType} for field ${toGoName(field.name)}`
}

const schemaCache = new Map<string, MessageSchema>()

function messageSchema(type: string): MessageSchema {
  const cachedSchema = schemaCache.get(type)
  if (cachedSchema !== undefined) return cachedSchema
  const fields: (FieldSchema | undefined)[] = []
  // Cache the schema before resolving its fields, because a TxnRequest can contain another
  // TxnRequest.
  schemaCache.set(type, fields)
  const fieldNumbers = numbers[type] ?? []
  for (const [index, [name, declaredType]] of Object.entries(messages[type] ?? {}).entries()) {
    fields[fieldNumbers[index] ?? 0] = fieldSchema(name, declaredType)
  }
  return fields
}

function fieldSchema(name: string, declaredType: string): FieldSchema {
  const type = declaredType.replace(/^repeated /, '')
  const message = messages[type] === undefined ? undefined : messageSchema(type)
  const isBytes = message !== undefined || type === 'bytes' || type === 'string'
  const wireType = isBytes ? 2 : (fixedWireTypes[type] ?? 0)
  return { name, wireType, isPackable: type !== declaredType && !isBytes, message }
}

const fixedWireTypes: Readonly<Record<string, number>> = {
  double: 1,
  fixed64: 1,
  sfixed64: 1,
  float: 5,
  fixed32: 5,
  sfixed32: 5,
}

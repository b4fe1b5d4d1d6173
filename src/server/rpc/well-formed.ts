// well-formed.ts: stands before the handlers and lets in only bytes that are a message of the
// method's request type. The refusals are those of Go's gRPC, which reads a request before anything
// looks at it; for the streams whose clients may break them off, etcd's words are logged.

import type { Log } from '../../platform/log.js'
import { messages, methods, numbers } from '../../protocol/etcd/gen/schema.js'
import { readVarint, varintBytesMax, varintEnd } from '../../protocol/etcd/varint.js'
import type { Handler, ServerStream } from '../../protocol/grpc/server/server.js'
import { RpcError, Status } from '../../protocol/grpc/status.js'
import { goName } from '../slow-requests.js'
import { overrideStream, streaming, unary } from './handlers.js'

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
  return overrideStream(stream, {
    async *[Symbol.asyncIterator]() {
      try {
        for await (const message of stream) {
          const problem = findWireError(type, message)
          if (problem === undefined) yield message
          else throw malformedMessageError(problem)
        }
      } catch (error) {
        const warning = receiveFailureWarnings[stream.path]
        if (warning !== undefined && error instanceof RpcError && !isClientGone(error)) {
          log.warn(warning, { error: error.message })
        }
        throw error
      }
    },
  })
}

function malformedMessageError(problem: string): RpcError {
  const details = `grpc: failed to unmarshal the received message: ${problem}`
  return new RpcError(Status.internal, details)
}

/** A client that goes away, or whose time is over, is nothing to tell. */
const isClientGone = ({ code }: RpcError): boolean =>
  code === Status.canceled || code === Status.deadlineExceeded

const receiveFailureWarnings: Readonly<Record<string, string>> = {
  '/etcdserverpb.Watch/Watch': 'failed to receive watch request from gRPC stream',
  '/etcdserverpb.Lease/LeaseKeepAlive':
    'failed to receive lease keepalive request from gRPC stream',
}

interface FieldSchema {
  readonly name: string
  /** 0 varint, 1 eight bytes, 2 length and bytes, 5 four bytes. */
  readonly wireType: number
  /** Numbers of a list may come one by one or together. */
  readonly isPackable: boolean
  readonly message: MessageSchema | undefined
}

/** By number. */
type MessageSchema = readonly (FieldSchema | undefined)[]

/** Transactions may hold transactions, though not more deeply than they may have operations. */
const depthMax = 1000

/** As protobuf has it. */
const fieldNumberMax = 2 ** 29 - 1

const unexpectedEof = 'unexpected EOF'

/**
 * Whether the bytes of a request are a message of its type, and what is wrong with them if not, in
 * the words of Go's reader. Handlers hand the client's bytes on to the log, often without a look at
 * every field; what cannot be read again there would end this member, and every other, at each
 * start. So it is looked at before: tags, lengths, wire types, messages inside. It is as strict as
 * etcd's reader, which, unlike our codecs, refuses a known field of another type.
 *
 * Undefined: they are. `type` is a full name, as in etcdserverpb.RangeRequest.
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

  /** Nobody sends groups any more; a field that nobody knows may be one. */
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

  /** A field's number times eight, and its wire type; or what is wrong with it. */
  #readTag(end: number): number | string {
    const tag = this.#readVarint(end)
    if (typeof tag === 'string') return tag
    const number = Math.floor(tag / 8)
    if (number > 0 && number <= fieldNumberMax) return tag
    return `proto: illegal tag ${number} (wire type ${tag % 8})`
  }

  /** Exact up to 2^53, and too large for any length above; or what is wrong with it. */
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
  return `proto: wrong wireType = ${wireType} for field ${goName(field.name)}`
}

const schemaCache = new Map<string, MessageSchema>()

function messageSchema(type: string): MessageSchema {
  const cachedSchema = schemaCache.get(type)
  if (cachedSchema !== undefined) return cachedSchema
  const fields: (FieldSchema | undefined)[] = []
  schemaCache.set(type, fields) // before its fields: a transaction holds itself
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

// This module converts a JSON request to a protobuf message in the same way as etcd's gateway.
//
// Requests may spell field names as in the .proto files or in lowerCamelCase, 64-bit integers as
// strings or numbers, and enums as names or numbers. Unknown fields are ignored.
import { encodeJsonString, integerLengthMax, type Json } from '../../protocol/etcd/exact-json.js'
import * as auth from '../../protocol/etcd/gen/auth.js'
import * as election from '../../protocol/etcd/gen/election.js'
import * as kv from '../../protocol/etcd/gen/kv.js'
import * as lock from '../../protocol/etcd/gen/lock.js'
import * as rpc from '../../protocol/etcd/gen/rpc.js'
import { enums, messages } from '../../protocol/etcd/gen/schema.js'
import { RpcError, Status } from '../../protocol/grpc/status.js'

type Codec = rpc.MessageFns<unknown>

const modules: Readonly<Record<string, unknown>> = { ...auth, ...kv, ...rpc, ...lock, ...election }

/** Returns the codec for a fully qualified message name such as etcdserverpb.RangeRequest. */
function findCodec(type: string): Codec {
  const codec = modules[type.slice(type.lastIndexOf('.') + 1)]
  if (!isCodec(codec)) throw new Error(`internal error: ${type} is not a message type`)
  return codec
}

const isCodec = (value: unknown): value is Codec =>
  typeof value === 'object' && value !== null && 'encode' in value && 'decode' in value

/**
 * Encodes a JSON value as a protobuf message of `type`.
 * @throws RpcError invalidArgument if the JSON does not match the type
 */
export function encodeFromJson(type: string, value: Json): Uint8Array {
  const codec = findCodec(type)
  return codec.encode(codec.fromPartial(parseMessage(type, value))).finish()
}

function parseMessage(type: string, value: Json): object {
  if (!(value instanceof Map)) throw invalidValueError(type, value)
  const message: Record<string, unknown> = {}
  for (const [name, fieldType] of Object.entries(messages[type] ?? {})) {
    const fieldValue = value.get(name) ?? value.get(lowerCamel(name))
    if (fieldValue === undefined || fieldValue === null) continue
    message[name] = parseField(`${type}.${name}`, fieldType, fieldValue)
  }
  return message
}

function parseField(name: string, type: string, value: Json): unknown {
  const [, elementType] = /^repeated (.*)$/.exec(type) ?? []
  if (elementType === undefined) return parseValue(name, type, value)
  if (!Array.isArray(value)) throw invalidValueError(name, value)
  return value.map((item) => parseValue(name, elementType, item))
}

function parseValue(name: string, type: string, value: Json): unknown {
  if (messages[type] !== undefined) return parseMessage(type, value)
  const enumValues = enums[type]
  if (enumValues !== undefined) {
    const number = typeof value === 'string' ? enumValues[value] : Number(value)
    if (number === undefined || !Number.isInteger(number)) throw invalidValueError(name, value)
    return number
  }
  switch (type) {
    case 'bytes':
      return parseBytes(name, value)
    case 'string':
      if (typeof value !== 'string') throw invalidValueError(name, value)
      return value
    case 'bool':
      if (typeof value !== 'boolean') throw invalidValueError(name, value)
      return value
    case 'int64':
    case 'uint64':
      return String(parseInteger(name, value, { bits: 64, signed: type === 'int64' }))
    default:
      return Number(parseInteger(name, value, { bits: 32, signed: type === 'int32' }))
  }
}

/** Decodes base64 in the standard or URL-safe alphabet, with or without padding. */
function parseBytes(name: string, value: Json): Buffer {
  if (typeof value !== 'string' || !/^[\w+/-]*={0,2}$/.test(value))
    throw invalidValueError(name, value)
  return Buffer.from(value, 'base64')
}

function parseInteger(
  name: string,
  value: Json,
  { bits, signed }: { bits: number; signed: boolean },
): bigint {
  const isIntegerString =
    typeof value === 'string' && value.length <= integerLengthMax && /^-?\d+$/.test(value)
  const isSafeInteger = typeof value === 'number' && Number.isSafeInteger(value)
  if (!isIntegerString && !isSafeInteger && typeof value !== 'bigint')
    throw invalidValueError(name, value)
  const number = BigInt(value)
  const wrapped = signed ? BigInt.asIntN(bits, number) : BigInt.asUintN(bits, number)
  if (wrapped !== number) throw invalidValueError(name, value)
  return number
}

/** The maximum number of characters of an invalid value that an error repeats. */
const quotedLengthMax = 200

function invalidValueError(name: string, value: Json): RpcError {
  const description =
    value instanceof Map ? 'an object' : Array.isArray(value) ? 'a list' : String(value)
  const valueText =
    typeof value === 'string' ? encodeJsonString(value.slice(0, quotedLengthMax)) : description
  const message = `invalid value for field ${name}: ${valueText}`
  return new RpcError(Status.invalidArgument, message)
}

/** Converts a name such as range_end to rangeEnd. */
const lowerCamel = (name: string): string =>
  name.replace(/_(.)/g, (_, letter: string) => letter.toUpperCase())

// This module decodes a stored Kubernetes object into what `kubectl get -o json` would print. A
// built-in kind is stored in protobuf. The bundled schema gives the name and type of each field,
// and specifies whether it is omitted when empty. Field names are sorted alphabetically, as kubectl
// prints them. Integers beyond 2^53 are bigints.
//
// A field that the schema lacks, because it comes from a newer Kubernetes, is shown by its number
// so that changes to it are still visible: `unknownFields: { "12": … }`. For an unknown kind this
// applies to all fields except the metadata, which is field 1 of every object. Custom resources are
// stored as JSON or CBOR instead; this module decodes only the CBOR ones.

import { isUtf8 } from 'node:buffer'
import { InvalidDataError } from '../../platform/operating-error.js'
import { formatGoDuration } from '../../protocol/etcd/duration.js'
import { readVarint64 } from '../../protocol/etcd/varint.js'
import { decodeCbor, isCbor } from './cbor.js'
import {
  decodeEnvelopeType,
  decodeString,
  envelopeContents,
  isProtobuf,
  noBytes,
  type RawField,
  type RawFields,
  splitFields,
  utf8,
} from './envelope.js'
import { type Json, parseExactJson } from './json.js'
import { type Field, findMessageNumber, messageFields } from './schema.js'

interface KubernetesObject {
  readonly apiVersion: string
  readonly kind: string
  readonly object: Json
  /** Whether the object has fields, or is of a kind, that the bundled schema does not know. */
  readonly hasUnknownFields: boolean
  /** Whether the object is in protobuf and the bundled schema lacks its kind. */
  readonly isUnknownKind: boolean
}

/**
 * Returns whether `value` is in an encoding that only Kubernetes uses. Custom resources in JSON
 * look like any other JSON and are not detected.
 */
export const isKubernetesObject = (value: Uint8Array): boolean => isProtobuf(value) || isCbor(value)

/**
 * Returns the apiVersion and kind, without decoding the rest of a protobuf object. Throws
 * InvalidDataError if the bytes are malformed.
 */
export function decodeKubernetesType(value: Uint8Array): { apiVersion: string; kind: string } {
  return isCbor(value) ? describeCustomResource(decodeCbor(value)) : decodeEnvelopeType(value)
}

/**
 * Decodes a stored object. With `omitsUnknownFields`, fields that the schema lacks are left out
 * instead of being listed by number. Throws InvalidDataError if the bytes are malformed.
 */
export function decodeKubernetesObject(
  value: Uint8Array,
  { omitsUnknownFields = false }: { omitsUnknownFields?: boolean } = {},
): KubernetesObject {
  if (isCbor(value)) {
    const resource = describeCustomResource(decodeCbor(value))
    return { ...resource, hasUnknownFields: false, isUnknownKind: false }
  }
  const { apiVersion, kind } = decodeEnvelopeType(value)
  const raw = envelopeContents(value)
  const state = { depth: 0, hasUnknownFields: false, omitsUnknownFields }
  const message = findMessageNumber(apiVersion, kind)
  const fields =
    message === undefined ? decodeUnknownKind(raw, state) : decodeMessage(message, raw, state)
  const object = sortedObject([
    ['apiVersion', apiVersion],
    ['kind', kind],
    ...Object.entries(fields),
  ])
  const { hasUnknownFields } = state
  return { apiVersion, kind, object, hasUnknownFields, isUnknownKind: message === undefined }
}

/** Reads the apiVersion and kind of a custom resource from its own fields. */
function describeCustomResource(
  object: Json,
): Pick<KubernetesObject, 'apiVersion' | 'kind' | 'object'> {
  const { apiVersion, kind } = (object ?? {}) as JsonObject
  return { apiVersion: String(apiVersion ?? ''), kind: String(kind ?? ''), object }
}

/** The state of decoding one object. */
interface DecodeState {
  readonly omitsUnknownFields: boolean
  depth: number
  hasUnknownFields: boolean
}

/**
 * Decodes an object whose kind is not in the schema. All kinds have the same metadata type, so the
 * metadata is decoded with the schema of a ConfigMap's metadata.
 */
function decodeUnknownKind(raw: Uint8Array, state: DecodeState): JsonObject {
  const rawFields = new Map(splitFields(raw))
  const metadata = rawFields.get(1)?.at(-1)
  rawFields.delete(1)
  state.hasUnknownFields = true
  const otherFields = state.omitsUnknownFields ? {} : collectUnknownFields(rawFields, [])
  const configMapFields = messageFields(findMessageNumber('v1', 'ConfigMap') ?? '')
  const { type = '' } = configMapFields.find(({ name }) => name === 'metadata') ?? {}
  if (metadata === undefined) return otherFields
  return { metadata: decodeMessage(type, metadata.bytes, state), ...otherFields }
}

/**
 * Returns the fields of a message that the schema does not list, except for empty ones. Older
 * releases wrote the retired field `clusterName` as an empty string into all metadata.
 */
function collectUnknownFields(rawFields: RawFields, knownFields: readonly Field[]): JsonObject {
  const numbers = new Set(knownFields.map(({ number: fieldNumber }) => fieldNumber))
  const others = [...rawFields].filter(
    ([fieldNumber, occurrences]) =>
      !numbers.has(fieldNumber) && occurrences.some(({ bytes }) => bytes.length > 0),
  )
  if (others.length === 0) return {}
  const entries = others.map(([fieldNumber, occurrences]) => {
    const values = occurrences.map(({ bytes }) => formatRawValue(bytes))
    return [String(fieldNumber), values.length === 1 ? (values[0] ?? null) : values] as const
  })
  return { unknownFields: Object.fromEntries(entries) }
}

/**
 * Returns text as it is and anything else in base64, because without a schema a number cannot be
 * distinguished from a message.
 */
function formatRawValue(bytes: Uint8Array): Json {
  const buffer = Buffer.from(bytes)
  const isText = isUtf8(buffer) && !/\p{Cc}/u.test(buffer.toString())
  return isText ? buffer.toString() : { base64: buffer.toString('base64') }
}

/** Deeper nesting is rejected, so that a crafted value cannot overflow the stack. */
const depthMax = 100

type JsonObject = Record<string, Json>

function decodeMessage(message: string, bytes: Uint8Array, state: DecodeState): JsonObject {
  if (state.depth > depthMax) {
    throw new InvalidDataError(`the object is nested deeper than ${depthMax} levels`)
  }
  state.depth++
  const rawFields = splitFields(bytes)
  const fields = messageFields(message)
  const unknownEntries = Object.entries(collectUnknownFields(rawFields, fields))
  state.hasUnknownFields ||= unknownEntries.length > 0
  const entries: [string, Json][] = state.omitsUnknownFields ? [] : unknownEntries
  for (const field of fields) {
    const occurrences = rawFields.get(field.number) ?? []
    if (field.name === '') {
      entries.push(
        ...Object.entries(decodeMessage(field.type, occurrences.at(-1)?.bytes ?? noBytes, state)),
      )
      continue
    }
    const value = decodeField(field, occurrences, state)
    if (value !== undefined) entries.push([field.name, value])
  }
  state.depth--
  return sortedObject(entries)
}

/**
 * Builds an object whose fields are sorted bytewise by name. Object.fromEntries also handles a
 * field named __proto__ safely.
 */
const sortedObject = (entries: readonly (readonly [name: string, value: Json])[]): JsonObject =>
  Object.fromEntries(entries.toSorted(([a], [b]) => Buffer.compare(Buffer.from(a), Buffer.from(b))))

/** Returns the JSON value of a field, or undefined if the field is omitted. */
function decodeField(
  field: Field,
  occurrences: readonly RawField[],
  state: DecodeState,
): Json | undefined {
  const { type, container, isNullable, isOmittedEmpty, isOmittedZero } = field
  const last = occurrences.at(-1)
  if (container !== undefined || (isNullable && last === undefined)) {
    if (occurrences.length === 0) return isOmittedEmpty ? undefined : null
    if (container === 'list') return occurrences.map(({ bytes }) => decodeValue(type, bytes, state))
    if (container === 'map') return decodeMap(type, occurrences, state)
  }
  if (type === 'y' && last === undefined) return isOmittedEmpty ? undefined : null
  const value = decodeValue(type, last?.bytes ?? noBytes, state)
  if (isOmittedZero && value === null) return undefined
  // Go's omitempty drops empty scalars and lists, but not structs. The lowercase type letters (see
  // `decodersByType`) are the scalars and lists; every other type is a struct.
  const isEmpty = 'sbidyx'.includes(type) && isEmptyValue(value)
  return isEmpty && isOmittedEmpty && !isNullable ? undefined : value
}

const isEmptyValue = (value: Json): boolean =>
  value === '' || value === 0 || value === false || (Array.isArray(value) && value.length === 0)

function decodeMap(type: string, occurrences: readonly RawField[], state: DecodeState): Json {
  const entries = occurrences.map(({ bytes }) => {
    const entry = splitFields(bytes)
    const value = decodeValue(type, entry.get(2)?.at(-1)?.bytes ?? noBytes, state)
    return [decodeString(entry.get(1)), value] as const
  })
  return sortedObject(entries)
}

function decodeValue(type: string, bytes: Uint8Array, state: DecodeState): Json {
  const decode = decodersByType[type]
  return decode === undefined ? decodeMessage(type, bytes, state) : decode(bytes)
}

/**
 * The decoder for each type letter of the schema. Any type that is not listed is the number of a
 * message.
 *
 *     s  string     y  bytes                                    D  duration
 *     b  boolean    x  a list of strings in a wrapper message   Q  quantity
 *     i  integer    T  time                                     I  integer or string
 *     d  double     M  time with microseconds                   F  managed fields
 *                                                               R  any object, as JSON
 */
const decodersByType: Readonly<Record<string, (bytes: Uint8Array) => Json>> = {
  s: (bytes) => utf8.decode(bytes),
  b: (bytes) => decodeInteger(bytes) !== 0,
  i: (bytes) => decodeInteger(bytes),
  d: (bytes) => (bytes.length === 8 ? Buffer.from(bytes).readDoubleLE() : 0),
  y: (bytes) => Buffer.from(bytes).toString('base64'),
  x: (bytes) => (splitFields(bytes).get(1) ?? []).map((rawField) => utf8.decode(rawField.bytes)),
  T: (bytes) => decodeTime(bytes, { withMicroseconds: false }),
  M: (bytes) => decodeTime(bytes, { withMicroseconds: true }),
  D: (bytes) =>
    formatGoDuration(BigInt(decodeInteger(splitFields(bytes).get(1)?.at(-1)?.bytes ?? noBytes))),
  // A quantity is stored in the form in which Kubernetes prints it.
  Q: (bytes) => decodeString(splitFields(bytes).get(1)) || '0',
  I: (bytes) => {
    const rawFields = splitFields(bytes)
    const isText = decodeInteger(rawFields.get(1)?.at(-1)?.bytes ?? noBytes) === 1
    return isText
      ? decodeString(rawFields.get(3))
      : decodeInteger(rawFields.get(2)?.at(-1)?.bytes ?? noBytes)
  },
  F: (bytes) => decodeEmbeddedJson(splitFields(bytes).get(1)),
  R: (bytes) => decodeEmbeddedJson(splitFields(bytes).get(1)),
}

/** Decodes a signed 64-bit varint. */
function decodeInteger(bytes: Uint8Array): number | bigint {
  const signed = readVarint64(bytes, 0, bytes.length)
  const asNumber = Number(signed)
  return Number.isSafeInteger(asNumber) ? asNumber : signed
}

/**
 * Decodes seconds and nanoseconds since the Unix epoch. An empty message is an unset time, which
 * becomes null.
 */
function decodeTime(bytes: Uint8Array, { withMicroseconds }: { withMicroseconds: boolean }): Json {
  if (bytes.length === 0) return null
  const rawFields = splitFields(bytes)
  const seconds = Number(decodeInteger(rawFields.get(1)?.at(-1)?.bytes ?? noBytes))
  const date = new Date(seconds * 1000)
  if (Number.isNaN(date.getTime())) return null
  const start = date.toISOString().replace(/\.\d+Z$/, '')
  if (!withMicroseconds) return `${start}Z`
  const nanoseconds = Number(decodeInteger(rawFields.get(2)?.at(-1)?.bytes ?? noBytes))
  return `${start}.${String(Math.trunc(nanoseconds / 1000)).padStart(6, '0')}Z`
}

/** Decodes JSON that is embedded in an object. Anything that is not JSON is returned in base64. */
function decodeEmbeddedJson(rawFields: readonly RawField[] | undefined): Json {
  const bytes = rawFields?.at(-1)?.bytes
  if (bytes === undefined) return null
  return parseExactJson(utf8.decode(bytes)) ?? Buffer.from(bytes).toString('base64')
}

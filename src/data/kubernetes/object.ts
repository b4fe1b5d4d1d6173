// object.ts: what a stored object of Kubernetes says, as `kubectl get -o json` would print it.
//
//     k8s\0  Unknown { 1 typeMeta { 1 apiVersion, 2 kind }, 2 raw }
//
// `raw` is the object in protobuf. What is empty is left out or written as the schema says. Names
// are in alphabetical order, as kubectl prints them. Whole numbers beyond 2^53 are bigints.
//
// A field that the schema lacks, because its Kubernetes is newer, is shown by its number, so that a
// change in it is a change: `unknownFields: { "12": … }`. Of a kind that it lacks these are all but
// the metadata, which every object has as its first field. Custom resources are JSON or CBOR.

import { isUtf8 } from 'node:buffer'
import { durationText } from '../../protocol/etcd/duration.js'
import { readVarint64 } from '../../protocol/etcd/varint.js'
import { type FieldSpan, fieldAt } from '../../protocol/etcd/wire.js'
import { cborValue, isCbor } from './cbor.js'
import { type Json, jsonOf } from './json.js'
import { type Field, fieldsOf, messageOf } from './schema.js'

interface KubernetesObject {
  readonly apiVersion: string
  readonly kind: string
  readonly object: Json
  /** It has fields, or is of a kind, that only a newer table knows. */
  readonly hasUnknown: boolean
}

const magic = Buffer.from('k8s\0')

const isProtobuf = (value: Uint8Array): boolean => magic.equals(value.subarray(0, magic.length))

/** In a form that no other program uses: custom resources in JSON look like any JSON. */
export const isKubernetesObject = (value: Uint8Array): boolean => isProtobuf(value) || isCbor(value)

/** What it is, without reading it. @throws RangeError when the bytes are damaged */
export function kubernetesType(value: Uint8Array): { apiVersion: string; kind: string } {
  if (isCbor(value)) return typeOf(cborValue(value))
  const type = spansOf(spansOf(value.subarray(magic.length)).get(1)?.at(-1)?.bytes ?? nothing)
  return { apiVersion: text(type.get(1)), kind: text(type.get(2)) }
}

/** @throws RangeError when the bytes are damaged */
export function kubernetesObject(value: Uint8Array): KubernetesObject {
  if (isCbor(value)) return { ...typeOf(cborValue(value)), hasUnknown: false }
  const unknown = spansOf(value.subarray(magic.length))
  const { apiVersion, kind } = kubernetesType(value)
  const raw = unknown.get(2)?.at(-1)?.bytes ?? nothing
  const reading = { depth: 0, hasUnknown: false }
  const message = messageOf(apiVersion, kind)
  const own = message === undefined ? unlisted(raw, reading) : objectOf(message, raw, reading)
  const object = sorted([['apiVersion', apiVersion], ['kind', kind], ...Object.entries(own)])
  return { apiVersion, kind, object, hasUnknown: reading.hasUnknown }
}

/** Of a custom resource, which says itself what it is. */
function typeOf(object: Json): Omit<KubernetesObject, 'hasUnknown'> {
  const { apiVersion, kind } = (object ?? {}) as Members
  return { apiVersion: String(apiVersion ?? ''), kind: String(kind ?? ''), object }
}

/** While one object is read. */
interface Reading {
  depth: number
  hasUnknown: boolean
}

/** Of a kind that the table lacks. */
function unlisted(raw: Uint8Array, reading: Reading): Members {
  const spans = new Map(spansOf(raw))
  const metadata = spans.get(1)?.at(-1)
  spans.delete(1)
  reading.hasUnknown = true
  const rest = unknownFields(spans, [])
  const config = fieldsOf(messageOf('v1', 'ConfigMap') ?? '')
  const { type = '' } = config.find(({ name }) => name === 'metadata') ?? {}
  if (metadata === undefined) return rest
  return { metadata: objectOf(type, metadata.bytes, reading), ...rest }
}

/** What the message has beside the fields of the schema. */
function unknownFields(spans: Spans, known: readonly Field[]): Members {
  const numbers = new Set(known.map(({ number }) => number))
  const others = [...spans].filter(([number]) => !numbers.has(number))
  if (others.length === 0) return {}
  const shown = others.map(([number, found]) => {
    const values = found.map(({ bytes }) => rawValue(bytes))
    return [String(number), values.length === 1 ? (values[0] ?? null) : values] as const
  })
  return { unknownFields: Object.fromEntries(shown) }
}

/** Texts as they are, all else as base64: nobody can tell a number from a message. */
function rawValue(bytes: Uint8Array): Json {
  const buffer = Buffer.from(bytes)
  const isText = isUtf8(buffer) && !/\p{Cc}/u.test(buffer.toString())
  return isText ? buffer.toString() : { base64: buffer.toString('base64') }
}

/** A field's content: that of a message or text, or the bytes of a number. */
interface Span {
  readonly bytes: Uint8Array
}

type Spans = ReadonlyMap<number, readonly Span[]>

const nothing = new Uint8Array()

/** Deeper nesting is refused, so that a crafted value cannot exhaust the stack. */
const depthMax = 100

function spansOf(bytes: Uint8Array): Spans {
  const found = new Map<number, Span[]>()
  const field: FieldSpan = { tag: 0, from: 0, to: 0 }
  for (let at = 0; at < bytes.length; at = field.to) {
    fieldAt(bytes, at, bytes.length, field)
    const number = field.tag >>> 3
    const span = { bytes: bytes.subarray(field.from, field.to) }
    const before = found.get(number)
    if (before === undefined) found.set(number, [span])
    else before.push(span)
  }
  return found
}

const decoder = new TextDecoder()
const text = (spans: readonly Span[] | undefined): string =>
  decoder.decode(spans?.at(-1)?.bytes ?? nothing)

type Members = Record<string, Json>

function objectOf(message: string, bytes: Uint8Array, reading: Reading): Members {
  if (reading.depth > depthMax) {
    throw new RangeError(`an object nested deeper than ${depthMax} levels`)
  }
  reading.depth++
  const spans = spansOf(bytes)
  const fields = fieldsOf(message)
  const unknown = Object.entries(unknownFields(spans, fields))
  reading.hasUnknown ||= unknown.length > 0
  const entries: [string, Json][] = unknown
  for (const field of fields) {
    const found = spans.get(field.number) ?? []
    if (field.name === '') {
      entries.push(...Object.entries(objectOf(field.type, found.at(-1)?.bytes ?? nothing, reading)))
      continue
    }
    const value = fieldValue(field, found, reading)
    if (value !== undefined) entries.push([field.name, value])
  }
  reading.depth--
  return sorted(entries)
}

/** By name, compared as bytes. fromEntries also takes a field that is called __proto__. */
const sorted = (entries: readonly (readonly [name: string, value: Json])[]): Members =>
  Object.fromEntries(entries.toSorted(([a], [b]) => Buffer.compare(Buffer.from(a), Buffer.from(b))))

/** Undefined: the field is left out. */
function fieldValue(field: Field, found: readonly Span[], reading: Reading): Json | undefined {
  const { type, container, isNullable, isOmittedEmpty, isOmittedZero } = field
  const last = found.at(-1)
  if (container !== undefined || (isNullable && last === undefined)) {
    if (found.length === 0) return isOmittedEmpty ? undefined : null
    if (container === 'list') return found.map(({ bytes }) => single(type, bytes, reading))
    if (container === 'map') return mapOf(type, found, reading)
  }
  if (type === 'y' && last === undefined) return isOmittedEmpty ? undefined : null
  const value = single(type, last?.bytes ?? nothing, reading)
  if (isOmittedZero && value === null) return undefined
  // Go leaves out what is empty, but no struct, which is what the other types are.
  const isEmpty = 'sbidyx'.includes(type) && isEmptyValue(value)
  return isEmpty && isOmittedEmpty && !isNullable ? undefined : value
}

const isEmptyValue = (value: Json): boolean =>
  value === '' || value === 0 || value === false || (Array.isArray(value) && value.length === 0)

function mapOf(type: string, found: readonly Span[], reading: Reading): Json {
  const entries = found.map(({ bytes }) => {
    const entry = spansOf(bytes)
    const value = single(type, entry.get(2)?.at(-1)?.bytes ?? nothing, reading)
    return [text(entry.get(1)), value] as const
  })
  return sorted(entries)
}

function single(type: string, bytes: Uint8Array, reading: Reading): Json {
  const read = readers[type]
  return read === undefined ? objectOf(type, bytes, reading) : read(bytes)
}

const readers: Readonly<Record<string, (bytes: Uint8Array) => Json>> = {
  s: (bytes) => decoder.decode(bytes),
  b: (bytes) => number(bytes) !== 0,
  i: (bytes) => number(bytes),
  d: (bytes) => (bytes.length === 8 ? Buffer.from(bytes).readDoubleLE() : 0),
  y: (bytes) => Buffer.from(bytes).toString('base64'),
  x: (bytes) => (spansOf(bytes).get(1) ?? []).map((span) => decoder.decode(span.bytes)),
  T: (bytes) => time(bytes, { withMicroseconds: false }),
  M: (bytes) => time(bytes, { withMicroseconds: true }),
  D: (bytes) => durationText(BigInt(number(spansOf(bytes).get(1)?.at(-1)?.bytes ?? nothing))),
  // What is stored is in the form that Kubernetes prints.
  Q: (bytes) => text(spansOf(bytes).get(1)) || '0',
  I: (bytes) => {
    const spans = spansOf(bytes)
    const isText = number(spans.get(1)?.at(-1)?.bytes ?? nothing) === 1
    return isText ? text(spans.get(3)) : number(spans.get(2)?.at(-1)?.bytes ?? nothing)
  },
  F: (bytes) => embedded(spansOf(bytes).get(1)),
  R: (bytes) => embedded(spansOf(bytes).get(1)),
}

/** A varint of 64 bits with a sign. */
function number(bytes: Uint8Array): number | bigint {
  const signed = readVarint64(bytes, 0, bytes.length)
  const small = Number(signed)
  return Number.isSafeInteger(small) ? small : signed
}

/** Seconds and nanoseconds since 1970; nothing at all is the time that was never set. */
function time(bytes: Uint8Array, { withMicroseconds }: { withMicroseconds: boolean }): Json {
  if (bytes.length === 0) return null
  const spans = spansOf(bytes)
  const seconds = Number(number(spans.get(1)?.at(-1)?.bytes ?? nothing))
  const date = new Date(seconds * 1000)
  if (Number.isNaN(date.getTime())) return null
  const start = date.toISOString().replace(/\.\d+Z$/, '')
  if (!withMicroseconds) return `${start}Z`
  const nanoseconds = Number(number(spans.get(2)?.at(-1)?.bytes ?? nothing))
  return `${start}.${String(Math.trunc(nanoseconds / 1000)).padStart(6, '0')}Z`
}

/** JSON inside of an object. What is none is shown as base64. */
function embedded(spans: readonly Span[] | undefined): Json {
  const bytes = spans?.at(-1)?.bytes
  if (bytes === undefined) return null
  return jsonOf(decoder.decode(bytes)) ?? Buffer.from(bytes).toString('base64')
}

// This module converts a protobuf response to JSON in the same way as etcd's gateway. It uses the
// .proto field names, strings for 64-bit integers, base64 for bytes and names for enums, and omits
// zero values.
//
// A response can hold every key of the store, and its decoded objects or its text would not fit in
// the heap next to the store. Each field is therefore read from the encoded message and written to
// buffers, which are outside the heap.
import { BinaryReader } from '../../protocol/etcd/binary-reader.js'
import { encodeJsonString } from '../../protocol/etcd/exact-json.js'
import { enums, messages, numbers } from '../../protocol/etcd/gen/schema.js'

/** Returns a protobuf response of `type` as JSON in UTF-8, between `prefix` and `suffix`. */
export function decodeToJson(
  type: string,
  data: Uint8Array,
  { prefix = '', suffix = '' } = {},
): Buffer {
  const output = new TextOutput()
  output.write(prefix)
  writeMessage(type, new BinaryReader(data), output)
  output.write(suffix)
  return output.finish()
}

/** The number of characters that are collected on the heap before they are moved to a buffer. */
const chunkLength = 16 * 1024

class TextOutput {
  readonly #chunks: Buffer[] = []
  #text = ''

  write(text: string): void {
    this.#text += text
    if (this.#text.length < chunkLength) return
    this.#chunks.push(Buffer.from(this.#text))
    this.#text = ''
  }

  finish(): Buffer {
    const last = Buffer.from(this.#text)
    return this.#chunks.length === 0 ? last : Buffer.concat([...this.#chunks, last])
  }
}

interface Field {
  name: string
  number: number
  /** The type of the field or, if it is repeated, of its elements. */
  type: string
  /** No response has a repeated numeric field, so elements are never packed. */
  isRepeated: boolean
}

const fieldsByType = new Map<string, readonly Field[]>()

function fieldsOf(messageType: string): readonly Field[] {
  let fields = fieldsByType.get(messageType)
  if (fields !== undefined) return fields
  fields = Object.entries(messages[messageType] ?? {}).map(([name, declaredType], index) => {
    const type = declaredType.replace(/^repeated /, '')
    const number = numbers[messageType]?.[index] ?? 0
    return { name, number, type, isRepeated: type !== declaredType }
  })
  fieldsByType.set(messageType, fields)
  return fields
}

/** The offsets of the first and the last value of a field, which follow their tags. */
interface Occurrences {
  first: number
  last: number
}

/** Locates the fields of a message, which may be in any order. The result is indexed by number. */
function locateFields(reader: BinaryReader): (Occurrences | undefined)[] {
  const located: (Occurrences | undefined)[] = []
  while (reader.pos < reader.len) {
    const tag = reader.uint32()
    located[tag >>> 3] = { first: located[tag >>> 3]?.first ?? reader.pos, last: reader.pos }
    reader.skip(tag & 7)
  }
  return located
}

function writeMessage(type: string, reader: BinaryReader, output: TextOutput): void {
  const located = locateFields(reader)
  let separator = ''
  output.write('{')
  for (const field of fieldsOf(type)) {
    const occurrences = located[field.number]
    if (occurrences === undefined) continue
    if (!field.isRepeated && isZero(field.type, reader, occurrences.last)) continue
    output.write(`${separator}"${field.name}":`)
    separator = ','
    reader.pos = field.isRepeated ? occurrences.first : occurrences.last
    if (field.isRepeated) writeList(field, reader, output)
    else writeValue(field.type, reader, output)
  }
  output.write('}')
}

/** Returns whether the value at `offset` is the number 0, or a string or bytes of length 0. */
const isZero = (type: string, { buf }: BinaryReader, offset: number): boolean =>
  messages[type] === undefined && buf[offset] === 0

/** Writes the elements of a repeated field. The reader must be at the first of them. */
function writeList({ type, number }: Field, reader: BinaryReader, output: TextOutput): void {
  output.write('[')
  writeValue(type, reader, output)
  while (reader.pos < reader.len) {
    const tag = reader.uint32()
    if (tag >>> 3 === number) {
      output.write(',')
      writeValue(type, reader, output)
    } else reader.skip(tag & 7)
  }
  output.write(']')
}

function writeValue(type: string, reader: BinaryReader, output: TextOutput): void {
  if (messages[type] === undefined) output.write(formatScalar(type, reader))
  else writeMessage(type, new BinaryReader(reader.bytes()), output)
}

function formatScalar(type: string, reader: BinaryReader): string {
  switch (type) {
    case 'bytes':
      return `"${reader.bytes().toString('base64')}"`
    case 'string':
      return encodeJsonString(reader.string())
    case 'bool':
      return String(reader.bool())
    case 'int64':
      return `"${reader.int64Text()}"`
    case 'uint64':
      return `"${reader.uint64Text()}"`
    case 'uint32':
      return String(reader.uint32())
    default:
      return formatEnum(type, reader.int32())
  }
}

function formatEnum(type: string, value: number): string {
  const values = enums[type] ?? {}
  const name = Object.keys(values).find((key) => values[key] === value)
  return name === undefined ? String(value) : `"${name}"`
}

// This module splits the body of a gateway request into JSON values, as its chunks arrive.
import { type Json, parseJson } from '../../protocol/etcd/exact-json.js'
import { RpcError, Status } from '../../protocol/grpc/status.js'

const quote = 0x22
const backslash = 0x5c
const comma = 0x2c
const openingBrackets: ReadonlySet<number> = new Set([0x7b, 0x5b])
const whitespace: ReadonlySet<number> = new Set([0x20, 0x09, 0x0a, 0x0d])
const closingBrackets: ReadonlySet<number> = new Set([0x7d, 0x5d])

/**
 * A request may have one field or list item for this many bytes of the size limit. A million empty
 * objects fit within that limit, but converting them would stop the member for seconds.
 */
const limitBytesPerItem = 32

/**
 * Parses a sequence of JSON values such as `{"ID":"1"}{"ID":"2"}`, with or without whitespace
 * between them. Each value is yielded as soon as it is complete, so a client may keep the request
 * open.
 * @throws RpcError resourceExhausted for a value over `bytesMax`, invalidArgument for invalid JSON
 */
export async function* parseJsonValues(
  body: AsyncIterable<Buffer>,
  bytesMax: number,
): AsyncGenerator<Json, undefined> {
  const itemsMax = Math.floor(bytesMax / limitBytesPerItem)
  let buffer: Buffer = Buffer.alloc(0)
  let scan = startOfValue
  for await (const chunk of body) {
    buffer = Buffer.concat([buffer, chunk])
    if (buffer.length > bytesMax) throw tooLargeError(buffer.length, bytesMax)
    for (;;) {
      buffer = trimStart(buffer)
      scan = scanValue(buffer, scan)
      if (scan.commaCount > itemsMax) throw tooManyItemsError(itemsMax)
      if (scan.state !== 'afterValue') break
      yield parseValue(buffer.subarray(0, scan.offset))
      buffer = buffer.subarray(scan.offset)
      scan = startOfValue
    }
  }
  if (/\S/.test(buffer.toString())) yield parseValue(buffer)
}

/** How far the search for the end of a value has come. */
interface Scan {
  readonly state: 'inString' | 'outsideString' | 'afterValue'
  /** The offset of the next byte. It is beyond the bytes if they end with a backslash. */
  readonly offset: number
  /** The number of open brackets. */
  readonly depth: number
  readonly commaCount: number
}

const startOfValue: Scan = { state: 'outsideString', offset: 0, depth: 0, commaCount: 0 }

/**
 * Continues a scan until the value or the bytes end. An object or an array ends with its bracket,
 * and any other value with whitespace.
 */
function scanValue(bytes: Buffer, { state, offset, depth, commaCount }: Scan): Scan {
  while (offset < bytes.length && state !== 'afterValue') {
    const byte = bytes[offset++] ?? 0
    if (state === 'inString') {
      if (byte === backslash) offset++
      else if (byte === quote) state = 'outsideString'
    } else if (byte === quote) state = 'inString'
    else if (byte === comma) commaCount++
    else if (openingBrackets.has(byte)) depth++
    else if (closingBrackets.has(byte) && --depth <= 0) state = 'afterValue'
    else if (depth === 0 && whitespace.has(byte)) state = 'afterValue'
  }
  return { state, offset, depth, commaCount }
}

function trimStart(bytes: Buffer): Buffer {
  const start = bytes.findIndex((byte) => !whitespace.has(byte))
  return bytes.subarray(start < 0 ? bytes.length : start)
}

function parseValue(bytes: Buffer): Json {
  const value = parseJson(bytes.toString())
  if (value !== undefined) return value
  throw new RpcError(Status.invalidArgument, 'the body is not JSON')
}

function tooLargeError(bytes: number, bytesMax: number): RpcError {
  const message = `grpc: received message larger than max (${bytes} vs. ${bytesMax})`
  return new RpcError(Status.resourceExhausted, message)
}

const tooManyItemsError = (itemsMax: number): RpcError =>
  new RpcError(Status.resourceExhausted, `the request has more than ${itemsMax} fields and items`)

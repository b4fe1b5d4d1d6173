// This module builds the HTTP/2 header fields of a gRPC request, and encodes and parses the values
// of gRPC's own headers.
import { type Address, formatAddress } from './address.js'
import type { HeaderField } from './h2/literals.js'

export const defaultUserAgent = 'grpc-node-http2'

/** The parts of the request headers that differ from call to call. */
export interface RequestHeaders {
  readonly path: string
  /** The value of the grpc-timeout header. */
  readonly timeout: string | undefined
  readonly metadata: Metadata | undefined
}

/** Returns the pseudo-header fields that are the same for all calls on a connection. */
export const connectionFields = (
  address: Address,
  scheme: 'http' | 'https',
  serverName?: string,
): HeaderField[] => [
  [':method', 'POST'],
  [':scheme', scheme],
  [':authority', authority(address, serverName)],
]

/** Returns the header fields of one call, which are sent after those from `connectionFields()`. */
export function callFields(
  { path, timeout, metadata }: RequestHeaders,
  userAgent: string,
): HeaderField[] {
  const fields: HeaderField[] = [
    [':path', path],
    ['content-type', 'application/grpc'],
    ['te', 'trailers'],
    ['user-agent', userAgent],
  ]
  if (timeout !== undefined) fields.push(['grpc-timeout', timeout])
  for (const name in metadata) fields.push([name, metadata[name] ?? ''])
  return fields
}

/**
 * Returns the value of :authority. As in grpc-go, a server name replaces both the host and the
 * port. For a Unix socket it is the file name, as in etcd's client.
 */
function authority(address: Address, serverName: string | undefined): string {
  if (serverName) return serverName.includes(':') ? `[${serverName}]` : serverName
  if (!('path' in address)) return formatAddress(address)
  return address.path.slice(address.path.lastIndexOf('/') + 1)
}

/**
 * The name-value pairs that accompany a call as HTTP/2 headers. Names are lowercase. The value of a
 * name that ends in -bin is base64 text, as on the wire.
 *
 * On the server, the metadata consists of all request headers, including those reserved by HTTP/2
 * and gRPC. Few calls have custom metadata, so a filtered copy for every call would be wasted.
 */
export type Metadata = Readonly<Record<string, string>>

// The grpc-timeout header has at most eight digits and a unit, such as 5000m for five seconds. The
// units are H (hours), M (minutes), S (seconds), m (milliseconds), u (microseconds) and n
// (nanoseconds).

const msPerUnit: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1000,
  m: 1,
  u: 0.001,
  n: 0.000_001,
}

const maxTimeoutValue = 99_999_999

/**
 * Encodes a grpc-timeout value. It rounds up, so that the server's deadline does not expire before
 * the client's.
 */
export function encodeTimeout(ms: number): string {
  for (const unit of ['m', 'S', 'M'] as const) {
    const count = Math.max(1, Math.ceil(ms / (msPerUnit[unit] ?? 1)))
    if (count <= maxTimeoutValue) return `${count}${unit}`
  }
  return `${Math.min(maxTimeoutValue, Math.ceil(ms / 3_600_000))}H`
}

/** Parses a grpc-timeout value into milliseconds. Returns undefined if it is malformed. */
export function parseTimeout(text: string): number | undefined {
  const unit = msPerUnit[text.slice(-1)]
  const digits = text.slice(0, -1)
  if (unit === undefined || !/^[0-9]{1,8}$/.test(digits)) return undefined
  return Number(digits) * unit
}

const needsNoEscaping = /^[ -$&-~]*$/ // Printable ASCII except %.

/** Encodes a grpc-message value: % and every byte that is not printable ASCII become %XX. */
export function percentEncode(text: string): string {
  if (needsNoEscaping.test(text)) return text
  let encoded = ''
  for (const byte of Buffer.from(text, 'utf8')) {
    const isLiteral = byte >= 0x20 && byte <= 0x7e && byte !== 0x25
    encoded += isLiteral
      ? String.fromCharCode(byte)
      : `%${byte.toString(16).toUpperCase().padStart(2, '0')}`
  }
  return encoded
}

/**
 * Decodes a grpc-message value. It never fails: an invalid escape is left unchanged, so that the
 * message is not lost.
 */
export function percentDecode(text: string): string {
  if (!text.includes('%')) return text
  const bytes: number[] = []
  const source = Buffer.from(text, 'utf8')
  for (let offset = 0; offset < source.length; offset++) {
    const hex = source[offset] === 0x25 ? source.toString('latin1', offset + 1, offset + 3) : ''
    if (/^[0-9a-fA-F]{2}$/.test(hex)) {
      bytes.push(Number.parseInt(hex, 16))
      offset += 2
    } else {
      bytes.push(source[offset] ?? 0)
    }
  }
  return Buffer.from(bytes).toString('utf8')
}

/** Returns whether a content-type value denotes gRPC. */
export function isGrpcContentType(contentType: string): boolean {
  if (!contentType.startsWith('application/grpc')) return false
  const nextCharacter = contentType.charAt('application/grpc'.length)
  return nextCharacter === '' || nextCharacter === '+' || nextCharacter === ';'
}

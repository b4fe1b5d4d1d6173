// header-fields.ts: the header fields of a call, and what their text means.
import { type Address, formatAddress } from './address.js'
import type { HeaderField } from './h2/literals.js'

export const defaultUserAgent = 'grpc-node-http2'

export interface RequestHeaders {
  readonly path: string
  /** As grpc-timeout has it. */
  readonly timeout: string | undefined
  readonly metadata: Metadata | undefined
}

/** Those that are the same for all calls of a connection. */
export const connectionFields = (address: Address, scheme: 'http' | 'https'): HeaderField[] => [
  [':method', 'POST'],
  [':scheme', scheme],
  [':authority', authority(address)],
]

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

/** For a unix socket the name of its file, as grpc-go has it for etcd. */
function authority(address: Address): string {
  if (!('path' in address)) return formatAddress(address)
  return address.path.slice(address.path.lastIndexOf('/') + 1)
}

/**
 * The name and value pairs that travel beside a call, as HTTP/2 headers. Names are
 * lower case. A name that ends in -bin holds base64 text here, as on the wire.
 *
 * On the server they are all headers of a request, to be looked up by name: hardly any call has
 * metadata, and a copy without the names that HTTP/2 and gRPC use would be made for each.
 */
export type Metadata = Readonly<Record<string, string>>

// The grpc-timeout header: at most eight digits and a unit, as in 5000m for five seconds (H hours,
// M minutes, S seconds, m milliseconds, u microseconds, n nanoseconds).

const msPerUnit: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1000,
  m: 1,
  u: 0.001,
  n: 0.000_001,
}

const maxTimeoutValue = 99_999_999

/** Rounds up, never down: the peer must not give up before we do. */
export function encodeTimeout(ms: number): string {
  for (const unit of ['m', 'S', 'M'] as const) {
    const count = Math.max(1, Math.ceil(ms / (msPerUnit[unit] ?? 1)))
    if (count <= maxTimeoutValue) return `${count}${unit}`
  }
  return `${Math.min(maxTimeoutValue, Math.ceil(ms / 3_600_000))}H`
}

/** Milliseconds, or undefined for what is no timeout. */
export function parseTimeout(text: string): number | undefined {
  const unit = msPerUnit[text.slice(-1)]
  const digits = text.slice(0, -1)
  if (unit === undefined || !/^[0-9]{1,8}$/.test(digits)) return undefined
  return Number(digits) * unit
}

const needsNoEscaping = /^[ -$&-~]*$/ // printable ASCII without %

/** The text of grpc-message: what is not printable ASCII, and % itself, becomes %XX. */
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

/** Never fails: what is no valid escape stays as it is, so that the text is not lost. */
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

/** Whether a request or an answer is one of gRPC. */
export function isGrpcContentType(contentType: string): boolean {
  if (!contentType.startsWith('application/grpc')) return false
  const nextCharacter = contentType.charAt('application/grpc'.length)
  return nextCharacter === '' || nextCharacter === '+' || nextCharacter === ';'
}

// field-section.ts: the headers or the trailers of a request or an answer, put together field by
// field, and whether RFC 9113 §8 lets it have them.
import { type Field, pseudoBit } from './field.js'

/** Names are in lower case. The object has no prototype: any name may be asked for. */
export type Headers = Readonly<Record<string, string>>

/** Requests with the same header block may share one. */
export interface FieldSection {
  readonly headers: Headers
  /** The sum of the bits of the pseudo headers that are there. */
  readonly pseudoMask: number
  /** Why neither headers nor trailers may be so; the first reason found. */
  readonly violation: string | undefined
  /** Longer than the limit; then the headers are those before it. */
  readonly isTooLarge: boolean
}

/** Object.create(null) would make a dictionary, which is slower than an object with a shape. */
const emptyPrototype: object = Object.create(null)

export class FieldSectionBuilder implements FieldSection {
  readonly headers: Record<string, string> = Object.create(emptyPrototype)
  pseudoMask = 0
  violation: string | undefined = undefined
  isTooLarge = false
  /** Whether a value was put together from several fields. */
  hasJoinedValues = false
  #hasRegularField = false
  #remainingBytes: number

  /** `bytesMax` counts fields as tables do. */
  constructor(maxBytes: number) {
    this.#remainingBytes = maxBytes
  }

  add(field: Field): void {
    this.#remainingBytes -= field.size
    // A block of a kilobyte can name a long field a thousand times: nothing is kept of that.
    if (this.#remainingBytes < 0) this.isTooLarge = true
    if (this.isTooLarge) return
    this.violation ??= field.violation ?? this.#validateOrder(field)
    this.pseudoMask |= field.pseudo
    if (field.pseudo === 0) this.#hasRegularField = true
    const { name, value } = field
    const previousValue = this.headers[name]
    if (previousValue === undefined) this.headers[name] = value
    else this.#join(name, previousValue, value)
  }

  #validateOrder({ name, pseudo }: Field): string | undefined {
    if (pseudo === 0) return undefined
    if (this.#hasRegularField) return `${name} after regular header fields`
    return (this.pseudoMask & pseudo) === 0 ? undefined : `duplicate ${name}`
  }

  #join(name: string, previousValue: string, value: string): void {
    if (name.startsWith(':') || singleValueNames.has(name)) return
    this.hasJoinedValues = true
    this.headers[name] = `${previousValue}${name === 'cookie' ? '; ' : ', '}${value}`
  }
}

/** Of these the first counts, as in node:http2; of others, all. */
const singleValueNames: ReadonlySet<string> = new Set([
  'access-control-allow-credentials',
  'access-control-max-age',
  'access-control-request-method',
  'age',
  'authorization',
  'content-encoding',
  'content-language',
  'content-length',
  'content-location',
  'content-md5',
  'content-range',
  'content-type',
  'date',
  'dnt',
  'etag',
  'expires',
  'from',
  'host',
  'if-match',
  'if-modified-since',
  'if-none-match',
  'if-range',
  'if-unmodified-since',
  'last-modified',
  'location',
  'max-forwards',
  'proxy-authorization',
  'range',
  'referer',
  'retry-after',
  'tk',
  'upgrade-insecure-requests',
  'user-agent',
  'x-content-type-options',
])

const { method, scheme, path, authority, status } = pseudoBit

/** Why a request with these headers is malformed; undefined if it is not. */
export function validateRequestHeaders({
  headers,
  pseudoMask,
  violation,
}: FieldSection): string | undefined {
  if (violation !== undefined) return violation
  if ((pseudoMask & status) !== 0) return ':status in a request'
  if ((pseudoMask & method) === 0) return 'no :method'
  if (headers[':method'] === 'CONNECT') {
    return (pseudoMask & ~method) === authority ? undefined : 'CONNECT is to an :authority alone'
  }
  if ((pseudoMask & scheme) === 0) return 'no :scheme'
  if ((pseudoMask & path) === 0) return 'no :path'
  return headers[':path'] === '' ? 'an empty :path' : undefined
}

/** Why an answer with these headers is malformed. */
export function validateResponseHeaders({
  headers,
  pseudoMask,
  violation,
}: FieldSection): string | undefined {
  if (violation !== undefined) return violation
  if (pseudoMask !== status) return ':status alone is of answers'
  return /^\d{3}$/.test(headers[':status'] ?? '') ? undefined : 'a :status that is no number'
}

/** Why a request or an answer with these trailers is malformed. */
export function validateTrailers({ pseudoMask, violation }: FieldSection): string | undefined {
  return violation ?? (pseudoMask === 0 ? undefined : 'pseudo header fields in trailers')
}

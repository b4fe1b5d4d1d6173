// This module assembles a field section (the headers or trailers of a request or response) from
// decoded fields, and validates it according to RFC 9113 §8.
import { type Field, pseudoBit } from './field.js'

/**
 * Header values by lowercase name. The object inherits no properties, so any name can be looked up
 * safely.
 */
export type Headers = Readonly<Record<string, string>>

/**
 * The decoded headers or trailers of one header block. Requests with identical blocks may share one
 * instance.
 */
export interface FieldSection {
  readonly headers: Headers
  /** The bitwise OR of the `pseudoBit` values of the pseudo-header fields that are present. */
  readonly pseudoMask: number
  /**
   * The first rule violation that was found, if any. It covers only the rules that apply to both
   * headers and trailers.
   */
  readonly violation: string | undefined
  /**
   * Whether the section exceeds the size limit. If so, `headers` has only the fields before the
   * limit.
   */
  readonly isTooLarge: boolean
}

/**
 * The prototype of header objects. Using `Object.create(null)` directly would put them in V8's
 * slower dictionary mode.
 */
const emptyPrototype: object = Object.create(null)

/** Builds a `FieldSection` one field at a time. */
export class FieldSectionBuilder implements FieldSection {
  readonly headers: Record<string, string> = Object.create(emptyPrototype)
  pseudoMask = 0
  violation: string | undefined = undefined
  isTooLarge = false
  /** Whether any value was combined from several fields with the same name. */
  hasJoinedValues = false
  #hasRegularField = false
  #remainingBytes: number

  /** `maxBytes` limits the total size of the fields, counted as in HPACK tables. */
  constructor(maxBytes: number) {
    this.#remainingBytes = maxBytes
  }

  add(field: Field): void {
    this.#remainingBytes -= field.size
    // A one-kilobyte block can reference a long table entry a thousand times, so fields beyond the
    // limit are discarded.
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

/**
 * For these names only the first field counts, as in `node:http2`. The values of other repeated
 * fields are joined.
 */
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

/**
 * Returns the reason why a request with these headers is malformed, or undefined if it is valid.
 */
export function validateRequestHeaders({
  headers,
  pseudoMask,
  violation,
}: FieldSection): string | undefined {
  if (violation !== undefined) return violation
  if ((pseudoMask & status) !== 0) return ':status in a request'
  if ((pseudoMask & method) === 0) return 'no :method'
  if (headers[':method'] === 'CONNECT') {
    return (pseudoMask & ~method) === authority
      ? undefined
      : 'CONNECT must have :authority and neither :scheme nor :path'
  }
  if ((pseudoMask & scheme) === 0) return 'no :scheme'
  if ((pseudoMask & path) === 0) return 'no :path'
  return headers[':path'] === '' ? 'an empty :path' : undefined
}

/**
 * Returns the reason why a response with these headers is malformed, or undefined if it is valid.
 */
export function validateResponseHeaders({
  headers,
  pseudoMask,
  violation,
}: FieldSection): string | undefined {
  if (violation !== undefined) return violation
  if (pseudoMask !== status) return 'a response must have :status as its only pseudo-header'
  return /^\d{3}$/.test(headers[':status'] ?? '')
    ? undefined
    : ':status is not a three-digit number'
}

/** Returns the reason why these trailers are malformed, or undefined if they are valid. */
export function validateTrailers({ pseudoMask, violation }: FieldSection): string | undefined {
  return violation ?? (pseudoMask === 0 ? undefined : 'pseudo header fields in trailers')
}

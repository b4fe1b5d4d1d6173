// `Field` is a header field that was validated once, when it was decoded, so that an HPACK table
// entry is not validated again for each request that references it. The rules are those of RFC 9113
// §8.2 and §8.3, applied as strictly as Go's server applies them. For example, whitespace around a
// value is accepted.

export interface Field {
  readonly name: string
  readonly value: string
  /** The size that counts against table and header list limits (RFC 7541 §4.1). */
  readonly size: number
  /** The bit from `pseudoBit` for a pseudo-header field, or 0 for a regular field. */
  readonly pseudo: number
  /** The reason why the name is invalid, regardless of the value. */
  readonly nameViolation: string | undefined
  /** The reason why the name or the value is invalid, or undefined if the field is valid. */
  readonly violation: string | undefined
}

/**
 * A bit for each pseudo-header field. `status` belongs to responses, and the others to requests.
 */
export const pseudoBit = { method: 1, scheme: 2, path: 4, authority: 8, status: 16 } as const

/** The overhead that HPACK adds to the size of each field (RFC 7541 §4.1). */
export const fieldOverheadBytes = 32

/** Creates a field and validates its name and value. */
export function createField(name: string, value: string): Field {
  const pseudo = pseudoBitByName.get(name) ?? 0
  const nameViolation = pseudo === 0 ? validateRegularName(name) : undefined
  return withValue({ name, pseudo, nameViolation }, value)
}

/** Returns a field with the same name and a new value, without validating the name again. */
export function withValue(
  { name, pseudo, nameViolation }: Pick<Field, 'name' | 'pseudo' | 'nameViolation'>,
  value: string,
): Field {
  const violation = nameViolation ?? validateValue(name, value)
  const size = name.length + value.length + fieldOverheadBytes
  return { name, value, size, pseudo, nameViolation, violation }
}

const pseudoBitByName: ReadonlyMap<string, number> = new Map([
  [':method', pseudoBit.method],
  [':scheme', pseudoBit.scheme],
  [':path', pseudoBit.path],
  [':authority', pseudoBit.authority],
  [':status', pseudoBit.status],
])

/** The connection-specific fields of HTTP/1.1, which HTTP/2 forbids. */
const connectionSpecificNames: ReadonlySet<string> = new Set([
  'connection',
  'keep-alive',
  'proxy-connection',
  'transfer-encoding',
  'upgrade',
])

/** Matches an RFC 9110 token without uppercase letters. */
const fieldNamePattern = /^[!#$%&'*+\-.^_`|~0-9a-z]+$/

function validateRegularName(name: string): string | undefined {
  // The name is quoted, because an invalid name may contain any character.
  if (!fieldNamePattern.test(name)) return `invalid header field name ${JSON.stringify(name)}`
  if (connectionSpecificNames.has(name)) return `connection-specific header field ${name}`
  return undefined
}

function validateValue(name: string, value: string): string | undefined {
  if (!isValidFieldValue(value)) return `invalid value of header field ${name}`
  if (name === 'te' && value.toLowerCase() !== 'trailers')
    return 'header field te must have the value "trailers"'
  return undefined
}

/**
 * Returns whether every character fits in one byte and none is a control character other than tab.
 */
export function isValidFieldValue(value: string): boolean {
  for (let index = 0; index < value.length; index++) {
    const code = value.charCodeAt(index)
    if ((code < 0x20 && code !== 0x09) || code === 0x7f || code > 0xff) return false
  }
  return true
}

export const isValidFieldName = (name: string): boolean => fieldNamePattern.test(name)

// field.ts: one header field, judged once, when it is read: what is in the table is not judged
// again for each request that names it. The rules are those of RFC 9113 §8.2 and §8.3, as strict as
// Go's server reads them: white space around a value, for one, passes.

export interface Field {
  readonly name: string
  readonly value: string
  /** As tables and limits count: RFC 7541 §4.1. */
  readonly size: number
  /** For a pseudo header its bit, otherwise 0. */
  readonly pseudo: number
  /** Why nobody may send a field of this name, whatever its value. */
  readonly nameViolation: string | undefined
  /** Why nobody may send this field. */
  readonly violation: string | undefined
}

/** The last is of answers, the others are of requests. */
export const pseudoBit = { method: 1, scheme: 2, path: 4, authority: 8, status: 16 } as const

export const fieldOverheadBytes = 32

export function newField(name: string, value: string): Field {
  const pseudo = pseudoBitByName.get(name) ?? 0
  const nameViolation = pseudo === 0 ? validateRegularName(name) : undefined
  return withValue({ name, pseudo, nameViolation }, value)
}

/** A field of the same name. */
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

/** The rest of what HTTP/1.1 says about a connection; it has no place in HTTP/2. */
const connectionSpecificNames: ReadonlySet<string> = new Set([
  'connection',
  'keep-alive',
  'proxy-connection',
  'transfer-encoding',
  'upgrade',
])

/** A token of RFC 9110, without upper case. */
const fieldNamePattern = /^[!#$%&'*+\-.^_`|~0-9a-z]+$/

function validateRegularName(name: string): string | undefined {
  // Quoted: a name that is no name may hold anything.
  if (!fieldNamePattern.test(name)) return `invalid header field name ${JSON.stringify(name)}`
  if (connectionSpecificNames.has(name)) return `connection-specific header field ${name}`
  return undefined
}

function validateValue(name: string, value: string): string | undefined {
  if (!isValidFieldValue(value)) return `invalid value of header field ${name}`
  if (name === 'te' && value.toLowerCase() !== 'trailers') return 'te is not trailers'
  return undefined
}

/** No control characters but tabs, and nothing that is more than a byte. */
export function isValidFieldValue(value: string): boolean {
  for (let index = 0; index < value.length; index++) {
    const code = value.charCodeAt(index)
    if ((code < 0x20 && code !== 0x09) || code === 0x7f || code > 0xff) return false
  }
  return true
}

export const isValidFieldName = (name: string): boolean => fieldNamePattern.test(name)

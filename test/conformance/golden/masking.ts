// This module normalizes output so that two runs can be compared. Parts that a case marks as
// volatile become #, unordered parts are sorted, and tables are split into cells where masking may
// have changed their width.
import { asText, replaceGroups } from './text.js'

export function normalizeOutput(output: Buffer, volatile: readonly string[]): string {
  const isUnordered = volatile.includes('unordered')
  const fields = withPrefix(volatile, 'pb:')
  if (fields.length > 0) return maskProtobuf(output, fields, { isUnordered })
  const paths = withPrefix(volatile, 'json:')
  let text = asText(output)
  if (paths.length > 0) {
    text = eachLine(text, (line) =>
      /^[[{]/.test(line) ? maskJson(line, paths, isUnordered) : line,
    )
  }
  for (const pattern of withPrefix(volatile, 're:')) text = replaceGroups(text, pattern)
  text = text.replace(/ +#/g, ' #') // Remove the padding of a right-aligned ID.
  if (text.startsWith('+-') && volatile.length > 0) text = eachLine(text, cells)
  if (isUnordered && paths.length === 0) text = text.split('\n').sort().join('\n')
  return text
}

export const withPrefix = (volatile: readonly string[], prefix: string): string[] =>
  volatile.filter((entry) => entry.startsWith(prefix)).map((entry) => entry.slice(prefix.length))

const eachLine = (text: string, change: (line: string) => string): string =>
  text.split('\n').map(change).join('\n')

function cells(line: string): string {
  if (line.startsWith('+-')) return '+'
  return line
    .split('|')
    .map((cell) => cell.trim())
    .join('|')
}

/**
 * Returns the JSON text with the values at `paths` masked. In a path, `$` is the root, `.key` a
 * field and `[*]` any element. Everything else is preserved byte for byte.
 */
export function maskJson(text: string, paths: readonly string[], isUnordered: boolean): string {
  const masked = new Set(paths)
  let at = 0

  const skipString = (): string => {
    const start = at
    for (at++; text[at] !== '"'; at++) if (text[at] === '\\') at++
    at++
    return text.slice(start, at)
  }
  /** Parses the items up to the closing bracket, each with `member`. */
  const members = (close: string, member: () => string): string[] => {
    const items: string[] = []
    for (at++; text[at] !== close && at < text.length; ) {
      items.push(member())
      if (text[at] === ',') at++
    }
    at++
    return items
  }
  const value = (path: string): string => {
    const written = plainValue(path)
    return masked.has(path) ? '#' : written
  }
  const plainValue = (path: string): string => {
    if (text[at] === '{') {
      const items = members('}', () => {
        const key = skipString()
        at++ // Skip the colon.
        return `${key}:${value(`${path}.${JSON.parse(key)}`)}`
      })
      return `{${items.join(',')}}`
    }
    if (text[at] === '[') {
      const items = members(']', () => value(`${path}[*]`))
      return `[${(isUnordered ? items.sort() : items).join(',')}]`
    }
    if (text[at] === '"') return skipString()
    const start = at
    while (at < text.length && !/[,\]}]/.test(text[at] ?? '')) at++
    return text.slice(start, at)
  }
  return value('$') + text.slice(at)
}

/**
 * Formats a protobuf message field by field, as in 1{1:#,3:7},2:"bytes in hexadecimal". A nested
 * message is expanded if it contains a masked field.
 */
export function maskProtobuf(
  message: Buffer,
  masked: readonly string[],
  { isUnordered }: { isUnordered: boolean },
): string {
  let at = 0
  const varint = (): bigint => {
    let result = 0n
    for (let shift = 0n; ; shift += 7n) {
      const byte = message[at++]
      if (byte === undefined) throw new RangeError('the message ends inside a number')
      result |= BigInt(byte & 0x7f) << shift
      if (byte < 0x80) return result
    }
  }
  const fields: string[] = []
  while (at < message.length) {
    const key = Number(varint())
    const field = String(key >> 3)
    const isBytes = (key & 7) === 2
    const length = isBytes ? Number(varint()) : 0
    const formatted = isBytes
      ? bytesText(message.subarray(at, at + length), nestedPaths(masked, field), isUnordered)
      : `:${varint()}`
    if (isBytes) at += length
    fields.push(masked.includes(field) ? `${field}:#` : field + formatted)
  }
  return (isUnordered ? fields.sort() : fields).join(',')
}

const nestedPaths = (masked: readonly string[], field: string): string[] =>
  masked
    .filter((entry) => entry.startsWith(`${field}.`))
    .map((entry) => entry.slice(field.length + 1))

function bytesText(bytes: Buffer, masked: readonly string[], isUnordered: boolean): string {
  if (masked.length === 0) return `:"${bytes.toString('hex')}"`
  return `{${maskProtobuf(bytes, masked, { isUnordered })}}`
}

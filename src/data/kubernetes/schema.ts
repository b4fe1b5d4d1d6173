// This module looks up the protobuf fields of Kubernetes objects in a generated table. Each line of
// the table describes one protobuf message, which is identified by its line number (from 0) and is
// parsed lazily. A line lists the fields as `NAME FIELD_NUMBER TYPE`, separated by semicolons:
//
//     replicas 1 ?*i;template 3 17
//
// Here, field 1 is the integer `replicas`, and field 3 is `template`, whose type is message 17. A
// type may be preceded by modifiers: `?` omitted when empty, `0` omitted when zero, `*` nullable,
// `[` a list, `{` a map with string keys. The type is the number of a message, or one of these
// letters:
//
//     s  string     y  bytes                         D  duration
//     b  boolean    x  a list in a wrapper message   Q  quantity
//     i  integer    T  time                          I  integer or string
//     d  double     M  time with microseconds        F  managed fields
//                                                    R  any object, as JSON
import { kinds, messages } from './gen/schema.js'

export interface Field {
  /** The JSON name, or empty if the field's own fields are inlined into the enclosing message. */
  readonly name: string
  readonly number: number
  /** Whether the field is left out of the JSON when it is empty (Go's `omitempty`). */
  readonly isOmittedEmpty: boolean
  /** Whether the field is left out of the JSON when it has its zero value (Go's `omitzero`). */
  readonly isOmittedZero: boolean
  readonly isNullable: boolean
  readonly container: 'list' | 'map' | undefined
  /** A type letter, or the number of a message. */
  readonly type: string
}

/**
 * Returns the number of the message for a kind, as a decimal string, or undefined if the table does
 * not have the kind.
 */
export function findMessageNumber(apiVersion: string, kind: string): string | undefined {
  const line = kinds.split('\n').find((entry) => entry.startsWith(`${apiVersion} `))
  return line
    ?.split(' ')
    .find((entry) => entry.startsWith(`${kind}=`))
    ?.slice(kind.length + 1)
}

/** Returns every kind of the table in each of its API versions. */
export const listKinds = (): { apiVersion: string; kind: string }[] =>
  kinds.split('\n').flatMap((line) => {
    const [apiVersion = '', ...entries] = line.split(' ')
    return entries.map((entry) => ({ apiVersion, kind: entry.replace(/=.*/, '') }))
  })

let lines: readonly string[] | undefined
const fieldCache = new Map<string, readonly Field[]>()

/** Returns the fields of the message with the given number. */
export function messageFields(message: string): readonly Field[] {
  const cached = fieldCache.get(message)
  if (cached !== undefined) return cached
  lines ??= messages.split('\n')
  const line = lines[Number(message)] ?? ''
  const fields = line === '' ? [] : line.split(';').map(parseField)
  fieldCache.set(message, fields)
  return fields
}

function parseField(text: string): Field {
  const [name = '', number = '', code = ''] = text.split(' ')
  const [, modifiers = '', type = ''] = /^([?0]*[*[{]*)(.*)$/.exec(code) ?? []
  return {
    name,
    number: Number(number),
    isOmittedEmpty: modifiers.includes('?'),
    isOmittedZero: modifiers.includes('0'),
    isNullable: modifiers.includes('*'),
    container: modifiers.includes('[') ? 'list' : modifiers.includes('{') ? 'map' : undefined,
    type,
  }
}

// schema.ts: the fields of the objects that Kubernetes stores, from the table in gen/. A line of it
// is read when an object needs it:
//
//     replicas 1 ?*i;template 3 17     field `replicas` has number 1; `template` is message 17
//
// Before the type: `?` left out when empty, `0` left out when zero, `*` may be null, `[` a list,
// `{` a map with names. Types: a message by its number, and
//
//     s string   b boolean   i whole number   d fraction   y bytes   x a list in its own message
//     T time     M time with microseconds     D duration   Q quantity
//     I number or string     F fields of a manager          R any object, as JSON
import { kinds, messages } from './gen/schema.js'

export interface Field {
  /** Empty: its fields stand among those of the message around it. */
  readonly name: string
  readonly number: number
  readonly isOmittedEmpty: boolean
  readonly isOmittedZero: boolean
  readonly isNullable: boolean
  readonly container: 'list' | 'map' | undefined
  /** A letter, or the number of a message. */
  readonly type: string
}

/** The number of the message that holds a kind, as the table has it. */
export function findMessage(apiVersion: string, kind: string): string | undefined {
  const line = kinds.split('\n').find((entry) => entry.startsWith(`${apiVersion} `))
  return line
    ?.split(' ')
    .find((entry) => entry.startsWith(`${kind}=`))
    ?.slice(kind.length + 1)
}

let lines: readonly string[] | undefined
const fieldCache = new Map<string, readonly Field[]>()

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

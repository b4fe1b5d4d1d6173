// This module parses the PATH of `value.PATH`, and follows it through a decoded value.
import { JsonText, parseIndex } from '../../../data/values/json-text.js'
import { isList, type Value } from '../columns/value.js'

export type FieldPath = readonly string[]

/** Matches an escape, an index such as `[0]` or `.[0]` that ends a name, or one character. */
const tokenPattern = /\\([.*[\\])|\.?\[0*(\d+)\](?=[.[]|$)|./gs

/**
 * Splits a path at its dots and its indexes, so `tags[0]` equals `tags.0`. In a name, a backslash
 * escapes a dot, a star, a bracket or a backslash. `splitFieldName()` finds the path in a field.
 */
export function parseFieldPath(text: string): FieldPath {
  const names = ['']
  for (const [token, escaped] of withoutIndexBrackets(text).matchAll(tokenPattern)) {
    names.push(token === '.' ? '' : `${names.pop()}${escaped ?? token}`)
  }
  return names
}

/** Returns a path as the output spells it, with `tags.0` for `tags[0]`. */
export const withoutIndexBrackets = (text: string): string =>
  text.replace(tokenPattern, (token, _escaped, index: string | undefined, offset: number) =>
    index === undefined ? token : `${offset === 0 && token[0] === '[' ? '' : '.'}${index}`,
  )

export function fieldAt(document: Value, path: FieldPath): Value {
  if (path.length === 0) return document
  if (document instanceof JsonText) return document.at(path)
  if (typeof document !== 'object' || document === null || document instanceof Uint8Array)
    return undefined
  const [name = '', ...rest] = path
  if (isList(document)) return fieldAt(document[parseIndex(name)], rest)
  return Object.hasOwn(document, name) ? fieldAt(document[name], rest) : undefined
}

export function containerType(field: Value): 'object' | 'array' | undefined {
  if (field instanceof JsonText) return field.type === 'scalar' ? undefined : field.type
  if (typeof field !== 'object' || field === null || field instanceof Uint8Array) return undefined
  return isList(field) ? 'array' : 'object'
}

/** Returns the members of an object by name, or the items of a list by index. */
export function childrenOf(field: Value): ReadonlyMap<string, Value> {
  if (!field || containerType(field) === undefined) return new Map()
  return field instanceof JsonText ? field.children() : new Map(Object.entries(field))
}

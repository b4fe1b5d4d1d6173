// `Json` represents the content of a stored Kubernetes object, whichever encoding it is stored in.
// Integers beyond 2^53 are bigints.
import { parseJson } from '../../protocol/etcd/exact-json.js'

export type Json =
  | string
  | number
  | bigint
  | boolean
  | null
  | readonly Json[]
  | { readonly [name: string]: Json }

/** Parses JSON, keeping all integers exact. Returns undefined if `json` is not valid JSON. */
export function parseExactJson(json: string): Json | undefined {
  const value = parseJson(json)
  return value === undefined ? undefined : toPlainJson(value)
}

function toPlainJson(value: NonNullable<ReturnType<typeof parseJson>> | null): Json {
  if (typeof value === 'bigint') {
    const number = Number(value)
    return Number.isSafeInteger(number) ? number : value
  }
  if (Array.isArray(value)) return value.map(toPlainJson)
  if (!(value instanceof Map)) return value
  return Object.fromEntries([...value].map(([name, member]) => [name, toPlainJson(member)]))
}

export type JsonObject = { readonly [name: string]: Json }

export const isJsonObject = (value: Json | undefined): value is JsonObject =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

/** Returns the value at a path of field names, or undefined if there is none. */
function valueAt(object: Json | undefined, path: readonly string[]): Json | undefined {
  let value = object
  for (const name of path) value = isJsonObject(value) ? value[name] : undefined
  return value
}

export function objectAt(object: Json | undefined, ...path: string[]): JsonObject | undefined {
  const value = valueAt(object, path)
  return isJsonObject(value) ? value : undefined
}

export function stringAt(object: Json | undefined, ...path: string[]): string | undefined {
  const value = valueAt(object, path)
  return typeof value === 'string' ? value : undefined
}

/** Returns the objects in the list at `path`. A missing list counts as empty. */
export function objectsAt(object: Json | undefined, ...path: string[]): JsonObject[] {
  const value = valueAt(object, path)
  return Array.isArray(value) ? value.filter(isJsonObject) : []
}

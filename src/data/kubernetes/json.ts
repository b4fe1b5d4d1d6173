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
export function valueAt(object: Json | undefined, path: readonly string[]): Json | undefined {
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

export const omit = (object: JsonObject, names: readonly string[]): JsonObject =>
  Object.fromEntries(Object.entries(object).filter(([name]) => !names.includes(name)))

/**
 * Returns a copy with `update` applied to the object at `path`, or `object` itself if there is
 * none.
 */
export function updateAt(
  object: JsonObject,
  path: readonly string[],
  update: (target: JsonObject) => JsonObject,
): JsonObject {
  const [name, ...rest] = path
  if (name === undefined) return update(object)
  const child = object[name]
  return isJsonObject(child) ? { ...object, [name]: updateAt(child, rest, update) } : object
}

/** Like `updateAt`, for each object in the list at `path`. */
export function updateItemsAt(
  object: JsonObject,
  path: readonly string[],
  update: (item: JsonObject) => JsonObject,
): JsonObject {
  const name = path.at(-1) ?? ''
  return updateAt(object, path.slice(0, -1), (parent) =>
    Array.isArray(parent[name])
      ? { ...parent, [name]: objectsAt(parent, name).map(update) }
      : parent,
  )
}

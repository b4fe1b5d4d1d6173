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

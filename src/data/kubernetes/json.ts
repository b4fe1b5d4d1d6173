// json.ts: what stored objects hold, whatever they are written in. Whole numbers beyond 2^53 are
// bigints.
import { parseJson } from '../../protocol/etcd/exact-json.js'

export type Json =
  | string
  | number
  | bigint
  | boolean
  | null
  | readonly Json[]
  | { readonly [name: string]: Json }

/** The value of a text of JSON, with each whole number exact; undefined when it is none. */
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

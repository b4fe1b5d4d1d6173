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
export function jsonOf(json: string): Json | undefined {
  const value = parseJson(json)
  return value === undefined ? undefined : simplified(value)
}

function simplified(value: NonNullable<ReturnType<typeof parseJson>> | null): Json {
  if (typeof value === 'bigint') {
    const small = Number(value)
    return Number.isSafeInteger(small) ? small : value
  }
  if (Array.isArray(value)) return value.map(simplified)
  if (!(value instanceof Map)) return value
  return Object.fromEntries([...value].map(([name, member]) => [name, simplified(member)]))
}

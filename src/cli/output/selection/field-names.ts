// This module defines how the fields inside a value and the segments of a key are named. Every
// command loads it, so the code that reads them is in `field-path.ts` and `key-segments.ts`.
import type { Column } from '../columns/column.js'

/**
 * Compares column names loosely, so that `MOD REVISION` and `mod-revision` both match
 * `modRevision`.
 */
export const isSameName = (a: string, b: string): boolean => normalizeName(a) === normalizeName(b)

export const normalizeName = (name: string): string => name.replace(/[\s_-]/g, '').toLowerCase()

/**
 * Splits a name such as `value.db.host` or `value[0]` into its column and its path. As in jq,
 * `.db.host` is short for a path of `value`. Returns undefined for a name without a path.
 */
export function splitFieldName(name: string): { column: string; pathText: string } | undefined {
  const [start, column] = /^([^.[]*)\.|^[^.[]+(?=\[\d+\])/.exec(name) ?? []
  if (start === undefined) return undefined
  return { column: (column ?? start).trim() || 'value', pathText: name.slice(start.length) }
}

export const isValuePath = (name: string): boolean =>
  isSameName(splitFieldName(name)?.column ?? '', 'value')

/** Returns whether a column has the key whose segments are the fields `key.N`. */
export const hasSegments = ({ name, wholeKey }: Column<never>): boolean =>
  name === 'key' || wholeKey !== undefined

/** Returns the N of `key.N`, or undefined for any other name. */
export function segmentNumberOf(name: string): number | undefined {
  const [, number] = /^\s*key\.(-?\d+)\s*$/i.exec(name) ?? []
  return number === undefined ? undefined : Number(number)
}

/** Returns a name as a path must spell it. */
export const escapeName = (name: string): string => name.replace(/[.\\]|\[(?=\d+\])/g, '\\$&')

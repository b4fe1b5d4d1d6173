// This module defines how the fields inside a value are named. Every command loads it, so the code
// that parses and follows their paths is in `field-path.ts`.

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
  splitFieldName(name)?.column.toLowerCase() === 'value'

/** Returns a name as a path must spell it. */
export const escapeName = (name: string): string => name.replace(/[.\\]|\[(?=\d+\])/g, '\\$&')

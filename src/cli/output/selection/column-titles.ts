// This module has the rules for the titles in `--columns TITLE:FIELD`.
import { quoteGoString } from '../../../protocol/etcd/quote.js'
import { type Column, columnTitle } from '../columns/column.js'
import { isValuePath } from './field-names.js'

/** Splits an item of --columns at its first colon. Spaces around a title do not count. */
export function splitTitle(item: string): { title?: string; field: string } {
  const colon = item.indexOf(':')
  if (colon < 0) return { field: item }
  return { title: item.slice(0, colon).trim(), field: item.slice(colon + 1) }
}

/** Returns the field of an item of --columns, for rows in which only `value` has paths. */
export const withoutTitle = (item: string): string =>
  isValuePath(item) ? item : splitTitle(item).field

/**
 * Returns why the titles of the printed columns cannot be used, or undefined if they can. A title
 * must differ from the headers of the other columns in every format, so that a command line that
 * works for a table also works for jsonl.
 */
export function findTitleProblem(columns: readonly Column<never>[]): string | undefined {
  for (const column of columns) {
    const { name, customTitle: title } = column
    if (title === undefined) continue
    if (title === '') return `the title of ${name} is empty; write TITLE:${name}, or only ${name}`
    if (columns.some((other) => other !== column && headersOf(other).includes(title)))
      return `two columns are named ${quoteGoString(title)}; give each its own title`
  }
  return undefined
}

const headersOf = (column: Column<never>): readonly string[] =>
  column.customTitle === undefined ? [column.name, columnTitle(column)] : [column.customTitle]

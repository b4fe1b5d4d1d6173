// This module finds a list of --columns that the shell has split.

import { UsageError } from '../../errors.js'
import { type Column, columnTitle } from '../../output/columns/column.js'
import { hasSegments, isSameName, segmentNumberOf } from '../../output/selection/field-names.js'
import { isPathOf } from '../../output/selection/select-rows.js'

/**
 * Throws if a space beside a comma has split the list of --columns. The rest of the list would
 * become the value of a `put`, or the end of the range of a `del`.
 */
export function refuseSplitColumns(
  printable: readonly Column<never>[],
  argv: readonly string[],
): void {
  const args = argv.flatMap((arg) => /^(--columns)=(.*)$/s.exec(arg)?.slice(1) ?? arg)
  for (const [index, arg] of args.entries()) {
    if (arg === '--') return
    if (arg !== '--columns') continue
    const [list = '', ...rest] = args.slice(index + 1, index + 4)
    const comma = list.endsWith(',') ? ',' : ''
    const hasTitles = list
      .split(',')
      .some((item) => item.includes(':') && !printable.some((it) => isPathOf(it, item)))
    // A title lies within one argument.
    const titled = rest.slice(0, rest[0] === ',' ? 2 : 1).join('')
    const name =
      findLeadingName(printable, comma + rest.join(' ')) ??
      findLeadingTitle(printable, comma + titled, { hasTitles })
    if (name !== undefined)
      throw new UsageError(`a space ends the list of --columns before ${name}; remove it`)
  }
}

/** Returns the name that follows the comma with which `tail` begins, if it is that of a column. */
function findLeadingName(printable: readonly Column<never>[], tail: string): string | undefined {
  const [, field = ''] = /^, ?(\.\w[^, ]*|key\.[^, ]+)/i.exec(tail) ?? []
  const isSegment = segmentNumberOf(field) !== undefined && printable.some(hasSegments)
  if (isSegment || printable.some((it) => isPathOf(it, field))) return field
  const [, name, dot] = /^, ?(\w[\w-]*)(?:(\.)|[, ]|$)/.exec(tail) ?? []
  if (name === undefined) return undefined
  const column = printable.find(
    (it) => isSameName(it.name, name) || isSameName(columnTitle(it), name),
  )
  return column && (dot === undefined || column.fieldSource) ? name : undefined
}

/** Like `findLeadingName`, for `TITLE:FIELD`. `hasTitles` is whether the list so far has any. */
function findLeadingTitle(
  printable: readonly Column<never>[],
  tail: string,
  { hasTitles }: { hasTitles: boolean },
): string | undefined {
  const [, title, rest] = /^, ?([^-/:,][^:,]*):(.*)$/s.exec(tail) ?? []
  if (title === undefined || findLeadingName(printable, `,${rest}`) === undefined) return undefined
  // Keys such as `App:name` are common, so a title needs more evidence than a column's name.
  return hasTitles || printable.some((it) => isPathOf(it, rest ?? '')) ? title : undefined
}

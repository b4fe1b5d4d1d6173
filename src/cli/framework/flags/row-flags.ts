// This module checks --columns and --where against the rows that a command declares, before the
// command sends any request.
import { type Column, columnTitle } from '../../output/columns/column.js'
import type { FormatSettings } from '../../output/result.js'
import { requireSelectableFormat, UnsupportedFormatError } from '../../output/result.js'
import { isSameName, selectRows } from '../../output/selection/select-rows.js'
import type { DeclaredRows } from '../command.js'
import { UsageError } from '../errors.js'

/** Returns the columns that --columns may name, and those that --where may compare. */
export async function loadDeclaredColumns(
  rows: DeclaredRows,
): Promise<Record<'printable' | 'comparable', readonly Column<never>[]>> {
  const printable =
    'kind' in rows
      ? (await import('../../output/columns/result-columns.js')).resultColumns(rows.kind)
      : rows.columns
  return { printable, comparable: rows.comparable ?? printable }
}

/** Throws `UnsupportedFormatError` unless the command can honor the flags in this format. */
export async function checkRowFlags(
  rows: DeclaredRows,
  formatName: string,
  settings: FormatSettings,
): Promise<void> {
  const { printable, comparable } = await loadDeclaredColumns(rows)
  if (printable.length > 0) requireSelectableFormat(formatName, settings)
  const isIgnored =
    'kind' in rows &&
    formatName !== 'simple' &&
    (await import('../../output/columns/result-columns.js')).printsAllColumns(rows)
  selectRows(printable, isIgnored ? { ...settings, columns: [] } : settings, comparable)
  if (rows.isSimpleText && formatName === 'simple' && settings.query && !settings.columns?.length) {
    throw new UnsupportedFormatError(
      '--where selects rows, but this command prints text; add --columns, or use -w table',
    )
  }
}

/**
 * Throws if a space beside a comma has split the list of --columns. The rest of the list would
 * become the value of a `put`, or the end of the range of a `del`.
 */
export async function refuseSplitColumns(
  rows: DeclaredRows,
  argv: readonly string[],
): Promise<void> {
  const { printable } = await loadDeclaredColumns(rows)
  const args = argv.flatMap((arg) => /^(--columns)=(.*)$/s.exec(arg)?.slice(1) ?? arg)
  for (const [index, arg] of args.entries()) {
    if (arg === '--') return
    if (arg !== '--columns') continue
    const [list = '', ...rest] = args.slice(index + 1, index + 4)
    const tail = `${list.endsWith(',') ? ',' : ''}${rest.join(' ')}`
    const [, name = '', dot] = /^, ?(\w[\w-]*)(?:(\.)|[, ]|$)/.exec(tail) ?? []
    const isNamed = (column: Column<never>): boolean =>
      [column.name, columnTitle(column)].some((it) => isSameName(it, name))
    const column = name === '' ? undefined : printable.find(isNamed)
    if (column === undefined || (dot !== undefined && !column.fieldSource)) continue
    throw new UsageError(`a space ends the list of --columns before ${name}; remove it`)
  }
}

/** See `CommandContext.namedColumns()`. */
export async function findNamedColumns(
  rows: DeclaredRows,
  settings: FormatSettings,
): Promise<ReadonlySet<string>> {
  const { printable, comparable } = await loadDeclaredColumns(rows)
  const { prints, compares } = selectRows(printable, settings, comparable)
  const isNamed = (name: string): boolean =>
    compares(name) || (Boolean(settings.columns?.length) && prints(name))
  return new Set(printable.map(({ name }) => name).filter(isNamed))
}

// This module fits the text of a table to a terminal. It applies the rule of `fitColumns()` to the
// columns' own declarations, narrows the cells, and records everything that the user does not see.
import type { ColumnFit, TextColumn } from '../columns/column.js'
import type { Notice } from '../notice.js'
import { textWidth, truncateText, wrapAtSpaces, wrapText } from '../text/text-width.js'
import { type ColumnDemand, fitColumns, shortenKeys, shortenValues } from './fitting.js'

export interface FittedColumn extends TextColumn {
  readonly width: number
}

/** The titles of the columns that are not shown in full. */
export interface Omissions {
  /** These columns are hidden, and are empty or at their default in every row. */
  readonly unused: readonly string[]
  /** These columns are hidden although they have values. */
  readonly hidden: readonly string[]
  /** These columns have a cell that is not shown in full. */
  readonly shortened: readonly string[]
}

export interface FittedTable {
  readonly columns: readonly FittedColumn[]
  readonly omissions: Omissions
}

export interface FitOptions {
  /** The width of the terminal, without the table's outer borders. */
  readonly width: number
  /** The width between two columns. */
  readonly gap: number
  /** Whether the user has named the columns, so that none may be hidden. */
  readonly hasNamedColumns?: boolean
  /** See `Terminal.isOnScreen`. Only there do values lose a shared start, and titles stay whole. */
  readonly isOnScreen?: boolean
  /**
   * For a table that will get more rows: the width that a column reserves for them. On a screen,
   * text then gets its width before any minor column.
   */
  reservedWidth?(column: TextColumn): number
}

/** Text is not narrowed below this width, which also holds every ID and 64-bit number. */
export const minTextWidth = 20

/** Text that is shortened anyway gives way to the title of another column, down to this width. */
const minShortenedWidth = 12

/** A wrapped column stays as wide as its longest word, such as a time, up to this width. */
const maxUnbrokenWordWidth = 32

interface TextDemand extends ColumnDemand {
  readonly column: TextColumn
  /** The width of the widest cell. */
  readonly cellWidth: number
}

/** Returns undefined if the columns that must be shown do not fit. */
export function fitTable(
  columns: readonly TextColumn[],
  { width, gap, hasNamedColumns = false, isOnScreen = false, reservedWidth }: FitOptions,
): FittedTable | undefined {
  const hideable = hasNamedColumns ? [] : columns.slice(1).filter(({ fit }) => !fit.isRequested)
  const demands = columns.map((column): TextDemand => {
    const { title, cells, fit } = column
    const isNarrowable = narrowingOf(column) !== 'none'
    const isRequired = fit.isRequired ?? (fit.minorRank === undefined && isNarrowable)
    const cellWidth = widest(cells, '\n', reservedWidth?.(column) ?? 0)
    return {
      column,
      cellWidth,
      name: column.name,
      width: Math.max(cellWidth, textWidth(title)),
      minWidth: isNarrowable ? minWidthOf(column, cellWidth) : undefined,
      isRequired: isRequired || !hideable.includes(column),
    }
  })
  const fullWidth = demands.reduce((sum, demand) => sum + demand.width + gap, -gap)
  const isGrowing = reservedWidth !== undefined
  // A later row may use a column that is empty so far, such as the value after a deletion.
  const dispensable = hideable.filter(
    ({ fit }) => !isGrowing || (isOnScreen && fit.minorRank !== undefined),
  )
  const unused = fullWidth <= width ? [] : dispensable.filter(isUnused)
  const sufficientTextWidth = isGrowing && isOnScreen ? Infinity : undefined
  const { shown, dropped, isTooNarrow } = fitColumns(
    demands.filter(({ column }) => !unused.includes(column)),
    { width, gap, minorNames: minorNamesOf(hideable), sufficientTextWidth },
  )
  if (isTooNarrow) return undefined
  const sized = isOnScreen ? keepTitlesWhole(shown, { width, gap }) : shown
  const narrowed = sized.map((demand) => narrowColumn(demand, { isOnScreen }))
  return {
    columns: narrowed.map(({ column }) => column),
    omissions: {
      unused: unused.map(({ title }) => title),
      // Later rows may fill a column that is empty so far, and no hint can follow them.
      hidden: [...dropped.map(({ column }) => column), ...(isGrowing ? unused : [])].map(
        ({ title }) => title,
      ),
      shortened: narrowed
        .filter(({ isShortened }) => isShortened)
        .map(({ column }) => column.title),
    },
  }
}

/** Returns the names of the minor columns, in the order in which they are hidden. */
export const minorNamesOf = (columns: readonly { name: string; fit?: ColumnFit }[]): string[] =>
  columns
    .filter(({ fit }) => fit?.minorRank !== undefined)
    .sort((a, b) => (a.fit?.minorRank ?? 0) - (b.fit?.minorRank ?? 0))
    .map(({ name }) => name)

const narrowingOf = ({ name, fit, isLeftAligned }: TextColumn): ColumnFit['narrowing'] =>
  fit.narrowing ?? (name === 'key' ? 'middle' : isLeftAligned ? 'wrap' : 'none')

const isUnused = ({ cells, fit }: TextColumn): boolean =>
  cells.length > 0 && cells.every((cell) => cell === '' || cell === fit.defaultCell)

/** Returns the width of the widest part between two separators, but at least `minimum`. */
export function widest(
  cells: readonly string[],
  separator: string | RegExp,
  minimum: number,
): number {
  let width = minimum
  for (const cell of cells) {
    for (const part of cell.split(separator)) width = Math.max(width, textWidth(part))
  }
  return width
}

/** The title of a field, such as `value.db.host`, may be wrapped after each dot. */
const titleBreakPattern = /(?<=\.)/

function wrapTitle(title: string, width: number): string {
  const lines: string[] = []
  for (const part of title.split(titleBreakPattern)) {
    const joined = (lines.at(-1) ?? '') + part
    if (textWidth(joined) <= width) lines.splice(-1, 1, joined)
    else lines.push(part)
  }
  return lines.join('\n')
}

function minWidthOf(column: TextColumn, cellWidth: number): number {
  const wordWidth = narrowingOf(column) === 'wrap' ? widest(column.cells, /[ \n]/, 0) : 0
  const titleWidth = widest([column.title], titleBreakPattern, 0)
  const readableWidth = Math.min(minTextWidth, cellWidth)
  return Math.max(readableWidth, titleWidth, Math.min(wordWidth, maxUnbrokenWordWidth))
}

/**
 * Divides the width anew if a title is broken, so that shortened text gives way to it. The titles
 * that lack the least width come first.
 */
function keepTitlesWhole(
  shown: readonly TextDemand[],
  space: Pick<FitOptions, 'width' | 'gap'>,
): readonly TextDemand[] {
  const lackOf = ({ column, width }: TextDemand): number => textWidth(column.title) - width
  const broken = shown.filter((it) => lackOf(it) > 0).sort((a, b) => lackOf(a) - lackOf(b))
  if (broken.length === 0) return shown
  const fitWith = (mended: readonly TextDemand[]) => {
    const demands = shown.map((demand) => {
      const { column, cellWidth } = demand
      const staysBroken = broken.includes(demand) && !mended.includes(demand)
      const titleWidth = widest([column.title], staysBroken ? titleBreakPattern : '\n', 0)
      const minWidth = Math.max(titleWidth, minCellWidthOf(demand))
      return { ...demand, width: Math.max(titleWidth, cellWidth), minWidth, isRequired: true }
    })
    return fitColumns(demands, { ...space, minorNames: [] })
  }
  let mended: readonly TextDemand[] = []
  for (const demand of broken) {
    if (!fitWith([...mended, demand]).isTooNarrow) mended = [...mended, demand]
  }
  return mended.length > 0 ? fitWith(mended).shown : shown
}

/** Returns how far the cells of a fitted column can give way. An ID or a number stays whole. */
function minCellWidthOf({ column, cellWidth, width }: TextDemand): number {
  if (cellWidth <= width || narrowingOf(column) === 'wrap') return Math.min(cellWidth, width)
  const numbers = column.cells.filter((cell) => /^[-.\da-f]+$/.test(cell))
  return Math.min(minTextWidth, widest(numbers, '\n', minShortenedWidth))
}

export function narrowColumn(
  { column, width }: Pick<TextDemand, 'column' | 'width'>,
  { isOnScreen }: { isOnScreen: boolean },
): { column: FittedColumn; isShortened: boolean } {
  const narrowing = narrowingOf(column)
  const cellLines = column.cells.map((cell, index) =>
    (column.comparedIndexes?.has(index) ? wrapComparedCell(cell, width) : cell).split('\n'),
  )
  const lines = cellLines.flat()
  const narrowLines = (): string[] => {
    if (narrowing === 'middle') return shortenKeys(lines, width)
    if (narrowing !== 'end') return lines.map((line) => wrapAtSpaces(line, width).join('\n'))
    return isOnScreen ? shortenValues(lines, width) : lines.map((it) => truncateText(it, width))
  }
  const narrowedLines = narrowLines()
  let offset = 0
  const cells = cellLines.map(({ length }) => {
    offset += length
    return narrowedLines.slice(offset - length, offset).join('\n')
  })
  const isShortened =
    narrowing !== 'wrap' && narrowedLines.some((line, index) => line !== lines[index])
  const wrappedTitle = wrapTitle(column.title, width)
  return { column: { ...column, cells, width, wrappedTitle }, isShortened }
}

/**
 * Wraps a cell that shows what has changed. A line that does not fit breaks after its label if that
 * takes no more lines, so that a short value stays whole.
 */
export const wrapComparedCell = (cell: string, width: number): string =>
  cell
    .split('\n')
    .flatMap((line) => {
      const wrapped = wrapText(line, width)
      const labelEnd = line.indexOf(': ') + 1
      if (wrapped.length === 1 || labelEnd === 0) return wrapped
      const parts = [line.slice(0, labelEnd), line.slice(labelEnd)]
      const afterLabel = parts.flatMap((part) => wrapText(part, width))
      return afterLabel.length <= wrapped.length ? afterLabel : wrapped
    })
    .join('\n')

interface HintOptions {
  /** See `Terminal.isOnScreen`. */
  readonly isOnScreen: boolean
  /** The format that prints everything. */
  readonly format?: 'yaml' | 'yaml --decode' | 'jsonl'
  readonly suggestsColumns?: boolean
}

/**
 * Returns the hint about what a table does not show, or undefined if there is nothing to say. A
 * screen is told only of hidden columns that have values, because an ellipsis marks shortened text.
 */
export function describeOmissions(
  { unused = [], hidden = [], shortened = [] }: Partial<Omissions>,
  { isOnScreen, format = 'yaml', suggestsColumns = false }: HintOptions,
): Notice | undefined {
  const flag = `\`-w ${format}\``
  if (isOnScreen) {
    if (hidden.length === 0) return undefined
    const text = `table fitted to the width; ${flag} also shows ${hidden.join(', ')}`
    return { kind: 'hint', text }
  }
  const parts = [
    { label: 'columns hidden', titles: hidden },
    {
      label: hidden.length > 0 ? 'empty or default' : 'empty or default columns hidden',
      titles: unused,
    },
    { label: 'text shortened', titles: shortened },
  ].flatMap(({ label, titles }) => (titles.length > 0 ? [`${label}: ${titles.join(', ')}`] : []))
  if (parts.length === 0) return undefined
  const advice = suggestsColumns ? `\`--columns\` or ${flag}` : flag
  return { kind: 'hint', text: `${parts.join('; ')}; use ${advice}` }
}

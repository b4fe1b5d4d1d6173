// This module prints a table of events to which rows are appended for as long as a watch runs.
// Lines that have been printed cannot change, so the column widths are fixed from the first rows
// and the terminal's width, by the rule in `fitting.ts`.

import { createBoxDrawer, type TableAppearance } from './box.js'
import { type Column, cellText, columnTitle, hiddenColumnsNote } from './column.js'
import { createTableCellRenderer, truncateCell } from './display-text.js'
import type { Terminal } from './terminal.js'

export interface StreamingTable {
  /**
   * Returns the lines for these rows, preceded by the header on the first call, and a note about
   * whatever is left out for the first time.
   */
  add(rows: readonly unknown[]): { stdout: string; stderr: string }
}

interface StreamingOptions {
  readonly hex: boolean
  /** Whether the user has selected the columns, so that none of them is minor. */
  readonly isSelection: boolean
  readonly appearance: TableAppearance
  readonly terminal: Terminal
}

/** The width that a column reserves for later rows, whose cells may be longer than the first. */
const reservedWidths: Readonly<Record<string, number>> = { event: 6, key: 24, lease: 16 }
const reservedTextWidth = 14
const reservedNumberWidth = 8
const minTextWidth = 8

const minorNames = ['createRevision', 'lease', 'version', 'modRevision']
const textNames = ['key', 'value', 'previous']

/** The widths of ` | ` between two cells, and of `| ` and ` |` around a row. */
const gap = 3
const bordersWidth = 4

const truncationNote = 'long values are truncated to fit the terminal; use -w jsonl\n'

export function createStreamingTable(
  columns: readonly Column<unknown>[],
  { hex, isSelection, appearance, terminal }: StreamingOptions,
): StreamingTable {
  const { textWidth } = terminal
  const renderer = createTableCellRenderer({ hex })
  const singleLineCell = (column: Column<unknown>, row: unknown): string =>
    truncateCell(cellText(column, row, renderer))
      .replaceAll('\n', ' ')
      .trim()
  let layout: ReturnType<typeof createLayout> | undefined
  let isTruncated = false

  function createLayout(rows: readonly unknown[]) {
    const demands = columns.map((column) => {
      const { name } = column
      const title = columnTitle(column)
      const isText = textNames.includes(name)
      const reserved = reservedWidths[name] ?? (isText ? reservedTextWidth : reservedNumberWidth)
      const width = rows.reduce<number>(
        (widest, row) => Math.max(widest, textWidth(singleLineCell(column, row))),
        Math.max(title.length, reserved),
      )
      const minWidth = isText ? Math.max(title.length, minTextWidth) : undefined
      return { column, name, title, width, minWidth }
    })
    const width = terminal.width - bordersWidth
    const space = { width, gap, minorNames: isSelection ? [] : minorNames, keyName: 'key' }
    const { shown, dropped } = terminal.fitColumns(demands, space)
    // Later keys and values may need the width that is left.
    const freeWidth = shown.reduce((free, entry) => free - entry.width - gap, width + gap)
    const texts = shown.filter(({ minWidth }) => minWidth !== undefined)
    for (const entry of texts) entry.width += Math.max(0, Math.floor(freeWidth / texts.length))
    const box = {
      titles: shown.map((entry) => terminal.truncateText(entry.title, entry.width)),
      widths: shown.map((entry) => entry.width),
      isLeftAligned: shown.map(({ column }) => column.isLeftAligned ?? false),
      // A character of two columns may be wider than a column in a very narrow terminal.
      widthOf: (line: string) => Math.min(textWidth(line), Math.max(1, width)),
    }
    const hiddenTitles = dropped.map(({ title }) => title)
    return { shown, hiddenTitles, drawer: createBoxDrawer(box, appearance) }
  }

  function fitCell(name: string, text: string, width: number): string {
    if (name === 'key') return terminal.wrapKey(text, width).join('\n')
    const cell = terminal.truncateText(text, width)
    isTruncated ||= cell !== text
    return cell
  }

  return {
    add(rows) {
      const isFirst = layout === undefined
      const wasTruncated = isTruncated
      layout ??= createLayout(rows)
      const { shown, hiddenTitles, drawer } = layout
      const lines = rows.map((row) =>
        drawer.drawRow(
          shown.map(({ column, name, width }) => fitCell(name, singleLineCell(column, row), width)),
        ),
      )
      return {
        stdout: (isFirst ? drawer.header + drawer.separator : '') + lines.join(''),
        stderr:
          (isFirst && hiddenTitles.length > 0 ? hiddenColumnsNote(hiddenTitles, 'jsonl') : '') +
          (isTruncated && !wasTruncated ? truncationNote : ''),
      }
    },
  }
}

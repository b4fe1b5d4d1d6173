// This module fits a table whose columns tsctl has taken from the fields of the values. The user
// has requested none of them, so any may be hidden, and the result is always a table. It is
// narrowed in this order:
//
//  1. The keys lose their shared folder.
//  2. Text is cut to `minTextWidth`, and the key to half of the width.
//  3. Fields are hidden in the order of `importanceOf()`, each time the last first.
//
// Width that is left over goes to hidden fields that fit, and then to the text that was cut.
import type { TextColumn } from '../columns/column.js'
import { textWidth } from '../text/text-width.js'
import { type ColumnDemand, fitColumns } from './fitting.js'
import {
  type FitOptions,
  type FittedTable,
  minTextWidth,
  narrowColumn,
  widest,
} from './table-fitting.js'

/** A longer cell is mostly an ID, a time or a sentence, which says little at a glance. */
const shortCellWidthMax = 15

const idPattern = /^[\da-f-]*$/i

interface FieldDemand extends ColumnDemand {
  readonly column: TextColumn
  readonly importance: number
  readonly minWidth: number
}

export function fitFieldTable(
  [key, ...fields]: readonly [key: TextColumn, ...fields: TextColumn[]],
  { width, gap, isOnScreen = false }: FitOptions,
): FittedTable {
  const fits = (demands: readonly FieldDemand[], size: 'width' | 'minWidth'): boolean =>
    demands.reduce((sum, demand) => sum + demand[size] + gap, -gap) <= width
  const keyWidthMin = Math.ceil(width / 2)
  const wholeKey = toDemand(key, keyWidthMin)
  const shortKey = toDemand({ ...key, cells: withoutSharedFolder(key.cells) }, keyWidthMin)
  const all = fields.map((it) => toDemand(it, it.isLeftAligned ? minTextWidth : Infinity))
  const ranked = all.toSorted((a, b) => b.importance - a.importance)
  const kept: FieldDemand[] = []
  for (const field of ranked) if (fits([shortKey, ...kept, field], 'minWidth')) kept.push(field)
  const shown = all.filter((field) => kept.includes(field))
  const demands = [fits([wholeKey, ...shown], 'width') ? wholeKey : shortKey, ...shown]
  const sized = fitColumns(demands, { width, gap, minorNames: [] }).shown
  const columns = sized.map((demand) => narrowColumn(demand, { isOnScreen }).column)
  const isShortened = ({ name, cells }: TextColumn): boolean =>
    columns.some((it) => it.name === name && it.cells.some((cell, row) => cell !== cells[row]))
  return {
    columns,
    omissions: {
      unused: [],
      hidden: all.filter((field) => !kept.includes(field)).map(({ column }) => column.title),
      shortened: [key, ...fields].filter(isShortened).map(({ title }) => title),
    },
  }
}

/** A title stays whole, so that it can be pasted into a condition. */
function toDemand(column: TextColumn, cutWidth: number): FieldDemand {
  const titleWidth = textWidth(column.title)
  const cellWidth = widest(column.cells, '\n', 0)
  return {
    column,
    importance: importanceOf(column, cellWidth),
    name: column.name,
    width: Math.max(titleWidth, cellWidth),
    minWidth: Math.max(titleWidth, Math.min(cellWidth, cutWidth)),
  }
}

function importanceOf({ fit, cells }: TextColumn, cellWidth: number): number {
  if (fit.fieldUse === 'compared') return 5
  if (fit.fieldUse === 'sparse') return 0
  if (cellWidth > shortCellWidthMax) return cells.every((cell) => idPattern.test(cell)) ? 1 : 2
  // A field that is the same in every row does not tell the rows apart.
  return cells.every((cell) => cell === cells[0]) ? 3 : 4
}

/** Replaces the folder of all keys with an ellipsis, and keeps its final slash. */
function withoutSharedFolder(keys: readonly string[]): readonly string[] {
  let folder = keys[0] ?? ''
  for (const key of keys) while (!key.startsWith(folder)) folder = folder.slice(0, -1)
  const end = folder.lastIndexOf('/')
  return end > 1 ? keys.map((key) => `…${key.slice(end)}`) : keys
}

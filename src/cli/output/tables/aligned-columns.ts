// This module formats lines of text cells, the first of which has the titles, as left-aligned
// columns without borders. On a terminal the cells wrap, so nothing is hidden.

import type { Terminal } from '../terminal.js'
import { noPaint, renderSpans } from '../text/colors.js'
import { formatBorderlessTable } from './borderless-table.js'

export function alignColumns(
  [titles = [], ...rows]: readonly (readonly string[])[],
  terminal?: Terminal,
): string {
  const columns = titles.map((title, index) => {
    const cells = rows.map((row) => row[index] ?? '')
    return { name: title, title, isLeftAligned: true, fit: {}, cells }
  })
  return renderSpans(formatBorderlessTable(columns, { terminal }).text, noPaint)
}

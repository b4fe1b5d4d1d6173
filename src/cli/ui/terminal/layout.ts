// layout.ts: how a terminal of some size is divided.
//
//     prod   3 of 3 members well   revision 1759                 head
//     names              │ the value under the cursor             height lines
//     ───────────────────┴──────────────────────────
//     tsctl get /app/mode                                         what does the same
//     / find   e edit   …                                         keys, a question, what is typed
import type { TerminalSize } from './state.js'

export interface Layout {
  /** Lines of the panes. */
  readonly height: number
  readonly listColumns: number
  /** The first column of the value, from zero. */
  readonly valueStartColumn: number
  readonly valueColumns: number
  /** Both panes are there at once. */
  readonly isSplit: boolean
}

/** Of a screen with both panes. */
const minSplitColumns = 80

const headerAndFooterLines = 4

export function computeLayout({ columns, rows }: TerminalSize): Layout {
  const height = Math.max(1, rows - headerAndFooterLines)
  if (columns < minSplitColumns) {
    return {
      height,
      listColumns: columns,
      valueStartColumn: 0,
      valueColumns: columns,
      isSplit: false,
    }
  }
  const listColumns = Math.min(72, Math.floor(columns * 0.4))
  const valueStartColumn = listColumns + 2
  return {
    height,
    listColumns,
    valueStartColumn,
    valueColumns: columns - valueStartColumn,
    isSplit: true,
  }
}

/** Lines of the value pane that the changes take: at most a third, more for who reads them. */
export function historyHeight(height: number, changeCount: number, isFocused: boolean): number {
  const maxLines = Math.max(2, Math.floor(isFocused ? height / 2 : height / 3))
  return changeCount === 0 ? 0 : Math.min(changeCount + 1, maxLines)
}

/** The first line on the screen, so that the cursor is on it and nothing moves without need. */
export const scrollTopFor = (
  { index, top }: { index: number; top: number },
  height: number,
): number => Math.max(0, Math.min(index, Math.max(top, index - height + 1)))

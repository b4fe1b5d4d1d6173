// This module divides a terminal of a given size into the areas of the terminal UI:
//
//     example                                                    area
//     prod   3 of 3 members healthy  revision 1759               header
//     ─ /app/ ───────────┬──────────────────────────             current prefix or view
//     entries            │ the value under the cursor            panes (`height` lines)
//     ───────────────────┴──────────────────────────
//     tsctl get /app/mode                                        equivalent command
//     / find   e edit   …                                        shortcuts, message or prompt
import type { TerminalSize } from './state.js'

export interface Layout {
  /** The height of the panes in lines. */
  readonly height: number
  readonly listWidth: number
  /** The zero-based column at which the value pane starts. */
  readonly valueStartColumn: number
  readonly valueWidth: number
  /** Whether both panes are shown side by side. */
  readonly isSplit: boolean
}

export interface PaneSize {
  readonly columns: number
  readonly height: number
}

/** The minimum terminal width for showing both panes. */
const minSplitColumns = 80

/** The number of lines above the panes. */
export const headerLines = 2
const footerLines = 3

export function computeLayout({ columns, rows }: TerminalSize): Layout {
  const height = Math.max(1, rows - headerLines - footerLines)
  if (columns < minSplitColumns) {
    return {
      height,
      listWidth: columns,
      valueStartColumn: 0,
      valueWidth: columns,
      isSplit: false,
    }
  }
  const listColumns = Math.min(72, Math.floor(columns * 0.4))
  const valueStartColumn = listColumns + 2
  return {
    height,
    listWidth: listColumns,
    valueStartColumn,
    valueWidth: columns - valueStartColumn,
    isSplit: true,
  }
}

/**
 * Returns how many lines of the value pane the key's history takes. The limit is a third of
 * `height`, or half if the history has the focus, but never less than two lines.
 */
export function historyHeight(height: number, changeCount: number, isFocused: boolean): number {
  const maxLines = Math.max(2, Math.floor(isFocused ? height / 2 : height / 3))
  return changeCount === 0 ? 0 : Math.min(changeCount + 1, maxLines)
}

/**
 * Returns the index of the first visible line, scrolling as little as possible to keep the cursor
 * visible.
 */
export const scrollTopFor = (
  { index, top }: { index: number; top: number },
  height: number,
): number => Math.max(0, Math.min(index, Math.max(top, index - height + 1)))

// layout.ts: how a terminal of some size is divided.
//
//     prod   3 of 3 members well   revision 1759                 head
//     names              │ the value under the cursor             height lines
//     ───────────────────┴──────────────────────────
//     tsctl get /app/mode                                         what does the same
//     / find   e edit   …                                         keys, a question, what is typed
import type { Size } from './state.js'

export interface Layout {
  /** Lines of the panes. */
  readonly height: number
  readonly listColumns: number
  /** The first column of the value, from zero. */
  readonly valueAt: number
  readonly valueColumns: number
  /** Both panes are there at once. */
  readonly isSplit: boolean
}

/** Of a screen with both panes. */
const columnsMin = 80

const linesAround = 4

export function layoutOf({ columns, rows }: Size): Layout {
  const height = Math.max(1, rows - linesAround)
  if (columns < columnsMin) {
    return { height, listColumns: columns, valueAt: 0, valueColumns: columns, isSplit: false }
  }
  const listColumns = Math.min(72, Math.floor(columns * 0.4))
  const valueAt = listColumns + 2
  return { height, listColumns, valueAt, valueColumns: columns - valueAt, isSplit: true }
}

/** Lines of the value pane that the changes take: at most a third, more for who reads them. */
export function historyHeight(height: number, changes: number, isRead: boolean): number {
  const most = Math.max(2, Math.floor(isRead ? height / 2 : height / 3))
  return changes === 0 ? 0 : Math.min(changes + 1, most)
}

/** The first line on the screen, so that the cursor is on it and nothing moves without need. */
export const topFor = ({ at, top }: { at: number; top: number }, height: number): number =>
  Math.max(0, Math.min(at, Math.max(top, at - height + 1)))

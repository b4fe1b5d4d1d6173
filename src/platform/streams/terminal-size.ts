// This module decides what the size of a terminal is. One whose size was never set, as under a test
// harness, a supervisor or on a serial line, reports 0 columns and rows.

interface TerminalStream {
  readonly columns?: number
  readonly rows?: number
}

/** Returns undefined if the width is unknown. Text is then neither shortened nor wrapped. */
export const terminalColumns = ({ columns }: TerminalStream): number | undefined =>
  columns || undefined

/** Returns the size for a program that fills the screen, and so must assume the traditional one. */
export const screenSize = (stream: TerminalStream): { columns: number; rows: number } => ({
  columns: terminalColumns(stream) ?? 80,
  rows: stream.rows || 24,
})

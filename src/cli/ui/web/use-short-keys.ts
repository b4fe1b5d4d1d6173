// This hook shortens the keys of a list in the web UI by the same rule as in a terminal. CSS alone
// could only cut one end, which may be the part that tells the rows apart.
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { shortenKeys } from '../../output/tables/fitting.js'
import { escapeInvisible } from '../model/format.js'

const canvas = document.createElement('canvas').getContext('2d')

/** Returns how many characters of its monospaced font fit into the first matching element. */
function measureColumns(selector: string): number {
  const cell = document.querySelector(selector)
  if (cell === null || cell.clientWidth === 0 || canvas === null) return Infinity
  const { fontSize, fontFamily } = getComputedStyle(cell)
  canvas.font = `${fontSize} ${fontFamily}`
  return Math.floor(cell.clientWidth / canvas.measureText('0').width)
}

/**
 * Returns a function that escapes keys and shortens them to fit the cells that match `selector`.
 * The width of those cells must not depend on their content.
 */
export function useShortKeys(selector: string): (keys: readonly string[]) => readonly string[] {
  const [columns, setColumns] = useState(Infinity)
  const cached = useRef({ input: '', labels: [] as readonly string[] })
  useLayoutEffect(() => setColumns(measureColumns(selector)))
  useLayoutEffect(() => {
    const observer = new ResizeObserver(() => setColumns(measureColumns(selector)))
    // Resizing the window or dragging a divider changes the width of the list pane.
    observer.observe(document.querySelector('.list') ?? document.body)
    return () => observer.disconnect()
  }, [selector])
  return (keys) => {
    const input = JSON.stringify([String(columns), keys])
    if (input !== cached.current.input) {
      cached.current = { input, labels: shortenKeys(keys.map(escapeInvisible), columns) }
    }
    return cached.current.labels
  }
}

// This module formats a log for a terminal. It is loaded lazily because it needs the
// code that measures text width.
import { localIsoTime } from '../../../platform/time/local-time.js'
import { escapeControlCharacters } from '../../output/text/display-text.js'
import { textWidth, truncateText } from '../../output/text/text-width.js'

/**
 * Converts a JSON log line to a short form such as `12:04:09 WARN slow fdatasync took=1.2s`. Info
 * and debug lines are truncated to `columns`.
 */
export function formatTerminalLogLine(line: string, columns = Infinity): string {
  const { level, ts, caller: _, msg, ...fields } = JSON.parse(line) as Record<string, unknown>
  const time = localIsoTime(Date.parse(String(ts))).slice(11, 19)
  const fieldTexts = Object.entries(fields).map(([name, value]) => {
    return `${name}=${typeof value === 'string' ? value : JSON.stringify(value)}`
  })
  const isInformational = level === 'info' || level === 'debug'
  const levelLabel = isInformational ? '' : `${String(level).toUpperCase().padEnd(5)} `
  const parts = [`${time} ${levelLabel}${msg}`, ...fieldTexts].map((part) =>
    escapeControlCharacters(part).replaceAll('\n', ' '),
  )
  return `${isInformational ? joinWithin(parts, columns) : parts.join(' ')}\n`
}

/** Leaves out the last fields whole, because the start of a value can be mistaken for all of it. */
function joinWithin(parts: readonly string[], columns: number): string {
  let text = parts.join(' ')
  for (let count = parts.length - 1; count > 0 && textWidth(text) > columns; count--)
    text = `${parts.slice(0, count).join(' ')} …`
  return truncateText(text, columns)
}

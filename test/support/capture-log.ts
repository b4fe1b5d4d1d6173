// This helper gives a test the events of a `Log` as short lines of text.
import type { Log, LogFields } from '../../src/platform/log.js'

/** Returns a log that passes each event to `onLine` as `MESSAGE NAME=VALUE ...`. */
export function captureLog(onLine: (line: string) => void): Log {
  const write = (msg: string, fields: LogFields = {}): void => {
    const entries = Object.entries(fields).filter(([, value]) => value !== undefined)
    onLine([msg, ...entries.map(([name, value]) => `${name}=${value}`)].join(' '))
  }
  return { debug: write, info: write, warn: write, error: write }
}

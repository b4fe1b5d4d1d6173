// This module formats sizes, numbers, times and keys for display in both UIs. It is pure and uses
// no Node APIs, because the web UI also runs it in the browser.

import { invisibleCharacter } from '../../../data/values/invisible.js'
import { formatNumber } from '../../../platform/plural.js'
import { localIsoTime } from '../../../platform/time/local-time.js'

/** Formats a rate without hiding a small one as 0. */
export function formatRate(rate: number): string {
  if (rate >= 10 || rate === 0) return formatNumber(Math.round(rate))
  return rate >= 0.1 ? rate.toFixed(1) : rate.toPrecision(1)
}

/** Formats a number of keys, as `~52,000` if it is an estimate. */
export const formatKeyCount = (count: { keys: number; isKeyCountExact: boolean }): string =>
  count.isKeyCountExact
    ? formatNumber(count.keys)
    : `~${formatNumber(Number(count.keys.toPrecision(2)))}`

/** Returns the local date of a time, as `2026-12-22`. */
export const localDay = (time: number): string => localIsoTime(time).slice(0, 10)

const monthNames = 'Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec'.split(' ')

function formatDay(time: number): string {
  const date = new Date(localDay(time))
  return `${date.getUTCDate()} ${monthNames[date.getUTCMonth()]}`
}

/** Formats a time as `14:05`, or as `22 Dec 14:05` if it is not on the same day as `now`. */
export function formatTime(time: number, now: number): string {
  const day = localDay(time) === localDay(now) ? '' : `${formatDay(time)} `
  return day + localIsoTime(time).slice(11, 16)
}

/** Formats a time as an age such as `3 h ago`, or as a date if it is more than a day old. */
export function formatAge(time: number, now: number): string {
  const minutes = Math.round((now - time) / 60_000)
  if (minutes < 1) return 'just now'
  if (minutes < 90) return `${minutes} min ago`
  if (minutes < 24 * 60) return `${Math.round(minutes / 60)} h ago`
  return formatDay(time)
}

/**
 * Makes stored text safe to display by escaping control characters (except tab and newline),
 * invisible characters, bidirectional controls and bytes that are not valid UTF-8.
 */
export const escapeInvisible = (text: string): string =>
  text.replace(invisiblePattern, (character) => {
    const code = character.charCodeAt(0)
    if (code >= 0xdc80 && code <= 0xdcff) return `\\x${(code - 0xdc00).toString(16)}`
    return code < 0x100 ? `\\x${twoHexDigits(code)}` : `\\u${code.toString(16).padStart(4, '0')}`
  })

const twoHexDigits = (code: number): string => code.toString(16).padStart(2, '0')

/** Matches a lone low surrogate, which encodes a byte that is not valid UTF-8. */
const loneSurrogate = '[\\udc80-\\udcff](?<![\\ud800-\\udbff].)'
const invisiblePattern = new RegExp(`${invisibleCharacter}|${loneSurrogate}`, 'g')

/**
 * Removes the differences of case, for a search. The two conversions unite forms such as `ß` and
 * `SS`, and the replacement removes the dot that the Turkish `İ` leaves behind.
 */
export const foldCase = (text: string): string =>
  text.toLowerCase().toUpperCase().replaceAll('I\u0307', 'I')

/** Splits a key into its directory and its last path segment. */
export function splitKey(key: string): readonly [level: string, name: string] {
  const nameStart = key.replace(/\/$/, '').lastIndexOf('/') + 1
  return [key.slice(0, nameStart), key.slice(nameStart)]
}

/** Returns the directory that lists `key`, or the user's readable prefix if that is narrower. */
export function directoryOfKey(
  key: string,
  readablePaths: readonly { path: string; isDirectory: boolean }[] = [],
): string {
  const [directory] = splitKey(key)
  const granted = readablePaths.find(({ path, isDirectory }) => isDirectory && key.startsWith(path))
  return granted?.path.startsWith(directory) ? granted.path : directory
}

/**
 * Returns the parent directory of `prefix`. The parent of a top-level directory is '', which stands
 * for all keys.
 */
export const parentDirectory = (prefix: string): string => {
  const [directory] = splitKey(prefix)
  return directory === '/' ? '' : directory
}

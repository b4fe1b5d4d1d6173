// This module parses and formats the times that can follow the `@` in a source argument:
//
//     20m, 1h30m, 2d          that long ago
//     14:05, 14:05:30         the most recent occurrence of that local time
//     2026-12-23, 2026-12-23 14:05, 2026-12-23T14:05:00Z, …+01:00
//
// A time without a zone is in this machine's time zone. When daylight saving time ends, one hour
// occurs twice; a time in that hour is rejected as ambiguous instead of guessed.
import { parseUnsignedDurationMs } from '../../protocol/etcd/duration.js'
import { SourceError } from './source.js'

const timeOfDayPattern = /^(\d{1,2}):(\d\d)(?::(\d\d))?$/
const datePattern =
  /^(\d{4})-(\d\d)-(\d\d)(?:[T ](\d\d):(\d\d)(?::(\d\d(?:\.\d+)?))?\s?(Z|[+-]\d\d:?\d\d)?)?$/

export const isTimeSpec = (text: string): boolean =>
  parseUnsignedDurationMs(text) !== undefined ||
  timeOfDayPattern.test(text) ||
  datePattern.test(text)

/**
 * Returns the time in milliseconds since the Unix epoch. Throws SourceError if it does not exist or
 * is ambiguous.
 */
export function parseTime(text: string, now: number): number {
  const durationMs = parseUnsignedDurationMs(text)
  if (durationMs !== undefined) return now - Math.round(durationMs)
  const [, hour, minute, second = '0'] = timeOfDayPattern.exec(text) ?? []
  if (hour !== undefined) {
    const today = new Date(now)
    const timeOfDay = [Number(hour), Number(minute), Number(second)]
    const daysAgo = (days: number): number => {
      const date = new Date(today.getFullYear(), today.getMonth(), today.getDate() - days, 12)
      return localTimestamp(text, [
        date.getFullYear(),
        date.getMonth() + 1,
        date.getDate(),
        ...timeOfDay,
      ])
    }
    const time = daysAgo(0)
    return time <= now ? time : daysAgo(1)
  }
  const [, ...fields] = datePattern.exec(text) ?? []
  const zone = fields[6]
  const numbers = fields.slice(0, 6).map((field) => Number(field ?? 0))
  if (zone === undefined) return localTimestamp(text, numbers)
  return utcTimestamp(text, numbers) - parseZoneOffsetMs(zone)
}

function parseZoneOffsetMs(zone: string): number {
  const [, sign, hours, minutes] = /^([+-])(\d\d):?(\d\d)$/.exec(zone) ?? []
  const offsetMs = Number(hours ?? 0) * 3_600_000 + Number(minutes ?? 0) * 60_000
  return sign === '-' ? -offsetMs : offsetMs
}

/**
 * Converts date and time fields to a UTC timestamp. Throws SourceError for invalid ones, such as
 * June 31 or 25:00.
 */
function utcTimestamp(text: string, numbers: readonly number[]): number {
  const [year = 0, month = 1, day = 1, hour = 0, minute = 0, second = 0] = numbers
  const time = Date.UTC(year, month - 1, day, hour, minute) + Math.round(second * 1000)
  const isValidTime = hour < 24 && minute < 60 && second < 60
  const isValidDay = new Date(time).getUTCDate() === day
  if (isValidTime && isValidDay && month >= 1 && month <= 12) return time
  throw new SourceError(`there is no time ${text}`)
}

const dayMs = 86_400_000

function localTimestamp(text: string, numbers: readonly number[]): number {
  const wallTime = utcTimestamp(text, numbers)
  const offsets = [-dayMs, dayMs].map((deltaMs) => zoneOffsetAt(wallTime + deltaMs))
  const times = [...new Set(offsets.map((offset) => wallTime - offset))]
    .filter((time) => time + zoneOffsetAt(time) === wallTime)
    .sort((a, b) => a - b)
  const [time, secondTime] = times
  if (time === undefined) {
    throw new SourceError(`the time ${text} does not exist: daylight saving time skips that hour`)
  }
  if (secondTime === undefined) return time
  const alternatives = times.map((candidate) => formatZonedTime(candidate)).join(' or ')
  throw new SourceError(
    `there are two times ${text}, because daylight saving time ends then: ${alternatives}`,
  )
}

const zoneOffsetAt = (time: number): number => -new Date(time).getTimezoneOffset() * 60_000

/**
 * Formats a time with its zone offset, in a form that `parseTime` accepts:
 * `2026-10-25T02:30:00+02:00`.
 */
export function formatZonedTime(time: number): string {
  const offset = zoneOffsetAt(time)
  const minutes = Math.abs(offset) / 60_000
  const twoDigits = (number: number): string => String(Math.floor(number)).padStart(2, '0')
  const zone = `${offset < 0 ? '-' : '+'}${twoDigits(minutes / 60)}:${twoDigits(minutes % 60)}`
  return new Date(time + offset).toISOString().replace(/\.\d+Z$/, offset === 0 ? 'Z' : zone)
}

/**
 * Formats a time in the local zone, in a readable form that `parseTime` accepts: `2026-12-23
 * 14:05:01`.
 */
export const formatLocalTime = (time: number): string =>
  new Date(time + zoneOffsetAt(time)).toISOString().slice(0, 19).replace('T', ' ')

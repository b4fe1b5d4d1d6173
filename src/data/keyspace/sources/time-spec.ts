// This module converts the times of time-syntax.ts to and from milliseconds since the Unix epoch.
//
// A time without a zone is in this machine's time zone. When daylight saving time ends, one hour
// occurs twice; a time in that hour is rejected as ambiguous instead of guessed.
import { dayMs } from '../../../platform/time/durations.js'
import { localIsoTime, localOffsetMs, localZone } from '../../../platform/time/local-time.js'
import { SourceError } from './source.js'
import { matchTime } from './time-syntax.js'

/**
 * Returns a time other than an age, in milliseconds since the Unix epoch. Throws SourceError if it
 * does not exist or is ambiguous. Only a backup can resolve an age: see `revisionAtAge`.
 */
export function parseTime(text: string, now: number): number {
  const fields = matchTime(text)
  if (fields === undefined) throw new SourceError(`${text} is not a valid time`)
  const { year, month, day, dayName, hour = 0, minute = 0, second = 0, utc, zone = utc } = fields
  const offsetMs = zone === undefined ? undefined : parseZoneOffsetMs(text, zone)
  const timeOn = (date: readonly unknown[]): number => {
    const numbers = [...date, hour, minute, second].map(Number)
    if (offsetMs === undefined) return localTimestamp(text, numbers)
    return utcTimestamp(text, numbers) - offsetMs
  }
  if (year !== undefined) return timeOn([year, month, day])
  const daysAgo = (days: number): number => {
    const date = new Date(now + (offsetMs ?? localOffsetMs(now)) - days * dayMs)
    return timeOn([date.getUTCFullYear(), date.getUTCMonth() + 1, date.getUTCDate()])
  }
  if (dayName !== undefined) return daysAgo(dayName.toLowerCase() === 'today' ? 0 : 1)
  const time = daysAgo(0)
  return time <= now ? time : daysAgo(1)
}

function parseZoneOffsetMs(text: string, zone: string): number {
  const [, sign, hours = 0, minutes = 0] = /^([+-])(\d\d):?(\d\d)?$/.exec(zone) ?? []
  if (Number(hours) > 23 || Number(minutes) > 59)
    throw new SourceError(`${text} is not a valid time`)
  const offsetMs = Number(hours) * 3_600_000 + Number(minutes) * 60_000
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
  throw new SourceError(`${text} is not a valid time`)
}

function localTimestamp(text: string, numbers: readonly number[]): number {
  const wallTime = utcTimestamp(text, numbers)
  const { invalidName } = localZone()
  if (invalidName !== undefined) {
    const remedy = 'correct TZ, or end the time with a zone such as Z or +02:00'
    throw new SourceError(
      `the time ${text} is local, but TZ=${invalidName} names no time zone: ${remedy}`,
    )
  }
  const offsets = [-dayMs, dayMs].map((deltaMs) => localOffsetMs(wallTime + deltaMs))
  const times = [...new Set(offsets.map((offset) => wallTime - offset))]
    .filter((time) => time + localOffsetMs(time) === wallTime)
    .sort((a, b) => a - b)
  const [time, secondTime] = times
  if (time === undefined) {
    throw new SourceError(`the time ${text} does not exist: daylight saving time skips that hour`)
  }
  if (secondTime === undefined) return time
  const alternatives = times.map((candidate) => formatZonedTime(candidate)).join(' or ')
  throw new SourceError(
    `the time ${text} occurs twice, because daylight saving time ends then: ${alternatives}`,
  )
}

/**
 * Formats a time with its zone offset, in a form that `parseTime` accepts:
 * `2026-10-25T02:30:00+02:00`.
 */
export function formatZonedTime(time: number): string {
  const offset = localOffsetMs(time)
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
  localIsoTime(time).slice(0, 19).replace('T', ' ')

/** The time of a change is shown as exact if it is known to within this interval. */
const exactTimeToleranceMs = 10_000

/**
 * Formats the time of a change, which a backup records as an interval. The end of the interval is
 * shown. If the interval is long, as when `backup follow` was not running, the text is "by TIME".
 */
export const formatChangeTime = ({ from, to }: { from: number; to: number }): string =>
  `${to - from > exactTimeToleranceMs ? 'by ' : ''}${formatLocalTime(to)}`

// time-word.ts: the times that can stand behind the `@` of a source, as people say them.
//
//     20m, 1h30m, 2d          how long ago
//     14:05, 14:05:30         the last time that a clock on the wall showed this
//     2026-12-23, 2026-12-23 14:05, 2026-12-23T14:05:00Z, …+01:00
//
// Without a zone it is the time of this machine. An hour that the end of summer time repeats has
// each of its times twice: nobody should guess which one is meant.
import { unsignedDurationMs } from '../../protocol/etcd/duration.js'
import { SourceError } from './source.js'

const timeOfDayPattern = /^(\d{1,2}):(\d\d)(?::(\d\d))?$/
const datePattern =
  /^(\d{4})-(\d\d)-(\d\d)(?:[T ](\d\d):(\d\d)(?::(\d\d(?:\.\d+)?))?\s?(Z|[+-]\d\d:?\d\d)?)?$/

export const isTimeSpec = (text: string): boolean =>
  unsignedDurationMs(text) !== undefined || timeOfDayPattern.test(text) || datePattern.test(text)

/** Milliseconds since 1970. Throws SourceError for a time that there is not, or twice. */
export function parseTime(text: string, now: number): number {
  const durationMs = unsignedDurationMs(text)
  if (durationMs !== undefined) return now - Math.round(durationMs)
  const [, hour, minute, second = '0'] = timeOfDayPattern.exec(text) ?? []
  if (hour !== undefined) {
    const today = new Date(now)
    const timeOfDay = [Number(hour), Number(minute), Number(second)]
    const onDay = (day: number): number =>
      localTimestamp(text, [today.getFullYear(), today.getMonth() + 1, day, ...timeOfDay])
    const time = onDay(today.getDate())
    return time <= now ? time : onDay(today.getDate() - 1)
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

/** Throws for the 31st of June and for 25:00. */
function utcTimestamp(text: string, numbers: readonly number[]): number {
  const [year = 0, month = 1, day = 1, hour = 0, minute = 0, second = 0] = numbers
  const time = Date.UTC(year, month - 1, day, hour, minute) + Math.round(second * 1000)
  // Yesterday, on the first of a month, is day 0 of it.
  const isValidTime = hour < 24 && minute < 60 && second < 60
  const isValidDay = day === 0 || new Date(time).getUTCDate() === day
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
    throw new SourceError(`the time ${text} does not exist: summer time begins in that hour`)
  }
  if (secondTime === undefined) return time
  const alternatives = times.map((candidate) => formatZonedTime(candidate)).join(' or ')
  throw new SourceError(`there are two times ${text}, for summer time ends then: ${alternatives}`)
}

const zoneOffsetAt = (time: number): number => -new Date(time).getTimezoneOffset() * 60_000

/** As it can be typed, with its zone: `2026-10-25T02:30:00+02:00`. */
export function formatZonedTime(time: number): string {
  const offset = zoneOffsetAt(time)
  const minutes = Math.abs(offset) / 60_000
  const twoDigits = (number: number): string => String(Math.floor(number)).padStart(2, '0')
  const zone = `${offset < 0 ? '-' : '+'}${twoDigits(minutes / 60)}:${twoDigits(minutes % 60)}`
  return new Date(time + offset).toISOString().replace(/\.\d+Z$/, offset === 0 ? 'Z' : zone)
}

/** As people read it and can type it on this machine: `2026-12-23 14:05:01`. */
export const formatLocalTime = (time: number): string =>
  new Date(time + zoneOffsetAt(time)).toISOString().slice(0, 19).replace('T', ' ')

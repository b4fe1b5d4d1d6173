// This module finds the time zone that TZ selects, by the rules of the C library, so that tsctl
// agrees with `date`. The runtimes understand only the names of zones: Bun takes anything else for
// UTC, and Node drops the minutes and the daylight saving time.
//
//     TZ                              zone
//     not set                         the file /etc/localtime
//     empty                           UTC
//     Europe/Berlin, :/path/to/file   that file, by default in /usr/share/zoneinfo
//     CET-1CEST,M3.5.0,M10.5.0/3      that POSIX rule, whose offsets count westward
import { readFileSync } from 'node:fs'
import { dayMs } from './durations.js'
import { runtimeZone, type TimeZone } from './local-time.js'

export function loadTimeZone({ TZ, TZDIR }: { TZ?: string; TZDIR?: string }): TimeZone {
  if (TZ === undefined) return readZoneFile('/etc/localtime') ?? runtimeZone
  const name = TZ.replace(/^:/, '')
  if (name === '') return { offsetMsAt: () => 0 }
  const file = name.startsWith('/') ? name : `${TZDIR || '/usr/share/zoneinfo'}/${name}`
  const zone = readZoneFile(file) ?? parsePosixRule(name) ?? findBuiltInZone(name)
  return zone ?? { offsetMsAt: () => 0, invalidName: TZ }
}

function readZoneFile(file: string): TimeZone | undefined {
  try {
    return parseZoneFile(readFileSync(file))
  } catch {
    return undefined // The file is missing or truncated.
  }
}

const headerBytes = 44

/**
 * Parses a TZif file of version 2 or later (RFC 9636). It has a header and data with 32-bit times,
 * the same with 64-bit times, and a line with the POSIX rule for times after the last transition.
 */
function parseZoneFile(bytes: Buffer): TimeZone | undefined {
  if (bytes.toString('latin1', 0, 4) !== 'TZif' || bytes[4] === 0) return undefined
  const readBlock = (start: number, timeBytes: number) => {
    const [utcFlags = 0, standardFlags = 0, leaps = 0, count = 0, types = 0, letters = 0] =
      Array.from({ length: 6 }, (_, index) => bytes.readUInt32BE(start + 20 + 4 * index))
    const timesAt = start + headerBytes
    const typesAt = timesAt + count * (timeBytes + 1)
    const end = typesAt + types * 6 + letters + leaps * (timeBytes + 4) + standardFlags + utcFlags
    return { count, timesAt, typesAt, end }
  }
  const { count, timesAt, typesAt, end } = readBlock(readBlock(0, 4).end, 8)
  const offsetMsOf = (type: number): number => bytes.readInt32BE(typesAt + 6 * type) * 1000
  const transitions = Array.from({ length: count }, (_, index) => ({
    time: Number(bytes.readBigInt64BE(timesAt + 8 * index)) * 1000,
    offsetMs: offsetMsOf(bytes.readUInt8(timesAt + 8 * count + index)),
  }))
  const firstOffsetMs = offsetMsOf(0)
  const rule = parsePosixRule(bytes.toString('latin1', end).trim())
  return {
    offsetMsAt(time) {
      const transition = transitions.findLast((it) => it.time <= time)
      if (rule !== undefined && transition === transitions.at(-1)) return rule.offsetMsAt(time)
      return transition?.offsetMs ?? firstOffsetMs
    },
  }
}

const abbreviation = '(?:[A-Za-z]{3,}|<[\\w+-]{3,}>)'
const duration = '[+-]?\\d+(?::\\d+){0,2}'
const change = `,(J?\\d+|M\\d+\\.[1-5]\\.[0-6])(?:/(${duration}))?`

/** A zone with daylight saving time must have its dates, because POSIX gives them no default. */
function parsePosixRule(text: string): TimeZone | undefined {
  const daylight = `${abbreviation}(${duration})?${change}${change}`
  const match = new RegExp(`^${abbreviation}(${duration})(?:${daylight})?$`).exec(text)
  if (match === null) return undefined
  const [, standard = '', summer, startDay, startTime = '2', endDay, endTime = '2'] = match
  const standardMs = 0 - parseDurationMs(standard)
  if (Math.abs(standardMs) > dayMs) return undefined
  if (startDay === undefined || endDay === undefined) return { offsetMsAt: () => standardMs }
  const summerMs = summer === undefined ? standardMs + 3_600_000 : 0 - parseDurationMs(summer)
  return {
    offsetMsAt(time) {
      const year = new Date(time + standardMs).getUTCFullYear()
      const start = startOfDay(startDay, year) + parseDurationMs(startTime) - standardMs
      const end = startOfDay(endDay, year) + parseDurationMs(endTime) - summerMs
      const isSummer = start < end ? start <= time && time < end : time < end || start <= time
      return isSummer ? summerMs : standardMs
    },
  }
}

/** Parses `[+-]HOURS[:MINUTES[:SECONDS]]`. */
function parseDurationMs(text: string): number {
  const [hours = 0, minutes = 0, seconds = 0] = text.replace(/^[+-]/, '').split(':').map(Number)
  return (text.startsWith('-') ? -1000 : 1000) * (hours * 3600 + minutes * 60 + seconds)
}

/**
 * Returns the start of a day as if it were in UTC. `day` counts from 0, or after `J` from 1 and
 * without February 29. `M3.5.0` is month 3, week 5 (the last) and weekday 0 (Sunday).
 */
function startOfDay(day: string, year: number): number {
  if (day.startsWith('J')) {
    const inCommonYear = new Date(Date.UTC(2001, 0, Number(day.slice(1))))
    return inCommonYear.setUTCFullYear(year)
  }
  if (!day.startsWith('M')) return Date.UTC(year, 0, 1 + Number(day))
  const [month = 1, week = 1, weekday = 0] = day.slice(1).split('.').map(Number)
  const weekStart = week === 5 ? Date.UTC(year, month, -6) : Date.UTC(year, month - 1, 7 * week - 6)
  return weekStart + ((weekday - new Date(weekStart).getUTCDay() + 7) % 7) * dayMs
}

/** Returns a zone from the runtime's own database, for a system without zone files. */
function findBuiltInZone(timeZone: string): TimeZone | undefined {
  // Unlike the C library, the runtimes also accept lower case, offsets and abbreviations.
  if (!/^[A-Z]\w+\/[A-Z]|^(UTC|GMT)$/.test(timeZone)) return undefined
  try {
    const format = new Intl.DateTimeFormat('en', { timeZone, timeZoneName: 'longOffset' })
    return { offsetMsAt: (time) => parseDurationMs(format.format(time).replace(/.*GMT/, '')) }
  } catch {
    return undefined
  }
}

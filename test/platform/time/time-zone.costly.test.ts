// These tests compare the offsets of time zones with those of GNU date.
import { execFileSync } from 'node:child_process'
import { copyFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { afterEach, describe, expect, test } from 'vitest'
import { formatLocalTime, parseTime } from '../../../src/data/keyspace/sources/time-spec.js'
import { runtimeZone, setLocalZone } from '../../../src/platform/time/local-time.js'
import { loadTimeZone } from '../../../src/platform/time/time-zone.js'
import { suiteDir } from '../../support/disks/test-dirs.js'
import { needsGnuDate } from '../../support/programs/system-programs.js'
import { skipWhen } from '../../support/runner/skipping.js'

const berlin = '/usr/share/zoneinfo/Europe/Berlin'
const hasZones = process.platform === 'linux' && existsSync(berlin)
const folder = suiteDir()

/** Every half hour of the days around the usual changes, in a leap year and after 2038. */
const times = [1995, 2028, 2041].flatMap((year) =>
  [2, 9].flatMap((month) => {
    const start = Date.UTC(year, month, 1)
    return Array.from({ length: 40 * 48 }, (_, index) => start + index * 1_800_000)
  }),
)

function offsetsOfDate(TZ: string | undefined): number[] {
  const input = times.map((time) => `@${time / 1000}\n`).join('')
  const env = { PATH: process.env.PATH, TZ }
  const lines = execFileSync('date', ['-f', '-', '+%z'], { input, env, encoding: 'utf8' }).trim()
  return lines.split('\n').map((zone) => 0 - Date.parse(`1970-01-01T00:00${zone}`))
}

const offsetsOf = (env: { TZ?: string; TZDIR?: string }): number[] =>
  times.map(loadTimeZone(env).offsetMsAt)

const needsZones = skipWhen(!hasZones, 'this system has no zone files')

describe('agrees with date', { ...needsZones, ...needsGnuDate }, () => {
  test.each([
    ...['', 'UTC', 'UTC0', 'UTC-3', 'GMT+3', 'IST-5:30', '<+0545>-5:45', 'EST5EDT'],
    ...['Europe/Berlin', ':Europe/Dublin', 'Australia/Lord_Howe', 'Africa/Casablanca'],
    ...[berlin, `:${berlin}`, ':/etc/localtime', 'America/Nuuk'],
    ...['CET-1CEST,M3.5.0,M10.5.0/3', 'NZST-12NZDT,M10.1.0,M3.3.0/3', 'AAA3BBB1,J70/-1,290/26:30'],
  ])('for TZ=%s', (TZ) => {
    expect(offsetsOf({ TZ })).toEqual(offsetsOfDate(TZ))
  })

  test('without TZ', () => {
    expect(offsetsOf({})).toEqual(offsetsOfDate(undefined))
  })

  test('for a copy of a zone file, but not for a truncated one', () => {
    const TZ = path.join(folder, 'zone')
    copyFileSync(berlin, TZ)
    expect(offsetsOf({ TZ })).toEqual(offsetsOfDate('Europe/Berlin'))
    writeFileSync(TZ, readFileSync(berlin).subarray(0, 100))
    expect(loadTimeZone({ TZ }).invalidName).toBe(TZ)
  })

  test.each(['America/St_Johns', 'Europe/London'])('for %s without zone files', (TZ) => {
    expect(offsetsOf({ TZ, TZDIR: folder })).toEqual(offsetsOfDate(TZ))
  })
})

describe('a local time', () => {
  afterEach(() => setLocalZone(() => runtimeZone))

  test('is read and printed in the zone of TZ', () => {
    setLocalZone(() => loadTimeZone({ TZ: 'IST-5:30' }))
    const time = Date.parse('2026-07-01T08:34:00Z')
    expect(parseTime('2026-07-01T14:04', time)).toBe(time)
    expect(formatLocalTime(time)).toBe('2026-07-01 14:04:00')
  })

  test.each(['Europe/Berln', 'IST', '+03:00', 'CET-1CEST', 'UTC+99', '/no/such/file'])(
    'is refused with TZ=%s',
    (TZ) => {
      setLocalZone(() => loadTimeZone({ TZ }))
      expect(() => parseTime('14:04', 0)).toThrow(`TZ=${TZ} names no time zone`)
      expect(parseTime('1970-01-01T00:01Z', 0)).toBe(60_000)
    },
  )
})

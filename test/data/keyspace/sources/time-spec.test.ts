// Tests the parsing of the time after an `@`, in a time zone with daylight saving time.
import { afterAll, beforeAll, expect, test } from 'vitest'
import {
  formatLocalTime,
  formatZonedTime,
  parseTime,
} from '../../../../src/data/keyspace/sources/time-spec.js'
import { isTimeSpec, parseAgeMs } from '../../../../src/data/keyspace/sources/time-syntax.js'

const { TZ } = process.env
beforeAll(() => {
  process.env.TZ = 'Europe/Berlin'
})
afterAll(() => {
  if (TZ === undefined) delete process.env.TZ
  else process.env.TZ = TZ
})

const resolveTime = (text: string, now: string): string =>
  new Date(parseTime(text, Date.parse(now))).toISOString().replace(':00.000Z', 'Z')

test.each([
  ['20m', 20],
  ['20m ago', 20],
  ['1d2h30m', 1590],
])('%s is an age of %i minutes', (text, minutes) => {
  expect(isTimeSpec(text)).toBe(true)
  expect(parseAgeMs(text)).toBe(minutes * 60_000)
})

test.each([
  ['14:05', '2026-12-23T13:05Z'],
  ['14:26', '2026-12-22T13:26Z'],
  ['2026-12-22 14:05', '2026-12-22T13:05Z'],
  ['2026-07-01T14:05', '2026-07-01T12:05Z'],
  ['2026-12-22T14:05:00Z', '2026-12-22T14:05Z'],
  ['2026-12-22 14:05+05:30', '2026-12-22T08:35Z'],
  ['2026-12-22', '2026-12-21T23:00Z'],
  ['13:05 UTC', '2026-12-23T13:05Z'],
  ['13:26Z', '2026-12-22T13:26Z'],
  ['today', '2026-12-22T23:00Z'],
  ['yesterday', '2026-12-21T23:00Z'],
  ['Yesterday 9:05', '2026-12-22T08:05Z'],
  ['yesterday 14:05 UTC', '2026-12-22T14:05Z'],
  ['2026-12-22 UTC', '2026-12-22T00:00Z'],
  ['2026-12-22 14:05:00 UTC', '2026-12-22T14:05Z'],
  ['2026-12-22 14:05:00+00', '2026-12-22T14:05Z'],
  ['2026-12-22 14:05:00-08', '2026-12-22T22:05Z'],
  ['20261222T140500Z', '2026-12-22T14:05Z'],
])('%s resolves to %s', (text, expected) => {
  expect(isTimeSpec(text)).toBe(true)
  expect(resolveTime(text, '2026-12-23T13:25:00Z')).toBe(expected)
})

test('a time of day resolves to yesterday across a month boundary', () => {
  expect(resolveTime('23:30', '2026-12-01T12:00:00Z')).toBe('2026-11-30T22:30Z')
})

test('rejects a time that daylight saving skips or repeats, and lists the candidates', () => {
  const now = Date.parse('2026-12-23T00:00:00Z')
  expect(() => parseTime('2026-03-29 02:30', now)).toThrow(
    'the time 2026-03-29 02:30 does not exist',
  )
  const repeated = '2026-10-25T02:30:00+02:00 or 2026-10-25T02:30:00+01:00'
  expect(() => parseTime('2026-10-25 02:30', now)).toThrow(repeated)
  const [first = '', second = ''] = repeated.split(' or ')
  expect(parseTime(second, now) - parseTime(first, now)).toBe(3_600_000)
  expect([formatZonedTime(parseTime(first, now)), formatLocalTime(parseTime(second, now))]).toEqual(
    [...[first, '2026-10-25 02:30:00']],
  )
})

test.each(['2026-06-31', '2026-13-01', '2026-12-01 25:00', '24:30', '14:05+25'])(
  'rejects the nonexistent time %s',
  (text) => {
    expect(() => parseTime(text, 0)).toThrow('is not a valid time')
  },
)

test.each(['1800', 'home.db', '10.0.0.7:2379', '20', 'm', '5x'])(
  '%s is not recognized as a time',
  (text) => {
    expect(isTimeSpec(text)).toBe(false)
  },
)

test.each(['2026-12-00', '2026-12-00T10:00Z'])('rejects day zero in %s', (text) => {
  expect(() => parseTime(text, 0)).toThrow(`${text} is not a valid time`)
})

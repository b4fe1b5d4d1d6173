// These tests check that flags, moments (points in time of a backup) and the client share one
// duration grammar, while the flags of etcd accept only Go's units.
import { expect, test } from 'vitest'
import {
  parseGoDurationMs,
  parseLongDurationMs,
  parseShortDurationMs,
} from '../../../../src/cli/command-line/arguments/flag-values.js'
import { isTimeSpec, parseAgeMs } from '../../../../src/data/keyspace/sources/time-syntax.js'
import { toMilliseconds } from '../../../../src/protocol/etcd/duration.js'

test.each([
  ['500ms', 500],
  ['1.5h', 5_400_000],
  ['1h30m', 5_400_000],
  ['1d', 86_400_000],
  ['1w0.5d', 648_000_000],
])('parses %s identically everywhere', (text, ms) => {
  expect([parseShortDurationMs(text), parseLongDurationMs(text), toMilliseconds(text)]).toEqual([
    ms,
    ms,
    ms,
  ])
  expect(isTimeSpec(text)).toBe(true)
  expect(parseAgeMs(text)).toBe(ms)
})

test('the flags of etcd and etcdctl reject the unit "d"', () => {
  expect(() => parseGoDurationMs('1d')).toThrow('time: unknown unit "d" in duration "1d"')
})

test('a bare number means seconds only in timeouts and TTLs', () => {
  expect(parseShortDurationMs('14')).toBe(14_000)
  expect(() => parseLongDurationMs('14')).toThrow('missing unit')
  expect(() => toMilliseconds('14')).toThrow(TypeError)
})

test.each(['0', '14', '-5m', '+5m', '5y', ''])('does not accept %j as a point in time', (text) => {
  expect(isTimeSpec(text)).toBe(false)
})

// Flags, moments and the client share one duration grammar; the flags of etcd keep Go's units.
import { expect, test } from 'vitest'
import {
  parseGoDurationMs,
  parseLongDurationMs,
  parseShortDurationMs,
} from '../../../src/cli/framework/flag-values.js'
import { isTimeSpec, parseTime } from '../../../src/data/keyspace/time-spec.js'
import { toMilliseconds } from '../../../src/protocol/etcd/duration.js'

test.each([
  ['500ms', 500],
  ['1.5h', 5_400_000],
  ['1h30m', 5_400_000],
  ['1d', 86_400_000],
  ['1w0.5d', 648_000_000],
])('%s means the same everywhere', (text, ms) => {
  expect([parseShortDurationMs(text), parseLongDurationMs(text), toMilliseconds(text)]).toEqual([
    ms,
    ms,
    ms,
  ])
  expect(isTimeSpec(text)).toBe(true)
  expect(parseTime(text, 1e12)).toBe(1e12 - ms)
})

test('the flags of etcd and etcdctl have no days', () => {
  expect(() => parseGoDurationMs('1d')).toThrow('time: unknown unit "d" in duration "1d"')
})

test('a bare number counts seconds only in timeouts and TTLs', () => {
  expect(parseShortDurationMs('14')).toBe(14_000)
  expect(() => parseLongDurationMs('14')).toThrow('missing unit')
  expect(() => toMilliseconds('14')).toThrow(TypeError)
})

test.each(['0', '14', '-5m', '+5m', '5y', ''])('%j is not a moment', (text) => {
  expect(isTimeSpec(text)).toBe(false)
})

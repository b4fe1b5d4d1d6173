// Flags, moments and the client share one duration grammar; the flags of etcd keep Go's units.
import { expect, test } from 'vitest'
import { durationMs, longDurationMs, shortDurationMs } from '../../../src/cli/framework/values.js'
import { isTimeWord, timeOf } from '../../../src/data/keyspace/time-word.js'
import { millisecondsOf } from '../../../src/protocol/etcd/duration.js'

test.each([
  ['500ms', 500],
  ['1.5h', 5_400_000],
  ['1h30m', 5_400_000],
  ['1d', 86_400_000],
  ['1w0.5d', 648_000_000],
])('%s means the same everywhere', (text, ms) => {
  expect([shortDurationMs(text), longDurationMs(text), millisecondsOf(text)]).toEqual([ms, ms, ms])
  expect(isTimeWord(text)).toBe(true)
  expect(timeOf(text, 1e12)).toBe(1e12 - ms)
})

test('the flags of etcd and etcdctl have no days', () => {
  expect(() => durationMs('1d')).toThrow('time: unknown unit "d" in duration "1d"')
})

test('a bare number counts seconds only in timeouts and TTLs', () => {
  expect(shortDurationMs('14')).toBe(14_000)
  expect(() => longDurationMs('14')).toThrow('missing unit')
  expect(() => millisecondsOf('14')).toThrow(TypeError)
})

test.each(['0', '14', '-5m', '+5m', '5y', ''])('%j is not a moment', (text) => {
  expect(isTimeWord(text)).toBe(false)
})

// These tests check that flag values are parsed as in Go. The expected error messages are those of
// Go's strconv, time and csv packages.
import { expect, test } from 'vitest'
import { goQuote } from '../../../../src/cli/command.js'
import * as values from '../../../../src/cli/command-line/arguments/flag-values.js'

const invalid = (call: string, text: string): string =>
  `strconv.${call}: parsing ${goQuote(text)}: invalid syntax`
const outOfRange = (call: string, text: string): string =>
  `strconv.${call}: parsing ${goQuote(text)}: value out of range`

test.each([
  ...['1', 't', 'T', 'true', 'TRUE', 'True'].map((text) => [text, true] as const),
  ...['0', 'f', 'F', 'false', 'FALSE', 'False'].map((text) => [text, false] as const),
])('parses the boolean %s', (text, value) => {
  expect(values.parseBool(text)).toBe(value)
})

test.each(['', 'yes', 'tRUE', 'maybe', 'toString', '01'])('rejects %j as a boolean', (text) => {
  expect(() => values.parseBool(text)).toThrow(invalid('ParseBool', text))
})

const numbers: readonly (readonly [string, bigint])[] = [
  ['0', 0n],
  ['-5', -5n],
  ['+5', 5n],
  ['0x1F', 31n],
  ['-0x1f', -31n],
  ['0b101', 5n],
  ['0o17', 15n],
  ['017', 15n],
  ['00', 0n],
  ['1_000', 1000n],
  ['0x_ff', 255n],
  ['0_7', 7n],
  ['9223372036854775807', 9223372036854775807n],
  ['-9223372036854775808', -9223372036854775808n],
]

test.each(numbers)('parses the integer %s', (text, value) => {
  expect(values.parseInt64(text)).toBe(value)
})

test.each(['', '-', 'abc', '1__0', '_1', '1_', '08', '0x', '1.5', ' 1', '1 ', '--1', '0b2', '5s'])(
  'rejects %j as an integer',
  (text) => {
    expect(() => values.parseInt64(text)).toThrow(invalid('ParseInt', text))
  },
)

test('rejects an integer that exceeds 64 bits as out of range', () => {
  for (const text of ['9223372036854775808', '-9223372036854775809', '0xffffffffffffffff']) {
    expect(() => values.parseInt64(text)).toThrow(outOfRange('ParseInt', text))
  }
})

test('an unsigned integer accepts all 64 bits and rejects a sign', () => {
  expect(values.parseUint64('18446744073709551615')).toBe(18446744073709551615n)
  expect(() => values.parseUint64('18446744073709551616')).toThrow('value out of range')
  expect(() => values.parseUint64('-1')).toThrow(invalid('ParseUint', '-1'))
})

test('a count must be exactly representable as a double', () => {
  expect(values.parseSafeInt('2097152')).toBe(2097152)
  expect(() => values.parseSafeInt('9007199254740993')).toThrow('value out of range')
})

test('a positional integer is always decimal', () => {
  expect(values.parseDecimalInt64('+12')).toBe(12n)
  expect(values.parseDecimalInt64('010')).toBe(10n)
  for (const text of ['0x10', '1_0', '', 'abc']) {
    expect(() => values.parseDecimalInt64(text)).toThrow(invalid('ParseInt', text))
  }
  expect(() => values.parseDecimalInt64('99999999999999999999')).toThrow('value out of range')
})

test.each([
  ['0', 0],
  ['+0', 0],
  ['5s', 5000],
  ['1.5s', 1500],
  ['.5s', 500],
  ['300ms', 300],
  ['2m3s', 123_000],
  ['1h', 3_600_000],
  ['-1s', -1000],
  ['250us', 0.25],
  ['250\u00b5s', 0.25],
  ['250\u03bcs', 0.25],
])('parses the duration %s', (text, ms) => {
  expect(values.parseGoDurationMs(text)).toBeCloseTo(ms, 9)
})

test.each([
  ['abc', 'time: invalid duration "abc"'],
  ['', 'time: invalid duration ""'],
  ['-', 'time: invalid duration "-"'],
  ['.s', 'time: invalid duration ".s"'],
  ['1s2', 'time: missing unit in duration "1s2"'],
  ['5', 'time: missing unit in duration "5"'],
  ['5x', 'time: unknown unit "x" in duration "5x"'],
  ['1s 2m', 'time: unknown unit "s " in duration "1s 2m"'],
  ['9999999h', 'time: invalid duration "9999999h"'],
])('rejects the duration %j', (text, cause) => {
  expect(() => values.parseGoDurationMs(text)).toThrow(cause)
})

test.each([
  ['', []],
  ['a', ['a']],
  ['a,b', ['a', 'b']],
  ['a, b', ['a', ' b']],
  ['a,,b', ['a', '', 'b']],
  ['a,', ['a', '']],
  ['"a,b",c', ['a,b', 'c']],
  ['"a""b"', ['a"b']],
  ['""', ['']],
])('parses the list %j', (text, items) => {
  expect(values.parseCsvList(text)).toEqual(items)
})

test.each([
  ['a"b', 'parse error on line 1, column 2: bare " in non-quoted field'],
  ['"a"b', 'parse error on line 1, column 3: extraneous or missing " in quoted-field'],
  ['"a', 'parse error on line 1, column 3: extraneous or missing " in quoted-field'],
])('rejects the list %j', (text, cause) => {
  expect(() => values.parseCsvList(text)).toThrow(cause)
})

test('a bare number means seconds in flags that etcdctl does not have', () => {
  expect(['10', '1.5', '300ms', '0'].map(values.parseShortDurationMs)).toEqual([
    10_000, 1500, 300, 0,
  ])
  expect(() => values.parseShortDurationMs('ten')).toThrow('invalid duration')
})

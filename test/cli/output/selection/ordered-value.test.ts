// Tests which fields are numbers, times, durations or sizes, and compares their order with exact
// arithmetic.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { idKind } from '../../../../src/cli/output/columns/column.js'
import {
  compareOrdered,
  parseDecimal,
  parseRfc3339,
  parseTime,
  readValue,
} from '../../../../src/cli/output/selection/ordered-value.js'
import { JsonText } from '../../../../src/data/values/json-text.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { writtenTimeMs, writtenTimes } from '../../../support/values/written-times.js'

const stored = { isStoredValue: true }
const parameters = { seed: 1, numRuns: repetitions({ always: 2000, all: 200_000 }) }

/** Returns the kind of a value, or undefined if it has no order. */
function kindOf(value: string | Buffer, column: { isStoredValue?: boolean }) {
  const kind = readValue(value, column)?.kind
  return kind === 'text' ? undefined : kind
}

test.each([
  ...['9', '-9', '007', '123456789012345678901234567890'].map((it) => [
    it,
    'number',
    'number',
    'number',
  ]),
  ...['1.10', '1e3', '9\n', '"9"'].map((it) => [it, 'number', undefined, undefined]),
  ...['2026-01-31', '2024-02-29T23:59:60.5+05:30', '2026-01-31 12:00:00z'].map((it) => [
    it,
    'time',
    'time',
    'time',
  ]),
  ['"2026-01-31T12:00:00Z"\n', 'time', undefined, undefined],
  ...['290s', '1h30m', '1.5ms', '3µs', '500m', '2d', '-5s', '0s'].map((it) => [
    it,
    'duration',
    'duration',
    undefined,
  ]),
  ...['768Mi', '4GiB', '10 MB', '500M', '1T', '2k', '512 B', '10Pi', '1E', '2 EB'].map((it) => [
    it,
    'size',
    'size',
    undefined,
  ]),
  ...[
    ...[
      '',
      ' ',
      '-',
      '"1.10"',
      '1.2.3',
      '0x10',
      '+1',
      '+0',
      '1 2',
      'NaN',
      'Infinity',
      '5 m',
      '5i',
      '5 s',
      '720p',
      '5e',
    ],
    ...['null', 'true', '[1]', '2026-02-29', '2026-13-01', '2026-01-00', '2026-01-31T12:00:00'],
    ...['2026-01-31T24:00:00Z', '2026-01-31T12:00:00+24:00', '2026-02-30T12:00+00'],
    ...['2026-01-31T12:60:00Z', '2026-01-31T12:00:61Z', '2026-01-31T12:00:00+01:60'],
  ].map((text) => [text, undefined, undefined, undefined]),
])('%j is a %s as a whole value, a %s as a field, and a %s as a key', (text = '', ...kinds) => {
  const bytes = Buffer.from(text)
  expect([kindOf(bytes, stored), kindOf(text, stored), kindOf(bytes, {})]).toEqual(kinds)
})

test.each(writtenTimes)('%s writes %s, which counts as %s', (_writer, text, reading) => {
  const time = { kind: 'time', epochSeconds: writtenTimeMs / 1000, fraction: 0 }
  for (const value of [text, Buffer.from(`${text}\n`)])
    expect(kindOf(value, stored) && readValue(value, stored)).toEqual(
      reading === 'text' ? undefined : time,
    )
  expect(kindOf(text, {})).toBe(reading === 'rfc3339' ? 'time' : undefined)
  expect(parseTime(text)).toEqual(['rfc3339', 'variant'].includes(reading) ? time : undefined)
})

test.each([
  ['1.1E', '1100P'],
  ['1Ei', '1024Pi'],
  ['2026-01-31T12:00:00,25Z', '2026-01-31T12:00:00.250Z'],
])('%s equals %s', (a, b) => {
  expect(compareOrdered(readValue(a, stored), readValue(b, stored))).toBe(0)
})

test('null, booleans, lists, objects and IDs have no order', () => {
  const values = [undefined, null, true, Number.NaN, [1], { a: 1 }, new JsonText('[1]')]
  expect(values.map((it) => readValue(it, stored))).toEqual(values.map(() => undefined))
  expect(readValue('0000000000001234', { kind: idKind })).toBeUndefined()
})

test('a number equals itself in every representation, and precedes all times', () => {
  const values = [1000, 1000n, '01000', new JsonText('1.0e3'), Buffer.from('1000.000')]
  for (const value of values) {
    const number = readValue(value, stored)
    expect(compareOrdered(number, parseDecimal('1000'))).toBe(0)
    expect(compareOrdered(number, parseRfc3339('0001-01-01'))).toBe(-1)
    expect(compareOrdered(parseRfc3339('0001-01-01'), number)).toBe(1)
  }
})

const sign = (difference: bigint): number => Math.sign(Number(difference))

test('numbers are compared exactly, also beyond the precision and the range of a double', () => {
  const base = fc.constantFrom(0n, 2n ** 53n, -(2n ** 64n), 10n ** 400n, -(10n ** 400n))
  const exponent = fc.constantFrom(0, 0, -3, 5, -400)
  const number = fc.record({
    offset: fc.bigInt(-3n, 3n),
    zeros: fc.nat(2),
    isFraction: fc.boolean(),
  })
  const property = fc.property(base, exponent, number, number, (base, exponent, ...numbers) => {
    const [a, b] = numbers.map(({ offset, zeros, isFraction }) => {
      const digits = `${base + offset}${isFraction ? '.0' : ''}${'0'.repeat(zeros)}`
      const shift = exponent - (isFraction ? 0 : zeros)
      return parseDecimal(shift === 0 ? digits : `${digits}e${shift}`)
    })
    expect(compareOrdered(a, b)).toBe(sign(numbers[0].offset - numbers[1].offset))
  })
  fc.assert(property, parameters)
})

test('times are compared to the nanosecond, in any time zone', () => {
  const base = fc.date({
    min: new Date('0001-01-01'),
    max: new Date('9998-01-01'),
    noInvalidDate: true,
  })
  const time = fc.record({
    ms: fc.constantFrom(0, 0, 1, 1000, 86_400_000),
    ns: fc.nat(2),
    zone: fc.constantFrom(['Z', 0], ['+05:30', 330], ['-11:00', -660]),
  })
  const property = fc.property(base, time, time, (base, first, second) => {
    const [a, b] = [first, second].map(({ ms, ns, zone: [suffix, minutes] }) => {
      const local = new Date(base.getTime() + ms + minutes * 60_000).toISOString()
      return parseRfc3339(local.replace('Z', `00000${ns}${suffix}`))
    })
    expect(a.epochSeconds).toBe(Math.floor((base.getTime() + first.ms) / 1000))
    expect(compareOrdered(a, b)).toBe(Math.sign(first.ms - second.ms || first.ns - second.ns))
  })
  fc.assert(property, parameters)
})

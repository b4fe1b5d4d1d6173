// Tests which key ranges a set of permissions covers: each rule separately, then all of them
// against a naive model that checks key by key.
import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { Permission_Type as Type } from '../../../src/protocol/etcd/gen/auth.js'
import { buildPermittedKeys, isGrantable } from '../../../src/storage/auth/permission-range.js'
import { bytes } from '../../support/bytes.js'
import { repetitions } from '../../support/runner/repetitions.js'

const { READ, WRITE, READWRITE } = Type
const permission = ([key, end]: readonly [string, string], permType: Type = READWRITE) => ({
  permType,
  key: bytes(key),
  range_end: bytes(end),
})

test.each<[asked: [string, string], granted: [string, string][], permitted: boolean]>([
  [['a', ''], [], false],
  [['a', ''], [['a', '']], true],
  [['a', ''], [['b', '']], false],
  [['b', ''], [['a', 'c']], true],
  [['c', ''], [['a', 'c']], false],
  [['a', 'c'], [['a', 'c']], true],
  [['a', 'd'], [['a', 'c']], false],
  [
    ['a', 'f'],
    [
      ['a', 'c'],
      ['c', 'f'],
    ],
    true,
  ],
  [
    ['a', 'f'],
    [
      ['a', 'c'],
      ['d', 'f'],
    ],
    false,
  ],
  [
    ['b', 'e'],
    [
      ['a', 'd'],
      ['c', 'f'],
    ],
    true,
  ],
  [
    ['a', 'b'],
    [
      ['a', ''],
      ['a\0', 'b'],
    ],
    true,
  ],
  [['a', 'b'], [['a', '']], false],
  [['a', 'a\0'], [['a', '']], true],
  [['a', '\0'], [['a', '\xff']], false],
  [['a', '\0'], [['a', '\0']], true],
  [
    ['b', '\0'],
    [
      ['a', 'c'],
      ['c', '\0'],
    ],
    true,
  ],
  [['\0', '\0'], [['a', '\0']], false],
  [['\0', '\0'], [['\0', '\0']], true],
  [['\xff\xff', ''], [['a', '\0']], true],
  [['c', 'b'], [['a', 'd']], true],
  [
    ['c', 'b'],
    [
      ['a', 'c'],
      ['c', 'd'],
    ],
    false,
  ],
  [['a', 'a'], [['a', 'd']], false],
])('%j is covered by %j: %s', (requested, granted, expected) => {
  const { read } = buildPermittedKeys(granted.map((each) => permission(each)))
  expect(read.covers(bytes(requested[0]), bytes(requested[1]))).toBe(expected)
})

test('read and write permissions are independent', () => {
  const { read, write } = buildPermittedKeys([
    permission(['a', ''], READ),
    permission(['b', ''], WRITE),
    permission(['c', ''], READWRITE),
  ])
  const permitted = (keys: typeof read) =>
    ['a', 'b', 'c'].filter((key) => keys.covers(bytes(key), bytes('')))
  expect(permitted(read)).toEqual(['a', 'c'])
  expect(permitted(write)).toEqual(['b', 'c'])
})

test('a permission with an empty key, which an old etcd may have stored, permits nothing', () => {
  const { read } = buildPermittedKeys([permission(['', '\0']), permission(['', ''])])
  expect(read.covers(bytes('a'), bytes(''))).toBe(false)
  expect(read.covers(bytes('\0'), bytes('\0'))).toBe(false)
})

test.each<[string, string, boolean]>([
  ['a', '', true],
  ['a', 'b', true],
  ['a', '\0', true],
  ['\0', '\0', true],
  ['', '', false],
  ['', '\0', false],
  ['b', 'a', false],
  ['a', 'a', false],
])('[%j, %j) may be granted: %s', (key, end, expected) => {
  expect(isGrantable(bytes(key), bytes(end))).toBe(expected)
})

describe('against a model', () => {
  /**
   * With short keys over a small alphabet, intervals often touch, overlap or leave a gap of one
   * key.
   */
  const letters = ['\0', 'a', 'b', '\xff']
  const bounds = ['', ...letters, ...letters.flatMap((one) => letters.map((two) => one + two))]
  const keys = bounds.filter((key) => key !== '')
  const interval = fc.tuple(fc.constantFrom(...keys), fc.constantFrom(...bounds))

  const contains = ([begin, end]: readonly [string, string], key: string): boolean => {
    if (end === '') return key === begin
    return begin <= key && (end === '\0' || key < end)
  }
  /**
   * All keys of up to four letters, so that there are sample keys between any two interval bounds.
   */
  const universe = letters.reduce<string[]>(
    (all) => [...all, ...all.flatMap((key) => letters.map((letter) => key + letter))],
    [''],
  )
  const sample = [...new Set(universe)].filter((key) => key !== '' && key.length <= 4)

  test('an interval is permitted if each of its keys is', () => {
    const property = fc.property(
      interval,
      fc.array(interval, { maxLength: 6 }),
      (requested, granted) => {
        const inside = sample.filter((key) => contains(requested, key))
        fc.pre(inside.length > 0)
        const expected = inside.every((key) => granted.some((each) => contains(each, key)))
        const { write } = buildPermittedKeys(granted.map((each) => permission(each)))
        // Only an open-ended grant covers the keys above all samples.
        const isOpen = requested[1] === '\0'
        const hasOpenGrant = granted.some(([, end]) => end === '\0')
        const isPermitted = expected && (!isOpen || hasOpenGrant)
        expect(write.covers(bytes(requested[0]), bytes(requested[1]))).toBe(isPermitted)
      },
    )
    fc.assert(property, { numRuns: repetitions({ always: 500, all: 3000 }) })
  })
})

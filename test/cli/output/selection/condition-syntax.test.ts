// Tests how the text of a condition is split, and that a formatted list is read back.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import {
  formatItem,
  parseList,
  splitCondition,
} from '../../../../src/cli/output/selection/condition-syntax.js'

test.each([
  ['a=b in (c)', ['a', '=', 'b in (c)']],
  ['a in in (b=c)', ['a in', 'in', '(b=c)']],
  ['a not in(b)', ['a', 'not in', '(b)']],
  ['a not matches  b<c ', ['a', 'not matches', 'b<c ']],
  ['a matches b in (c)', ['a', 'matches', 'b in (c)']],
  ['best matches=3', ['best matches', '=', '3']],
  ['é >=  1', ['é', '>=', '1']],
  ['a= b', ['a', '=', ' b']],
  ['a != ', ['a', '!=', '']],
])('"%s" has the parts %j', (text, expected) => {
  const { field, operator, typed } = splitCondition(Buffer.from(text))
  expect([field, operator, `${typed}`]).toEqual(expected)
})

test('a list has the items that were formatted', () => {
  const item = fc.string({ unit: fc.constantFrom(...'a ,()"\'à\n'), minLength: 1 })
  const property = fc.property(fc.array(item, { minLength: 1 }), (items) => {
    const list = Buffer.from(`(${items.map(formatItem).join(', ')})`)
    expect(parseList(list, list).map(({ bytes }) => `${bytes}`)).toEqual(items)
  })
  fc.assert(property)
})

// These tests check that YAML output parses back to the same values under both YAML 1.2 and YAML
// 1.1, which reads more plain strings as other types.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import type { Value } from '../../../../src/cli/output/columns/value.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { anyCharacter } from '../../../support/values/generated-text.js'
import { bytes, formatAsRows } from '../rows.js'

async function readBack(values: readonly Value[]): Promise<unknown[][]> {
  const text = await formatAsRows('yaml', values)
  return (['1.1', '1.2'] as const).map((version) => parse(text, { version, merge: false }))
}

const ambiguousStrings = [
  ...['yes', 'NO', 'y', '~', 'null', '.inf', '=', '<<', '0o7', '010', '1_000', '12:30', '1e5'],
  ...['2001-01-01', '0x1F', '-', '- a', 'a: b', 'a #b', '---', '...', '!a', '&a', '*a', '|', '%a'],
  ...['', ' ', 'a ', 'a:', 'a\n', 'a\n\n', '\na', ' a\nb', 'a\n ', 'a\n---\nb\n', 'a\r\nb', 'a\tb'],
  ...['a\n\tb', '\ufeffa', 'a\u0085b', 'a\u2028b', '\u007f', '\u0000', '\u{1f600}', '"', '\\'],
]

test('strings that look like other types remain strings', async () => {
  const expected = ambiguousStrings.map((a) => ({ a }))
  expect(await readBack(ambiguousStrings)).toEqual([expected, expected])
})

test('values of any shape round-trip', async () => {
  const text = fc.oneof(
    fc.constantFrom(...ambiguousStrings),
    fc.string({ unit: anyCharacter, maxLength: 8 }),
  )
  const leaf = fc.oneof(text, fc.integer(), fc.boolean(), fc.constant(null))
  const { value } = fc.letrec<{ value: Value }>((tie) => ({
    value: fc.oneof(
      { maxDepth: 3 },
      leaf,
      fc.array(tie('value'), { maxLength: 3 }),
      fc.dictionary(text, tie('value'), { maxKeys: 3, noNullPrototype: true }),
    ),
  }))
  const property = fc.asyncProperty(fc.array(value, { maxLength: 3 }), async (values) => {
    const expected = values.map((a) => ({ a }))
    expect(await readBack(values)).toEqual([expected, expected])
  })
  await fc.assert(property, { numRuns: repetitions({ always: 30, all: 60 }) })
})

test('writes multi-line text as a readable block scalar', async () => {
  expect(
    await formatAsRows('yaml', [bytes('a: 1\n\nb: 2\n'), { list: ['x', { n1: 1, z: [] }] }]),
  ).toBe(
    [
      '- a: |',
      '    a: 1',
      '',
      '    b: 2',
      '- a:',
      '    list:',
      '    - x',
      '    - n1: 1',
      '      z: []',
      '',
    ].join('\n'),
  )
})

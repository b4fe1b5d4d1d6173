// Compares the reading of `.json` files with `JSON.parse`.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { repetitions } from '../../support/runner/repetitions.js'
import { joined, slightlyBroken } from '../../support/values/generated-text.js'
import { readSettings } from './read-settings.js'

const text = joined(fc.constantFrom(...'ab1 \\"\'\n\t#:,{[é😀\u2028'), 5)
const name = fc.constantFrom('a', 'b', 'c d', 'é', 'header', 'kvs', '<<', '1')
const { object } = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    fc.oneof(text, fc.integer(), fc.constantFrom(true, false, null, 1.5, 1e21)),
    fc.array(tie('value'), { maxLength: 3 }),
    tie('object'),
  ),
  object: fc.dictionary(name, tie('value'), { maxKeys: 3 }),
}))
const validFile = fc
  .tuple(object, fc.constantFrom('', '  ', '\t'), fc.constantFrom('\n', '\r\n'))
  .map(([value, indent, lineEnd]) => JSON.stringify(value, null, indent).replaceAll('\n', lineEnd))

function flatten(value: unknown, path: string[] = []): [string, unknown][] {
  if (typeof value !== 'object' || value === null) return [[path.join('/'), value]]
  return Object.entries(value).flatMap(([field, child]) => flatten(child, [...path, field]))
}

/** Expects the values that `JSON.parse` reads in `json`. Numbers are stored as written. */
function expectValuesOf(json: string, values: Record<string, string> = {}): void {
  const expected = Object.fromEntries(flatten(JSON.parse(json)))
  const actual = Object.entries(values).map(([key, value]) => [
    key,
    typeof expected[key] === 'string' ? value : JSON.parse(value),
  ])
  expect(Object.fromEntries(actual)).toEqual(expected)
}

test('valid files give the values of JSON.parse', async () => {
  const property = fc.asyncProperty(validFile, async (json) => {
    const { values, problems } = await readSettings(json, 'a.json', 'index')
    expect(problems).toEqual([])
    expectValuesOf(json, values)
  })
  await fc.assert(property, { numRuns: repetitions({ always: 40, all: 100 }) })
})

test('broken files give the values of JSON.parse, a warning or a refusal', async () => {
  const brokenFile = slightlyBroken(validFile, [...'\\"\',:\n\t #{}[]0x'])
  const property = fc.asyncProperty(brokenFile, async (json) => {
    const { values, problems } = await readSettings(json, 'a.json', 'index')
    if (problems.length > 0) return
    const withoutTrailingCommas = json.replace(/("(?:[^"\\]|\\.)*")|,(?=\s*[}\]])/gs, '$1')
    expectValuesOf(withoutTrailingCommas, values)
  })
  await fc.assert(property, { numRuns: repetitions({ always: 80, all: 300 }) })
})

test.each([
  ['{"a":\n"C:\\apps"}', 'line 2: invalid JSON: a string has an invalid escape sequence'],
  ['{"a": "x\n  y"}', 'line 1: invalid JSON: a string has no closing quote on its line'],
  ['{"a": "x\ty"}', 'line 1: invalid JSON: a string contains a tab'],
  ['{"a": [1\n 2]}', 'line 2: invalid JSON: expected a comma or ]'],
  ['{\n<<<<<<< HEAD\n"a": 1\n=======\n"a": 2\n>>>>>>> b\n}', 'line 2: the file has merge conflict'],
])('names the cause in %j', async (json, cause) => {
  expect((await readSettings(json, 'a.json')).problems).toEqual([expect.stringContaining(cause)])
})

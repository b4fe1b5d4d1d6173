// These tests check that JSON is read as `JSON.parse()` reads it, and keeps every token.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { indentForEditing } from '../../../src/data/values/json-layout.js'
import { findJsonError, JsonText } from '../../../src/data/values/json-text.js'
import { repetitions } from '../../support/runner/repetitions.js'
import { jsonTexts, withoutLayout } from '../../support/values/json-texts.js'

function toPlain(json: JsonText): unknown {
  if (json.type === 'scalar') return JSON.parse(json.text)
  const entries = [...json.children()].map(([name, child]) => [name, toPlain(child)])
  return json.type === 'array' ? entries.map(([, item]) => item) : Object.fromEntries(entries)
}

test('reads the same values as JSON.parse()', () => {
  fc.assert(
    fc.property(jsonTexts, (text) => {
      const json = JsonText.parse(text)
      expect(toPlain(json)).toEqual(JSON.parse(text))
      expect(toPlain(json.unescaped())).toEqual(JSON.parse(text))
    }),
  )
})

test('changes only white space when it formats, and stores an unedited text as it was', () => {
  fc.assert(
    fc.property(jsonTexts, (text) => {
      const json = JsonText.parse(text)
      expect(json.toLine()).toBe(withoutLayout(text))
      expect(withoutLayout(json.toIndented())).toBe(withoutLayout(text))
      const layout = indentForEditing(text)
      expect(layout?.toStored(layout.text) ?? text).toBe(text)
    }),
  )
})

test('indents as JSON.stringify() does', () => {
  fc.assert(
    fc.property(jsonTexts, (text) => {
      const value = JSON.parse(text)
      expect(JsonText.parse(JSON.stringify(value)).toIndented()).toBe(
        JSON.stringify(value, null, 2),
      )
    }),
  )
})

test('removes a member, and keeps the others as they are', () => {
  const json = JsonText.parse('{"2":1.0,"a":{"\\u0062":1,"c":[]},"1":"b"}')
  expect(json.without(['a', 'b']).toLine()).toBe('{"2":1.0,"a":{"c":[]},"1":"b"}')
  expect(json.without(['1', 'b']).toLine()).toBe(json.text)
})

test('reads a string of a million escapes, and treats very deep nesting as text', () => {
  const text = `["${'\\"'.repeat(500_000)}"]`
  expect(JsonText.parse(text).toLine() === text).toBe(true)
  const nested = (depth: number) => JsonText.parse('['.repeat(depth) + ']'.repeat(depth))?.type
  expect([100, 101, 500_000].map(nested)).toEqual(['array', undefined, undefined])
})

test('accepts exactly the objects and arrays that JSON.parse() accepts', () => {
  const insertion = fc.constantFrom(...'{}[]",:\\0-+.eEu \t\n\f\0\u00a0tx', '')
  const property = fc.property(jsonTexts, fc.nat(), insertion, fc.nat(2), (json, at, text, cut) => {
    const offset = at % (json.length + 1)
    const damaged = json.slice(0, offset) + text + json.slice(offset + cut)
    const isContainer = /^\s*[[{]/.test(damaged) && findJsonError(damaged) === undefined
    expect(JsonText.parse(damaged) !== undefined).toBe(isContainer)
  })
  fc.assert(property, { numRuns: repetitions({ always: 3000, all: 300_000 }) })
})

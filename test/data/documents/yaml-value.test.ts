// Tests that a stored YAML value has the limits of `import`.
import { expect, test } from 'vitest'
import { depthMax } from '../../../src/data/documents/document.js'
import { nestedCharactersMax } from '../../../src/data/documents/parse-document.js'
import { readYamlValue } from '../../../src/data/documents/yaml-value.js'

test.each([
  ['large', `a: ${'x'.repeat(nestedCharactersMax)}`],
  ['deep', `a: ${'['.repeat(2 * depthMax)}${']'.repeat(2 * depthMax)}`],
])('a value that is too %s is broken', (_, text) => {
  expect(readYamlValue(text)).toEqual({ names: ['a'] })
})

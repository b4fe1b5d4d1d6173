// Tests paths in both forms of a document: JSON text, and the object of a decoded value.
import { expect, test } from 'vitest'
import {
  childrenOf,
  containerType,
  fieldAt,
} from '../../../../src/cli/output/selection/field-path.js'
import { JsonText } from '../../../../src/data/values/json-text.js'

const object = { spec: null, ports: [null] }

test.each([
  ['JSON text', JsonText.parse(JSON.stringify(object))],
  ['a decoded object', object],
])('a path that meets null in %s finds no field', (_form, document) => {
  expect(fieldAt(document, ['spec', 'replicas'])).toBeUndefined()
  expect(fieldAt(document, ['ports', '0', 'name'])).toBeUndefined()
  const spec = fieldAt(document, ['spec'])
  expect(spec).not.toBeUndefined()
  expect([containerType(spec), childrenOf(spec).size]).toEqual([undefined, 0])
})

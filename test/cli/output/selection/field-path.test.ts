// Tests the syntax of paths, and paths in both forms of a document: JSON text, and the object of a
// decoded value.
import { expect, test } from 'vitest'
import { escapeName, splitFieldName } from '../../../../src/cli/output/selection/field-names.js'
import {
  childrenOf,
  containerType,
  fieldAt,
  parseFieldPath,
} from '../../../../src/cli/output/selection/field-path.js'
import { JsonText } from '../../../../src/data/values/json-text.js'

test.each([
  ['value.db.host', ['db', 'host']],
  ['.owner', ['owner']],
  ['.tags[0]', ['tags', '0']],
  ['value.tags[10][02].name', ['tags', '10', '2', 'name']],
  ['.tags.[0]', ['tags', '0']],
  ['.[0].id', ['0', 'id']],
  ['value[0].id', ['0', 'id']],
  ['.hosts\\[0]', ['hosts[0]']],
  ['.a\\\\[0]', ['a\\', '0']],
  ['.a\\.[0]', ['a.', '0']],
  ['.a[0]b', ['a[0]b']],
  ['.tags[]', ['tags[]']],
  ['.tags[*]', ['tags[*]']],
  ['.tags[-1]', ['tags[-1]']],
  ['.tags[x]', ['tags[x]']],
  ['..[0]', ['', '0']],
])('%s is the path %j of the value', (name, path) => {
  const { column, pathText } = splitFieldName(name)
  expect([column, parseFieldPath(pathText)]).toEqual(['value', path])
  expect(parseFieldPath(path.map(escapeName).join('.'))).toEqual(path)
})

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

// These tests check which values count as text, JSON, Kubernetes objects and binary data.
import { expect, test } from 'vitest'
import { classifyValue } from '../../../src/data/values/value-kind.js'
import { realisticValues } from '../../support/values/realistic-values.js'

test.each(realisticValues)('$name is $kind', ({ kind, before }) => {
  expect(classifyValue(before).kind).toBe(kind)
})

test.each([
  ['', 'text'],
  ['12', 'text'],
  ['{"a":', 'text'],
  ['\ufeff{}', 'text'],
  ['\x1b[1mbold\x1b[0m', 'text'],
  ['right \u202eto left', 'text'],
  [' [1]\r\n', 'json'],
  ['\n\x03abc', 'binary'],
  [`\n\x1b${'a'.repeat(27)}`, 'binary'],
  ['a\0', 'binary'],
  [Buffer.from('["\xe9"]', 'latin1'), 'binary'],
  ['k8s:enc:aescbc:v1:key1:xyz', 'kubernetes'],
  ['k8s\0', 'kubernetes'],
  ['k8s:app=web', 'text'],
])('%j is %s', (value, kind) => {
  expect(classifyValue(Buffer.from(value)).kind).toBe(kind)
})

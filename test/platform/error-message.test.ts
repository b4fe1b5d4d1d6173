// Tests `errorMessage` with the kinds of values that code can throw.
import { runInNewContext } from 'node:vm'
import { expect, test } from 'vitest'
import { errorMessage } from '../../src/platform/error-message.js'

test.each([
  ['an error', new TypeError('refused'), 'refused'],
  ['an error of another context', runInNewContext('new Error("refused")'), 'refused'],
  ['a string', 'refused', 'refused'],
  ['null', null, 'null'],
])('reads %s', (_, thrown, message) => {
  expect(errorMessage(thrown)).toBe(message)
})

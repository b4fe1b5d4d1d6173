// This module makes `toEqual()` and similar matchers compare a `Secret` by its text, with
// another one or with a string. They do not see private fields, so all secrets would be equal.
import { expect } from 'vitest'
import { Secret } from '../../../src/platform/secret.js'

const textOf = (value: unknown) => (value instanceof Secret ? value.reveal() : value)

expect.addEqualityTesters([
  (a, b) => (a instanceof Secret || b instanceof Secret ? textOf(a) === textOf(b) : undefined),
])

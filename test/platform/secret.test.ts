// Tests that a secret does not appear in any printed form.
import { inspect } from 'node:util'
import { expect, test } from 'vitest'
import { Secret } from '../../src/platform/secret.js'

test('a secret has no printable form', () => {
  const secret = new Secret('made-up')
  const forms = [
    `${secret}`,
    JSON.stringify({ secret }),
    inspect({ secret }, { showHidden: true, getters: true }),
  ]
  for (const form of forms) expect(form).not.toContain('made-up')
  expect(secret.reveal()).toBe('made-up')
})

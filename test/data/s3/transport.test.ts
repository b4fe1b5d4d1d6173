// Tests which servers NO_PROXY excludes. credential-sources.costly.test.ts runs requests through a
// proxy.
import { expect, test } from 'vitest'
import { matchesNoProxy } from '../../../src/data/s3/transport.js'

test.each([
  ['s3.example.com', '*', true],
  ['s3.example.com', 'other.org, EXAMPLE.com', true],
  ['s3.example.com', '.example.com', true],
  ['s3.example.com', '*.example.com', true],
  ['s3.example.com', 'example.com:443', true],
  ['s3.example.com', 'example.com:80', false],
  ['s3.example.com', 'ample.com', false],
  ['s3.example.com', '', false],
  ['10.1.2.3', '10.1.2.3', true],
  ['10.1.2.3', '10.0.0.0/8', true],
  ['10.1.2.3', '10.0.0.0/16,10.0.0.0/99,a/b', false],
  ['[::1]', '::1', true],
  ['[fd00::1]', 'fd00::/8', true],
])('%s with NO_PROXY=%s: %s', (hostname, noProxy, expected) => {
  expect(matchesNoProxy({ hostname, port: 443 }, noProxy)).toBe(expected)
})

// Tests what the server says about a configuration file that YAML reads differently from how it
// looks. In the texts, an underscore stands for a no-break space.
import { expect, test } from 'vitest'
import { parseConfigFile } from '../../../src/cli/commands/server/config-file.js'

const parse = (text: string) => parseConfigFile(text.replaceAll('_', '\u00a0'))
const section = 'client-transport-security:\n  cert-file: a.crt\n'

test.each([
  [`${section}_ client-cert-auth: true`, 3],
  [`${section}  _client-cert-auth: true`, 3],
  ['peer-transport-security: {auto-tls:_true}', 1],
  ['name: a_# first', 1],
])('%j is refused', (text, line) => {
  expect(() => parse(text)).toThrow(RegExp(`line ${line}: .*no-break`))
})

test('a key with a special space is refused', () => {
  expect(() => parse('trusted-ca-file_c.pem: 1')).toThrow(/line 1: .*invisible/)
})

test('a special space is kept in quotes and between words', () => {
  expect(parse('name: "a_"').flagLookup('name')).toBe('a\u00a0')
  expect(parse('data-dir: my_data').flagLookup('data-dir')).toBe('my\u00a0data')
})

test.each([
  ['name', '010', '8'],
  ['data-dir', '01', '1'],
  ['initial-cluster-token', '1.10', '1.1'],
  ['name', 'no', 'false'],
])('%s: %s keeps the meaning %s, with a warning', (key, written, meaning) => {
  const { flagLookup, typeWarnings } = parse(`# member\n${key}: ${written}`)
  expect(flagLookup(key)).toBe(meaning)
  expect(typeWarnings).toEqual([expect.stringMatching(`line 2: .*quotes: "${meaning}"`)])
})

test.each(['name: "010"', 'name: 10', 'name:', 'snapshot-count: 010', 'pre-vote: yes'])(
  '%j gets no warning',
  (text) => expect(parse(text)).toMatchObject({ typeWarnings: [] }),
)

test('a zero-width character in a key is refused and shown', () => {
  for (const indentation of ['\u200b', '\u200b  ', '  \u200b'])
    expect(() => parse(`${section}${indentation}trusted-ca-file: ca.crt`)).toThrow(
      /line 3: .*\\u200b *trusted-ca-file/,
    )
})

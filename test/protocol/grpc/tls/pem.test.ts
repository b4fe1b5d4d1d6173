// Tests that PEM files yield the same blocks regardless of how an editor or a shell has changed
// their encoding and whitespace.
import { createPrivateKey, generateKeyPairSync } from 'node:crypto'
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { normalizePem, parseCertificates } from '../../../../src/protocol/grpc/tls/pem.js'

const fixture = (name: string): string =>
  readFileSync(path.join(import.meta.dirname, '../../../../fixtures/tls', name), 'latin1')
const certificate = fixture('server.crt')
const key = fixture('server.key')
const both = certificate + key

const utf16be = (text: string): Buffer => Buffer.from(text, 'utf16le').swap16()

test.each<[string, string | Buffer]>([
  ['a well-formed file', both],
  ['a byte-order mark', `\uFEFF${both}`],
  ['a byte-order mark before each block', `\uFEFF${certificate}\uFEFF${key}`],
  ['UTF-16 with a byte-order mark', Buffer.from(`\uFEFF${both}`, 'utf16le')],
  ['UTF-16 without one', Buffer.from(both, 'utf16le')],
  ['UTF-16, the high byte first', utf16be(`\uFEFF${both}`)],
  ['CRLF line endings', both.replaceAll('\n', '\r\n')],
  ['CR line endings', both.replaceAll('\n', '\r')],
  ['text before, between and after', `subject=/CN=é\n\n${certificate}and\n${key}\nthe end`],
  ['indented lines with blanks at their ends', both.replace(/^/gm, '    ').replaceAll('\n', ' \n')],
  ['no line end between the blocks', certificate.trimEnd() + key.trimEnd()],
  ['empty lines', both.replaceAll('\n', '\n\n')],
  ['a body on one line', both.replace(/([^-])\n(?!-)/g, '$1')],
  ['a block that was cut off before it', `${certificate.slice(0, 200)}\n${both}`],
])('extracts the same PEM blocks: %s', (_name, file) => {
  expect(normalizePem(Buffer.from(file))).toBe(both)
})

test('returns an empty string if there is no complete block', () => {
  expect(normalizePem(Buffer.from('no PEM'))).toBe('')
  expect(normalizePem(Buffer.from(certificate.slice(0, 300)))).toBe('')
  expect(normalizePem(Buffer.alloc(0))).toBe('')
})

test('preserves the headers of a key with legacy PEM encryption', () => {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' })
  const passphrase = 'secret'
  const cipher = 'aes-128-cbc'
  const text = privateKey.export({ type: 'sec1', format: 'pem', cipher, passphrase }).toString()
  expect(text).toContain('Proc-Type')
  const read = normalizePem(Buffer.from(text.replaceAll('\n', '\r\n')))
  expect(createPrivateKey({ key: read, passphrase }).equals(privateKey)).toBe(true)
})

test('rejects a certificate list that contains one malformed certificate', () => {
  expect(parseCertificates(key + certificate + fixture('ca.crt'))).toHaveLength(2)
  const malformed = '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n'
  expect(() => parseCertificates(certificate + malformed)).toThrow()
})

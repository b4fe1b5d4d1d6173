// Tests which provider and key are read from the header of a value that Kubernetes has encrypted.
import { expect, test } from 'vitest'
import {
  encryptionKeyOf,
  encryptionProviderOf,
} from '../../../src/data/values/encryption-header.js'

/** Returns the header and 32 bytes of ciphertext that begin with `start`. */
const stored = (header: string, start = ''): Buffer =>
  Buffer.concat([Buffer.from(header), Buffer.from(start.padEnd(32, '\xff'), 'latin1')])

const read = (value: Buffer) => [encryptionProviderOf(value), encryptionKeyOf(value)]

test.each([
  ['aescbc', 'v1', 'key1'],
  ['aesgcm', 'v1', 'key-2.new'],
  ['secretbox', 'v1', 'clé'],
  ['kms', 'v1', 'vault'],
  ['kms', 'v2', 'vault'],
  ['kms', 'v1', 'arn:aws:kms:a'],
  ['aescbc', 'v1', 'team:a'],
  ['aescbc', 'v1', 'aescbckey-2024-05-01T10:20:30+02:00'],
  ['secretbox', 'v1', 'secretboxkey-2024-05-01T10:20:30Z'],
  ['aesgcm', 'v1', 'team:blue'],
  ['future', 'v3', 'key1'],
])('reads %s:%s:%s', (provider, version, name) => {
  expect(read(stored(`k8s:enc:${provider}:${version}:${name}:`))).toEqual([provider, name])
})

test.each(['aescbc', 'aesgcm', 'secretbox'])('ciphertext of %s is no part of the name', (name) => {
  for (const start of [':', 'x:', '7a:', 'a:b:', '\n', '\0', 'Zq_:'])
    expect(read(stored(`k8s:enc:${name}:v1:key1:`, start)), start).toEqual([name, 'key1'])
})

test.each([
  '',
  'k8s:enc',
  'k8s:enc:',
  'K8S:ENC:aescbc:v1:key1:',
  'k8s\0\nk8s:enc:aescbc:v1:key1:',
  '{"note":"k8s:enc:aescbc:v1:key1:"}',
])('%j has neither a provider nor a key', (text) => {
  expect(read(Buffer.from(text))).toEqual([undefined, undefined])
})

test('a header that ends after the provider has no key', () => {
  expect(read(Buffer.from('k8s:enc:aescbc:v1:'))).toEqual(['aescbc', undefined])
})

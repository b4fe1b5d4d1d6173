// Tests decrypting values that the Kubernetes API server has encrypted, using its
// EncryptionConfiguration, and the errors when that is not possible.
import { expect, test } from 'vitest'
import { decryptValue, parseEncryptionKeys } from '../../../src/data/kubernetes/encryption.js'
import { openSecretbox } from '../../../src/data/kubernetes/secretbox.js'
import { encryptValue } from '../../support/values/kubernetes-encryption.js'

const secret = Buffer.from('0123456789abcdef0123456789abcdef')
const otherSecret = Buffer.alloc(32, 7)
const plain = Buffer.from('k8s\0 an object')
const key = Buffer.from('/registry/secrets/default/a')

const configuration = {
  kind: 'EncryptionConfiguration',
  resources: [
    {
      resources: ['secrets'],
      providers: [
        ...['aescbc', 'aesgcm', 'secretbox'].map((provider) => ({
          [provider]: {
            keys: [
              { name: 'new', secret: otherSecret.toString('base64') },
              { name: 'old', secret: secret.toString('base64') },
            ],
          },
        })),
        { identity: {} },
      ],
    },
    // This key has the same name as one above, but a different secret.
    { providers: [{ aesgcm: { keys: [{ name: 'new', secret: secret.toString('base64') }] } }] },
  ],
}
const keys = parseEncryptionKeys(configuration)

const encrypted = (provider: 'aescbc' | 'aesgcm', name: string): Buffer =>
  encryptValue({ provider, name, secret }, { key, plain })

test('decrypts each provider, selecting the key by name', () => {
  expect(decryptValue(encrypted('aescbc', 'old'), key, keys)).toEqual(plain)
  expect(decryptValue(encrypted('aesgcm', 'old'), key, keys)).toEqual(plain)
  expect(decryptValue(encrypted('aesgcm', 'new'), key, keys)).toEqual(plain)
})

test.each(['aescbc', 'aesgcm'] as const)('%s finds a key whose name has colons', (provider) => {
  const names = ['key-2026-03-04T05', 'key-2026-03-04T05:06:07Z', 'clé: 2']
  const rotated = names.map((name, index) => ({ provider, name, secret: Buffer.alloc(32, index) }))
  for (const encryptionKey of rotated) {
    expect(decryptValue(encryptValue(encryptionKey, { key, plain }), key, rotated)).toEqual(plain)
  }
})

test('secretbox matches the NaCl test vector', () => {
  // This is the example from NaCl's own tests (secretbox.c), with the nonce prepended as in
  // Kubernetes.
  const boxKey = '1b27556473e985d462cd51197a9a46c76009549eac6474f206c4ee0844f68389'
  const nonce = '69696ee955b62b73cd62bda875fc73d68219e0036b7a0b37'
  const box =
    'f3ffc7703f9400e52a7dfb4b3d3305d98e993b9f48681273c29650ba32fc76ce48332ea7164d96a4476fb8c531a1186ac0dfc17c98dce87b4da7f011ec48c97271d2c20f9b928fe2270d6fb863d51738b48eeee314a7cc8ab932164548e526ae90224368517acfeabd6bb3732bc0e9da99832b61ca01b6de56244a9e88d5f9b37973f622a43d14a6599b1f654cb45a74e355a5'
  const message =
    'be075fc53c81f2d5cf141316ebeb0c7b5228c52a4c62cbd44b66849b64244ffce5ecbaaf33bd751a1ac728d45e6c61296cdc3c01233561f41db66cce314adb310e3be8250c46f06dceea3a7fa1348057e2f6556ad6b1318a024a838f21af1fde048977eb48f59ffd4924ca1c60902e52f0a089bc76897040e082f937763848645e0705'
  const sealed = Buffer.from(nonce + box, 'hex')
  expect(openSecretbox(sealed, Buffer.from(boxKey, 'hex'))?.toString('hex')).toBe(message)
  sealed.fill(1, 60, 61)
  expect(openSecretbox(sealed, Buffer.from(boxKey, 'hex'))).toBeUndefined()
})

test.each([
  ['k8s:enc:kms:v2:vault:x', 'by the key service vault (kms v2)'],
  ['k8s:enc:aescbc:v1:gone:x', 'by aescbc with the key "gone", which is not in the configuration'],
  ['k8s:enc:aesgcm:v1:old:x', 'has a different secret for that name'],
  ['k8s:enc:secretbox:v1:old:x', 'has a different secret for that name'],
  ['k8s:enc:aescbc:v1:old:05:06Z:\x01:', 'with the key "old:05:06Z", which is not in'],
])('%s cannot be decrypted, and the error gives the reason', (value, reason) => {
  expect(() => decryptValue(Buffer.from(value), key, keys)).toThrow(reason)
})

test('rejects an invalid configuration', () => {
  expect(() => parseEncryptionKeys({ kind: 'Pod' })).toThrow('it is not an EncryptionConfiguration')
  const short = { name: 'a', secret: 'YQ==' }
  const resources = [{ providers: [{ aescbc: { keys: [short] } }] }]
  expect(() => parseEncryptionKeys({ resources })).toThrow('the secret of a must be 16, 24, 32')
})

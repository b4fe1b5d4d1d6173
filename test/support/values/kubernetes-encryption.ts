// A test helper that encrypts values as the Kubernetes API server does.
import { createCipheriv } from 'node:crypto'

interface EncryptionKey {
  provider: 'aescbc' | 'aesgcm'
  name: string
  /** The secret, which is 32 bytes long. */
  secret: Buffer
}

/**
 * Encrypts `plain`. `key` is the etcd key of the value, which the aesgcm provider uses as
 * authenticated data.
 */
export function encryptValue(
  { provider, name, secret }: EncryptionKey,
  { key, plain }: { key: Buffer; plain: Buffer },
): Buffer {
  const prefix = Buffer.from(`k8s:enc:${provider}:v1:${name}:`)
  const isGcm = provider === 'aesgcm'
  const nonce = Buffer.alloc(isGcm ? 12 : 16, 3)
  if (!isGcm) {
    const cipher = createCipheriv('aes-256-cbc', secret, nonce)
    return Buffer.concat([prefix, nonce, cipher.update(plain), cipher.final()])
  }
  const cipher = createCipheriv('aes-256-gcm', secret, nonce)
  cipher.setAAD(key)
  const ciphertext = Buffer.concat([cipher.update(plain), cipher.final()])
  return Buffer.concat([prefix, nonce, ciphertext, cipher.getAuthTag()])
}

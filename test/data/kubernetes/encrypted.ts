// encrypted.ts: values as an API server encrypts them.
import { createCipheriv } from 'node:crypto'

interface EncryptionKey {
  provider: 'aescbc' | 'aesgcm'
  name: string
  /** Of 32 bytes. */
  secret: Buffer
}

/** `key`: where etcd gets the value; one of the providers mixes that in. */
export function encryptedBy(
  { provider, name, secret }: EncryptionKey,
  { key, plain }: { key: Buffer; plain: Buffer },
): Buffer {
  const head = Buffer.from(`k8s:enc:${provider}:v1:${name}:`)
  const isGcm = provider === 'aesgcm'
  const nonce = Buffer.alloc(isGcm ? 12 : 16, 3)
  if (!isGcm) {
    const cipher = createCipheriv('aes-256-cbc', secret, nonce)
    return Buffer.concat([head, nonce, cipher.update(plain), cipher.final()])
  }
  const cipher = createCipheriv('aes-256-gcm', secret, nonce)
  cipher.setAAD(key)
  const text = Buffer.concat([cipher.update(plain), cipher.final()])
  return Buffer.concat([head, nonce, text, cipher.getAuthTag()])
}

// encryption.ts: reads values that Kubernetes has encrypted, with the keys of the file that the API
// server gets as --encryption-provider-config. Keys stay in memory.
//
//     k8s:enc:PROVIDER:v1:KEY:…      aescbc, aesgcm and secretbox are read here; kms asks a service
import { createDecipheriv } from 'node:crypto'
import { openSecretbox } from './secretbox.js'

interface Key {
  readonly provider: Provider
  readonly name: string
  readonly secret: Buffer
}

export type EncryptionKeys = readonly Key[]

const sizes = { aescbc: [16, 24, 32], aesgcm: [16, 24, 32], secretbox: [32] } as const
type Provider = keyof typeof sizes

const mark = Buffer.from('k8s:enc:')
export const isEncrypted = (value: Uint8Array): boolean =>
  mark.equals(value.subarray(0, mark.length))

/** Of the parsed file. @throws RangeError saying what is wrong with it */
export function encryptionKeys(file: unknown): EncryptionKeys {
  const resources = listIn(file, 'resources')
  if (resources.length === 0) {
    throw new RangeError('it is no EncryptionConfiguration: it has no resources')
  }
  const providers = resources.flatMap((one) => listIn(one, 'providers'))
  return providers.flatMap((one) =>
    Object.entries(sizes).flatMap(([provider, known]) => {
      const settings = fieldOf(one, provider)
      return listIn(settings, 'keys').map((key): Key => {
        const [name, text] = [String(fieldOf(key, 'name')), String(fieldOf(key, 'secret'))]
        const secret = Buffer.from(text, 'base64')
        if ((known as readonly number[]).includes(secret.length)) {
          return { provider: provider as Provider, name, secret }
        }
        const sizesText = known.join(', ')
        throw new RangeError(`the secret of ${name} is not base64 of ${sizesText} bytes`)
      })
    }),
  )
}

const fieldOf = (from: unknown, name: string): unknown =>
  typeof from === 'object' && from !== null ? (from as Record<string, unknown>)[name] : undefined

function listIn(from: unknown, name: string): readonly unknown[] {
  const found = fieldOf(from, name)
  return Array.isArray(found) ? found : []
}

/** `key`: where etcd has the value, which some providers mix in. @throws RangeError: why not */
export function decrypted(value: Buffer, key: Buffer, keys: EncryptionKeys): Buffer {
  const head = value.toString('latin1', mark.length, mark.length + 300)
  const [provider = '', version = '', name = ''] = head.split(':')
  if (provider === 'kms') {
    const way = 'only the API server, which asks that service, can read it'
    throw new RangeError(`it is encrypted by the key service ${name} (kms ${version}): ${way}`)
  }
  const what = `it is encrypted by ${provider} with the key ${name}`
  const named = keys.filter((one) => one.provider === provider && one.name === name)
  if (keys.length === 0) {
    throw new RangeError(`${what}; --encryption-provider-config names the file that has it`)
  }
  if (named.length === 0) throw new RangeError(`${what}, which the configuration does not have`)
  const closed = value.subarray(mark.length + `${provider}:${version}:${name}:`.length)
  // Each list of resources has keys of its own, and two may have one name.
  for (const { provider: one, secret } of named) {
    const opened = openers[one](closed, secret, key)
    if (opened !== undefined) return opened
  }
  throw new RangeError(`${what}, and the one of that name in the configuration is another`)
}

type Open = (closed: Buffer, secret: Buffer, key: Buffer) => Buffer | undefined

const openers: Readonly<Record<Provider, Open>> = {
  aescbc: (closed, secret) =>
    opened(() => {
      const decipher = createDecipheriv(
        `aes-${secret.length * 8}-cbc`,
        secret,
        closed.subarray(0, 16),
      )
      const plain = Buffer.concat([decipher.update(closed.subarray(16)), decipher.final()])
      // Nothing else tells a wrong key, whose padding may be right by chance.
      return /^(k8s\0|\xd9\xd9\xf7|\{)/.test(plain.toString('latin1', 0, 4)) ? plain : undefined
    }),
  aesgcm: (closed, secret, key) =>
    opened(() => {
      const algorithm = `aes-${(secret.length * 8) as 256}-gcm` as const
      const decipher = createDecipheriv(algorithm, secret, closed.subarray(0, 12))
      decipher.setAAD(key)
      decipher.setAuthTag(closed.subarray(-16))
      return Buffer.concat([decipher.update(closed.subarray(12, -16)), decipher.final()])
    }),
  secretbox: (closed, secret) => openSecretbox(closed, secret),
}

/** Node throws errors of many kinds for bytes that another key has encrypted. */
function opened(open: () => Buffer | undefined): Buffer | undefined {
  try {
    return open()
  } catch {
    return undefined
  }
}

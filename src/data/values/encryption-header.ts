// This module reads the header that Kubernetes puts before a value that it has encrypted:
//
//     k8s:enc:PROVIDER:VERSION:KEY_NAME:CIPHERTEXT
//
// It imports nothing, because the columns of every key depend on it.

export const encryptedPrefix = Buffer.from('k8s:enc:')

/** The providers that write a header. Both versions of `kms` have the same name. */
export const encryptionProviders = ['aescbc', 'aesgcm', 'secretbox', 'kms'] as const

export const isEncrypted = (value: Uint8Array): boolean =>
  value[0] === encryptedPrefix[0] &&
  encryptedPrefix.equals(value.subarray(0, encryptedPrefix.length))

const headerBytesMax = 300

/**
 * Reads the header for a message, with one character for each byte. A key's name may contain
 * colons, and nothing marks its end, so the name is taken to continue while the bytes look like
 * one. See `encryptionKeyOf` for a name that can be compared.
 */
export function describeEncryptionHeader(value: Uint8Array) {
  const header = String.fromCharCode(...value.subarray(encryptedPrefix.length, headerBytesMax))
  const [, provider = '', version = '', keyName = ''] =
    /^([^:]*):?([^:]*):?([^:]*(?::[\w.+-]+(?=:))*)/.exec(header) ?? []
  return { provider, version, keyName }
}

/** Returns the provider that has encrypted a stored value, or undefined for any other value. */
export const encryptionProviderOf = (value: Uint8Array): string | undefined =>
  isEncrypted(value) ? decodeHeaderText(describeEncryptionHeader(value).provider) : undefined

/**
 * Returns the name of the key that has encrypted a stored value, or undefined for any other value.
 * One random ciphertext in 750 begins like another part of the name, as `x:` does. Such a part is
 * removed, or a search for the values that still need an old key would miss some.
 */
export function encryptionKeyOf(value: Uint8Array): string | undefined {
  if (!isEncrypted(value)) return undefined
  const { provider, version, keyName } = describeEncryptionHeader(value)
  // The ciphertext of kms begins with a length or a protobuf tag, which no name contains.
  if (provider === 'kms') return decodeHeaderText(keyName)
  const nameOffset = encryptedPrefix.length + `${provider}:${version}:`.length
  const exactName =
    provider === 'aescbc' ? findNameBeforeBlocks(keyName, value.length - nameOffset) : undefined
  return decodeHeaderText(exactName ?? likelyNamePattern.exec(keyName)?.[0] ?? '')
}

const aesBlockBytes = 16

/** Returns the start of `longestName` that leaves whole blocks of the `remainingBytes`. */
function findNameBeforeBlocks(longestName: string, remainingBytes: number): string | undefined {
  const parts = longestName.split(':')
  return parts
    .map((_, index) => parts.slice(0, index + 1).join(':'))
    .findLast((name) => (remainingBytes - `${name}:`.length) % aesBlockBytes === 0)
}

/**
 * A colon continues a name only within a time, as in the names that k3s gives its keys, or before a
 * word of four characters. A random nonce looks like that a few times in a million.
 */
const likelyNamePattern = /^[^:]*(?:(?<=\d\d):\d\d[^:]*|:[a-z\d._-]{4,}(?=:|$))*/

const decodeHeaderText = (latin1: string): string | undefined =>
  latin1 === '' ? undefined : Buffer.from(latin1, 'latin1').toString()

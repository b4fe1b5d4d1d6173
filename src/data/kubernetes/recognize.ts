// This module recognizes the keys and values that belong to Kubernetes, and the Secrets among them.
// It does not load the schema, because every plan and every list of a UI calls it for each key.
import { bufferView } from '../../protocol/etcd/quote.js'
import { isCbor } from './cbor.js'
import { decodeEnvelopeType, isEncrypted, isProtobuf } from './envelope.js'
import { isJsonObject, type JsonObject, objectAt, parseExactJson } from './json.js'

/** The API server's --etcd-prefix in Kubernetes and in OpenShift. */
export const wellKnownRoots = ['/registry', '/kubernetes.io'] as const

const rootPrefixes = wellKnownRoots.map((root) => Buffer.from(`${root}/`))

const isBelowWellKnownRoot = (key: Buffer): boolean =>
  rootPrefixes.some((prefix) => key[1] === prefix[1] && key.indexOf(prefix) === 0)

/**
 * Returns whether only the API server should write this key: it lies below a well-known root, or
 * its value is an object that an API server has stored.
 */
export function belongsToKubernetes(key: Buffer, value: Uint8Array | undefined): boolean {
  if (isBelowWellKnownRoot(key)) return true
  if (value === undefined) return false
  if (isProtobuf(value) || isEncrypted(value) || isCbor(value)) return true
  // Other programs store manifests too, but only the API server assigns a uid.
  const { uid, name } = objectAt(parseJsonObject(value, '"uid"'), 'metadata') ?? {}
  return typeof uid === 'string' && typeof name === 'string' && key.toString().endsWith(`/${name}`)
}

/**
 * Returns whether a key holds a Kubernetes Secret, by its path below a well-known root or by the
 * type of its value. An encrypted value hides its type, so only its key is checked, under any root.
 */
export function isSecret(key: Buffer, value: Uint8Array | undefined): boolean {
  const hasSecretKey = key.includes('/secrets/')
  if (hasSecretKey && isBelowWellKnownRoot(key)) return true
  if (value === undefined) return false
  if (isEncrypted(value)) return hasSecretKey
  try {
    const type = isProtobuf(value) ? decodeEnvelopeType(value) : parseJsonObject(value, '"Secret"')
    return type?.apiVersion === 'v1' && type.kind === 'Secret'
  } catch (error) {
    if (error instanceof RangeError) return hasSecretKey
    throw error
  }
}

/** Parses a JSON object only if its text contains `marker`, which is much faster to find. */
function parseJsonObject(value: Uint8Array, marker: string): JsonObject | undefined {
  const bytes = bufferView(value)
  if (bytes.find((byte) => byte > 0x20) !== 0x7b || !bytes.includes(marker)) return undefined
  const object = parseExactJson(bytes.toString())
  return isJsonObject(object) ? object : undefined
}

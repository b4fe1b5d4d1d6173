// manifest.ts: stored objects of Kubernetes as documents for `kubectl apply`, and what has to be
// known of each to put them in order.

import { decrypted, type EncryptionKeys, isEncrypted } from '../../data/kubernetes/encryption.js'
import { jsonOf } from '../../data/kubernetes/json.js'
import {
  controllerOf,
  isMade,
  isMembers,
  manifestOf,
  placeOf,
} from '../../data/kubernetes/manifest.js'
import { isKubernetesObject, kubernetesObject } from '../../data/kubernetes/object.js'
import { bufferOf } from '../../protocol/etcd/quote.js'
import { yamlText } from './yaml.js'

export { encryptionKeys } from '../../data/kubernetes/encryption.js'
export type { EncryptionKeys }

export interface StoredObject {
  readonly kind: string
  readonly name: string
  /** Empty: it is in none. */
  readonly namespace: string
  readonly uid: string
  /** The uid of what made it. */
  readonly controller: string | undefined
  /** A controller writes it, whatever is applied. */
  readonly isMade: boolean
  /** In the order in which kinds can be applied. */
  readonly place: number
  /** Something of it is missing in the manifest, because this version does not know it. */
  readonly isPart: boolean
  /** A document of YAML. */
  readonly manifest: () => string
}

/** `key`: where it is stored. @throws RangeError saying why it cannot be read */
export function storedObject(
  stored: Uint8Array,
  { key, keys }: { key: Buffer; keys: EncryptionKeys },
): StoredObject {
  const value = isEncrypted(stored) ? decrypted(bufferOf(stored), key, keys) : stored
  const { object, hasUnknown } = isKubernetesObject(value)
    ? kubernetesObject(value)
    : { object: jsonOf(bufferOf(value).toString()), hasUnknown: false }
  if (!isMembers(object) || !object.apiVersion || !object.kind) {
    throw new RangeError('it is not a Kubernetes object')
  }
  if (hasUnknown && object.unknownFields !== undefined) {
    const kind = `${object.apiVersion} ${object.kind}`
    throw new RangeError(`its kind is not known to this version of tsctl: ${kind}`)
  }
  const { name, namespace, uid } = isMembers(object.metadata) ? object.metadata : {}
  const kind = String(object.kind)
  const textOf = (value: unknown): string => String(value ?? '')
  return {
    ...{ kind, name: textOf(name), namespace: textOf(namespace), uid: textOf(uid) },
    ...{ controller: controllerOf(object), isMade: isMade(object), place: placeOf(kind) },
    isPart: hasUnknown,
    manifest: () => yamlText(manifestOf(object)),
  }
}

// This module finds the objects that the garbage collector deletes together with their owners.
import type { JsonObject } from '../json.js'

export interface OwnedObject {
  readonly key: Buffer
  readonly uid: string
  readonly ownerUids: readonly string[]
  /** Whether the object is known to have been deleted later. */
  readonly isDeleted: boolean
}

/** The API server deletes Endpoints with the Service of the same name, without any reference. */
export function serviceKeyOf(key: Buffer): string | undefined {
  const [, root, name] = /^(.*)\/services\/endpoints\/([^/]+\/[^/]+)$/.exec(`${key}`) ?? []
  return root === undefined ? undefined : `${root}/services/specs/${name}`
}

/**
 * Returns the name of the StatefulSet that has passed a claim to one of its Pods, as it does for
 * `whenScaled: Delete`. Such a claim is named `TEMPLATE-SET-ORDINAL`.
 */
export function findScaledSet(claim: string, owners: readonly JsonObject[]): string | undefined {
  const pod = owners.find(({ kind, name }) => kind === 'Pod' && claim.endsWith(`-${name}`))
  return pod && /^(.+)-\d+$/.exec(`${pod.name}`)?.[1]
}

/**
 * Returns `roots` and their direct and indirect dependents among `objects`. An object that has
 * another owner too outlives them, so it is included only if it has been deleted.
 */
export function collectDependents<Item extends OwnedObject>(
  objects: readonly Item[],
  roots: readonly Item[],
): Set<Item> {
  const dependentsByOwner = new Map<string, Item[]>()
  const uidsByKey = new Map([...objects, ...roots].map(({ key, uid }) => [`${key}`, uid]))
  for (const object of objects) {
    const serviceUid = uidsByKey.get(serviceKeyOf(object.key) ?? '')
    for (const uid of serviceUid ? [...object.ownerUids, serviceUid] : object.ownerUids) {
      const dependents = dependentsByOwner.get(uid) ?? []
      dependents.push(object)
      dependentsByOwner.set(uid, dependents)
    }
  }
  const found = new Set(roots)
  const foundUids = new Set<string>()
  // The loop also visits the objects that it adds to `found`.
  for (const { uid } of found) {
    foundUids.add(uid)
    for (const dependent of dependentsByOwner.get(uid) ?? []) {
      const hasOtherOwner = dependent.ownerUids.some((owner) => !foundUids.has(owner))
      if (dependent.isDeleted || !hasOtherOwner) found.add(dependent)
    }
  }
  return found
}

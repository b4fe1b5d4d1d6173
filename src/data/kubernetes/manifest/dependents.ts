// This module finds the objects that the garbage collector deletes together with their owners.

export interface OwnedObject {
  readonly uid: string
  readonly ownerUids: readonly string[]
  /** Whether the object is known to have been deleted later. */
  readonly isDeleted: boolean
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
  for (const object of objects) {
    for (const uid of object.ownerUids) {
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

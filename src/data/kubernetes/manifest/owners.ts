// This module decides which owners a restored object gets. A manifest has no `ownerReferences`,
// because the garbage collector deletes an object whose owners do not exist, and a manifest may be
// applied later or to another cluster. A patch returns the owners that are known to exist.
import { type JsonObject, objectsAt } from '../json.js'
import { groupKindOf } from '../kinds.js'

export const ownersOf = (object: JsonObject | undefined): JsonObject[] =>
  objectsAt(object, 'metadata', 'ownerReferences')

/** Formats an owner reference, as in `Database.example.com orders`. */
export const formatOwner = (owner: JsonObject): string => `${groupKindOf(owner)} ${owner.name}`

/** Returns whether the object with a uid exists, or undefined if that cannot be determined. */
export type OwnerLookup = (uid: string) => boolean | undefined

/**
 * Returns those of the `earlier` references that are still valid. If an owner has been created
 * again and has adopted the object, its reference among the `present` ones takes their position.
 */
export function selectValidOwners(
  { earlier, present }: { earlier: readonly JsonObject[]; present: readonly JsonObject[] },
  exists: OwnerLookup,
): JsonObject[] {
  return earlier.flatMap((owner) => {
    const isReferenced = present.some(({ uid }) => uid === owner.uid)
    // The garbage collector removes a reference soon after its owner has been deleted.
    if (exists(String(owner.uid)) ?? isReferenced) return [owner]
    return present.filter((one) => one.uid !== owner.uid && formatOwner(one) === formatOwner(owner))
  })
}

// This module returns the fields of a restored object to the managers that had them. After a
// restore, kubectl owns every field. A tool that uses server-side apply then gets a conflict for
// each field that it changes, and cannot remove a field. Apply rejects a manifest with
// `managedFields` and create overwrites them, so only a later patch can set them.
import { type JsonObject, objectsAt, stringAt } from '../json.js'
import { groupKindOf } from '../kinds.js'

/** The entries of the status are left out, because the status is not restored. */
const entriesOf = (object: JsonObject): JsonObject[] =>
  objectsAt(object, 'metadata', 'managedFields').filter((entry) => entry.subresource !== 'status')

/** Returns the names of the managers that have used server-side apply on `object`. */
export const findAppliers = (object: JsonObject): string[] =>
  entriesOf(object)
    .filter(({ operation }) => operation === 'Apply')
    .map(({ manager }) => String(manager))

/** Returns the arguments of the kubectl command that restores the `managedFields` of `object`. */
export function restoreManagersArgs(object: JsonObject): string[] {
  const namespace = stringAt(object, 'metadata', 'namespace')
  const patch = JSON.stringify({ metadata: { managedFields: entriesOf(object) } })
  return [
    'patch',
    `${groupKindOf(object)}/${stringAt(object, 'metadata', 'name')}`,
    ...(namespace ? ['-n', namespace] : []),
    ...['--type', 'merge', '-p', patch],
  ]
}

// This module returns the fields of a restored object to the managers that had them.
//
// After a restore, one manager owns every field. A tool that uses server-side apply then gets a
// conflict for each field that it changes, and cannot remove a field. Apply rejects a manifest with
// `managedFields` and create overwrites them, so only a later patch can set them.
//
// Client-side apply records its fields in an annotation instead. `kubectl create`, `kubectl
// replace` and a server-side apply by the manager `kubectl` overwrite that annotation with the
// whole object. The next client-side apply then removes every field that its file does not have.
import { type JsonObject, objectsAt, stringAt } from '../json.js'

const lastAppliedAnnotation = 'kubectl.kubernetes.io/last-applied-configuration'

export const restoreManager = 'restore'

/** The arguments of the kubectl command that creates objects and keeps their annotation. */
export const applyArgs = `apply --server-side --field-manager ${restoreManager}`

export const lastAppliedOf = (object: JsonObject): string | undefined =>
  stringAt(object, 'metadata', 'annotations', lastAppliedAnnotation) || undefined

/** The entries of the status are left out, because the status is not restored. */
const entriesOf = (object: JsonObject): JsonObject[] =>
  objectsAt(object, 'metadata', 'managedFields').filter((entry) => entry.subresource !== 'status')

/** Returns the names of the managers that have used server-side apply on `object`. */
export const findAppliers = (object: JsonObject): string[] =>
  entriesOf(object)
    .filter(({ operation }) => operation === 'Apply')
    .map(({ manager }) => String(manager))

/** Returns the merge patch that restores the managers of `object`, and the flags that it needs. */
export function toManagersPatch(object: JsonObject): { patch: JsonObject; flags: string[] } {
  const managedFields = entriesOf(object)
  const lastApplied = lastAppliedOf(object)
  if (lastApplied === undefined) return { patch: { metadata: { managedFields } }, flags: [] }
  return {
    patch: { metadata: { managedFields, annotations: { [lastAppliedAnnotation]: lastApplied } } },
    // The manager of the patch becomes that of the annotation, and kubectl expects this one.
    flags: ['--field-manager', 'kubectl-client-side-apply'],
  }
}

// This module decides how an object that exists is returned to its earlier manifest.
import { isDeepStrictEqual } from 'node:util'
import { type JsonObject, objectAt, omit, valueAt } from '../json.js'
import { definitionKind, groupKindOf } from '../kinds.js'
import { findImmutableChanges, type ObjectVersions } from './immutable-fields.js'

export type UndoMethod =
  | { readonly kind: 'replace' }
  /** `kubectl replace` would fail, but only the metadata differs. */
  | { readonly kind: 'patch'; readonly metadata: JsonObject }
  /** The object must be deleted and created again because of `fields`. */
  | { readonly kind: 'recreate'; readonly fields: readonly string[] }
  /** The object would have to be deleted because of `fields`, which would destroy data. */
  | { readonly kind: 'none'; readonly fields: readonly string[] }

/** Deleting an object of these kinds destroys data that its manifest does not have. */
const irreplaceableKinds = [
  'PersistentVolumeClaim',
  'PersistentVolume',
  'Namespace',
  definitionKind,
]

/** `stored` is the present object with the fields that its manifest omits. */
export function chooseUndoMethod(manifests: ObjectVersions, stored: JsonObject): UndoMethod {
  const { earlier, present } = manifests
  const omitted = findOmittedFields(present, stored)
  const fields = [...findImmutableChanges(manifests), ...omitted]
  if (fields.length === 0) return { kind: 'replace' }
  if (isDeepStrictEqual(omit(earlier, ['metadata']), omit(present, ['metadata']))) {
    return { kind: 'patch', metadata: toMetadataPatch(manifests) }
  }
  return { kind: irreplaceableKinds.includes(groupKindOf(earlier)) ? 'none' : 'recreate', fields }
}

/** Returns the fields that no manifest has, although an update must not remove them. */
function findOmittedFields(manifest: JsonObject, stored: JsonObject): string[] {
  if (!['Job.batch', 'Pod'].includes(groupKindOf(stored))) return []
  return ['selector', 'ephemeralContainers']
    .filter((name) => valueAt(stored, ['spec', name]) && !valueAt(manifest, ['spec', name]))
    .map((name) => `spec.${name}`)
}

const mapFields = ['labels', 'annotations'] as const

function findAddedNames({ earlier, present }: ObjectVersions, field: string): string[] {
  const earlierNames = Object.keys(objectAt(earlier, 'metadata', field) ?? {})
  return Object.keys(omit(objectAt(present, 'metadata', field) ?? {}, earlierNames))
}

function finalizersOf(manifest: JsonObject): string[] {
  const finalizers = valueAt(manifest, ['metadata', 'finalizers'])
  return Array.isArray(finalizers) ? finalizers.map(String) : []
}

/** Returns a merge patch that has the same effect on the metadata as `kubectl replace`. */
function toMetadataPatch(manifests: ObjectVersions): JsonObject {
  const maps = mapFields.map((field) => {
    const removals = findAddedNames(manifests, field).map((name) => [name, null])
    const values = objectAt(manifests.earlier, 'metadata', field)
    return [field, { ...values, ...Object.fromEntries(removals) }]
  })
  const finalizers = finalizersOf(manifests.earlier)
  return { ...Object.fromEntries(maps), finalizers, ownerReferences: null }
}

/** Returns the metadata that only the present version has, in phrases such as `label tier`. */
export function findAddedMetadata(manifests: ObjectVersions): string[] {
  const earlierFinalizers = finalizersOf(manifests.earlier)
  return [
    ...finalizersOf(manifests.present)
      .filter((name) => !earlierFinalizers.includes(name))
      .map((name) => `finalizer ${name}`),
    ...findAddedNames(manifests, 'labels').map((name) => `label ${name}`),
    ...findAddedNames(manifests, 'annotations').map((name) => `annotation ${name}`),
  ]
}

/**
 * The dependents of these kinds must be deleted with them, because the new object would not adopt
 * them. Those of any other kind are kept: a StatefulSet, for example, may own its claims.
 */
const cascadingKinds = [
  ...['Deployment.apps', 'ReplicaSet.apps', 'DaemonSet.apps', 'Job.batch'],
  ...['Pod', 'Service'],
]

/** Returns the arguments of the kubectl command that deletes an object and creates it again. */
export const recreateArgs = (groupKind: string): string =>
  cascadingKinds.includes(groupKind) ? 'replace --force' : 'replace --force --cascade=orphan'

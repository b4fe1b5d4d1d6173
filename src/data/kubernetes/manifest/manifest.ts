// This module turns a stored Kubernetes object into a manifest for `kubectl apply`. It removes the
// fields that the API server and the controllers write, which would be rejected or would tie the
// new object to objects that no longer exist.
import { ownValue } from '../../../platform/own-value.js'
import { type JsonObject, objectAt, objectsAt, omit, updateAt } from '../json.js'
import { groupKindOf } from '../kinds.js'
import { isCustomKind } from './built-in-kinds.js'

/**
 * The metadata fields that are removed because the API server or a controller sets them. In
 * ownerReferences, the uid of an owner that no longer exists would get the object
 * garbage-collected.
 */
const serverFields = [
  'uid',
  'resourceVersion',
  'generation',
  'creationTimestamp',
  'selfLink',
  'managedFields',
  'deletionTimestamp',
  'deletionGracePeriodSeconds',
  'ownerReferences',
]

const jobLabels = ['controller-uid', 'job-name'].flatMap((name) => [
  name,
  `batch.kubernetes.io/${name}`,
])

/**
 * A claim with these annotations counts as already bound. Its volume does not have the new claim's
 * uid, so the claim would become Lost.
 */
const bindingAnnotations = [
  'pv.kubernetes.io/bind-completed',
  'pv.kubernetes.io/bound-by-controller',
]

/** Returns whether `object` is a Secret that holds the token of a service account. */
export const isAccountToken = (object: JsonObject): boolean =>
  groupKindOf(object) === 'Secret' && object.type === 'kubernetes.io/service-account-token'

/** Returns `object` without the fields that must not be applied. */
export function toManifest(object: JsonObject): JsonObject {
  const content = isStatusContent(object) ? object : omit(object, ['status'])
  const manifest = updateAt(content, ['metadata'], (metadata) =>
    omit(withoutDeletionFinalizers(metadata), serverFields),
  )
  return (ownValue(cleanersByKind, groupKindOf(object)) ?? ((unchanged) => unchanged))(manifest)
}

/** Returns whether `object` is a custom resource with a status that its manifest does not have. */
export const losesCustomStatus = (object: JsonObject): boolean =>
  isCustomKind(groupKindOf(object)) && object.status !== undefined && !isStatusContent(object)

/**
 * A custom resource without a status subresource stores `status` like any other field, and it may
 * be the only record of something. The field managers show how it was written.
 */
function isStatusContent(object: JsonObject): boolean {
  if (!isCustomKind(groupKindOf(object))) return false
  const entries = objectsAt(object, 'metadata', 'managedFields')
  return (
    entries.some((entry) => objectAt(entry, 'fieldsV1', 'f:status') !== undefined) &&
    entries.every(({ subresource }) => subresource !== 'status')
  )
}

/** A deletion adds these finalizers. They would decide how the next one works. */
const deletionFinalizers = [
  'orphan',
  'foregroundDeletion',
  'customresourcecleanup.apiextensions.k8s.io',
]

function withoutDeletionFinalizers(metadata: JsonObject): JsonObject {
  const { deletionTimestamp, finalizers } = metadata
  if (deletionTimestamp === undefined || !Array.isArray(finalizers)) return metadata
  const kept = finalizers.filter((name) => !deletionFinalizers.includes(name))
  return kept.length === 0 ? omit(metadata, ['finalizers']) : { ...metadata, finalizers: kept }
}

const withoutAnnotations = (object: JsonObject, names: readonly string[]): JsonObject =>
  updateAt(object, ['metadata', 'annotations'], (fields) => omit(fields, names))

/** The additional cleanup that some kinds of object need, by `groupKindOf`. */
const cleanersByKind: Readonly<Record<string, (object: JsonObject) => JsonObject>> = {
  // Remove the counters of rollouts, which continue when an earlier version is restored.
  'Deployment.apps': (deployment) =>
    withoutAnnotations(deployment, ['deployment.kubernetes.io/revision']),
  'DaemonSet.apps': (daemonSet) =>
    withoutAnnotations(daemonSet, ['deprecated.daemonset.template.generation']),
  // Remove the generated selector and labels, because they refer to the uid of the old Job.
  // Kubernetes generates none for a Job with `manualSelector`, so that keeps them.
  'Job.batch': (job) => {
    if (objectAt(job, 'spec')?.manualSelector === true) return job
    const selector = objectAt(job, 'spec', 'selector', 'matchLabels')
    if (selector === undefined || !jobLabels.some((name) => name in selector)) return job
    const withoutSelector = updateAt(job, ['spec'], (spec) => omit(spec, ['selector']))
    const labels = ['metadata', 'labels']
    const removeJobLabels = (path: string[]) => (object: JsonObject) =>
      updateAt(object, path, (fields) => omit(fields, jobLabels))
    return removeJobLabels(['spec', 'template', ...labels])(
      removeJobLabels(labels)(withoutSelector),
    )
  },
  // Remove the old claim's uid, so that a new claim with the same name can bind the volume.
  PersistentVolume: (volume) =>
    updateAt(volume, ['spec', 'claimRef'], (claim) => omit(claim, ['uid', 'resourceVersion'])),
  PersistentVolumeClaim: (claim) => withoutAnnotations(claim, bindingAnnotations),
  // Remove the containers of `kubectl debug`, because a new Pod must not have any. Admission fills
  // in the priority, and rejects a Pod that has another one than its class or the default has now.
  Pod: (pod) =>
    updateAt(pod, ['spec'], (spec) =>
      omit(spec, ['ephemeralContainers', 'priority', 'preemptionPolicy']),
    ),
  // Remove a service account's token, because the account will have a new uid. The controller then
  // issues a new token.
  Secret: (secret) => {
    if (!isAccountToken(secret)) return secret
    const uid = 'kubernetes.io/service-account.uid'
    const { data: _, ...rest } = secret
    return withoutAnnotations(rest, [uid])
  },
}

// This module turns a stored Kubernetes object into a manifest for `kubectl apply`. It removes the
// fields that the API server and the controllers write, which would be rejected or would tie the
// new object to objects that no longer exist.
import { ownValue } from '../../platform/own-value.js'
import type { Json } from './json.js'

type JsonObject = { readonly [name: string]: Json }

export const isJsonObject = (value: Json | undefined): value is JsonObject =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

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

/** Returns `object` without the fields that must not be applied. */
export function toManifest(object: JsonObject): JsonObject {
  const manifest = updateAt(
    omit(withoutUnknownFields(object), ['status']),
    ['metadata'],
    (metadata) => omit(metadata, serverFields),
  )
  return (ownValue(cleanersByKind, String(object.kind)) ?? ((unchanged) => unchanged))(manifest)
}

/**
 * Removes every `unknownFields` property, at any depth. That property holds protobuf fields that
 * are known only by number, and those cannot be applied.
 */
function withoutUnknownFields(object: JsonObject): JsonObject {
  const clean = (value: Json): Json =>
    Array.isArray(value)
      ? value.map(clean)
      : isJsonObject(value)
        ? withoutUnknownFields(value)
        : value
  const entries = Object.entries(object).filter(([name]) => name !== 'unknownFields')
  return Object.fromEntries(entries.map(([name, value]) => [name, clean(value)]))
}

/** The additional cleanup that some kinds of object need. */
const cleanersByKind: Readonly<Record<string, (object: JsonObject) => JsonObject>> = {
  // Remove the generated selector and labels, because they refer to the uid of the old Job.
  Job: (job) => {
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
  // Remove a service account's token, because the account will have a new uid. The controller then
  // issues a new token.
  Secret: (secret) => {
    if (secret.type !== 'kubernetes.io/service-account-token') return secret
    const uid = 'kubernetes.io/service-account.uid'
    const { data: _, ...rest } = secret
    return updateAt(rest, ['metadata', 'annotations'], (fields) => omit(fields, [uid]))
  },
}

const omit = (object: JsonObject, names: readonly string[]): JsonObject =>
  Object.fromEntries(Object.entries(object).filter(([name]) => !names.includes(name)))

function objectAt(object: JsonObject, ...path: string[]): JsonObject | undefined {
  let value: Json | undefined = object
  for (const name of path) value = isJsonObject(value) ? value[name] : undefined
  return isJsonObject(value) ? value : undefined
}

/**
 * Returns a copy with `update` applied to the object at `path`, or `object` itself if there is
 * none.
 */
function updateAt(
  object: JsonObject,
  path: string[],
  update: (target: JsonObject) => JsonObject,
): JsonObject {
  const [name, ...rest] = path
  if (name === undefined) return update(object)
  const child = object[name]
  return isJsonObject(child) ? { ...object, [name]: updateAt(child, rest, update) } : object
}

/**
 * The order in which kinds are applied: those that others depend on come first. Unlisted kinds,
 * such as custom resources, follow.
 */
const applyOrder = [
  'Namespace',
  'CustomResourceDefinition',
  'PriorityClass',
  'RuntimeClass',
  'StorageClass',
  'VolumeAttributesClass',
  'IngressClass',
  'DeviceClass',
  'CSIDriver',
  'ResourceQuota',
  'LimitRange',
  'PodSecurityPolicy',
  'NetworkPolicy',
  'ServiceAccount',
  'Secret',
  'ConfigMap',
  'PersistentVolume',
  'PersistentVolumeClaim',
  'ClusterRole',
  'ClusterRoleBinding',
  'Role',
  'RoleBinding',
  'Service',
  'Endpoints',
  'EndpointSlice',
  'ResourceClaimTemplate',
  'ResourceClaim',
  'PodTemplate',
  'Pod',
  'ReplicationController',
  'ReplicaSet',
  'Deployment',

  'DaemonSet',
  'StatefulSet',
  'HorizontalPodAutoscaler',
  'PodDisruptionBudget',
  'Job',
  'CronJob',
  'Ingress',
  'APIService',
]

/** Returns the sort rank of a kind. Objects with a lower rank are applied first. */
export function getApplyRank(kind: string): number {
  const index = applyOrder.indexOf(kind)
  // Webhooks come last, because they may reject later objects until their service is running.
  if (/WebhookConfiguration$/.test(kind)) return applyOrder.length + 1
  return index < 0 ? applyOrder.length : index
}

/**
 * Returns the uid of the controller that owns the object and would recreate it, if there is one.
 */
export function controllerUid({ metadata }: JsonObject): string | undefined {
  const owners = isJsonObject(metadata) ? metadata.ownerReferences : undefined
  const owner = Array.isArray(owners)
    ? owners.find((reference) => isJsonObject(reference) && reference.controller === true)
    : undefined
  return isJsonObject(owner) ? String(owner.uid) : undefined
}

/**
 * Returns whether Kubernetes (a controller or the kubelet) creates this object by itself, so that
 * it needs no manifest.
 */
export function isAutoGenerated(object: JsonObject): boolean {
  const { kind } = object
  const { name, annotations = {}, ...otherMetadata } = objectAt(object, 'metadata') ?? {}
  const hasAnnotation = (annotation: string): boolean =>
    isJsonObject(annotations) && annotation in annotations
  // Every namespace gets a default service account. It counts as auto-generated unless a user has
  // customized it.
  const isUncustomized =
    !('labels' in otherMetadata) &&
    !hasAnnotation('kubectl.kubernetes.io/last-applied-configuration')
  const hasNoSecrets = !('imagePullSecrets' in object) && !('secrets' in object)
  return (
    kind === 'Event' ||
    (kind === 'ConfigMap' && name === 'kube-root-ca.crt') ||
    (kind === 'ServiceAccount' && name === 'default' && isUncustomized && hasNoSecrets) ||
    (kind === 'Endpoints' && hasAnnotation('endpoints.kubernetes.io/last-change-trigger-time')) ||
    hasAnnotation('kubernetes.io/config.mirror')
  )
}

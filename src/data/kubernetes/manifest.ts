// manifest.ts: a stored object as `kubectl apply` takes it: without what the API server and the
// controllers write, which would be refused, or would tie the new object to things that are gone.
import type { Json } from './json.js'

type JsonObject = { readonly [name: string]: Json }

export const isJsonObject = (value: Json | undefined): value is JsonObject =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

/** The server gives them anew. The uid in ownerReferences would have the object collected. */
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

export function toManifest(object: JsonObject): JsonObject {
  const manifest = updateAt(
    omit(withoutUnknownFields(object), ['status']),
    ['metadata'],
    (metadata) => omit(metadata, serverFields),
  )
  return (cleanersByKind[String(object.kind)] ?? ((one) => one))(manifest)
}

/** Fields that only their number is known of cannot be applied. */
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

const cleanersByKind: Readonly<Record<string, (object: JsonObject) => JsonObject>> = {
  // Its pods are found by the uid of the old one.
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
  // The claim of that name may bind it again.
  PersistentVolume: (volume) =>
    updateAt(volume, ['spec', 'claimRef'], (claim) => omit(claim, ['uid', 'resourceVersion'])),
  // A token is of one account, which has another uid now; the controller writes a new one.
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

/** The same object where there is nothing at the path. */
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

/** Kinds that others need come first; what the list lacks, such as custom resources, last. */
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

/** Below others: to be applied before them. */
export function applyRank(kind: string): number {
  const index = applyOrder.indexOf(kind)
  // Webhooks may refuse what comes behind them, until their service runs.
  if (/WebhookConfiguration$/.test(kind)) return applyOrder.length + 1
  return index < 0 ? applyOrder.length : index
}

/** Of the controller that made the object, and makes it anew. */
export function controllerUid({ metadata }: JsonObject): string | undefined {
  const owners = isJsonObject(metadata) ? metadata.ownerReferences : undefined
  const owner = Array.isArray(owners)
    ? owners.find((reference) => isJsonObject(reference) && reference.controller === true)
    : undefined
  return isJsonObject(owner) ? String(owner.uid) : undefined
}

/** Whatever is applied, a controller or a kubelet writes its own. */
export function isAutoGenerated(object: JsonObject): boolean {
  const { kind } = object
  const { name, annotations = {}, ...otherMetadata } = objectAt(object, 'metadata') ?? {}
  const hasAnnotation = (annotation: string): boolean =>
    isJsonObject(annotations) && annotation in annotations
  // Each namespace gets one; what somebody added to it is kept.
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

// manifest.ts: a stored object as `kubectl apply` takes it: without what the API server and the
// controllers write, which would be refused, or would tie the new object to things that are gone.
import type { Json } from './json.js'

type Members = { readonly [name: string]: Json }

export const isMembers = (value: Json | undefined): value is Members =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

/** The server gives them anew. The uid in ownerReferences would have the object collected. */
const ofServer = [
  ...['uid', 'resourceVersion', 'generation', 'creationTimestamp', 'selfLink', 'managedFields'],
  ...['deletionTimestamp', 'deletionGracePeriodSeconds', 'ownerReferences'],
]

const jobLabels = ['controller-uid', 'job-name'].flatMap((name) => [
  name,
  `batch.kubernetes.io/${name}`,
])

export function manifestOf(object: Members): Members {
  const manifest = changed(without(known(object), ['status']), ['metadata'], (metadata) =>
    without(metadata, ofServer),
  )
  return (byKind[String(object.kind)] ?? ((one) => one))(manifest)
}

/** Fields that only their number is known of cannot be applied. */
function known(object: Members): Members {
  const inner = (value: Json): Json =>
    Array.isArray(value) ? value.map(inner) : isMembers(value) ? known(value) : value
  const entries = Object.entries(object).filter(([name]) => name !== 'unknownFields')
  return Object.fromEntries(entries.map(([name, value]) => [name, inner(value)]))
}

const byKind: Readonly<Record<string, (object: Members) => Members>> = {
  // Its pods are found by the uid of the old one.
  Job: (job) => {
    const selector = at(job, 'spec', 'selector', 'matchLabels')
    if (selector === undefined || !jobLabels.some((name) => name in selector)) return job
    const own = changed(job, ['spec'], (spec) => without(spec, ['selector']))
    const labels = ['metadata', 'labels']
    const bare = (path: string[]) => (from: Members) =>
      changed(from, path, (all) => without(all, jobLabels))
    return bare(['spec', 'template', ...labels])(bare(labels)(own))
  },
  // The claim of that name may bind it again.
  PersistentVolume: (volume) =>
    changed(volume, ['spec', 'claimRef'], (claim) => without(claim, ['uid', 'resourceVersion'])),
  // A token is of one account, which has another uid now; the controller writes a new one.
  Secret: (secret) => {
    if (secret.type !== 'kubernetes.io/service-account-token') return secret
    const uid = 'kubernetes.io/service-account.uid'
    const { data: _, ...rest } = secret
    return changed(rest, ['metadata', 'annotations'], (all) => without(all, [uid]))
  },
}

const without = (from: Members, names: readonly string[]): Members =>
  Object.fromEntries(Object.entries(from).filter(([name]) => !names.includes(name)))

function at(from: Members, ...path: string[]): Members | undefined {
  let found: Json | undefined = from
  for (const name of path) found = isMembers(found) ? found[name] : undefined
  return isMembers(found) ? found : undefined
}

/** The same object where there is nothing at the path. */
function changed(from: Members, path: string[], change: (found: Members) => Members): Members {
  const [name, ...rest] = path
  if (name === undefined) return change(from)
  const inner = from[name]
  return isMembers(inner) ? { ...from, [name]: changed(inner, rest, change) } : from
}

/** Kinds that others need come first; what the list lacks, such as custom resources, last. */
const order = [
  ...['Namespace', 'CustomResourceDefinition', 'PriorityClass', 'RuntimeClass', 'StorageClass'],
  ...['VolumeAttributesClass', 'IngressClass', 'DeviceClass', 'CSIDriver', 'ResourceQuota'],
  ...['LimitRange', 'PodSecurityPolicy', 'NetworkPolicy', 'ServiceAccount', 'Secret', 'ConfigMap'],
  ...['PersistentVolume', 'PersistentVolumeClaim', 'ClusterRole', 'ClusterRoleBinding', 'Role'],
  ...['RoleBinding', 'Service', 'Endpoints', 'EndpointSlice', 'ResourceClaimTemplate'],
  ...['ResourceClaim', 'PodTemplate', 'Pod', 'ReplicationController', 'ReplicaSet', 'Deployment'],
  ...[
    'DaemonSet',
    'StatefulSet',
    'HorizontalPodAutoscaler',
    'PodDisruptionBudget',
    'Job',
    'CronJob',
  ],
  ...['Ingress', 'APIService'],
]

/** Below others: to be applied before them. */
export function placeOf(kind: string): number {
  const found = order.indexOf(kind)
  // Webhooks may refuse what comes behind them, until their service runs.
  if (/WebhookConfiguration$/.test(kind)) return order.length + 1
  return found < 0 ? order.length : found
}

/** Of the controller that made the object, and makes it anew. */
export function controllerOf({ metadata }: Members): string | undefined {
  const owners = isMembers(metadata) ? metadata.ownerReferences : undefined
  const owner = Array.isArray(owners)
    ? owners.find((one) => isMembers(one) && one.controller === true)
    : undefined
  return isMembers(owner) ? String(owner.uid) : undefined
}

/** Whatever is applied, a controller or a kubelet writes its own. */
export function isMade(object: Members): boolean {
  const { kind } = object
  const { name, annotations = {}, ...more } = at(object, 'metadata') ?? {}
  const has = (annotation: string): boolean => isMembers(annotations) && annotation in annotations
  // Each namespace gets one; what somebody added to it is kept.
  const isPlain = !('labels' in more) && !has('kubectl.kubernetes.io/last-applied-configuration')
  const isEmpty = !('imagePullSecrets' in object) && !('secrets' in object)
  return (
    kind === 'Event' ||
    (kind === 'ConfigMap' && name === 'kube-root-ca.crt') ||
    (kind === 'ServiceAccount' && name === 'default' && isPlain && isEmpty) ||
    (kind === 'Endpoints' && has('endpoints.kubernetes.io/last-change-trigger-time')) ||
    has('kubernetes.io/config.mirror')
  )
}

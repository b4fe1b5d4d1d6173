// This module identifies the kind of a Kubernetes object and orders kinds for `kubectl apply`. A
// kind is always named with its API group, because a custom resource may be called Event or Job.
import { type JsonObject, stringAt } from './json.js'

/** Returns the kind and group, as in `Job.batch`, or `Secret` for the core group. */
export function groupKindOf(object: JsonObject): string {
  const apiVersion = stringAt(object, 'apiVersion') ?? ''
  const slash = apiVersion.indexOf('/')
  return slash < 0 ? String(object.kind) : `${object.kind}.${apiVersion.slice(0, slash)}`
}

/** Returns whether a `groupKindOf` is outside the API groups of the Kubernetes project. */
export const isThirdPartyKind = (groupKind: string): boolean =>
  groupKind.split('.').length > 2 && !groupKind.endsWith('.k8s.io')

/**
 * The order in which kinds are applied: those that others depend on come first. Unlisted kinds,
 * such as custom resources, follow.
 */
const applyOrder = [
  'Namespace',
  'CustomResourceDefinition.apiextensions.k8s.io',
  'PriorityClass.scheduling.k8s.io',
  'RuntimeClass.node.k8s.io',
  'StorageClass.storage.k8s.io',
  'VolumeAttributesClass.storage.k8s.io',
  'IngressClass.networking.k8s.io',
  'DeviceClass.resource.k8s.io',
  'CSIDriver.storage.k8s.io',
  'LimitRange',
  'PodSecurityPolicy.policy',
  'NetworkPolicy.networking.k8s.io',
  'ServiceAccount',
  'Secret',
  'ConfigMap',
  'PersistentVolume',
  'PersistentVolumeClaim',
  'ClusterRole.rbac.authorization.k8s.io',
  'ClusterRoleBinding.rbac.authorization.k8s.io',
  'Role.rbac.authorization.k8s.io',
  'RoleBinding.rbac.authorization.k8s.io',
  'Service',
  'Endpoints',
  'EndpointSlice.discovery.k8s.io',
  'ResourceClaimTemplate.resource.k8s.io',
  'ResourceClaim.resource.k8s.io',
  'PodTemplate',
  'Pod',
  'ReplicationController',
  'ReplicaSet.apps',
  'Deployment.apps',
  'DaemonSet.apps',
  'StatefulSet.apps',
  'HorizontalPodAutoscaler.autoscaling',
  'PodDisruptionBudget.policy',
  'Job.batch',
  'CronJob.batch',
  'Ingress.networking.k8s.io',
  'APIService.apiregistration.k8s.io',
]

/** Returns the sort rank of a `groupKindOf`. Objects with a lower rank are applied first. */
export function getApplyRank(groupKind: string): number {
  // A quota rejects new objects until its usage has been computed, and may be lower than the usage.
  if (groupKind === 'ResourceQuota') return applyOrder.length + 1
  // Webhooks come last, because they may reject later objects until their service is running.
  if (groupKind.endsWith('WebhookConfiguration.admissionregistration.k8s.io')) {
    return applyOrder.length + 2
  }
  const index = applyOrder.indexOf(groupKind)
  return index < 0 ? applyOrder.length : index
}

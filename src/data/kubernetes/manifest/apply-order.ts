// This module orders kinds for `kubectl apply`. What others depend on comes first. What can reject
// or change new objects comes after them, because the cluster may have had objects that are older
// than such a rule and do not satisfy it.

/** Stands for all kinds that are not listed, such as custom resources. */
const otherKinds = '*'

/** Stands for the custom resources of `policyGroups`. */
const policyKinds = '*.policy'

/** The API groups of well-known admission controllers, with their subgroups. */
const policyGroups = ['kyverno.io', 'gatekeeper.sh', 'kubewarden.io']

/** The kinds of these groups are not policies, but results or the definitions of other kinds. */
const nonPolicyGroups = ['reports.kyverno.io', 'templates.gatekeeper.sh']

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
  // A LimitRange checks only Pods and claims. The Pods of the workloads need its defaults.
  'LimitRange',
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
  otherKinds,
  // A quota rejects new objects until its usage has been computed, and may be lower than the usage.
  'ResourceQuota',
  policyKinds,
  'MutatingAdmissionPolicy.admissionregistration.k8s.io',
  'ValidatingAdmissionPolicy.admissionregistration.k8s.io',
  'MutatingAdmissionPolicyBinding.admissionregistration.k8s.io',
  'ValidatingAdmissionPolicyBinding.admissionregistration.k8s.io',
  // Webhooks come last, because they may reject every object until their service is running.
  'MutatingWebhookConfiguration.admissionregistration.k8s.io',
  'ValidatingWebhookConfiguration.admissionregistration.k8s.io',
]

/** Returns the sort rank of a `groupKindOf`. Objects with a lower rank are applied first. */
export function getApplyRank(groupKind: string): number {
  const isIn = (groups: readonly string[]): boolean =>
    groups.some((group) => groupKind.endsWith(`.${group}`))
  if (applyOrder.includes(groupKind)) return applyOrder.indexOf(groupKind)
  return applyOrder.indexOf(isIn(policyGroups) && !isIn(nonPolicyGroups) ? policyKinds : otherKinds)
}

/** The rank of what restricts Pods: after the exported Pods, and before the workloads. */
export const podRestrictionRank = getApplyRank('LimitRange')

// This module finds Kubernetes objects that are stored in an API version that a later Kubernetes
// removes. After that upgrade, Kubernetes can neither read them nor list other objects of their
// kind. Writing an object again stores it in the current version. Malformed objects have the
// same effect today, and are reported too.

import { KeySample } from '../../../data/keyspace/key-sample.js'
import type { Source } from '../../../data/keyspace/sources/source.js'
import { DamagedFrameError, UnknownAlgorithmError } from '../../../data/kubernetes/compression.js'
import { isInvalidData } from '../../../platform/operating-error.js'
import { formatCount } from '../../../platform/plural.js'
import { prefixRange } from '../../../protocol/etcd/key-range.js'
import type { CommandContext } from '../../command.js'
import { displayText } from '../../output/text/display-text.js'
import { type FileFinding, okFileFinding, unmeasuredFileFinding } from './finding.js'

/**
 * The removed types, by the first Kubernetes version that lacks them, according to its deprecated
 * API migration guide.
 */
const removedTypes: Readonly<Record<string, readonly string[]>> = {
  '1.16': [
    'extensions/v1beta1 DaemonSet',
    'extensions/v1beta1 Deployment',
    'extensions/v1beta1 NetworkPolicy',
    'extensions/v1beta1 PodSecurityPolicy',
    'extensions/v1beta1 ReplicaSet',
    'apps/v1beta1 Deployment',
    'apps/v1beta1 StatefulSet',
    'apps/v1beta2 DaemonSet',
    'apps/v1beta2 Deployment',
    'apps/v1beta2 ReplicaSet',
    'apps/v1beta2 StatefulSet',
  ],
  '1.22': [
    'admissionregistration.k8s.io/v1beta1 MutatingWebhookConfiguration',
    'admissionregistration.k8s.io/v1beta1 ValidatingWebhookConfiguration',
    'apiextensions.k8s.io/v1beta1 CustomResourceDefinition',
    'apiregistration.k8s.io/v1beta1 APIService',
    'certificates.k8s.io/v1beta1 CertificateSigningRequest',
    'coordination.k8s.io/v1beta1 Lease',
    'extensions/v1beta1 Ingress',
    'networking.k8s.io/v1beta1 Ingress',
    'networking.k8s.io/v1beta1 IngressClass',
    'rbac.authorization.k8s.io/v1beta1 ClusterRole',
    'rbac.authorization.k8s.io/v1beta1 ClusterRoleBinding',
    'rbac.authorization.k8s.io/v1beta1 Role',
    'rbac.authorization.k8s.io/v1beta1 RoleBinding',
    'scheduling.k8s.io/v1beta1 PriorityClass',
    'storage.k8s.io/v1beta1 CSIDriver',
    'storage.k8s.io/v1beta1 CSINode',
    'storage.k8s.io/v1beta1 StorageClass',
    'storage.k8s.io/v1beta1 VolumeAttachment',
  ],
  '1.25': [
    'batch/v1beta1 CronJob',
    'discovery.k8s.io/v1beta1 EndpointSlice',
    'events.k8s.io/v1beta1 Event',
    'autoscaling/v2beta1 HorizontalPodAutoscaler',
    'policy/v1beta1 PodDisruptionBudget',
    'policy/v1beta1 PodSecurityPolicy',
    'node.k8s.io/v1beta1 RuntimeClass',
  ],
  '1.26': [
    'autoscaling/v2beta2 HorizontalPodAutoscaler',
    'flowcontrol.apiserver.k8s.io/v1beta1 FlowSchema',
    'flowcontrol.apiserver.k8s.io/v1beta1 PriorityLevelConfiguration',
  ],
  '1.27': ['storage.k8s.io/v1beta1 CSIStorageCapacity'],
  '1.29': [
    'flowcontrol.apiserver.k8s.io/v1beta2 FlowSchema',
    'flowcontrol.apiserver.k8s.io/v1beta2 PriorityLevelConfiguration',
  ],
  '1.32': [
    'flowcontrol.apiserver.k8s.io/v1beta3 FlowSchema',
    'flowcontrol.apiserver.k8s.io/v1beta3 PriorityLevelConfiguration',
  ],
}

const removalVersions = new Map(
  Object.entries(removedTypes).flatMap(([version, types]) =>
    types.map((type) => [type, version] as const),
  ),
)

/**
 * Checks the API versions of the objects under /registry/. Returns no findings if there are no
 * Kubernetes objects.
 */
export async function checkStoredTypes(
  ctx: CommandContext,
  source: Source,
): Promise<FileFinding[]> {
  const { kubernetesTypeOf } = await import('../../output/text/decode.js')
  const counts = new Map<string, number>()
  const malformed = { count: 0, firstKeys: [] as string[] }
  const unknownAlgorithm = new KeySample()
  for await (const kvs of source.keyValues(prefixRange(registryPrefix), { detail: 'values' })) {
    ctx.signal.throwIfAborted()
    for (const { key, value } of kvs) {
      try {
        const type = kubernetesTypeOf(value)
        if (type !== undefined) counts.set(type, (counts.get(type) ?? 0) + 1)
      } catch (error) {
        if (!isInvalidData(error)) throw error
        const cause = error instanceof DamagedFrameError ? ` (${error.message})` : ''
        // Such an object is intact, so it must not get the advice to delete it.
        if (error instanceof UnknownAlgorithmError) unknownAlgorithm.add(key)
        else if (++malformed.count <= namedKeysMax)
          malformed.firstKeys.push(displayText(key) + cause)
      }
    }
  }
  return [
    ...(malformed.count > 0 ? [malformedFinding(malformed)] : []),
    ...(unknownAlgorithm.count > 0 ? [unknownAlgorithmFinding(unknownAlgorithm)] : []),
    ...assessTypes(counts),
  ]
}

function unknownAlgorithmFinding(keys: KeySample): FileFinding {
  const objects = formatCount(keys.count, 'object')
  const reason = 'whose compression algorithm this version of tsctl does not know'
  const seen = `cannot check ${objects} ${reason}: ${keys.format(displayText)}`
  return unmeasuredFileFinding('kubernetes', seen)
}

/** More keys would make the finding unreadable, and usually have the same cause. */
const namedKeysMax = 10

function malformedFinding({
  count,
  firstKeys,
}: {
  count: number
  firstKeys: string[]
}): FileFinding {
  const keys = firstKeys.join(', ')
  const more = count > firstKeys.length ? ` and ${count - firstKeys.length} more` : ''
  return {
    step: 'kubernetes',
    result: 'failure',
    problem: 'malformedObject',
    seen: `malformed objects prevent Kubernetes from listing their kind: ${keys}${more}`,
    remedy:
      'in the cluster, restore an earlier value of each key with `rollback`, or delete the key',
  }
}

/** `counts` has the number of objects of each type. */
function assessTypes(counts: Map<string, number>): FileFinding[] {
  if (counts.size === 0) return []
  const encryptedCount = counts.get('encrypted') ?? 0
  counts.delete('encrypted')
  const outdatedTypes = [...counts].flatMap(([type, count]) => {
    const version = removalVersions.get(type)
    return version === undefined ? [] : [{ type, count, version }]
  })
  const gap = `cannot check the API version of ${formatCount(encryptedCount, 'encrypted object')}`
  const encryptedFindings = encryptedCount === 0 ? [] : [unmeasuredFileFinding('kubernetes', gap)]
  if (outdatedTypes.length === 0) {
    return [
      okFileFinding(
        'kubernetes',
        `${formatCount(counts.size, 'type')}, none in a removed API version`,
      ),
      ...encryptedFindings,
    ]
  }
  const warnings = outdatedTypes.map(
    ({ type, count, version }): FileFinding => ({
      step: 'kubernetes',
      result: 'warning',
      problem: 'oldStoredVersion',
      seen:
        `${formatCount(count, 'object')} stored as ${type}, ` +
        `which Kubernetes ${version} and later cannot read`,
      remedy: `before you upgrade to ${version}, rewrite them: ${formatRewriteCommand(type)}`,
    }),
  )
  return [...encryptedFindings, ...warnings]
}

const registryPrefix = Buffer.from('/registry/')

/**
 * Returns the kubectl command that rewrites all objects of a type. For example, the type
 * `policy/v1beta1 PodDisruptionBudget` becomes the kubectl resource `poddisruptionbudget.policy`.
 */
function formatRewriteCommand(type: string): string {
  const [apiVersion = '', kind = ''] = type.split(' ')
  const group = apiVersion.replace(/\/.*/, '')
  return `kubectl get ${kind.toLowerCase()}.${group} -A -o json | kubectl replace -f -`
}

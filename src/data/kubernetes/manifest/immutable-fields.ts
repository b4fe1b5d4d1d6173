// This module lists the fields of built-in kinds that the API server does not let an update change.
import { isDeepStrictEqual } from 'node:util'
import { ownValue } from '../../../platform/own-value.js'
import { type JsonObject, objectAt, objectsAt, omit, updateItemsAt, valueAt } from '../json.js'
import { definitionKind, groupKindOf } from '../kinds.js'

export interface ObjectVersions {
  /** The version to which the object is to be returned. */
  readonly earlier: JsonObject
  readonly present: JsonObject
}

/** Returns the fields that prevent an update from the present version to the earlier one. */
export function findImmutableChanges(versions: ObjectVersions): string[] {
  const rules = ownValue(rulesByKind, groupKindOf(versions.earlier)) ?? []
  return rules.flatMap((rule) => rule(versions))
}

type Rule = (versions: ObjectVersions) => string[]

const read = (object: JsonObject, path: string) => valueAt(object, path.split('.'))

const fixed =
  (...paths: string[]): Rule =>
  ({ earlier, present }) =>
    paths.filter((path) => !isDeepStrictEqual(read(earlier, path), read(present, path)))

/** An update may set these fields while they are empty. */
const fixedOnceSet =
  (...paths: string[]): Rule =>
  (versions) =>
    fixed(...paths.filter((path) => read(versions.present, path)))(versions)

/** An update may set or clear these fields together with the type of a Service. */
const fixedWhileSet =
  (...paths: string[]): Rule =>
  (versions) =>
    fixedOnceSet(...paths.filter((path) => read(versions.earlier, path)))(versions)

const fixedSpecExcept =
  (...mutable: string[]): Rule =>
  (versions) => {
    const fields = { ...objectAt(versions.earlier, 'spec'), ...objectAt(versions.present, 'spec') }
    return fixed(...Object.keys(omit(fields, mutable)).map((name) => `spec.${name}`))(versions)
  }

const immutableData: Rule = (versions) =>
  versions.present.immutable === true ? fixed('immutable', 'data', 'binaryData')(versions) : []

const podSpec: Rule = ({ earlier, present }) => {
  const withoutImages = (pod: JsonObject): JsonObject =>
    ['containers', 'initContainers'].reduce(
      (result, list) => updateItemsAt(result, ['spec', list], (item) => omit(item, ['image'])),
      pod,
    )
  return fixedSpecExcept()({ earlier: withoutImages(earlier), present: withoutImages(present) })
}

/** A definition must keep every version in which objects may be stored. */
const storageVersion: Rule = ({ earlier, present }) => {
  const names = objectsAt(earlier, 'spec', 'versions').map(({ name }) => name)
  const stored = objectsAt(present, 'spec', 'versions').filter(({ storage }) => storage === true)
  return stored.every(({ name }) => names.includes(name)) ? [] : ['spec.versions']
}

const rulesByKind: Readonly<Record<string, readonly Rule[]>> = {
  ConfigMap: [immutableData],
  Secret: [immutableData, fixed('type')],
  Service: [fixedWhileSet('spec.clusterIP', 'spec.healthCheckNodePort', 'spec.loadBalancerClass')],
  Pod: [podSpec],
  ResourceQuota: [fixed('spec.scopes')],
  PersistentVolumeClaim: [
    // `resources` counts as fixed, because a claim can grow but not shrink.
    fixedSpecExcept('volumeName', 'storageClassName', 'volumeAttributesClassName'),
    fixedOnceSet('spec.volumeName', 'spec.storageClassName'),
  ],
  PersistentVolume: [
    fixedSpecExcept(
      ...['accessModes', 'capacity', 'claimRef', 'mountOptions', 'persistentVolumeReclaimPolicy'],
      ...['storageClassName', 'volumeAttributesClassName'],
    ),
  ],
  [definitionKind]: [fixed('spec.scope', 'spec.names.kind'), storageVersion],
  'Deployment.apps': [fixed('spec.selector')],
  'ReplicaSet.apps': [fixed('spec.selector')],
  'DaemonSet.apps': [fixed('spec.selector')],
  'StatefulSet.apps': [
    fixed('spec.selector', 'spec.serviceName'),
    fixed('spec.volumeClaimTemplates', 'spec.podManagementPolicy'),
  ],
  'ControllerRevision.apps': [fixed('data')],
  'Job.batch': [
    fixed('spec.selector', 'spec.template', 'spec.completions', 'spec.completionMode'),
    fixed('spec.podFailurePolicy', 'spec.successPolicy', 'spec.backoffLimitPerIndex'),
  ],
  'RoleBinding.rbac.authorization.k8s.io': [fixed('roleRef')],
  'ClusterRoleBinding.rbac.authorization.k8s.io': [fixed('roleRef')],
  'EndpointSlice.discovery.k8s.io': [fixed('addressType')],
  'IngressClass.networking.k8s.io': [fixed('spec.controller')],
  'PriorityClass.scheduling.k8s.io': [fixed('value', 'preemptionPolicy')],
  'RuntimeClass.node.k8s.io': [fixed('handler')],
  'StorageClass.storage.k8s.io': [
    fixed('provisioner', 'parameters', 'reclaimPolicy', 'volumeBindingMode'),
  ],
  'VolumeAttributesClass.storage.k8s.io': [fixed('driverName', 'parameters')],
  'CSIDriver.storage.k8s.io': [fixed('spec.attachRequired', 'spec.volumeLifecycleModes')],
  'ResourceClaim.resource.k8s.io': [fixed('spec')],
  'ResourceClaimTemplate.resource.k8s.io': [fixed('spec')],
}

// This module decides which objects an export for `kubectl apply` leaves out. An object is left out
// only if Kubernetes or an operator creates it again, or if applying it would repeat work.
import { ownValue } from '../../../platform/own-value.js'
import { type JsonObject, objectAt, objectsAt, stringAt } from '../json.js'
import { definitionKind, groupKindOf } from '../kinds.js'
import { isCustomKind } from './built-in-kinds.js'
import { findScaledSet } from './dependents.js'
import { findAppliers, lastAppliedOf } from './field-ownership.js'
import { isAccountToken, losesCustomStatus } from './manifest.js'
import { ownersOf } from './owners.js'
import { restrictsPods } from './pod-security.js'
import { type BoundClaim, toBoundClaim } from './volumes.js'

export interface Controller {
  readonly groupKind: string
  readonly name: string
  readonly uid: string
}

/** What an export keeps of each object between reading and writing it. */
export interface ObjectSummary {
  readonly kind: string
  readonly groupKind: string
  readonly name: string
  /** The namespace, or an empty string for a cluster-scoped object. */
  readonly namespace: string
  readonly uid: string
  /** Its `ownerReferences`. */
  readonly owners: readonly JsonObject[]
  /** The object that controls this one, if any. */
  readonly controller: Controller | undefined
  /** Who creates the object again when its controller has returned, if anything does. */
  readonly creator: 'kubernetes' | 'operator' | undefined
  /** Whether the object has contents that its controller could not create again. */
  readonly holdsData: boolean
  /** Whether Kubernetes creates the object by itself, without an owner. */
  readonly isGenerated: boolean
  /** Whether it is a Job or Pod that has ended. Applied without its status, it would run again. */
  readonly isFinished: boolean
  /** Whether it is a paused Deployment, which creates no ReplicaSet. */
  readonly isPaused: boolean
  /** Whether it is a workload with Pods that still run an earlier template. */
  readonly hasOutdatedPods: boolean
  /** Whether its deletion has begun, and waits for a finalizer or a grace period. */
  readonly isTerminating: boolean
  readonly isAccountToken: boolean
  /** Whether it is a Namespace with a Pod Security level. */
  readonly restrictsPods: boolean
  /** The managers that have written it with server-side apply. */
  readonly appliers: readonly string[]
  /** Whether it has the annotation of client-side apply. */
  readonly hasLastApplied: boolean
  /** Whether it is a custom resource with a status subresource, which is not exported. */
  readonly losesStatus: boolean
  readonly boundClaim: BoundClaim | undefined
}

export function summarizeObject(object: JsonObject): ObjectSummary {
  const groupKind = groupKindOf(object)
  const owners = ownersOf(object)
  const reference = owners.find(({ controller }) => controller === true)
  const controller = reference && {
    groupKind: groupKindOf(reference),
    name: stringAt(reference, 'name') ?? '',
    uid: stringAt(reference, 'uid') ?? '',
  }
  const name = stringAt(object, 'metadata', 'name') ?? ''
  // The claim of an ephemeral volume ends with its Pod. A new Pod rejects one that it does not own.
  const isEphemeral =
    groupKind === 'PersistentVolumeClaim' &&
    controller?.groupKind === 'Pod' &&
    findScaledSet(name, owners) === undefined
  return {
    kind: String(object.kind),
    groupKind,
    name,
    namespace: stringAt(object, 'metadata', 'namespace') ?? '',
    uid: stringAt(object, 'metadata', 'uid') ?? '',
    owners,
    controller,
    creator: controller && findCreator(object, controller),
    holdsData: dataKinds.includes(groupKind) && !isEphemeral,
    isGenerated: isGenerated(object, groupKind),
    isFinished: isFinished(object, groupKind),
    isPaused: groupKind === 'Deployment.apps' && objectAt(object, 'spec')?.paused === true,
    hasOutdatedPods: hasOutdatedPods(object, groupKind),
    isTerminating: stringAt(object, 'metadata', 'deletionTimestamp') !== undefined,
    isAccountToken: isAccountToken(object),
    restrictsPods: groupKind === 'Namespace' && restrictsPods(object),
    appliers: findAppliers(object),
    hasLastApplied: lastAppliedOf(object) !== undefined,
    losesStatus: losesCustomStatus(object),
    boundClaim: groupKind === 'PersistentVolumeClaim' ? toBoundClaim(object) : undefined,
  }
}

const dataKinds = [
  ...['Secret', 'ConfigMap', 'PersistentVolumeClaim', 'PersistentVolume'],
  // Other objects cannot be applied before these exist.
  ...['Namespace', definitionKind],
]

/** The kinds that the controllers of Kubernetes create, by the kind of their owner. */
const createdKindsByOwner: Readonly<Record<string, readonly string[]>> = {
  'Deployment.apps': ['ReplicaSet.apps'],
  'ReplicaSet.apps': ['Pod'],
  ReplicationController: ['Pod'],
  'StatefulSet.apps': ['Pod', 'ControllerRevision.apps'],
  'DaemonSet.apps': ['Pod', 'ControllerRevision.apps'],
  'CronJob.batch': ['Job.batch'],
  'Job.batch': ['Pod'],
  Pod: ['PersistentVolumeClaim', 'ResourceClaim.resource.k8s.io'],
}

const sliceControllers = [
  'endpointslice-controller.k8s.io',
  'endpointslicemirroring-controller.k8s.io',
]

/** Drivers publish these kinds, and make a Node or a workload their owner. */
const driverKinds = ['ResourceSlice.resource.k8s.io', 'CSIStorageCapacity.storage.k8s.io']

function findCreator(object: JsonObject, owner: Controller): ObjectSummary['creator'] {
  const groupKind = groupKindOf(object)
  if (isCustomKind(groupKind) || isCustomKind(owner.groupKind) || driverKinds.includes(groupKind)) {
    return 'operator'
  }
  const manager = stringAt(object, 'metadata', 'labels', 'endpointslice.kubernetes.io/managed-by')
  const isCreated =
    groupKind === 'EndpointSlice.discovery.k8s.io'
      ? sliceControllers.includes(manager ?? '')
      : ownValue(createdKindsByOwner, owner.groupKind)?.includes(groupKind)
  return isCreated ? 'kubernetes' : undefined
}

function isGenerated(object: JsonObject, groupKind: string): boolean {
  const { name, labels } = objectAt(object, 'metadata') ?? {}
  const annotations = objectAt(object, 'metadata', 'annotations') ?? {}
  switch (groupKind) {
    case 'Event':
    case 'Event.events.k8s.io':
      return true
    case 'ConfigMap':
      return name === 'kube-root-ca.crt'
    case 'ServiceAccount': {
      // Every namespace gets a default service account, which a user may have customized.
      const settings = ['imagePullSecrets', 'secrets', 'automountServiceAccountToken']
      const hasSettings = settings.some((field) => field in object)
      const hasMetadata = labels !== undefined || Object.keys(annotations).length > 0
      return name === 'default' && !hasMetadata && !hasSettings
    }
    case 'Endpoints':
      return (
        'endpoints.kubernetes.io/last-change-trigger-time' in annotations ||
        stringAt(labels, 'endpoints.kubernetes.io/managed-by') === 'endpoint-controller'
      )
    case 'Pod':
      return 'kubernetes.io/config.mirror' in annotations
    default:
      return false
  }
}

/** The last two are set as soon as the outcome is certain, while the Job's Pods still terminate. */
const finalJobConditions = ['Complete', 'Failed', 'SuccessCriteriaMet', 'FailureTarget']

function isFinished(object: JsonObject, groupKind: string): boolean {
  if (groupKind === 'Pod') {
    return ['Succeeded', 'Failed'].includes(stringAt(object, 'status', 'phase') ?? '')
  }
  return (
    groupKind === 'Job.batch' &&
    objectsAt(object, 'status', 'conditions').some(
      ({ type, status }) => status === 'True' && finalJobConditions.includes(String(type)),
    )
  )
}

function hasOutdatedPods(object: JsonObject, groupKind: string): boolean {
  const count = (field: string): number => Number(objectAt(object, 'status')?.[field] ?? 0)
  switch (groupKind) {
    case 'Deployment.apps':
    case 'StatefulSet.apps':
      return count('updatedReplicas') < count('replicas')
    case 'DaemonSet.apps':
      return count('updatedNumberScheduled') < count('currentNumberScheduled')
    default:
      return false
  }
}

export interface Selection<Summary> {
  readonly exported: readonly Summary[]
  /** Objects that Kubernetes creates again, by itself or from their exported owners. */
  readonly recreated: readonly Summary[]
  /** Objects that an operator is expected to create again from their exported owners. */
  readonly operated: readonly Summary[]
  /** Finished Jobs and Pods. */
  readonly finished: readonly Summary[]
}

/**
 * Divides `candidates` into exported objects and those that are left out, keeping their order.
 * Objects for which `isRequested` returns true are always exported.
 */
export function selectObjects<Summary extends ObjectSummary>(
  candidates: readonly Summary[],
  isRequested: (candidate: Summary) => boolean,
): Selection<Summary> {
  const activeOwners = new Set(candidates.filter(({ isPaused }) => !isPaused).map(({ uid }) => uid))
  const groupOf = (candidate: Summary): keyof Selection<Summary> => {
    if (isRequested(candidate)) return 'exported'
    const { controller, holdsData, isGenerated, isFinished } = candidate
    const hasOwner = controller !== undefined && activeOwners.has(controller.uid)
    // If the prefix selects a single object, the user wants it even if Kubernetes recreates it.
    const generator = isGenerated && candidates.length > 1 ? 'kubernetes' : undefined
    const creator = generator ?? (hasOwner && !holdsData ? candidate.creator : undefined)
    // A finished Pod of a workload counts as recreated, so that it is not listed by name.
    if (isFinished && !(creator === 'kubernetes' && candidate.groupKind === 'Pod'))
      return 'finished'
    if (creator === undefined) return 'exported'
    return creator === 'kubernetes' ? 'recreated' : 'operated'
  }
  const selection: Record<keyof Selection<Summary>, Summary[]> = {
    exported: [],
    recreated: [],
    operated: [],
    finished: [],
  }
  for (const candidate of candidates) selection[groupOf(candidate)].push(candidate)
  return selection
}

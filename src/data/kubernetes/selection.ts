// This module decides which objects an export for `kubectl apply` leaves out. An object is left out
// only if Kubernetes creates it again with the same effect, or if applying it would repeat work.
import { type JsonObject, objectAt, objectsAt, stringAt } from './json.js'
import { groupKindOf } from './kinds.js'
import { findApplyDefect, isAccountToken, toManifest } from './manifest.js'
import { type BoundClaim, toBoundClaim } from './volumes.js'

/** What an export keeps of each object between reading and writing it. */
export interface ObjectSummary {
  readonly kind: string
  readonly groupKind: string
  readonly name: string
  /** The namespace, or an empty string for a cluster-scoped object. */
  readonly namespace: string
  readonly uid: string
  /** The uid of the object that controls this one, if any. */
  readonly controllerUid: string | undefined
  /** The kind and group of that controller, as `groupKindOf` returns them. */
  readonly controllerKind: string | undefined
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
  readonly applyDefect: ReturnType<typeof findApplyDefect>
  readonly boundClaim: BoundClaim | undefined
}

export function summarizeObject(object: JsonObject): ObjectSummary {
  const groupKind = groupKindOf(object)
  const controller = objectsAt(object, 'metadata', 'ownerReferences').find(
    (reference) => reference.controller === true,
  )
  // The claim of an ephemeral volume ends with its Pod. A new Pod rejects one that it does not own.
  const isEphemeral =
    groupKind === 'PersistentVolumeClaim' &&
    controller !== undefined &&
    groupKindOf(controller) === 'Pod'
  return {
    kind: String(object.kind),
    groupKind,
    name: stringAt(object, 'metadata', 'name') ?? '',
    namespace: stringAt(object, 'metadata', 'namespace') ?? '',
    uid: stringAt(object, 'metadata', 'uid') ?? '',
    controllerUid: stringAt(controller, 'uid'),
    controllerKind: controller && groupKindOf(controller),
    holdsData: dataKinds.includes(groupKind) && !isEphemeral,
    isGenerated: isGenerated(object, groupKind),
    isFinished: isFinished(object, groupKind),
    isPaused: groupKind === 'Deployment.apps' && objectAt(object, 'spec')?.paused === true,
    hasOutdatedPods: hasOutdatedPods(object, groupKind),
    isTerminating: stringAt(object, 'metadata', 'deletionTimestamp') !== undefined,
    isAccountToken: isAccountToken(object),
    applyDefect: findApplyDefect(toManifest(object)),
    boundClaim: groupKind === 'PersistentVolumeClaim' ? toBoundClaim(object) : undefined,
  }
}

const dataKinds = ['Secret', 'ConfigMap', 'PersistentVolumeClaim', 'PersistentVolume']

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
  /** Finished Jobs and Pods. */
  readonly finished: readonly Summary[]
}

/** Divides `candidates` into exported objects and those that are left out, keeping their order. */
export function selectObjects<Summary extends ObjectSummary>(
  candidates: readonly Summary[],
): Selection<Summary> {
  const activeOwners = new Set(candidates.filter(({ isPaused }) => !isPaused).map(({ uid }) => uid))
  const selection: Record<keyof Selection<Summary>, Summary[]> = {
    exported: [],
    recreated: [],
    finished: [],
  }
  for (const candidate of candidates) {
    const { controllerUid, holdsData, isGenerated, isFinished } = candidate
    const hasOwner = controllerUid !== undefined && activeOwners.has(controllerUid)
    // If the prefix selects a single object, the user wants it even if Kubernetes recreates it.
    const isRecreated = candidates.length > 1 && (isGenerated || (hasOwner && !holdsData))
    // A finished Pod that has a controller counts as recreated, so that it is not listed by name.
    const isListedAsFinished = isFinished && !(isRecreated && candidate.groupKind === 'Pod')
    const group = isListedAsFinished ? 'finished' : isRecreated ? 'recreated' : 'exported'
    selection[group].push(candidate)
  }
  return selection
}

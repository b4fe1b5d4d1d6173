// This module lets exported Pods pass the Pod Security level of their namespace. The level is
// checked only when a Pod is created, so a namespace may have had Pods that do not satisfy it.
import { type JsonObject, stringAt, updateAt } from '../json.js'

const levelLabel = 'pod-security.kubernetes.io/enforce'

/** Returns whether the labels of a Namespace restrict new Pods. */
export const restrictsPods = (namespace: JsonObject): boolean =>
  (stringAt(namespace, 'metadata', 'labels', levelLabel) ?? 'privileged') !== 'privileged'

/** Returns the manifest of a Namespace with the level that accepts every Pod. */
export const withoutPodRestriction = (namespace: JsonObject): JsonObject =>
  updateAt(namespace, ['metadata', 'labels'], (labels) => ({
    ...labels,
    [levelLabel]: 'privileged',
  }))

// This module lists the API versions of the kinds that are part of Kubernetes. The name of a group
// does not tell: the kinds of gateway.networking.k8s.io, for example, are custom resources.
import { definitionKind, groupKindOf } from '../kinds.js'
import { listKinds } from '../schema.js'

/** These kinds are stored as JSON, so the schema does not have them. */
const jsonKinds: readonly (readonly [groupKind: string, apiVersions: readonly string[]])[] = [
  [definitionKind, ['apiextensions.k8s.io/v1', 'apiextensions.k8s.io/v1beta1']],
  [
    'APIService.apiregistration.k8s.io',
    ['apiregistration.k8s.io/v1', 'apiregistration.k8s.io/v1beta1'],
  ],
]

let versionsByKind: Map<string, readonly string[]> | undefined

/** Returns the API versions of a `groupKindOf`, or none if it is a custom resource. */
export function builtInVersionsOf(groupKind: string): readonly string[] {
  if (versionsByKind === undefined) {
    versionsByKind = new Map(jsonKinds)
    for (const type of listKinds()) {
      const name = groupKindOf(type)
      versionsByKind.set(name, [...(versionsByKind.get(name) ?? []), type.apiVersion])
    }
  }
  return versionsByKind.get(groupKind) ?? []
}

export const isCustomKind = (groupKind: string): boolean =>
  builtInVersionsOf(groupKind).length === 0

// This module chooses the API version of a manifest. The API server may store an object in a
// version that it does not serve: it keeps writing the beta version for some releases after a kind
// has become stable, and an object stays in its old version until it is written again.

import { isInvalidData } from '../../../platform/operating-error.js'
import { type JsonObject, objectsAt, stringAt } from '../json.js'
import { groupKindOf, splitApiVersion } from '../kinds.js'
import { builtInVersionsOf } from './built-in-kinds.js'
import { convertManifest, isPrerelease } from './conversions.js'
import { toManifest } from './manifest.js'

/** What the source records about the versions that its cluster serves. */
export interface ServedVersions {
  /** The API versions that have an APIService, or undefined if the source has no APIServices. */
  readonly apiVersions: ReadonlySet<string> | undefined
  /** The CustomResourceDefinition of a custom resource, if the source has it. */
  readonly definition: JsonObject | undefined
}

export interface VersionedManifest {
  readonly manifest: JsonObject
  /** Why the cluster will not accept `manifest`, which then has the stored version. */
  readonly problem?: string
}

/** Returns the manifest of a stored object in a version that the cluster serves. */
export function toServedManifest(object: JsonObject, served: ServedVersions): VersionedManifest {
  const manifest = toManifest(object)
  const stored = String(object.apiVersion)
  if (served.definition !== undefined) return convertCustomResource(manifest, served.definition)
  const versions = builtInVersionsOf(groupKindOf(object))
  if (versions.length === 0 || !isPrerelease(stored)) return { manifest }
  let reason: string | undefined
  for (const apiVersion of rankVersions(object, served.apiVersions)) {
    try {
      return { manifest: convertManifest(manifest, apiVersion) }
    } catch (error) {
      if (!isInvalidData(error)) throw error
      reason ??= error.message
    }
  }
  const problem = `it is stored as ${stored} and cannot be converted`
  return {
    manifest,
    problem: `${problem}: ${reason ?? 'the cluster no longer serves this kind in any API version'}`,
  }
}

/** Returns the API versions that the manifest of a built-in kind may have. */
export function possibleVersionsOf(groupKind: string): readonly string[] {
  // The kinds of the group `extensions` have moved to other groups.
  const successor = groupKind === 'Ingress.extensions' ? 'Ingress.networking.k8s.io' : undefined
  return [...builtInVersionsOf(groupKind), ...(successor ? builtInVersionsOf(successor) : [])]
}

/**
 * Returns the versions to try, best first. An APIService stands for all kinds of a group version,
 * so it does not show that one kind is served. A version that a client has used does show that,
 * and the stored version precedes the rest, which may belong to a later release.
 */
function rankVersions(object: JsonObject, served: ReadonlySet<string> | undefined): string[] {
  const stored = String(object.apiVersion)
  const versions = possibleVersionsOf(groupKindOf(object))
    .filter((apiVersion) => maturityOf(apiVersion) >= maturityOf(stored))
    .sort((a, b) => maturityOf(b) - maturityOf(a))
  const used = objectsAt(object, 'metadata', 'managedFields').map(({ apiVersion }) => apiVersion)
  const ranked = [
    ...versions.filter((apiVersion) => used.includes(apiVersion)),
    stored,
    ...versions,
  ]
  if (served !== undefined) return ranked.filter((apiVersion) => served.has(apiVersion))
  const stable = versions.filter((apiVersion) => !isPrerelease(apiVersion))
  return stable.length > 0 ? stable : ranked
}

/** Orders versions as Kubernetes does: v1alpha1, v1alpha2, v1beta1, v2beta1, v1, v2. */
function maturityOf(apiVersion: string): number {
  const [, major = 0, stage = 'stable', minor = 0] =
    /v(\d+)(?:(alpha|beta)(\d+))?$/.exec(apiVersion) ?? []
  return ['alpha', 'beta', 'stable'].indexOf(stage) * 10_000 + Number(major) * 100 + Number(minor)
}

/** Without a conversion webhook, the versions of a custom resource differ only in their name. */
function convertCustomResource(manifest: JsonObject, definition: JsonObject): VersionedManifest {
  const { group, version: stored } = splitApiVersion(String(manifest.apiVersion))
  const versions = objectsAt(definition, 'spec', 'versions').filter(({ served }) => served === true)
  if (versions.some(({ name }) => name === stored)) return { manifest }
  const problem = `it is stored as ${manifest.apiVersion}, which its CRD does not serve`
  if (stringAt(definition, 'spec', 'conversion', 'strategy') === 'Webhook') {
    return { manifest, problem: `${problem}, and only the CRD's conversion webhook can convert it` }
  }
  const target = versions.find(({ storage }) => storage === true) ?? versions[0]
  if (target === undefined) return { manifest, problem }
  return { manifest: { ...manifest, apiVersion: `${group}/${target.name}` } }
}

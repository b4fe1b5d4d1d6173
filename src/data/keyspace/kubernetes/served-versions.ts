// This module reads from etcd which API versions a cluster serves. The API server keeps an
// APIService for each group version, and a CustomResourceDefinition lists the versions of its kind.
import type { EncryptionKeys } from '../../kubernetes/encryption.js'
import type { JsonObject } from '../../kubernetes/json.js'
import { groupKindOf, splitApiVersion } from '../../kubernetes/kinds.js'
import { isCustomKind } from '../../kubernetes/manifest/built-in-kinds.js'
import { isPrerelease } from '../../kubernetes/manifest/conversions.js'
import {
  possibleVersionsOf,
  type ServedVersions,
  toServedManifest,
  type VersionedManifest,
} from '../../kubernetes/manifest/served-version.js'
import { tryParseObject } from '../../kubernetes/stored-object.js'
import { getFirst, getIfPermitted } from './permissions.js'
import { definitionKey, type KeyLookup, possibleRoots } from './scope.js'

/** Returns the manifest of the object that is stored under `key`. */
export type ManifestBuilder = (key: Buffer, object: JsonObject) => Promise<VersionedManifest>

/** `states` are tried in order, so the newest comes first. */
export function createManifestBuilder(
  states: readonly KeyLookup[],
  keys: EncryptionKeys,
): ManifestBuilder {
  const servedByType = new Map<string, ServedVersions>()
  return async (key, object) => {
    const type = `${object.apiVersion} ${object.kind}`
    const served = servedByType.get(type) ?? (await readServedVersions(key, object))
    servedByType.set(type, served)
    return toServedManifest(object, served)
  }

  async function readServedVersions(key: Buffer, object: JsonObject): Promise<ServedVersions> {
    const groupKind = groupKindOf(object)
    const apiVersion = String(object.apiVersion)
    const served: ServedVersions = { apiVersions: undefined, definition: undefined }
    for (const state of states) {
      if (isCustomKind(groupKind)) {
        const kv = await findDefinition(state, key, splitApiVersion(apiVersion).group)
        if (kv !== undefined) return { ...served, definition: tryParseObject(kv, keys) }
      } else if (isPrerelease(apiVersion)) {
        const apiVersions = await findApiServices(state, key, possibleVersionsOf(groupKind))
        if (apiVersions !== undefined) return { ...served, apiVersions }
      }
    }
    return served
  }
}

/** The key of a custom resource is ROOT/GROUP/PLURAL/NAME or ROOT/GROUP/PLURAL/NAMESPACE/NAME. */
async function findDefinition(state: KeyLookup, key: Buffer, group: string) {
  const [root = '', rest] = key.toString().split(`/${group}/`)
  if (rest === undefined) return undefined
  return getFirst(state, [definitionKey(root, `${rest.split('/')[0]}.${group}`)])
}

/** The group of APIServices has no APIService itself. */
const alwaysServed = 'apiregistration.k8s.io/v1'

/** Returns those of `apiVersions` that are served, or undefined if `state` has no APIServices. */
async function findApiServices(
  state: KeyLookup,
  objectKey: Buffer,
  apiVersions: readonly string[],
): Promise<Set<string> | undefined> {
  const keyOf = (root: string, apiVersion: string): Buffer => {
    const { group, version } = splitApiVersion(apiVersion)
    return Buffer.from(`${root}/apiregistration.k8s.io/apiservices/${version}.${group}`)
  }
  for (const root of possibleRoots(objectKey)) {
    const serviceKeys = ['v1', ...apiVersions].map((apiVersion) => keyOf(root, apiVersion))
    const [core, ...services] = await getIfPermitted(state, serviceKeys)
    if (core === undefined) continue
    return new Set([alwaysServed, ...apiVersions.filter((_, index) => services[index])])
  }
  return undefined
}

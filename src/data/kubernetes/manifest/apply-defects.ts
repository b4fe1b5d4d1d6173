// This module finds the manifests that server-side apply rejects or changes, although `kubectl
// create` and `kubectl replace` store them faithfully.
import { ownValue } from '../../../platform/own-value.js'
import { isJsonObject, type Json, type JsonObject } from '../json.js'
import { groupKindOf } from '../kinds.js'
import { isCustomKind } from './built-in-kinds.js'

export interface ApplyDefect {
  readonly effect: 'rejected' | 'changed'
  /** A phrase such as `env has LEVEL twice`. */
  readonly cause: string
}

export function findApplyDefect(manifest: JsonObject): ApplyDefect | undefined {
  // The names of a custom resource's fields have no fixed meaning.
  const checked = isCustomKind(groupKindOf(manifest)) ? (manifest.metadata ?? null) : manifest
  const duplicate = findDuplicate(checked)
  if (duplicate !== undefined) return { effect: 'rejected', cause: duplicate }
  // kubectl sends some control characters unescaped, however the manifest spells them, and the API
  // server parses the request as YAML. YAML forbids most of them, and turns U+0085 into a space.
  if (containsText(manifest, /[\x7f-\x84\x86-\x9f\ufffe\uffff]/)) {
    return { effect: 'rejected', cause: 'it has control characters' }
  }
  const isChanged = containsText(manifest, /\x85/)
  return isChanged
    ? { effect: 'changed', cause: 'it turns the character U+0085 into a space' }
    : undefined
}

function containsText(value: Json, pattern: RegExp): boolean {
  if (typeof value === 'string') return pattern.test(value)
  if (typeof value !== 'object' || value === null) return false
  return Object.entries(value).some(
    ([name, child]) => pattern.test(name) || containsText(child, pattern),
  )
}

type ItemKey = (item: Json, parent: JsonObject) => Json | undefined

const keyField =
  (name: string): ItemKey =>
  (item) =>
    isJsonObject(item) ? item[name] : undefined

const ownText: ItemKey = (item) => (typeof item === 'string' ? item : undefined)

/**
 * The lists in which validation accepts duplicates, but which server-side apply merges by a key.
 * The function returns that key, or undefined in another list of the same name.
 */
const itemKeysByList: Readonly<Record<string, ItemKey>> = {
  env: keyField('name'),
  ports: (port) =>
    isJsonObject(port) && port.containerPort !== undefined
      ? `${port.containerPort}/${port.protocol ?? 'TCP'}`
      : undefined,
  hostAliases: keyField('ip'),
  // The list of a ServiceAccount has no key.
  imagePullSecrets: (item, parent) =>
    'containers' in parent ? keyField('name')(item, parent) : undefined,
  secrets: keyField('name'),
  finalizers: ownText,
  addresses: ownText,
  'x-kubernetes-validations': keyField('rule'),
}

function findDuplicate(value: Json): string | undefined {
  if (typeof value !== 'object' || value === null) return undefined
  for (const [name, child] of Object.entries<Json>(value)) {
    const keyOf = ownValue(itemKeysByList, name)
    if (keyOf !== undefined && isJsonObject(value) && Array.isArray(child)) {
      const keys = child.map((item) => keyOf(item, value)).filter((key) => key !== undefined)
      const repeated = keys.find((key, index) => keys.indexOf(key) < index)
      if (repeated !== undefined) return `${name} has ${JSON.stringify(String(repeated))} twice`
    }
    const duplicate = findDuplicate(child)
    if (duplicate !== undefined) return duplicate
  }
  return undefined
}

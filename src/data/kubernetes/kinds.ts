// This module identifies the kind of a Kubernetes object. A kind is always named with its API
// group, because a custom resource may be called Event or Job.
import { type JsonObject, stringAt } from './json.js'

/** Splits `batch/v1`. The group of `v1` is empty. */
export function splitApiVersion(apiVersion: string): { group: string; version: string } {
  const slash = apiVersion.indexOf('/')
  return { group: apiVersion.slice(0, Math.max(0, slash)), version: apiVersion.slice(slash + 1) }
}

/** Returns the kind and group, as in `Job.batch`, or `Secret` for the core group. */
export function groupKindOf(object: JsonObject): string {
  const { group } = splitApiVersion(stringAt(object, 'apiVersion') ?? '')
  return group === '' ? String(object.kind) : `${object.kind}.${group}`
}

export const definitionKind = 'CustomResourceDefinition.apiextensions.k8s.io'

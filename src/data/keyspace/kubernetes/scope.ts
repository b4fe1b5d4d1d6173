// This module defines the sources of an export of Kubernetes objects, and the keys of the objects
// that it needs besides those that it exports.

import type { EncryptionKeys } from '../../kubernetes/encryption.js'
import { wellKnownRoots } from '../../kubernetes/recognize.js'
import type { KeyDirectory, Source } from '../sources/source.js'

/** The source of an export, and what is needed to find and read its objects. */
export interface ExportScope {
  readonly source: Source
  /** The cluster as it is now, if the source names one and it can be read. */
  readonly present: Source | undefined
  readonly directory: KeyDirectory
  readonly keys: EncryptionKeys
}

export type KeyLookup = Pick<Source, 'get'>

/**
 * Returns what the API server's --etcd-prefix may be: `prefix` or one of its ancestors, or a
 * well-known root if `prefix` is empty.
 */
export function possibleRoots(prefix: Buffer): readonly string[] {
  const segments = prefix.toString().replace(/\/$/, '').split('/')
  const ancestors = segments
    .map((_, index) => segments.slice(0, index + 1).join('/'))
    .filter(Boolean)
  return ancestors.length === 0 ? wellKnownRoots : ancestors
}

export const definitionKey = (root: string, name: string): Buffer =>
  Buffer.from(`${root}/apiextensions.k8s.io/customresourcedefinitions/${name}`)

/** Receives what the user should know about the objects that an export chooses. */
export interface ExportNotices {
  warning(text: string): void
  hint(text: string): void
}

// This module defines the options and the sources of `export --manifest`, and the keys of the
// objects that it needs besides those that it exports.

import type { KeyDirectory, Source } from '../../../../data/keyspace/sources/source.js'
import type { EncryptionKeys } from '../../../../data/kubernetes/encryption.js'
import { wellKnownRoots } from '../../../../data/kubernetes/recognize.js'
import { CommandError } from '../../../framework/command.js'
import type { Since } from '../../../framework/flags/deleted-flags.js'
import type { Location } from '../../../framework/sources/location.js'

export interface ManifestExportOptions {
  readonly directory: KeyDirectory
  readonly from: Location
  readonly namespace: string | undefined
  /** The name of a CustomResourceDefinition, set with --crd. */
  readonly definition: string | undefined
  /** Set with --deleted. */
  readonly deleted: { readonly since: Since | undefined } | undefined
  /** Whether objects are exported that would otherwise be left out. */
  readonly keepsAll: boolean
  /** The path of the API server's encryption configuration, for encrypted values. */
  readonly encryptionConfig: string | undefined
  /** The directory for one file per object, or undefined to write one stream to standard output. */
  readonly folder: string | undefined
  readonly output: 'manifests' | 'left-out' | 'field-managers'
}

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

export const exportError = (message: string): CommandError => new CommandError(message)

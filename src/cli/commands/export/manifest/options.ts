// This module defines the options of `export --manifest`.

import type { KeyDirectory } from '../../../../data/keyspace/sources/source.js'
import type { Since } from '../../../runtime/sources/deleted-flags.js'
import type { Location } from '../../../runtime/sources/location.js'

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

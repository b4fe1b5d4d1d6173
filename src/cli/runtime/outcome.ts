// An `Outcome` is what a command tells `ctx.advise()` about a result that may surprise its user.
// `advice/outcomes.ts` has the hints for each kind. A command first tests `ctx.audience`, so that
// a script does not wait for the lookups of a hint.

import type { KeyDirectory, Source } from '../../data/keyspace/sources/source.js'
import type { SourceSpec } from '../../data/keyspace/sources/source-spec.js'
import type { KeyArgs } from '../command-line/flags/range-flags.js'
import type { Invocation } from '../command-line/invocation.js'

export type Outcome =
  | ({ readonly kind: 'noKeys' } & NoKeys)
  /** The folder has no keys. With `mayBeKey`, a key of that name is worth a hint. */
  | ({ readonly kind: 'emptyFolder'; readonly mayBeKey?: boolean } & Folder)
  /** The history of one key was printed, and not that of the keys below it. */
  | ({ readonly kind: 'keyHistory'; readonly isEmpty: boolean } & Folder)
  /** Values were printed in a binary encoding of Kubernetes. */
  | { readonly kind: 'encodedValues' }
  /** One of several endpoints has failed, and the command continues with the others. */
  | { readonly kind: 'endpointError'; readonly error: unknown }
  /** An error without an explanation has ended the command. */
  | { readonly kind: 'error'; readonly error: Error; readonly invocation: Invocation }

export interface Folder {
  readonly source: Source
  readonly directory: KeyDirectory
}

/** A command has found no key for its arguments. */
export interface NoKeys extends KeyArgs {
  readonly command: 'get' | 'del' | 'del with flags' | 'watch' | 'wait' | 'request'
  /** The source that was read, if it is not the current state of the cluster. */
  readonly from?: SourceSpec | undefined
  /** Whether the command has not read the key, so that it may exist. */
  readonly isUnchecked?: boolean
  /** Whether a pattern selects among keys, so that a single one is hardly meant. */
  readonly hasKeyPattern?: boolean
  /** Whether a check or a deletion depends on the key, so that keys below it are an error. */
  readonly isDecisive?: boolean
  /** Whether to suggest --prefix even if no key is below the key yet. It is never a mistake. */
  readonly expectsKeysBelow?: boolean
  /** It is set if a lookup of similar keys is cheap. `revision` is the value of --rev. */
  readonly similarKeys?: { readonly isPrefix: boolean; readonly revision: number | undefined }
}
